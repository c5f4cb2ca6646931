"""Apply the flags and the command of `run --resume` to the spec of the old job."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from actors.core.spec.form import PROGRAM_KEYS
from actors.core.spec.shebang import shown_script
from jobd.cli.base.client import Client
from jobd.cli.base.given_input import input_key
from jobd.cli.specs.job_spec import (
    check_build_flags,
    container_command,
    keys_of,
    what_runs,
    with_env_file_flag,
)
from jobd.cli.specs.module_files import python_file, python_spec
from jobd.cli.specs.program import local_program
from jobd.cli.specs.settings import with_settings
from jobd.client.resuming import inherited_spec, resent_project, with_changes
from jobd.client.sent_again import is_sent_by, sent_paths
from jobd.files.projects.project import code_folder


def resumed_spec(
    client: Client,
    job_id: str,
    words: Sequence[str],
    argv: Sequence[str] | None,
    options: dict[str, Any],
) -> dict[str, Any]:
    """Return the spec that resumes a job. `type_` is None without -t. Raises Failure."""
    keys = keys_of(options | {"inputs": ()})
    old = client.run(inherited_spec(job_id, keys))
    check_build_flags(options, lambda: old)
    keys |= input_key(options["inputs"], old)
    image, command = options["image"], (*words, *(argv or ()))
    type_ = options["type_"] or old["type"]
    if image or options["build"]:
        type_ = "container"
    script = None
    keeps_build = "build" in old and not (image or options["type_"] or options["module"])
    if options["build"] or keeps_build:
        if command or type_ != old["type"]:
            replaced = PROGRAM_KEYS & old.keys() - {"build"}
            keys |= dict.fromkeys(replaced) | container_command(words, argv or ()) | {"type": type_}
    elif command or options["module"] or type_ != old["type"]:
        if type_ == "container" and (image or not options["type_"]):
            words = (image or old["image"], *words)
        program = what_runs(type_, words, argv, options["module"])
        keys |= dict.fromkeys(PROGRAM_KEYS & old.keys()) | program | {"type": type_}
        script = Path(command[0]) if type_ == "python" else None
    elif image:
        keys["image"] = image
    elif script := _sent_script(old, keys, options["send"]):
        keys |= python_file(old["module"], script)
    if typed_program := _unsent_program(old, keys, options["send"]):
        keys["files"] = [typed_program, *keys.get("files", ())]
    if "command" in keys and _has_shell_line(old):
        keys.setdefault("entrypoint", None)
    keys = with_env_file_flag(keys, options, old)
    spec = {k: v for k, v in with_changes(old, keys).items() if v is not None or k == "input"}
    spec = with_settings(spec, options["settings"])
    return python_spec(spec, script) if script else spec


def _unsent_program(old: dict[str, Any], keys: dict[str, Any], sent: Sequence[str]) -> str:
    """Return a new command's local program, such as ./train.sh, unless it has another source."""
    has_commit = any("git" in entry for entry in old.get("files", ()))
    if "cwd" in old or has_commit:
        return ""
    program = local_program(keys, Path())
    if not program or ".." in Path(program).parts:
        return ""
    return "" if any(is_sent_by(program, path) for path in sent) else program


def _has_shell_line(old: dict[str, Any]) -> bool:
    """Return whether a container's `entrypoint` is only the shell for a command given as text."""
    entrypoint = old.get("entrypoint")
    if not entrypoint:
        return False
    return shown_script((*entrypoint, *old.get("command", ())), keeps_shell=True) is not None


def _sent_script(old: dict[str, Any], keys: dict[str, Any], sent: Sequence[str]) -> Path | None:
    """Return a Python job's script, which travels apart from its files, if a flag sends it."""
    module = Path(old.get("module", ""))
    if "code" not in old and str(module.absolute()) not in sent_paths(old):
        return None
    project = resent_project(old, keys)
    places = [code_folder(Path(project)) / module, module] if project else []
    at_top = (each for each in old.get("files", ()) if "target" not in each)
    copies = [module, *(Path(source, module) for source in sent_paths({"files": list(at_top)}))]
    places += [each for each in copies if any(is_sent_by(each, path) for path in sent)]
    return next(filter(Path.is_file, places), None)

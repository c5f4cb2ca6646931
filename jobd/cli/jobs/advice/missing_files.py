"""Recommend the command line that gives a job the local files that it lacks."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from actors.model.notice import Notice
from jobd.cli.base.ending import Advice
from jobd.cli.jobs.advice.other_spelling import other_spelling
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.specs.documents import Document
from jobd.cli.specs.unsent_files import (
    command_words,
    ignored_files,
    unsent_files,
    unsent_in,
    unsent_notice,
    unsent_sentence,
)

_EXAMINED_BYTES: Final = 1024 * 1024
_INTERPRETERS: Final = {
    ".js": "node",
    ".pl": "perl",
    ".py": "python3",
    ".rb": "ruby",
    ".sh": "bash",
}


def missing_files_advice(typed: TypedLine, log: str) -> Advice | None:
    """Return the line that works, judging by the arguments and the end of the job's log."""
    start = typed.spec.folder if isinstance(typed.spec, Document) else Path()
    if cause := other_spelling(start, log):
        return Advice(cause)
    if isinstance(typed.spec, Document):
        notice = unsent_in(typed.spec, log)
        return Advice(f"{notice.message}.") if notice else None
    cause, line = _cause_and_line(typed, typed.spec, log)
    if not cause and (paths := ignored_files(typed.spec, Path(), log)):
        cause, line = unsent_sentence(paths), typed.with_flags(*_send_flags(paths))
    return Advice(f"{cause} Try:", line, replaces_cause=True) if cause else None


def missing_files_notice(typed: TypedLine) -> Notice | None:
    """Return that advice as a warning, for a job that hasn't failed yet."""
    if isinstance(typed.spec, Document):
        return unsent_in(typed.spec)
    cause, line = _cause_and_line(typed, typed.spec)
    return unsent_notice(cause, f"Try `{line}`") if cause else None


def _cause_and_line(typed: TypedLine, spec: dict[str, Any], log: str = "") -> tuple[str, str]:
    paths = unsent_files(spec, Path(), log=log)
    script = _script_taken_for_program(typed, spec)
    if module := _as_module(script):
        type_, cause = module
        takes_words = type_ == "wasm" or list(typed.command) == [script]
        fits = takes_words and typed.would_take(type=type_, module="main")
        return (cause, typed.with_flags("-t", type_)) if fits else ("", "")
    if script:
        if not (start := _start_of(script)):
            return "", ""  # it is no script, so sending it wouldn't help
        typed = typed.with_command(_starting_with(start, script, typed, spec))
    if script.startswith("./"):
        cause = f"{script} isn't executable."
        if script in spec.get("files", ()):  # as an argument, it is no longer sent by itself
            paths.insert(0, script)
    elif paths:
        cause = unsent_sentence(paths)
    elif script:
        cause = f"{script} is a file, not a program on the node's PATH."
    else:
        return "", ""
    return cause, typed.with_flags(*_flags_for(paths, spec))


def _script_taken_for_program(typed: TypedLine, spec: dict[str, Any]) -> str:
    """Return the first word if it is a local file that even a shell wouldn't start."""
    if spec.get("type") != "command" or not typed.command:
        return ""
    first = next(iter(command_words(spec)), "")
    is_file = os.path.isfile(first) and not Path(first).is_absolute()  # noqa: PTH113 - never raises
    is_typed = typed.command[0].startswith(first)
    project = spec.get("project")
    is_outside = isinstance(project, str) and not os.path.isfile(Path(project, first))  # noqa: PTH113
    return first if is_file and is_typed and not (is_outside or shutil.which(first)) else ""


def _as_module(script: str) -> tuple[str, str] | None:
    """Return the type of job that a file needs, and why a command can't run that file."""
    if script.endswith(".js") and _uses_jobd(Path(script)):
        return "js", f"{script} uses `jobd`, which Node.js lacks."
    if script.endswith((".ts", ".mts")) and not _start_of(script):
        return "js", f"{script} is TypeScript, not a program."
    if script.endswith((".wasm", ".wat")):
        return "wasm", f"{script} is WebAssembly, not a program."
    return None


def _uses_jobd(script: Path) -> bool:
    with suppress(OSError), script.open("rb") as file:
        return b"jobd." in file.read(_EXAMINED_BYTES)
    return False


def _start_of(script: str) -> list[str]:
    if interpreter := _INTERPRETERS.get(Path(script).suffix):
        return [interpreter, script]
    return [f"./{script}"] if os.access(script, os.X_OK) else []


def _starting_with(
    start: list[str], script: str, typed: TypedLine, spec: dict[str, Any]
) -> list[str]:
    first, *rest = typed.command
    if "shell" in spec:
        return [" ".join(start) + first.removeprefix(script)]
    return [*start, *rest]


def _flags_for(paths: list[str], spec: dict[str, Any]) -> list[str]:
    from jobd.files.projects.project import requirements_file

    is_python = spec.get("type") == "command" and any(path.endswith(".py") for path in paths)
    if is_python and requirements_file(Path()):
        return ["--project", "."]
    return _send_flags(paths)


def _send_flags(paths: list[str]) -> list[str]:
    return [word for path in paths for word in ("--send", path)]

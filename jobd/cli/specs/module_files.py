"""Bundle local JavaScript and Python modules into the spec of the job that refers to them.

Existing files are included, along with their relative imports. Missing files are left for the node
to report, because only the node knows whether the job needs them. A module that imports packages is
replaced by its bundle (`bundle.py`). Large modules and WebAssembly modules are sent among the job's
files instead (`jobd/files/sources.py`). A module that the job gets from Git isn't sent at all.
"""

from __future__ import annotations

import os
import re
import tokenize
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from actors.core.supervisor.module_names import names_of
from actors.errors import InvalidInput
from actors.model.notice import Notice
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure
from jobd.cli.base.output import note
from jobd.files.large_module import without_code, without_large_code
from jobd.files.local_paths import map_jobs
from jobd.notices import ignoring, report_once

_DIRECTORY: Final = "modules"  # beside a spec, where it may keep its modules
_IMPORT: Final = re.compile(r"""\b(?:from|import)\s*\(?\s*["'](\.{1,2}/[^"'\n]+)["']""")


def with_module_files(spec: Any, start: Path) -> Any:
    """Return a job's spec with the module that it names, if that is a file beside it.

    So for each step of a pipeline, and for a hook. Raises Failure for a file that can't be read.
    """
    if not isinstance(spec, dict):
        return spec
    if "jobs" in spec:
        return map_steps(spec, lambda step: _with_files(step, start, spec.get("files")))
    for key in ("js", "job"):
        job = {"module": spec[key]} if isinstance(spec.get(key), str) else spec.get(key)
        if isinstance(job, dict) and (whole := _with_files(job, start)) != job:
            return spec | {key: whole}
    return _with_files(spec, start)


def map_steps(pipeline: dict[str, Any], change: Callable[[dict[str, Any]], Any]) -> dict[str, Any]:
    """Return a pipeline with each step changed; what is malformed stays for the node to refuse."""

    def changed_step(step: dict[str, Any]) -> Any:
        with ignoring(step):
            return change(step)

    changed = dict(pipeline)
    for key in ("jobs", "finally"):
        if not isinstance(steps := pipeline.get(key), dict):
            continue
        changed[key] = {
            name: changed_step(step) if isinstance(step, dict) else step
            for name, step in steps.items()
        }
    return changed


def _with_files(spec: dict[str, Any], start: Path, shared: Any = None) -> dict[str, Any]:
    module = spec.get("module")
    if isinstance(module, str) and spec.get("code") is None and spec.get("type") != "wasm":
        file = local_module(module, start)
        if file and Path(module).is_absolute():
            from jobd.files.module_name import name_in_job

            spec = spec | {"module": name_in_job(spec, file, start)}
        return _with_module(spec, file, shared) if file else spec
    return spec


def with_module_names(spec: dict[str, Any], start: Path) -> dict[str, Any]:
    """Return a spec in which each local module has only its file's name, whatever its path is."""

    def change(job: dict[str, Any]) -> dict[str, Any]:
        if isinstance(short_form := job.get("js"), str):  # of a hook
            return job | {"js": change({"module": short_form})["module"]}
        module = job.get("module")
        file = local_module(module, start) if isinstance(module, str) else None
        return job | {"module": file.name} if file and "code" not in job else job

    named: dict[str, Any] = map_jobs(spec, change)
    return named


def local_module(module: str, start: Path) -> Path | None:
    """Return the file of a module that is beside its spec, or in the folder `modules` there."""
    places = start / module, start / _DIRECTORY / module
    return next(filter(os.path.isfile, places), None)


def _with_module(spec: dict[str, Any], file: Path, shared: Any) -> dict[str, Any]:
    """Return a job with a local module, or with its place in Git. `shared` are pipeline files."""
    if spec.get("type") != "python":
        place = _place_in_git(spec, file, None)
        return spec | ({"module": place} if place else module_files(file))
    place = _place_in_git(spec, file, shared if spec.get("cwd") is None else None)
    spec = spec | python_file(spec["module"], file)
    if place:
        return python_spec(spec, file, without_code) | {"module": place}
    return python_spec(spec, file)


def _place_in_git(spec: dict[str, Any], file: Path, shared: Any) -> str:
    """Return where a job gets its module from Git, if it does, and tell the user either way."""
    from jobd.cli.specs.bundle import first_package
    from jobd.files.choosing.clones import git_entries, place_in_commit

    if not (entries := git_entries(shared) + git_entries(spec.get("files"))):
        return ""
    is_script = spec.get("type") != "python"
    if not (place := place_in_commit(file, entries)):
        why = "it isn't a tracked file in a clone of the job's repository"
    elif spec.get("project"):
        why = "the job has a `project`"
    elif is_script and "/" in place:
        why = "a JavaScript module can come only from the top of the job's files"
    elif is_script and (package := first_package(file, _sources(file))):
        why = f"it has to be bundled with {package}"
    else:
        note(f"jobctl: {spec['module']} comes from Git, so the job gets only pushed changes")
        return place
    text = f"the job runs this machine's {spec['module']} even after a push, because {why}"
    report_once(Notice("module_not_from_git", text, "send the spec again after each change"))
    return ""


def module_files(file: Path) -> dict[str, Any]:
    """Return the keys of a spec for a module: its name, its code, and the modules it imports."""
    from jobd.cli.specs.bundle import bundled, first_package
    from jobd.files.sendings import note_module

    sources = _sources(file)
    files = [file.parent / name for name in sources]
    if (package := first_package(file, sources)) is not None:
        return note_module({"module": file.name, "code": bundled(file, package)}, files)
    code = sources.pop(file.name)
    imported = {"modules": sources} if sources else {}
    return note_module({"module": file.name, "code": code} | imported, files)


def _sources(file: Path) -> dict[str, str]:
    """Return the code of a module and of its relative imports, by name."""
    sources: dict[str, str] = {}
    names = [file.name]
    while names:
        name = names.pop()
        if name in sources:
            continue
        sources[name] = _read(file.parent / name)
        for specifier in _IMPORT.findall(sources[name]):
            wanted = names_of(name, specifier)
            names += [each for each in wanted if (file.parent / each).is_file()][:1]
    return sources


def python_spec(
    spec: dict[str, Any],
    file: Path,
    place_code: Callable[[dict[str, Any], Path], dict[str, Any]] = without_large_code,
) -> dict[str, Any]:
    """Return the spec to send for the `code` of a Python file. Raises Failure."""
    from jobd.files.projects.project import with_script_lock

    if not isinstance(spec.get("code"), str):  # `--set` has changed it
        return spec
    try:
        with ignoring(spec):
            return place_code(with_script_lock(spec, file), file)
    except InvalidInput as error:
        raise Failure(error.message, remedy=error.remedy, exit_code=INVALID_SPEC) from None


def python_file(given: str, file: Path) -> dict[str, Any]:
    """Return the keys of a spec for a Python file. A path below the current folder is kept."""
    from jobd.files.sendings import note_module

    path = Path(given)
    is_below = not path.anchor and not any(part.startswith(".") for part in path.parts)
    try:
        with tokenize.open(file) as opened:
            code = opened.read()
    except (OSError, SyntaxError, UnicodeDecodeError) as error:
        raise Failure(f"{file} can't be read: {error}", exit_code=USAGE) from None
    return note_module({"module": path.as_posix() if is_below else path.name, "code": code}, [file])


def _read(file: Path) -> str:
    try:
        return file.read_text("utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise Failure(f"{file} can't be read: {error}", exit_code=USAGE) from None

"""Warn if saved work names its machine only inside a script that is sent as a file.

Nodes place a job by its spec and never read its files, so in a cluster such work gets no usual
node.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any, Final

from actors.core.text.placement_advice import Syntax, placement_advice
from actors.core.text.shell_text import SHELLS, mentions_shell
from actors.errors import JobdError
from actors.folders.first_line import SHELL_SUFFIXES, interpreter_line
from actors.model.notice import Notice
from actors.model.unpinned import Unpinned
from jobd.client.endpoints import Ops
from jobd.client.flow import Call
from jobd.files.large_script import large_modules
from jobd.files.local_paths import has_project, jobs_in
from jobd.files.sources import located
from jobd.notices import ignoring, report_once

_SAVING_TRIGGERS: Final = ("cron", "every", "every_secs", "every_ms", "event", "webhook")
_WORD: Final = re.compile(r"[\w./+-]+")
_SHELLS: Final = SHELLS - {"ash"}
_READ_CHARS: Final = 64 * 1024


def warn_of_scripts(spec: Any, start: Path, syntax: Syntax, call: Call) -> None:
    """Warn at most once about a spec whose local paths exist, and begin at `start`."""
    if not (kind := _saved_kind(spec)):
        return
    # This module is slow to import.
    from actors.core.spec.machine_signs import is_fan_out, is_unplaced_job, sign_in

    unplaced = [job for job in jobs_in(spec) if is_unplaced_job(job) and not is_fan_out(job)]
    stored = (job | {"code": ""} if large_modules(job) else job for job in unplaced)
    if any(map(sign_in, stored)):  # so all of its commands get a usual node
        return
    for job in unplaced:
        for name, keys in _scripts(job, spec, start):
            if sign := sign_in(keys):
                if _has_usual_node(kind, spec.get("name"), call):
                    return
                script = (
                    "a sent script"
                    if job["type"] == "command"
                    else "a script that is sent as a file"
                )
                problem = (
                    f"{name} names {sign}, but {script} doesn't keep its job on one machine, "
                    "so the job can run on any node"
                )
                unpinned = Unpinned(problem, kind, "NAME", is_example=False)
                remedy = placement_advice(unpinned, syntax).remedy
                with ignoring(spec), ignoring(job):
                    report_once(Notice("machine_in_script", problem, remedy))
                return


def _scripts(
    job: dict[str, Any], spec: dict[str, Any], start: Path
) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the name of each script that is sent as a file, and a job that has its text inline."""
    module = job.get("module")
    if job["type"] == "command":
        for name, file in _named_files(job, spec, start):
            yield name, {"type": "command", "shell": _shell_code(file)}
    elif large_modules(job):
        yield module or "the code", job
    elif job["type"] == "python" and "code" not in job:
        for file, target in located(job, start):
            if target == module:
                yield target, job | {"code": _start_of(file)}


def _has_usual_node(kind: str, name: Any, call: Call) -> bool:
    """A definition keeps its usual node, and the work of a lone node gets one."""
    with suppress(JobdError):  # the definition is new, or the token may not read
        if len(call(Ops.list_nodes())["items"]) < 2:
            return True
        if name and isinstance(name, str):
            stored = call((Ops.get_hook if kind == "hook" else Ops.get_definition)(name))
            return bool((stored.get("runs_on") or {}).get("usual_node"))
    return False


def _saved_kind(spec: Any) -> str:
    """Return `pipeline`, `hook` or `job`, or "" for work that runs only once."""
    match spec:
        case {"name": _, "jobs": _}:  # a batch has no name
            return "pipeline"
        case {"job": _}:
            return "hook"
        case {"trigger": "manual"}:
            return "job"
        case {"trigger": dict(trigger)} if any(map(trigger.get, _SAVING_TRIGGERS)):
            return "job"
    return ""


def _named_files(
    job: dict[str, Any], spec: dict[str, Any], start: Path
) -> Iterator[tuple[str, Path]]:
    """Yield the words of a command that may be sent files, each with its local path."""
    sources = located(job, start)
    if job is not spec:
        sources += located(spec, start)  # the files that a pipeline's steps share
    if has_project(job):
        sources.append((start / job["project"], ""))
    command = " ".join(str(job.get(key, "")) for key in ("shell", "cmd", "args"))
    for word in dict.fromkeys(map(PurePosixPath, _WORD.findall(command))):
        for source, target in sources:
            if word.is_relative_to(target):
                yield str(word), source / word.relative_to(target)


def _shell_code(file: Path) -> str:
    """Return the start of a shell script, or "" for any other path."""
    first_line = interpreter_line(file).decode("ascii", "replace")
    is_shell_script = file.suffix in SHELL_SUFFIXES or mentions_shell(first_line, _SHELLS)
    return _start_of(file) if is_shell_script else ""


def _start_of(file: Path) -> str:
    with suppress(OSError):
        if file.is_file():
            with file.open(encoding="utf-8", errors="replace") as opened:
                return opened.read(_READ_CHARS)
    return ""

"""Send the program of a job with `cmd: ./check.sh`, if that file is beside the spec."""

from __future__ import annotations

import os
from pathlib import Path, PurePosixPath
from typing import Any, Final

from actors.model.notice import Notice
from jobd.cli.specs.file_notes import note_files
from jobd.files.local_paths import has_local_paths
from jobd.notices import report_once

_SEND_ALL: Final = "files: [.]"


def local_program(job: dict[str, Any], start: Path) -> str:
    """Return a job's `cmd` if it names a file at `start`, and the job has no folder of its own."""
    cmd = str(job.get("cmd"))
    is_local = cmd.startswith(("./", "../")) and not job.keys() & {"cwd", "project", "workspace"}
    return cmd if is_local and os.path.isfile(start / cmd) else ""  # noqa: PTH113 - never raises


def with_program(
    job: dict[str, Any], start: Path, shared: Any = None, *, send_all: str = _SEND_ALL
) -> dict[str, Any]:
    """Return a job that gets its local program, from its files, the `shared` files or an upload."""
    if not (cmd := local_program(job, start)):
        return job
    entries = [each for own in (shared, job.get("files")) if isinstance(own, list) for each in own]
    if any(_may_hold(entry, PurePosixPath(cmd), start) for entry in entries):
        return job
    return sending_program(job, is_alone=not shared, send_all=send_all)


def with_typed_program(job: dict[str, Any]) -> dict[str, Any]:
    """Do the same for a job from the command line, whose paths begin at the current folder."""
    return with_program(job, Path(), send_all="--send .")


def sending_program(
    job: dict[str, Any], *, is_alone: bool = True, send_all: str = _SEND_ALL
) -> dict[str, Any]:
    """Return a job whose first file is its program, so that its own files can replace that."""
    cmd, files = job["cmd"], job.get("files") or []
    if ".." in cmd.split("/"):
        text = f"{cmd} is outside the spec's folder, so it isn't sent"
        remedy = "give its job a cwd"
        report_once(Notice("program_not_sent", text, remedy))
        return job
    if not isinstance(files, list):
        return job
    if is_alone and not has_local_paths({"files": files}):
        note_files(
            f"jobctl: the job gets {cmd} without the files beside it; `{send_all}` sends them all"
        )
    return job | {"files": [cmd, *files]}


def _may_hold(entry: Any, program: PurePosixPath, start: Path) -> bool:
    """Return whether an entry of `files` is a local path, a set or a commit that covers a path."""
    from jobd.files.sources import with_absolute_paths

    (entry,) = with_absolute_paths({"files": [entry]}, start)["files"]
    if not isinstance(entry, dict) or not entry.keys() & {"git", "set", "source"}:
        return False
    return program.is_relative_to(str(entry.get("target") or "."))

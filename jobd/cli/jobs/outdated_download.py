"""Warn if `make` would take a downloaded result for newer than an edit that the job never saw."""

from __future__ import annotations

import os
import shlex
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.core.files.patterns import Patterns
from actors.core.text.artifact_paths import all_as_collected
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops
from jobd.client.job_names import folder_of
from jobd.files.choosing.selection import select_folder
from jobd.notices import ignoring, report

_MAKEFILES: Final = ("GNUmakefile", "Makefile", "makefile", "Snakefile")
_NAMED: Final = 5


class Edits(NamedTuple):
    """The files that you have changed since you sent the job with this spec."""

    paths: list[str]
    spec: dict[str, Any]


def edits_since_sending(client: Client, job_id: str, folder: Path) -> Edits | None:
    """Return the files that you have changed in a job's origin, if their times matter there.

    Call this before the download, whose files would count too.
    """
    if not any((folder / name).is_file() for name in _MAKEFILES):
        return None
    with suppress(JobdError, OSError):
        job = client.call(Ops.get_job(job_id))
        if folder_of(job) == os.path.realpath(folder):
            sent_s = datetime.fromisoformat(job["submitted_at"]).timestamp()
            results = job["spec"].get("artifacts", {}).get("paths", ())
            newer = (e.path for e in select_folder(folder).found if e.stat.st_mtime > sent_s)
            is_result = Patterns(all_as_collected(results)).covers
            paths = [path for path in newer if (folder / path).is_file() and not is_result(path)]
            return Edits(paths, job["spec"]) if paths else None
    return None


def warn_of_edits(edits: Edits) -> None:
    """Say how to make those edits count."""
    paths = shlex.join(edits.paths[:_NAMED])
    if len(edits.paths) > _NAMED:
        paths += " …"
    text = (
        "you have changed files since the job was sent, but the downloaded files are newer, so "
        "`make` may skip your changes"
    )
    with ignoring(edits.spec):
        report(Notice("make_may_skip_edits", text, f"to prevent that, run: touch {paths}"))

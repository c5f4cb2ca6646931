"""Warn if `make` would take a downloaded result for newer than an edit that the job never saw."""

from __future__ import annotations

import os
import shlex
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Final

from actors.core.files.patterns import Patterns
from actors.core.text.artifact_paths import all_as_collected
from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.output import warn
from jobd.client.endpoints import Ops
from jobd.files.selection import select_folder

_MAKEFILES: Final = ("GNUmakefile", "Makefile", "makefile", "Snakefile")
_NAMED: Final = 5


def edits_since_sending(client: Client, job_id: str, folder: Path) -> list[str]:
    """Return the files that you have changed in a job's origin, if their times matter there.

    Call this before the download, whose files would count too.
    """
    if not any((folder / name).is_file() for name in _MAKEFILES):
        return []
    with suppress(JobdError, OSError):
        job = client.call(Ops.get_job(job_id))
        if (job.get("origin") or {}).get("folder") == os.path.realpath(folder):
            sent_s = datetime.fromisoformat(job["submitted_at"]).timestamp()
            results = job["spec"].get("artifacts", {}).get("paths", ())
            newer = (e.path for e in select_folder(folder).found if e.stat.st_mtime > sent_s)
            is_result = Patterns(all_as_collected(results)).covers
            return [path for path in newer if (folder / path).is_file() and not is_result(path)]
    return []


def warn_of_edits(edited: list[str]) -> None:
    """Say how to make those edits count."""
    if edited:
        paths = shlex.join(edited[:_NAMED])
        if len(edited) > _NAMED:
            paths += " …"
        warn(
            "you have changed files since the job was sent, but the downloaded files are newer, so "
            f"`make` may skip your changes; to prevent that, run: touch {paths}"
        )

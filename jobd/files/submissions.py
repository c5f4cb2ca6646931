"""Remember the folder in which you have submitted a job, if its files came from another folder.

A job records only its origin, as for `-f ../dogs/job.yaml`. Its name should still mean that job
where you have typed the command, so the user's cache has the folder of each such job.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from jobd.files.cache_files import cache_of, save

_KEPT: Final = 1000  # jobs


def submitting_folders() -> dict[str, str]:
    """Return the folders by the ids of their jobs, oldest first."""
    with suppress(OSError, ValueError, TypeError):
        return dict(json.loads((cache_of("submissions") / "folders").read_bytes()))
    return {}


def remember_submission(job_ids: Iterable[str], origin: str) -> None:
    """Note that the current folder has submitted jobs whose files come from `origin`."""
    with suppress(FileNotFoundError):  # a deleted folder has no path
        if (folder := os.path.realpath(".")) != origin:
            known = submitting_folders() | dict.fromkeys(job_ids, folder)
            newest = list(known.items())[-_KEPT:]
            save(cache_of("submissions") / "folders", json.dumps(newest).encode())

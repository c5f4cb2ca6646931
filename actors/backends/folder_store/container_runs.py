"""Prepare a workspace for a run, if that run or the one before it is a container."""

from __future__ import annotations

import logging
from collections.abc import Collection
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.backends.engines.engine_files import Connect, through
from actors.backends.engines.owners import take_back
from actors.backends.job_files.sent_files import ImageFiles, SentFiles, commit
from actors.core.files.work_port import Check
from actors.errors import Unavailable

_log: Final = logging.getLogger(__name__)
_SEVERAL: Final = "*"  # no container has this user


def before_command(folder: Path, sent: SentFiles, connect: Connect, check: Check) -> None:
    """Give the files of containers to the node's user. Raises OSError."""
    if not sent.first_user:
        return
    try:
        take_back(folder, through(connect), check)
    except Unavailable as error:  # an ACL opens most of them anyway, and the next run tries again
        _log.warning("a container's files in %s keep their owner: %s", folder, error.message)
        commit(folder, replace(sent, first_user=_SEVERAL))
    else:
        commit(folder, replace(sent, first_user=""))


def before_container(folder: Path, sent: SentFiles, downloads: Collection[str]) -> None:
    """Tell the job supervisor which files the user has downloaded. Raises OSError."""
    image = sent.image or ImageFiles("", "")
    if image.downloads != downloads:
        commit(folder, replace(sent, image=replace(image, downloads=frozenset(downloads))))

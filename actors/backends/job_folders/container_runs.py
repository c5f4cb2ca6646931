"""Prepare a workspace for a run, if that run or the one before it is a container."""

from __future__ import annotations

import logging
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.backends.engines.engine_files import Connect, through
from actors.backends.engines.owners import open_to_node, take_back
from actors.backends.job_folders.sent_files import SentFiles
from actors.core.files.nesting import folders_of
from actors.core.files.work_port import Check
from actors.core.files.workspace_update import LocalChanges
from actors.errors import Unavailable

_log: Final = logging.getLogger(__name__)
_SEVERAL: Final = "*"  # no container has this user


def before_command(folder: Path, sent: SentFiles, connect: Connect, check: Check) -> SentFiles:
    """Give the files of containers to the node's user, and return the new list. Raises OSError."""
    if not sent.first_user:
        return sent
    try:
        take_back(folder, through(connect), check)
    except Unavailable as error:  # an ACL opens most of them anyway, and the next run tries again
        _log.warning("a container's files in %s keep their owner: %s", folder, error.message)
        return replace(sent, first_user=_SEVERAL)
    return replace(sent, first_user="")


def before_container(folder: Path, changes: LocalChanges, connect: Connect, check: Check) -> None:
    """Let the update read the files that you have downloaded. Raises OSError."""
    asked = {file.path for file in (*changes.bases, *(each.file for each in changes.older))}
    with suppress(Unavailable):  # a private file then counts as newer than its download
        open_to_node(folder, {*asked, *folders_of(asked)}.__contains__, through(connect), check)

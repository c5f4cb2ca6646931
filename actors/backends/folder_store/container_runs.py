"""Prepare a workspace for a run, if that run or the one before it is a container."""

from __future__ import annotations

import logging
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.backends.engines.engine_files import Connect, through
from actors.backends.engines.owners import open_to_node, take_back
from actors.backends.job_files.sent_files import ImageFiles, SentFiles, commit
from actors.core.files.nesting import folders_of
from actors.core.files.work_port import Check
from actors.core.files.workspace_update import LocalChanges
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


def before_container(
    folder: Path, sent: SentFiles, changes: LocalChanges, connect: Connect, check: Check
) -> None:
    """Let the update read the user's downloads, and tell the job supervisor which they are.

    Raises OSError.
    """
    asked = {file.path for file in (*changes.bases, *(each.file for each in changes.unchecked))}
    with suppress(Unavailable):  # a private file then counts as newer than its download
        open_to_node(folder, {*asked, *folders_of(asked)}.__contains__, through(connect), check)
    image, downloads = sent.image or ImageFiles("", ""), changes.own_downloads
    if image.downloads != downloads:
        commit(folder, replace(sent, image=replace(image, downloads=downloads)))

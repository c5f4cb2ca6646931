"""The stored record of a workspace. `actors/core/job/files/workspace_turns.py` has the rules."""

from __future__ import annotations

from typing import Final

import msgspec

CONTAINER_SCHEMA: Final = 13  # of a spec with a workspace, for a container or in a pool


class WorkspaceId(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The workspace in which a job runs."""

    id: str


class Workspace(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """workspace/<id>: a project's lasting folder. It outlives the jobs that it names."""

    folder: str  # on the machine that last used it; only for people
    used_ms: int
    node: str = ""  # has the folder; "" until a first attempt has created it
    generation: int = 0  # counts the nodes that have had the folder
    left: dict[str, int] = {}  # the generation with which a move has left each earlier node
    line: tuple[str, ...] = ()  # its runs in the order of their turns; some may have finished
    owner: str = ""  # the job of the latest claim
    claims: int = 0
    is_isolated: bool = False
    size_bytes: int = 0  # after the latest attempt
    deleting: tuple[str, ...] | None = None  # once deleted: the nodes that may still have a copy
    removed_node: str = ""  # the name of a removed `node`, only for people
    earlier_run: str = ""  # the last job that may have started there before the latest claim
    is_confined: bool = False  # a confined run has had it

"""The node on which saved work runs if it names its machine (`actors/core/job/usual_node`)."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.model.health import HealthFinding

USUAL_SCHEMA: Final = 10
CONSUMER_SCHEMA: Final = 11  # an older node would delete the record of a consumer


class UsualNode(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """usual/<definition>: `node` is empty before the first success, and if there are `rivals`."""

    node: str = ""
    name: str = ""  # of that node, which outlasts its removal or a restore
    has_succeeded: bool = False  # until then, `node` is merely where the definition was saved
    was_alone: bool = False  # the cluster had no other node when the definition was saved
    joined_ms: int = 0  # when a second node joined
    rivals: tuple[str, ...] = ()  # the nodes on which it had succeeded before it had this record
    move: HealthFinding | None = None  # the latest move that deserved an alert
    absent: tuple[str, ...] = ()  # the nodes whose current absence has had its alert
    unfit: tuple[str, ...] = ()  # likewise, the names of the jobs that don't fit their node
    is_retired: bool = False  # after an edit, it applies only to the work that is still unfinished

"""The node on which saved work stays (`actors/core/job/usual_node`)."""

from __future__ import annotations

import msgspec

from actors.model.health import HealthFinding


class UsualNode(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """usual/<definition or app>: `node` is empty while the work may run on any node."""

    node: str = ""
    name: str = ""  # of that node, which outlasts its removal or a restore
    is_settled: bool = False  # or else a success elsewhere replaces `node`, unless it is a failover
    was_alone: bool = False  # the cluster had no other node when the definition was saved
    joined_ms: int = 0  # when a second node joined
    rivals: tuple[str, ...] = ()  # the nodes on which it had succeeded before it had this record
    move: HealthFinding | None = None  # the latest move that deserved an alert
    absent: tuple[str, ...] = ()  # the nodes whose current absence has had its alert
    unfit: tuple[str, ...] = ()  # likewise, the names of the jobs that don't fit their node
    is_retired: bool = False  # after an edit, it applies only to the work that is still unfinished
    waits_for_worker: bool = False  # false if an older release has saved it, or after `spread`
    doubt: str = ""  # why the saving chose a node that may not be on the saving machine
    holds_all: bool = False  # or else only the parts with a sign, and the commands beside them
    fitted: tuple[int, ...] = ()  # the marks of the parts that have ever fitted `node`
    has_run: bool = False  # before a second node joined
    was_cordoned: bool = False  # when `node` was last seen alone
    children: tuple[int, ...] = ()  # the marks of the child jobs that have succeeded on `node`


class Saver(msgspec.Struct, frozen=True, array_like=True):
    """The node on the machine that saves a definition, or else the node that got the request."""

    node: str
    is_on_machine: bool

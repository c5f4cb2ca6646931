"""Where saved work ran in 0.8.0 and 0.9.0. `actors/core/places/upgrade.py` replaces this record."""

from __future__ import annotations

import msgspec

from actors.model.health import HealthFinding


class UsualNode(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """usual/<definition or app>: only those releases use the fields without a comment."""

    node: str = ""  # empty while the work may run on any node
    name: str = ""  # of that node
    is_settled: bool = False
    was_alone: bool = False
    joined_ms: int = 0
    rivals: tuple[str, ...] = ()  # the nodes on which it had succeeded before it had this record
    move: HealthFinding | None = None
    absent: tuple[str, ...] = ()
    unfit: tuple[str, ...] = ()
    is_retired: bool = False
    waits_for_worker: bool = False
    doubt: str = ""
    holds_all: bool = False  # or else only the parts with a sign, and the commands beside them
    fitted: tuple[int, ...] = ()  # the marks of the parts that have ever fitted `node`
    has_run: bool = False
    was_cordoned: bool = False
    children: tuple[int, ...] = ()

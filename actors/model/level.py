"""`cluster/level`: the cluster schema version, which every node of the cluster can read."""

from __future__ import annotations

from typing import Final

import msgspec

FLOOR: Final = 12  # the previous release's level; below it, a node waits (`core/upgrade/gate.py`)


class Level(msgspec.Struct, frozen=True, array_like=True, tag="level"):
    """Without the record it is 1. It only rises, when the last node that read less is upgraded."""

    level: int

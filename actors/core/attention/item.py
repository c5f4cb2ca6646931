"""An item of the list."""

from __future__ import annotations

from typing import Literal, NamedTuple


class Item(NamedTuple):
    """A problem of `subject`, which is like `schedule/nightly`. `work` is a job's or run's key."""

    subject: str
    name: str
    problem: str
    detail: str = ""
    since_ms: int = 0
    level: Literal["error", "warning", "approval"] = "error"
    work: str = ""
    failures: int = 0

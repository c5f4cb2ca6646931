"""The wait of a running attempt for other jobs. Heartbeats carry it, and it is never stored."""

from __future__ import annotations

import msgspec


class Wait(msgspec.Struct, frozen=True):
    """An attempt waits for `jobs`, and has no timeout for those in `untimed`.

    A Python job names its `function`, and lends its slot. A wait for a pipeline run or a broadcast
    lists no jobs.
    """

    attempt: str
    function: str = ""
    jobs: tuple[str, ...] = ()
    untimed: tuple[str, ...] = ()


class Cap(msgspec.Struct, frozen=True):
    """Since a stall at `revision`, `most` calls of these functions may run at the same time."""

    functions: tuple[str, ...]
    most: int
    revision: int

"""How often the functions of a deployed app have started a reused worker."""

from __future__ import annotations

import msgspec


class Starts(msgspec.Struct, frozen=True, array_like=True):
    """The starts by one function's calls, with the latest known `reason` for a start."""

    function: str
    count: int = 0
    reason: str = ""


class WorkerStarts(msgspec.Struct, frozen=True, array_like=True):
    """starts/<app>: the function with the latest start comes last."""

    functions: tuple[Starts, ...] = ()

"""API response types for a node's diagnosis and for its own log."""

from __future__ import annotations

from typing import Literal

import msgspec


class Finding(msgspec.Struct, frozen=True):
    """The result of checking one part of a machine, such as `disk` or `containers`.

    A `warning` means that a feature is unavailable or at risk. A `problem` means that something is
    broken. Both come with a `remedy`.
    """

    check: str
    status: Literal["ok", "warning", "problem"]
    message: str
    remedy: str = ""


class Diagnosis(msgspec.Struct, frozen=True):
    """The findings of `jobd doctor` on a node."""

    findings: list[Finding]


class NodeLogLine(msgspec.Struct, frozen=True):
    """A message in a node's own log. `seq` keeps increasing across restarts. `time` is RFC 3339."""

    seq: int
    time: str
    level: str
    logger: str
    message: str


class NodeLog(msgspec.Struct, frozen=True):
    """Messages of a node's own log, oldest first. For more, pass the last `seq` as `after`."""

    items: list[NodeLogLine]

"""Signals: messages that the runtime itself sends to actors, or answers on their behalf."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, ClassVar

import msgspec


class Answered(msgspec.Struct, frozen=True):
    """The response to the `Ask` with this tag."""

    tag: Hashable
    value: Any


class Failed(msgspec.Struct, frozen=True):
    """The error with which the `Ask` with this tag has failed."""

    tag: Hashable
    error: BaseException


class Terminated(msgspec.Struct, frozen=True):
    """A watched actor has stopped permanently. The reason is "unknown" if it never existed."""

    address: str
    reason: str


class StreamCredit(msgspec.Struct, frozen=True):
    """The stream `to` (a kept `context.reply`) can take more items, unless it has ended since."""

    to: Any


class StreamClosed(msgspec.Struct, frozen=True):
    """The reader of the stream `to` has closed it or is gone."""

    to: Any


class Ping(msgspec.Struct, frozen=True):
    """Asks an actor for its incarnation. The actor itself responds, so a stuck actor doesn't."""

    system_lane: ClassVar[bool] = True


class Inspect(msgspec.Struct, frozen=True):
    """Asks an actor for its own row of `Host.inspect`."""

    system_lane: ClassVar[bool] = True

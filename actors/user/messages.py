"""The messages that pass between a user actor and its handles."""

from __future__ import annotations

from typing import ClassVar, Final

import msgspec

from actors.user.values.packed import Packed

HUB: Final = "/hub"  # the actor that stands for a whole process
JOB_ACTOR: Final = "/actor/0"  # the actor of a job
ARRIVAL: Final = ""  # a call of this method is answered as soon as the earlier calls have arrived


class Call(msgspec.Struct, frozen=True, gc=False):
    """Call a method. Answered with its packed result, or with a stream of what it yields.

    No other call of any process has its `number`. `stored` has the position and the number of each
    blob of `actors.put`. Such a blob is empty if its receiver has it already.
    """

    method: str
    number: int
    arguments: Packed
    stored: tuple[tuple[int, int], ...] = ()


class CancelCall(msgspec.Struct, frozen=True):
    """Cancel the call with this number. Answered with what happened to it.

    "dropped": it had not begun; "cancelling": its coroutine is being cancelled; "running": its
    method can't be stopped; "unknown": it has ended, or there was none.
    """

    system_lane: ClassVar[bool] = True

    number: int


class Kill(msgspec.Struct, frozen=True):
    """End the actor, or only its instance; answered when that is done."""

    system_lane: ClassVar[bool] = True

    no_restart: bool = True


class Release(msgspec.Struct, frozen=True):
    """End the actor after its last call, because it has no handle any more."""


class Forget(msgspec.Struct, frozen=True):
    """Drop a blob of `actors.put`."""

    number: int


class Describe(msgspec.Struct, frozen=True):
    """Ask an actor for its `Description`."""

    system_lane: ClassVar[bool] = True

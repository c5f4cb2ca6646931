"""The requests that the replica handles, and the notifications that it sends to subscribers."""

from __future__ import annotations

from typing import ClassVar, Final

import msgspec

from actors.core.store.txn import Committed, Conflict, Stale, Txn
from actors.model.epoch import Epoch
from actors.model.event import Event

EVENTS: Final = "events"  # no kind of keys, but to `Subscribe` one all the same


class SubmitTxn(msgspec.Struct, frozen=True):
    """Order this transaction; answered with its Result, or failed with ReadOnly, Busy, TooLarge."""

    txn: Txn
    opens_session: bool = False
    grows: bool = False  # it takes on something new: refused while there is little room


class ExtendTxn(msgspec.Struct, frozen=True):
    """To an actor that decides: add what you would decide next, and have it ordered.

    Answered as a SubmitTxn is; a refusal may be of what was added. `frees` is the attempt that the
    transaction ends, if a claim may take its room.
    """

    txn: Txn
    grows: bool = False
    frees: str = ""


class HandOver(ExtendTxn, frozen=True):
    """An ExtendTxn between nodes, for the finish of a step. It may be lost, late or repeated.

    `seen` is the highest revision that its senders have read. With `is_placed`, the run's owner has
    chosen the receiver for the new job.
    """

    is_placed: bool = False
    seen: int = 0


class ChangeEpoch(msgspec.Struct, frozen=True):
    """Seal the present epoch and begin this one; answered with the transaction's Result.

    Failed with Conflict when another change came first, Unavailable without a vote.
    """

    txn: Txn
    epoch: Epoch


class Subscribe(msgspec.Struct, frozen=True):
    """The sender wants a Nudge whenever something of these kinds of keys was committed, () any.

    With EVENTS among them, also when something was emitted. Now and then one comes without a
    change, so that the follower's cursor stays within the feed.
    """

    kinds: tuple[str, ...] = ()


class Barrier(msgspec.Struct, frozen=True):
    """Answered once everything that was acknowledged anywhere before is applied here."""


class DiskRoom(msgspec.Struct, frozen=True):
    """Whether the disk has room for something new."""

    system_lane: ClassVar[bool] = True
    there: bool


class Settle(msgspec.Struct, frozen=True):
    """Answered once the image has everything that is applied: a clean stop leaves no replay."""


class Nudge(msgspec.Struct, frozen=True):
    """There are commits: read the changes after your cursor."""

    system_lane: ClassVar[bool] = True


class Published(msgspec.Struct, frozen=True):
    """Events of the last commits, in order, for the event bus."""

    system_lane: ClassVar[bool] = True
    events: tuple[Event, ...]


HAND_OVER_TYPES: Final = (HandOver, Committed, Conflict, Stale)

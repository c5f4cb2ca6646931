"""The sans-IO interface of a replicated group: `step(input, now) -> Effects`.

Actors see only this interface, whichever protocol implements it. Inputs report what happened.
Effects tell the driver what to do, in the order of their fields:

    append   write these records durably to the log, then report `Synced` or `NotSynced`
    send     send these messages now; the records that they depend on are already durable
    apply    apply these batches to the state in this order, and answer their tickets
    refuse   fail these tickets with the error; their transactions were not ordered
    ready    serve these reads from the current state
    forward  pass these to a voter, because this node has no vote
    behind   fetch a snapshot, because the state is too old to catch up from commands

The group itself holds back each message until the records that it depends on are durable, so a
driver can't get that order wrong. `now_ms` is this process's monotonic time.
"""

from __future__ import annotations

from typing import ClassVar, Final, NamedTuple, Protocol

import msgspec

from actors import limits
from actors.core.consensus.messages import Packet
from actors.core.disk.ports import LogEntry
from actors.core.store.txn import Txn
from actors.errors import InvalidInput, JobdError, TooLarge
from actors.model.epoch import Epoch
from actors.model.reports import PendingCommand


class Submit(msgspec.Struct, frozen=True):
    """Order this transaction; its answer goes to the ticket (0: nobody waits).

    `more`: others come right behind it, and go with it in one command.
    """

    ticket: int
    txn: Txn
    more: bool = False


class Reconfigure(msgspec.Struct, frozen=True):
    """Seal the present epoch and begin `epoch`; its transaction is the last one of the old.

    It has no checks: the epoch begins, whatever the store would say of them. Refused with Conflict
    when another change came first.
    """

    more: ClassVar[bool] = False
    ticket: int
    txn: Txn
    epoch: Epoch


class Read(msgspec.Struct, frozen=True):
    """A linearizable read: `ready` has the ticket once the state shows all that ended before."""

    ticket: int


class Synced(msgspec.Struct, frozen=True):
    """Everything up to this index is durable."""

    system_lane: ClassVar[bool] = True  # never behind, nor refused for, what waits for it
    index: int


class NotSynced(msgspec.Struct, frozen=True):
    """The records above `index` were refused with nothing written (the disk is full)."""

    system_lane: ClassVar[bool] = True
    index: int
    error: JobdError


class Receive(msgspec.Struct, frozen=True):
    """A packet of another node came; `sender` is that node, as the link knows it."""

    sender: str
    packet: Packet


class Tick(msgspec.Struct, frozen=True):
    """Some time has passed: retry, recover, state what changed. Due as `tick_ms` says.

    `is_last`: the node stops, or is copied: what waits for company in the log goes there now.
    """

    is_last: bool = False


class Alive(msgspec.Struct, frozen=True):
    """What the failure detector believes: a hint, never a reason to decide.

    `leader` starts recoveries: the first voter that is not suspected.
    """

    nodes: frozenset[str]
    leader: str


class Imaged(msgspec.Struct, frozen=True):
    """The image of the state has durably what was executed up to this command."""

    index: int


class Sending(msgspec.Struct, frozen=True):
    """A node may ask for the commands after this one, such as the last one of its snapshot."""

    node: str
    index: int


Input = Submit | Reconfigure | Read | Synced | NotSynced | Receive | Tick | Alive | Imaged | Sending


class Apply(msgspec.Struct, frozen=True):
    """One ordered batch; `tickets[i]` waits for the result of `txns[i]`, 0 is nobody.

    `index` is its place among the executed commands of all epochs. `epoch` begins behind it.
    """

    index: int
    txns: tuple[Txn, ...]
    tickets: tuple[int, ...]
    epoch: Epoch | None = None


class Send(NamedTuple):
    """A packet for another node."""

    to: str
    packet: Packet


class Behind(NamedTuple):
    """The state must come from a snapshot of this node, which has executed so many commands."""

    donor: str
    executed: int


class Effects(NamedTuple):
    """What a step asks for; the order of the fields is the order of doing."""

    append: tuple[LogEntry, ...] = ()
    send: tuple[Send, ...] = ()
    apply: tuple[Apply, ...] = ()
    refuse: tuple[tuple[int, JobdError], ...] = ()
    ready: tuple[int, ...] = ()
    forward: tuple[Submit | Read, ...] = ()
    behind: Behind | None = None


class GroupStatus(msgspec.Struct, frozen=True, kw_only=True):
    """What a group says of itself, for `/cluster` and metrics. `lag` is in commands.

    `role`: solo, voter or learner. `fast`, `slow` and `recovered` count commands that this node
    decided. `unstable_ms` is the age of the oldest command that is known and not executed.
    """

    role: str
    epoch: Epoch
    index: int
    fast: int = 0
    slow: int = 0
    recovered: int = 0
    lag: int = 0
    unstable_ms: int = 0
    peers: dict[str, int] = {}  # node -> how many commands it has executed, as far as known


class Group(Protocol):
    """What orders transactions."""

    def step(self, event: Input, now_ms: int) -> Effects:
        """Handle one input and return the effects."""

    def contradiction(self, packet: Packet) -> str:
        """Return why a packet contradicts the known order and must not be received; else ""."""

    @property
    def logged(self) -> int:
        """The last durable record of the log."""

    def logged_by(self, node: str) -> int:
        """Return the last durable record of another node's log, as far as it has said."""

    @property
    def epoch(self) -> Epoch:
        """The present epoch."""

    @property
    def index(self) -> int:
        """How many commands are executed."""

    @property
    def tick_ms(self) -> int:
        """How soon the next Tick is to come, 0: none is needed."""

    @property
    def log_floor(self) -> int:
        """The last log record that can be deleted once the current state is on disk."""

    @property
    def executed_record(self) -> int:
        """The last `EXECUTE` record, which must be durable before the current state is written."""

    def position(self) -> bytes:
        """Return what the image must say of consensus, beside the state of this moment."""

    def status(self, now_ms: int) -> GroupStatus:
        """Return its status."""

    def pending(self, now_ms: int) -> list[PendingCommand]:
        """Return the commands that are known here and not executed, oldest first."""


_ENCODER: Final = msgspec.msgpack.Encoder()


def check_bounds(txn: Txn) -> bytes:
    """Return the encoded transaction. Raises TooLarge, InvalidInput when over a limit."""
    if len(txn.ops) > limits.TXN_OPS:
        raise TooLarge(
            f"the transaction has {len(txn.ops)} operations; "
            f"the limit is {limits.TXN_OPS} (TXN_OPS)"
        )
    for key, value in txn.ops:
        if len(key) > limits.KEY_BYTES:
            raise InvalidInput(
                f"a store key is {len(key)} bytes; the limit is {limits.KEY_BYTES} (KEY_BYTES)"
            )
        if value is not None and len(value) > limits.VALUE_BYTES:
            raise TooLarge(
                f"the value of {key} is {len(value)} bytes; "
                f"the limit is {limits.VALUE_BYTES} (VALUE_BYTES)"
            )
    try:
        encoded = _ENCODER.encode(txn)
    except (OverflowError, RecursionError, TypeError, ValueError) as error:
        # Of an event's data, the one part without types: nothing that comes in may end the replica.
        raise InvalidInput(f"the data can't be stored: {error}") from None
    if len(encoded) > limits.TXN_BYTES:
        raise TooLarge(
            f"the transaction is {len(encoded)} bytes; the limit is {limits.TXN_BYTES} (TXN_BYTES)",
            remedy="send less data in one request, or keep large data in files",
        )
    return encoded

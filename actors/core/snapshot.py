"""Snapshot transfer: copy a node's on-disk state to a node that lags too far to replay commands.

A snapshot is a checkpoint of the donor's rows, session tables and consensus position. It contains
no promises, because each replica keeps those in its own log.

Rules:
- Rows are sent in key order, and each page starts after the previous page's last key. So an
  interrupted transfer can resume as long as the donor still has the snapshot.
- The receiver writes the rows to its own storage engine. Its digest must match the donor's.
- A snapshot replaces the on-disk state atomically, once it is durable. At every moment, either the
  old state or the new state exists in full.
- The receiver keeps its log, and replays the records after its old position on the new state, so no
  promise is lost. Commands that the snapshot contains are not executed again.
- A node that has caught up by itself keeps its own state, from which its log continues.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import msgspec

from actors.core.consensus.position import decode_position, encode_position
from actors.core.disk.ports import Row
from actors.core.topic.port import Write
from actors.errors import Corrupt
from actors.model.event import Event


class OpenSnapshot(msgspec.Struct, frozen=True):
    """Ask for a snapshot with at least `index` commands executed; answered with a Snapshot."""

    index: int


class Snapshot(msgspec.Struct, frozen=True):
    """What a donor holds ready under `id`, for who asks on within SNAPSHOT_KEEP_S."""

    id: str
    cluster: str
    index: int
    revision: int
    keys: int
    digest: str
    position: bytes
    last_event: tuple[int, int]


class SessionsOf(msgspec.Struct, frozen=True):
    """Ask for the session tables of a snapshot; answered with bytes."""

    id: str


class NextRows(msgspec.Struct, frozen=True):
    """Ask for the rows behind a key; answered with bytes, empty at the end."""

    id: str
    after: str


class Arrived(msgspec.Struct, frozen=True):
    """What lies complete in `incoming/`, to be put in the place of the image.

    `last_event` is the last one up to it: the event log begins behind it. `forced`: it was made
    here, of what this node has; its log starts over, its event log goes on with `events`, and
    the logs of its topics take `topic_writes`.
    """

    engine: str
    cluster: str
    revision: int
    last_event: tuple[int, int] = (0, 0)
    forced: bool = False
    events: tuple[Event, ...] = ()
    topic_writes: tuple[Write, ...] = ()
    adopted: bool = False  # it is from a restored cluster, so the log starts over


SNAPSHOT_TYPES: Final = (NextRows, OpenSnapshot, SessionsOf, Snapshot)
_ROWS: Final = msgspec.msgpack.Decoder(list[Row])
_ENCODER: Final = msgspec.msgpack.Encoder()


def encode_rows(rows: Iterable[Row]) -> bytes:
    """Return a page of rows, empty without any."""
    page = list(rows)
    return _ENCODER.encode(page) if page else b""


def decode_rows(page: bytes) -> list[Row]:
    """Return the rows of a page. Raises Corrupt."""
    try:
        return _ROWS.decode(page)
    except msgspec.MsgspecError as error:
        raise Corrupt(f"a page of a snapshot can't be read: {error}") from None


def executed(position: bytes) -> int:
    """Return how many commands an image has executed, by its position."""
    return decode_position(position).index


def placed(own: bytes, snapshot: bytes) -> bytes:
    """Return the position of a snapshot in the hands of a node whose image had `own`.

    Of its own it keeps how far its log goes, and its clock is reserved if it was of the same epoch.
    """
    mine, theirs = decode_position(own) if own else None, decode_position(snapshot)
    is_same = mine is not None and mine.epoch.number == theirs.epoch.number
    reserved = mine.reserved if mine is not None and is_same else 0
    logged = mine.logged if mine is not None else 0
    return encode_position(msgspec.structs.replace(theirs, reserved=reserved, logged=logged))

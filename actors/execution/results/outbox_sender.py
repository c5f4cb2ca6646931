"""The actor that sends a worker's ended logs and large outputs to a voter.

It has one message under way at a time, and keeps nothing that must survive a restart:

    read the outbox -> send its next pieces to a voter -> read the outbox, with the voter's answer

`actors/core/disk/voter_copies.py` has the rules. Artifacts are file sets, which voters fetch.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from typing import Final
from zlib import crc32

import msgspec

from actors import addresses, limits
from actors.core.cluster.node_names import with_node_names
from actors.core.cluster.peers import Peers
from actors.core.disk.voter_copies import Original, Progress
from actors.core.store.view import View
from actors.execution.keep_awake import StayAwake
from actors.execution.results.run_log import OutboxGrew, ReadOutbox
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    Reply,
    Tell,
    handles,
)
from actors.runtime.messages.address import at_node

_log: Final = logging.getLogger(__name__)
_AGAIN_S: Final = 2.0
_SEND_S: Final = 30.0
_TRIES: Final = 3  # with one voter, because the next has to start a partial copy again
_PURPOSE: Final = "copying logs and outputs"


class AskSending(msgspec.Struct, frozen=True):
    """Answered with SendingState."""


class SendingState(msgspec.Struct, frozen=True):
    """`progress` changes as long as data leaves the node."""

    progress: int
    has_more: bool = False


class _Again(msgspec.Struct, frozen=True):
    pass


class _Sent(msgspec.Struct, frozen=True):
    voter: str
    originals: tuple[Original, ...]


class OutboxSender(LoopActor):
    """One per node. It keeps the node awake until no voter has taken a piece for a long time."""

    mailbox_limit = 10_000

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__()
        self._view = view
        self._peers = peers
        self._progress: Progress = {}
        self._is_busy = False
        self._has_grown = False  # the outbox, since it was last read
        self._is_awake = False
        self._hope_until_s = 0.0
        self._failures = 0  # in a row
        self._deliveries = 0
        self._turn = crc32(peers.node.encode())  # the same voter after a restart

    def on_start(self) -> Effects:
        """Continue with what an earlier process has left in the outbox."""
        self._hope()
        return self._read()

    @handles(OutboxGrew)
    def grew(self, message: OutboxGrew, context: Context) -> Effects:
        """Start to send, unless that is under way."""
        self._hope()
        self._has_grown = True
        return None if self._is_busy else self._read()

    @handles(_Again)
    def again(self, message: _Again, context: Context) -> Effects:
        """Try again."""
        return self._read()

    @handles(AskSending)
    def ask(self, message: AskSending, context: Context) -> Effects:
        """Say whether the outbox is empty."""
        return [Reply(context.reply, SendingState(self._deliveries, self._is_busy))]

    def _hope(self) -> None:
        self._hope_until_s = self.clock.monotonic_s() + limits.FILE_SILENT_S

    def _read(self) -> list[Effect]:
        self._is_busy, self._has_grown = True, False
        return [Ask(addresses.RUN_LOG, ReadOutbox(self._progress), None, timeout_s=None)]

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Pass the outbox's pieces to a voter, and the voter's answer to the outbox."""
        if isinstance(message.tag, _Sent):
            self._progress = dict(zip(message.tag.originals, message.value.positions, strict=True))
            self._failures = 0
            self._deliveries += 1
            self._hope()
            yield from self._read()
            return
        pieces, voter = message.value, self._voter()
        if pieces is None:
            self._is_busy, self._progress = False, {}
            yield from self._read() if self._has_grown else self._stay_awake(False)
            return
        yield from self._stay_awake(self.clock.monotonic_s() < self._hope_until_s)
        if voter is None:
            yield After(_AGAIN_S, _Again(), key="again")
            return
        sent = _Sent(voter, tuple(piece.original for piece in pieces.pieces))
        yield Ask(at_node(voter, addresses.PEER_DOOR), pieces, sent, timeout_s=_SEND_S)

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try again in a moment, and with the next voter after several failures."""
        self._failures += 1
        if self._failures == _TRIES:
            to = message.tag.voter if isinstance(message.tag, _Sent) else ""
            why = with_node_names(self._view, f"{to and f'node {to}: '}{message.error}")
            _log.warning("logs and outputs can't be copied to a voter yet: %s", why)
        if self._failures % _TRIES == 0:
            self._turn += 1
        return [After(_AGAIN_S, _Again(), key="again")]

    def _voter(self) -> str | None:
        voters = [voter for voter in self._peers.voters() if voter != self._peers.node]
        if not voters:
            return None
        return voters[self._turn % len(voters)]

    def _stay_awake(self, is_needed: bool) -> Iterator[Effect]:
        if is_needed:
            yield Tell(addresses.KEEP_AWAKE, StayAwake(_PURPOSE))
        elif self._is_awake:
            yield Tell(addresses.KEEP_AWAKE, StayAwake(_PURPOSE, for_s=0))
        self._is_awake = is_needed

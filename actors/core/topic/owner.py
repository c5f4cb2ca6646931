"""The owner of a partition in one epoch: it fences replicas, appends, replicates and acknowledges.

To seal a replica is to make it promise to reject earlier epochs. A replica is whole if it has lost
no records (see `copy.py`).

Rules of this file:
- An epoch is owned only once. A process that finds the epoch already promised needs a new epoch,
  because it does not know what it sent before.
- The owner seals enough whole replicas to intersect every majority. It begins only if none of them
  has a later log than its own, compared by (last epoch, end). Otherwise that replica must take
  over.
- The owner serves requests once a majority has its marker and the store names these replicas.
- A record is acknowledged when it is durable on the owner and on a majority, after that marker.
- Each replica has one request in flight, so appends arrive in order on any channel. Records that
  are appended in the meantime go into the next request.
- A tombstone is kept until every replica has removed the values that it deletes. So repairing a
  batch from another replica never brings back a deleted key.
"""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from actors import limits
from actors.core.topic import batch
from actors.core.topic.copy import Copy, agreed_end, last_epoch
from actors.core.topic.messages import AppendBatches, CopyState, Seal
from actors.core.topic.port import LogState
from actors.model.topic import Grant


def majority(copies: int) -> int:
    """Return how many copies acknowledge."""
    return copies // 2 + 1


def seal_quorum(copies: int) -> int:
    """Return how many copies have one in common with every majority."""
    return copies - copies // 2


class Appended(NamedTuple):
    """A batch in the log, from `base` up to `end`."""

    base: int
    end: int
    batch: bytes


class Behind(NamedTuple):
    """A copy needs records that are only on disk, from `base` up to `end`."""

    base: int
    end: int


class _Follower:
    """What the owner knows of another copy."""

    def __init__(self) -> None:
        self.state: CopyState | None = None  # None: it must be asked
        self.matched = -1  # its end, once it has this epoch's marker
        self.compacted = 0
        self.is_asked = False
        self.is_due = False  # it gets an append even if it lacks nothing
        self.wanted = 0  # what was acknowledged when it was asked last


class Owner:
    """`grant` is the store's record of this epoch; the caller keeps it up to date."""

    def __init__(self, grant: Grant, copy: Copy) -> None:
        self.grant = grant
        self.epoch = grant.epoch
        self._copy = copy
        self._followers = {node: _Follower() for node in grant.nodes if node != grant.owner}
        self._tail: deque[Appended] = deque()  # not yet acknowledged
        self.tail_bytes = 0
        self.acknowledged = -1  # until a majority has the marker
        self.has_begun = False
        # A node with a later log, which must own the partition instead.
        self.later_log = ""
        # An epoch is owned only once, because a new process doesn't know what the old one sent.
        self.is_deposed = copy.log.promised >= self.epoch or copy.promised > self.epoch
        if not self.is_deposed:
            copy.promise(self.epoch)

    # -- what is known

    @property
    def has_majority(self) -> bool:
        """Whether a majority has the marker of this epoch."""
        return self.acknowledged >= 0

    @property
    def is_serving(self) -> bool:
        """Whether it takes requests: a majority has its marker, and its replicas are stored."""
        return self.has_majority and not self.grant.is_switching and not self.is_deposed

    @property
    def is_lost(self) -> bool:
        """Whether all copies have answered, and too few of them are whole."""
        states = [self._state_of(node) for node in self.grant.copies]
        whole = sum(state is not None and state.is_whole for state in states)
        return not self.has_begun and None not in states and whole < seal_quorum(len(states))

    @property
    def has_room(self) -> bool:
        """Whether a majority takes records, as far as the other copies have said."""
        copies = self.grant.copies
        return len(copies) - sum(map(self.is_full, copies)) >= majority(len(copies))

    @property
    def everywhere(self) -> int:
        """The offset below which every copy is compacted, so that tombstones may go."""
        others = [self._followers[n] for n in self.grant.nodes if n in self._followers]
        ends = [min(each.matched, each.compacted) for each in others]
        return max(0, min([self.acknowledged, self._copy.compacted, *ends]))

    @property
    def damaged(self) -> list[tuple[str, int, int]]:
        """The damage that the other copies have reported, as (node, offset, end)."""
        states = [(node, each.state) for node, each in self._followers.items() if each.state]
        return [(node, *each) for node, state in states for each in state.damaged]

    @property
    def ends(self) -> dict[str, int]:
        """The durable end of each copy that is known to have this epoch's marker."""
        others = {node: each.matched for node, each in self._followers.items() if each.matched >= 0}
        return {self.grant.owner: self._copy.durable.end, **others}

    def is_full(self, node: str) -> bool:
        """Return whether another copy has said that its disk is full."""
        follower = self._followers.get(node)
        return follower is not None and follower.state is not None and follower.state.is_full

    def is_in_sync(self, node: str) -> bool:
        """Return whether a copy answers, and has what was acknowledged when it was asked last."""
        follower = self._followers.get(node)
        if follower is None:
            return node == self.grant.owner
        return follower.state is not None and follower.matched >= follower.wanted

    def is_fit(self, node: str) -> bool:
        """Return whether another copy could own the partition without a delay."""
        state = self._followers[node].state
        return state is not None and not state.is_unfit and self.is_in_sync(node)

    def has_all(self, node: str) -> bool:
        """Return whether all is acknowledged, and another copy has it."""
        return self._followers[node].matched == self.acknowledged == self._copy.log.end

    # -- what happens

    def append(self, records: bytes) -> Appended:
        """Give a batch its offsets, and append it to the own copy."""
        base = self._copy.log.end
        placed = batch.placed(records, base, self.epoch)
        appended = Appended(base, batch.header(placed).end, placed)
        self._copy.append(placed, appended.end)
        self._tail.append(appended)
        self.tail_bytes += len(placed)
        return appended

    def heard(self, node: str, state: CopyState | None) -> None:
        """Take the answer of a copy; None when its question failed."""
        follower = self._followers[node]
        follower.is_asked, follower.state = False, state
        if state is None:
            return
        follower.compacted = state.compacted
        if state.log.promised > self.epoch:
            self.is_deposed = True
        elif last_epoch(state.log) == self.epoch:
            follower.matched = state.log.end

    def forget(self, node: str) -> None:
        """Forget what a copy has said: its node is lost, or has restarted."""
        self._followers[node].state = None
        self.ask_again(node)  # an answer of its old process may still come

    def ask_again(self, node: str) -> None:
        """Have a copy get an append even if it lacks nothing."""
        if node in self._followers:
            self._followers[node].is_due = True

    def advance(self) -> list[Appended]:
        """Begin or acknowledge as far as the copies allow; return what is acknowledged now."""
        if self.is_deposed:
            return []
        if not self.has_begun:
            self._begin()
            return []
        grant, own = self.grant, self._copy.durable
        if last_epoch(own) != self.epoch:
            return []
        voting = grant.next_copies if grant.is_switching else grant.copies
        ends = sorted([own.end if n == grant.owner else self._followers[n].matched for n in voting])
        self.acknowledged = max(self.acknowledged, min(own.end, ends[-majority(len(voting))]))
        done = []
        while self._tail and self._tail[0].end <= self.acknowledged:
            done.append(self._tail.popleft())
            self.tail_bytes -= len(done[-1].batch)
        return done

    def _state_of(self, node: str) -> LogState | None:
        """Return the log of a copy that has promised this epoch."""
        if node == self.grant.owner:
            log = self._copy.durable
        elif (state := self._followers[node].state) is not None:
            log = state.log
        else:
            return None
        return log if log.promised == self.epoch else None

    def _begin(self) -> None:
        """Append the marker, unless a replica with a later log must take over."""
        me, copies = self.grant.owner, self.grant.copies
        states = [(node, self._state_of(node)) for node in copies]
        sealed = {node: log for node, log in states if log is not None and log.is_whole}
        if self._state_of(me) is None or len(sealed) < seal_quorum(len(copies)):
            return
        best = max(sealed, key=lambda n: (*_position(sealed[n]), n == me), default=me)
        self.later_log = "" if best == me else best
        if best == me:
            self.has_begun = True
            self._copy.begin(self.epoch)

    # -- what to send

    def question(self, node: str) -> Seal | AppendBatches | Behind | None:
        """Return what another copy is to be asked now, if anything. `asked` must follow."""
        follower, log = self._followers[node], self._copy.log
        if follower.is_asked or self.is_deposed:
            return None
        if follower.state is None:
            return Seal(self.epoch)
        if not self.has_begun:
            return None
        theirs = follower.state.log
        base = max(agreed_end(theirs, log.epochs), log.start)
        is_level = follower.matched == log.end and theirs.start >= log.start
        if is_level and not follower.is_due:
            return None
        if base == log.end or follower.state.is_full:
            return self.piece(node, base, base, b"")
        on_disk = self._tail[0].base if self._tail else log.end
        return Behind(base, on_disk) if base < on_disk else self._from_tail(node, base)

    def asked(self, node: str) -> None:
        """Record that a replica has a request in flight. One at a time keeps appends in order."""
        follower = self._followers[node]
        follower.is_asked, follower.is_due = True, False
        follower.wanted = max(0, self.acknowledged)

    def piece(self, node: str, base: int, end: int, batches: bytes) -> AppendBatches:
        """Return the append of a range of the log."""
        log, state = self._copy.log, self._followers[node].state
        has_marker = state is not None and last_epoch(state.log) == self.epoch
        if base < log.start:  # retention took it while it was read
            base, end, batches = log.start, log.start, b""
        return AppendBatches(
            self.epoch,
            () if has_marker else log.epochs,
            log.start,
            base,
            end,
            batches,
            self.acknowledged,
            self.everywhere,
        )

    def _from_tail(self, node: str, base: int) -> AppendBatches:
        parts: list[bytes] = []
        end, room = base, limits.TOPIC_BATCH_BYTES
        for each in self._tail:
            if each.base >= base:
                room -= len(each.batch)
                if parts and room < 0:
                    break
                parts.append(each.batch)
                end = each.end
        return self.piece(node, base, end, b"".join(parts))


def _position(log: LogState) -> tuple[int, int]:
    return last_epoch(log), log.end

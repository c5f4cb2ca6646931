"""Kafka clients as members of consumer groups: their assignments and their commits.

A Kafka group spans topics, so it is one group of the same name in each topic. A client learns of an
assignment only by joining again. Its `Seat` in each group records what it was told, so that any
node can serve its next request.

Rules of this file:
- The client's generation is its seat's `round`, which each join raises in all its topics. Two
  joins never share a round: a client that has abandoned one of them wouldn't learn what it changed.
- A join releases the partitions that the member has to give up, except those that the client is
  still reading. A cooperative client stops reading them once its assignment lacks them.
- A seat holds its old grant of a partition for as long as the client keeps reading. After a reset,
  the partition is therefore withheld for one round, and read from the committed offset.
- As in Kafka, a member commits for any partition in its current round. The exception is a partition
  of which its seat holds an outdated grant, so a commit in progress can't undo a reset. A client
  without a seat may commit while the group has no members. Both may move a cursor back.
- A client that is asked to join again has the longest rebalance timeout of its group to do so. Its
  seat records when it was asked, so every node counts from the same time.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import View
from actors.core.topic import members
from actors.core.topic.groups import Found, groups_named
from actors.errors import Busy, Conflict
from actors.model.codec import encode
from actors.model.topic import Cursor, Group, Member, Seat

_NEVER: Final = 0  # the generation of a grant that a client assumes, but was not given
_IN_USE_MS: Final = 24 * 3600 * 1000  # how often commits without a member note that a group is used


class Seated(NamedTuple):
    """A Kafka client in the group of one topic."""

    found: Found
    member: Member
    seat: Seat

    @property
    def partitions(self) -> list[int]:
        """The partitions that the client may read in this round."""
        reads = self.member.reads
        return [number for number, since in self.seat.holds if reads.get(number) == since]

    @property
    def is_settled(self) -> bool:
        """Whether joining again would tell the client nothing new."""
        member, seat = self.member, self.seat
        is_told = seat.told == member.generation and dict(seat.holds) == member.reads
        return is_told and not member.gives_up

    def may_commit(self, number: int) -> bool:
        """Return whether the client's commit for a partition is valid."""
        since = dict(self.seat.holds).get(number)
        return since is None or (number, since) in self.member.owns


class Position(NamedTuple):
    """An offset to commit, and the client's note about it. A negative offset means none."""

    offset: int
    metadata: str = ""


def seat_in(found: Found, id_: str) -> Seated | None:
    """Return the seat of a member, or None if the group has no such Kafka client."""
    member = next((each for each in found.group.members if each.id == id_), None)
    return Seated(found, member, member.seat) if member and member.seat else None


def seats_of(view: View, name: str, id_: str) -> list[Seated]:
    """Return the seats of a member in all topics."""
    return [seated for found in groups_named(view, name) if (seated := seat_in(found, id_))]


def check_round(found: Found, id_: str, round_: int) -> None:
    """Raise Busy unless a client's seat is still of this round, which is 0 without a seat."""
    seated = seat_in(found, id_)
    if (seated.seat.round if seated else 0) != round_:
        raise Busy(f"the seat of the member {id_[:64]} has changed while it was joining")


def take_seat(found: Found, new: Member, reading: Collection[int], now_ms: int) -> Txn:
    """Return the transaction with which a client joins a group, or joins it again.

    `new` has the lease and the seat, and the client is still `reading` these partitions. Raises
    Conflict for a group of jobs, and for a full group.
    """
    assert new.seat is not None, "it is a Kafka client"
    before = seat_in(found, new.id)
    if before is None:
        group, event = members.joined(found, new, now_ms)
        return members.put(found, _told(group, new, new.seat, reading, ()), now_ms, event)
    unread = [number for number in before.member.gives_up if number not in reading]
    group = members.regranted(found.group, unread, now_ms) if unread else found.group
    return members.put(found, _told(group, new, new.seat, reading, before.seat.holds), now_ms)


def _told(
    group: Group,
    new: Member,
    seat: Seat,
    reading: Collection[int],
    held: Collection[tuple[int, int]],
) -> Group:
    """Return the group once the member has its new lease, and a seat that holds its grants."""
    old = next(member for member in group.members if member.id == new.id)
    grants = {number: _NEVER if number in reading else since for number, since in old.owns}
    grants |= {number: since for number, since in held if number in reading}
    holds = tuple(sorted(grants.items()))
    seat = replace(seat, told=old.generation, holds=holds)
    told = replace(old, node=new.node, session=new.session, timeout_ms=new.timeout_ms, seat=seat)
    return _with(group, told)


def _with(group: Group, new: Member) -> Group:
    return replace(group, members=tuple([new if m.id == new.id else m for m in group.members]))


def ask_to_join(found: Found, id_: str, round_: int, now_ms: int) -> Txn | None:
    """Return the transaction that starts a client's rebalance timeout, if that is due."""
    seated = seat_in(found, id_)
    if not seated or seated.seat.round != round_ or not seated.seat.rejoin_ms:
        return None
    asked = replace(seated.member, seat=replace(seated.seat, asked_ms=now_ms))
    return None if seated.seat.asked_ms else members.put(found, _with(found.group, asked), now_ms)


def is_overdue(seats: Collection[Seated], now_ms: int) -> bool:
    """Return whether the client with these seats has failed to join again in time."""
    asked_ms = max([each.seat.asked_ms for each in seats], default=0)
    timeouts = (m.seat.rejoin_ms for each in seats for m in each.found.group.members if m.seat)
    return asked_ms > 0 and now_ms > asked_ms + max(timeouts)


def commit(
    view: View, found: Found, id_: str, round_: int, positions: Mapping[int, Position], now_ms: int
) -> Txn | None:
    """Return the transaction that commits a client's offsets, or None if they are committed.

    A negative round means that the client has no seat. Raises Conflict if it is fenced.
    """
    group, checks = found.group, _fence(view, found, id_, round_, positions)
    ops: list[Op] = []
    for number, (offset, metadata) in positions.items():
        key, entry = found.cursor_key(number), found.cursor(view, number)
        cursor = entry.record
        new = Cursor(offset, now_ms, metadata=metadata) if offset >= 0 else Cursor(cursor.offset)
        if not cursor.updated_ms or (cursor.offset, cursor.metadata) != (offset, metadata):
            checks.append(at(key, entry.revision))
            ops.append((key, encode(new)))
    if round_ < 0 and now_ms > group.changed_ms + _IN_USE_MS:
        ops.append((found.key, encode(replace(group, changed_ms=now_ms))))
    return Txn(tuple(checks), tuple(ops), now_ms=now_ms) if ops else None


def _fence(view: View, found: Found, id_: str, round_: int, numbers: Iterable[int]) -> list[Check]:
    """Return the checks under which a commit is valid. Raises Conflict."""
    if found.group.kind == "jobs" or (round_ < 0 and found.group.members):
        raise Conflict(f"the group {found.name} is in use, so only its members can commit")
    if round_ < 0:
        return [found.unchanged]
    if seated := seat_in(found, id_):
        if seated.seat.round == round_ and all(map(seated.may_commit, numbers)):
            return [found.unchanged]
    elif (others := seats_of(view, found.name, id_)) and others[0].seat.round == round_:
        return [found.unchanged, others[0].found.unchanged]
    raise Conflict(f"the member {id_[:64]} has to join again; nothing was committed")

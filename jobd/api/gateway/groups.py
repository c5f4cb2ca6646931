"""Manage consumer groups for the API: lag, resets, skips and requests from members."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple
from weakref import WeakValueDictionary

from actors import addresses
from actors.controllers.leases import Heard
from actors.core.consumer.consumer import trigger_of
from actors.core.store.txn import Txn, absent, with_checks
from actors.core.text.left_records import START_ADVICE, skipped_text
from actors.core.topic import balance, cursors, members, seats
from actors.core.topic.groups import (
    Found,
    create_group,
    delete_group,
    find_group,
    group_at,
    groups_named,
)
from actors.core.topic.lag import cursors_of, describe, lags_of
from actors.core.topic.requests import Describe, Described, Fetch, Fetched, Lag, Request
from actors.core.topic.start import check_partition, check_start, offsets_of, questions
from actors.core.topic.topics import find_topic
from actors.errors import AskTimeout, Conflict, InvalidInput, NotFound
from actors.model import keys
from actors.model.topic import Cursor, Member, Seat, Start, Topic
from actors.runtime import LoopHost
from jobd.api.gateway.contact import Contact
from jobd.api.gateway.passed_records import PassedRecords
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.topics import Topics

_BEYOND: Final = 2**62  # an offset above every end
_CHANGES_PER_TURN: Final = 8  # of the loop; rebalancing a full group takes about a millisecond


class Standing(NamedTuple):
    """A group in one partition. Without an answer of its owner there is only the cursor."""

    cursor: Cursor
    described: Described | None
    lag: Lag | None


class Moved(NamedTuple):
    """Where cursors were (None: there was no group) and where they go, by partition."""

    before: dict[int, int] | None
    after: dict[int, int]


class Groups:
    """The groups of all topics. Every method raises NotFound for a topic or group that is gone."""

    def __init__(
        self, repeats: Repeats, host: LoopHost, topics: Topics, contact: Contact, node: str
    ) -> None:
        self._host = host
        self._view = repeats.state
        self._writer = repeats.writer
        self._topics = topics
        self._contact = contact
        self._node = node
        self._turns: WeakValueDictionary[tuple[str, str], asyncio.Lock] = WeakValueDictionary()
        self._pace = asyncio.Semaphore(_CHANGES_PER_TURN)
        self._passed = PassedRecords(repeats, host.clock, self._bounds)

    # -- groups of both kinds

    async def standings(self, topic: Topic, names: Sequence[str]) -> list[dict[str, Standing]]:
        """Return for each partition how these groups stand in it."""
        found, asked = [], []
        for number in range(topic.partitions):
            found.append(cursors_of(self._view, topic, number, names))
            asked.append(describe(topic, number, found[-1]))
            await asyncio.sleep(0)  # a page may have 500 groups
        return list(map(_standings, found, asked, await self._topics.describe(asked)))

    async def reset(self, topic_name: str, name: str, start: Start, *, dry_run: bool) -> Moved:
        """Move a group's cursors to a start; make a group of clients there if there is none."""
        await self._writer.catch_up()
        topic = find_topic(self._view, topic_name)
        offsets = await self.resolve(topic, start)
        named = {n: offsets[n] for n, _ in start.offsets} or offsets
        moved = Moved(None, offsets)

        def decide() -> Txn | None:
            nonlocal moved
            found = group_at(self._view, keys.group(topic.id, name))
            if found is None:
                moved, txn = Moved(None, offsets), self._create(topic_name, topic, name, offsets)
            else:
                moved = Moved(self._offsets(found, named), named)
                txn = cursors.move(self._view, found, named, "reset", self._now_ms())
            return None if dry_run else txn

        await self._change(topic_name, name, decide)
        return moved

    async def skip(
        self, topic_name: str, name: str, number: int, count: int, *, dry_run: bool
    ) -> Moved:
        """Move a group's cursor in a partition over some offsets, at most to the end."""
        await self._writer.catch_up()
        topic = find_group(self._view, topic_name, name).topic
        bounds = (await self._bounds(topic, [number]))[number]
        moved = Moved(None, {})

        def decide() -> Txn | None:
            nonlocal moved
            found = self._find_again(topic, name)
            before = self._offsets(found, [number])
            offset = min(max(before[number], bounds.start) + count, bounds.end)
            if offset <= before[number]:
                raise Conflict(f"the group {name} has nothing to skip in partition {number}")
            moved = Moved(before, {number: offset})
            txn = cursors.move(self._view, found, moved.after, "skip", self._now_ms())
            return None if dry_run else txn

        await self._change(topic_name, name, decide)
        return moved

    async def delete(self, topic_name: str, name: str) -> None:
        """Delete a group with its cursors. Raises Conflict while it is in use."""

        def decide() -> Txn:
            found = find_group(self._view, topic_name, name)
            if found.group.members:
                raise Conflict(
                    f"the group {name} still has members, such as {found.group.members[0].id}",
                    remedy="stop its consumers first",
                )
            txn = delete_group(self._view, found.key, "deleted", self._now_ms())
            if found.group.kind == "clients":
                return txn
            if trigger := trigger_of(self._view, topic_name, name):
                raise Conflict(
                    f"the group {name} belongs to the trigger {trigger}",
                    remedy=f"delete the trigger first: `jobctl delete {trigger}`",
                )
            return with_checks(txn, [absent(keys.consumer(topic_name, name))])

        await self._writer.write(decide, frees=True)

    # -- members

    async def join(
        self, topic_name: str, name: str, id_: str, timeout_ms: int, start: Start | None
    ) -> None:
        """Add a member to a group, which is made at `start` if there is none.

        Raises Conflict, also if a new group has no start, but its topic has records.
        """
        topic = await self._ensure(topic_name, name, start, is_placed=True)

        def decide() -> Txn:
            member = Member(id_, self._node, self._session(), timeout_ms)
            return members.join(self._find_again(topic, name), member, self._now_ms())

        await self._change(topic_name, name, decide)

    async def heartbeat(
        self, topic_name: str, name: str, id_: str, generation: int, wait_s: float
    ) -> None:
        """Renew a member's lease, and wait until it has a newer generation than this one.

        It waits for half of the lease at most. Raises Conflict; NoQuorum while this node is cut
        off, so that the member turns to another.
        """
        found = find_group(self._view, topic_name, name)
        heard = Heard(found.key, id_, generation)
        self._host.tell(addresses.LEASES, heard)  # an ask whose time is over is not delivered
        self._contact.check("it can't renew a member's lease")
        if generation > found.group.generation:
            await self._writer.catch_up()
            found = self._find_again(found.topic, name)

        def decide() -> Txn | None:
            now, here = self._find_again(found.topic, name), (self._node, self._session())
            return members.heartbeat(now, id_, generation, *here, self._now_ms())

        wait_s = min(wait_s, members.find_member(found, id_).timeout_ms / 2000)
        if decide() is not None:
            await self._change(topic_name, name, decide)
        if wait_s:
            with suppress(AskTimeout):
                await self._host.ask(addresses.LEASES, heard, timeout_s=wait_s)

    async def leave(
        self, topic_name: str, name: str, id_: str, reason: members.Reason = "left"
    ) -> None:
        """Remove a member; its partitions go to the others at once."""

        def decide() -> Txn:
            found = find_group(self._view, topic_name, name)
            members.find_member(found, id_)
            return members.remove(found, [id_], reason, self._now_ms())

        await self._change(topic_name, name, decide)

    async def commit(
        self, topic_name: str, name: str, id_: str, generation: int, offsets: Mapping[int, int]
    ) -> None:
        """Commit a member's offsets. Raises Conflict when it is fenced, InvalidInput."""
        topic = find_group(self._view, topic_name, name).topic
        bounds = await self._bounds(topic, offsets)
        for number, answer in bounds.items():
            if offsets[number] > answer.end:
                raise InvalidInput(
                    f"partition {number} ends at offset {answer.end}, so you can't commit "
                    f"{offsets[number]}",
                    remedy="commit the offset of the last processed record plus 1",
                )
        starts = {number: answer.start for number, answer in bounds.items()}

        def expired() -> Txn | None:
            found = self._find_again(topic, name)
            return cursors.tell_expired(self._view, found, starts, self._now_ms())

        def decide() -> Txn | int:
            found = self._find_again(topic, name)
            txn = cursors.commit(self._view, found, id_, generation, offsets, self._now_ms())
            return txn or self._view.revision

        await self._writer.write(expired, frees=True)  # before the commit hides it
        await self._writer.write(decide, frees=True)

    # -- Kafka's clients

    async def take_seat(
        self,
        topic_name: str,
        name: str,
        id_: str,
        timeout_ms: int,
        seat: Seat,
        reading: Collection[int],
        *,
        last_round: int,
        has_waited: bool,
    ) -> None:
        """Have a Kafka client join a group, which is created if need be. Raises Conflict, Busy.

        Its seat there was of the `last_round`, or 0 without one. If the client `has_waited` for the
        topic, a new group starts at the first record.
        """
        start = Start("earliest") if has_waited else Start()
        topic = await self._ensure(topic_name, name, start, is_placed=has_waited)
        self._host.tell(addresses.LEASES, Heard(keys.group(topic.id, name), id_, 0))

        def decide() -> Txn:
            found = self._find_again(topic, name)
            seats.check_round(found, id_, last_round)
            member = Member(id_, self._node, self._session(), timeout_ms, seat=seat)
            return seats.take_seat(found, member, reading, self._now_ms())

        await self._change(topic_name, name, decide)

    async def balance(self, name: str) -> None:
        """Even out the partitions of a Kafka group over all its topics."""

        async def reassign(planned: Found, elsewhere: Mapping[str, int]) -> None:
            def decide() -> Txn | None:
                found = group_at(self._view, planned.key)
                return members.reassign(found, elsewhere, self._now_ms()) if found else None

            await self._change(planned.group.topic, name, decide)

        async with self._turns.setdefault(("*", name), asyncio.Lock()):
            changes = []
            for found, elsewhere in balance.plan(groups_named(self._view, name)):
                if elsewhere is not None:
                    changes.append((found, elsewhere))
                await asyncio.sleep(0)
            await asyncio.gather(*[reassign(*each) for each in changes])

    async def ask_to_join(self, seated: seats.Seated) -> None:
        """Start the time within which a Kafka client has to join again."""
        found, member, seat = seated

        def decide() -> Txn | None:
            now = self._find_again(found.topic, found.name)
            return seats.ask_to_join(now, member.id, seat.round, self._now_ms())

        await self._change(found.group.topic, found.name, decide)

    async def commit_positions(
        self, topic_name: str, name: str, id_: str, round_: int, to: Mapping[int, seats.Position]
    ) -> None:
        """Commit a Kafka client's offsets. Raises Conflict when it is fenced, InvalidInput."""
        topic = find_topic(self._view, topic_name)
        if round_ < 0 or self._view.get(keys.group(topic.id, name)) is None:
            topic = await self._ensure(topic_name, name, Start(), is_placed=False)
        for number in to:
            check_partition(topic, number)
        before: dict[int, int] = {}

        def decide() -> Txn | int:
            found = self._find_again(topic, name)
            before.update(self._offsets(found, to))
            txn = seats.commit(self._view, found, id_, round_, to, self._now_ms())
            return txn or self._view.revision

        try:
            await self._writer.write(decide, frees=True)
        finally:  # a write that has timed out may still be committed
            if left := {number: at for number, at in before.items() if at < to[number].offset}:
                self._passed.check(topic, name, left)

    # -- what they share

    async def _ensure(
        self, topic_name: str, name: str, start: Start | None, *, is_placed: bool
    ) -> Topic:
        """Create a group of clients at a start, unless it exists. Return its topic."""
        await self._writer.catch_up()
        topic = find_topic(self._view, topic_name)
        key = keys.group(topic.id, name)
        if self._view.get(key) is None:
            if start is None and (skipped := await self.count_records(topic)):
                await self._writer.catch_up()  # another member may have just created the group
                if self._view.get(key) is None:
                    raise Conflict(f"{skipped_text(topic_name, name, skipped)}; {START_ADVICE}")
            offsets = await self.resolve(topic, start or Start("earliest"))
            await self._writer.write(
                lambda: (
                    self._view.get(key)
                    or self._create(topic_name, topic, name, offsets, is_placed=is_placed)
                )
            )
        return topic

    async def _change(self, topic_name: str, name: str, decide: Callable[[], Txn | None]) -> None:
        """Write a group's record. Members that come together take turns, or they would conflict."""
        async with self._turns.setdefault((topic_name, name), asyncio.Lock()):
            async with self._pace:  # a Kafka client changes all its topics at once
                await asyncio.sleep(0)
            await self._writer.write(decide, frees=True)

    def _find_again(self, topic: Topic, name: str) -> Found:
        """Return a group of this very topic, not of a later one with its name."""
        found = group_at(self._view, keys.group(topic.id, name))
        if found is None:
            raise NotFound(f"the group {name} has just been deleted")
        return found

    def _create(
        self,
        topic_name: str,
        topic: Topic,
        name: str,
        offsets: dict[int, int],
        *,
        is_placed: bool = True,
    ) -> Txn:
        return create_group(
            self._view,
            topic_name,
            topic,
            name,
            "clients",
            offsets,
            self._now_ms(),
            is_placed=is_placed,
        )

    def _offsets(self, found: Found, numbers: Iterable[int]) -> dict[int, int]:
        return {number: found.cursor(self._view, number).record.offset for number in numbers}

    async def resolve(self, topic: Topic, start: Start) -> dict[int, int]:
        """Return the offset of a start in each partition. Raises InvalidInput, Unavailable."""
        check_start(topic, start)
        return offsets_of(start, await self._ask(questions(topic, start)))

    async def count_records(self, topic: Topic) -> int:
        """Return how many records a topic has. Raises Unavailable."""
        asked = {number: Describe(topic.partition_id(number)) for number in range(topic.partitions)}
        return sum(each.records for each in (await self._ask(asked)).values())

    async def _bounds(self, topic: Topic, numbers: Collection[int]) -> dict[int, Fetched]:
        """Return where partitions start and end. Unlike a `Describe`, this reads no file."""
        for number in numbers:
            check_partition(topic, number)
        return await self._ask({n: Fetch(topic.partition_id(n), _BEYOND, 1) for n in numbers})

    async def _ask(self, requests: Mapping[int, Request]) -> dict[int, Any]:
        asked = {number: self._topics.ask(request) for number, request in requests.items()}
        return {number: await self._contact.answer(each) for number, each in asked.items()}

    def _session(self) -> int:
        entry = self._view.get(keys.session(self._node))
        return entry.revision if entry is not None else 0

    def _now_ms(self) -> int:
        return self._host.clock.now_ms()


def _standings(
    found: dict[str, Cursor], asked: Describe, answer: Described | None
) -> dict[str, Standing]:
    lags = lags_of(found, asked, answer) if answer is not None else {}
    return {name: Standing(cursor, answer, lags.get(name)) for name, cursor in found.items()}

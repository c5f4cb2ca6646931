"""Stream a topic's records as they arrive, from some or all partitions, with optional filters.

1. An item's id holds the topic's id and the next offset of each followed partition, so a listener
   can resume at any node without losing or repeating a record.
2. Partitions with unread records take turns, one page each. Every other partition has a task that
   waits for a record but buffers nothing, so a slow listener holds only one page.
3. An unavailable partition doesn't delay the others. If it is unavailable when the tail starts, its
   starting offset is looked up when it returns.
"""

from __future__ import annotations

import asyncio
import heapq
import re
from collections import deque
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from actors import limits
from actors.core.topic.batch import Record
from actors.core.topic.json_form import RecordView, view_of
from actors.core.topic.page import Page
from actors.core.topic.requests import Describe, Described, Fetch, Fetched
from actors.core.topic.start import check_partition
from actors.errors import Corrupt, InvalidInput, JobdError, NotFound
from actors.model.event import Where, is_where
from actors.model.ids import ID_RE
from actors.model.topic import Topic
from jobd.api.base.problem import problem_of
from jobd.api.routing.call import HEARTBEAT_S, Call, Item, Items, Stream
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import PageSize, ReadQuery, Since, moment_or_ago
from jobd.api.routing.route import SSE
from jobd.api.streams.topic_records import Partition, read_page, topic_of
from jobd.api.triggers.events import Filter, read_filters

if TYPE_CHECKING:
    from jobd.api.gateway.topics import Topics


_ID: Final = re.compile(rf"({ID_RE.pattern})((?:\.[0-9]{{0,16}})+)")
_WAIT_S: Final = 5.0  # of a fetch, which stays at the owner when the listener leaves
_AGAIN_S: Final = 0.5  # after a partition has failed to answer

ROUTES: Final = Routes()


class TailQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """It begins with new records; with the `last` so many; or `since` a moment or so long ago.

    Of those it gives the ones in any `partition` that is named, with this `key`, with every
    `header` (`name=value`), and with every `filter` (`path=value`, as for events) true of its data.
    """

    partition: list[Partition] = []
    key: str | None = None
    header: list[Filter] = []
    filter: list[Filter] = []
    last: PageSize | None = None
    since: Since | None = None


class _Wanted(NamedTuple):
    """The filters of a tail."""

    key: bytes | None
    headers: tuple[tuple[str, bytes], ...]
    where: Where

    def holds_for(self, record: Record) -> bool:
        if self.key is not None and record.key != self.key:
            return False
        if not all(header in record.headers for header in self.headers):
            return False
        if not self.where:
            return True
        try:
            return is_where(msgspec.json.decode(record.value or b""), self.where)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return False


@ROUTES.add(
    "GET", "/streams/{topic}/tail", "read", "Follow a topic", returns=RecordView, produces=SSE
)
async def tail_topic(call: Call[TailQuery, None]) -> Stream:
    """Stream a topic's records as `record` events, in order within each partition.

    A `position` event carries only an id that you can resume from. A `gap` event means that
    retention deleted records before you read them. If the topic is deleted or a record is damaged,
    the stream ends with a `problem` event.
    """
    query = call.query
    topics = call.gateway.topics
    if query.last is not None and query.since is not None:
        raise InvalidInput("`last` can't be combined with `since`")
    resumed = call.last_event_id and _ID.fullmatch(call.last_event_id)
    if resumed is None and call.last_event_id:
        raise InvalidInput(
            "Last-Event-ID is not an id of this stream",
            remedy="Repeat the request without Last-Event-ID.",
        )
    topic = topic_of(call, resumed[1] if resumed else None)
    numbers = sorted(set(query.partition)) or list(range(topic.partitions))
    check_partition(topic, numbers[-1])
    period_ms = None
    if query.since is not None:
        now_ms = call.clock()
        period_ms = max(moment_or_ago("since", query.since, now_ms), 0), now_ms
    tail = _Tail(topics, topic, numbers, _wanted(query), period_ms)
    topics.check_tail(len(numbers))
    if resumed:
        tail.resume(resumed[2].split(".")[1:])
    elif period_ms is None:
        await tail.begin(query.last or 0)
    return Stream(tail.items())


def _wanted(query: TailQuery) -> _Wanted:
    if len(query.header) > limits.EVENT_FILTERS:
        raise InvalidInput(
            f"you can filter by at most {limits.EVENT_FILTERS} headers (EVENT_FILTERS)"
        )
    headers = []
    for text in query.header:
        name, equals, value = text.partition("=")
        if not name or not equals:
            raise InvalidInput(f"a header must have the form name=value, not {text!r}")
        headers.append((name, value.encode(errors="surrogateescape")))
    key = None if query.key is None else query.key.encode(errors="surrogateescape")
    return _Wanted(key, tuple(headers), read_filters(query.filter))


class _Tail:
    """One listener's place in each partition; None where it is not known yet."""

    def __init__(
        self,
        topics: Topics,
        topic: Topic,
        numbers: list[int],
        wanted: _Wanted,
        period_ms: tuple[int, int] | None,
    ) -> None:
        self._topics = topics
        self._topic = topic
        self._wanted = wanted
        self._period_ms = period_ms
        self._offsets: dict[int, int | None] = dict.fromkeys(numbers)
        self._ready: deque[int] = deque()
        self._news = asyncio.Event()
        self._waits: dict[int, asyncio.Task[None]] = {}

    # -- where it begins

    def resume(self, offsets: list[str]) -> None:
        """Stand where an id says. Raises InvalidInput."""
        if len(offsets) != len(self._offsets):
            raise InvalidInput(
                "Last-Event-ID comes from a request for different partitions",
                remedy="Repeat the request without Last-Event-ID.",
            )
        for number, text in zip(self._offsets, offsets, strict=True):
            self._offsets[number] = int(text) if text else None

    async def begin(self, last: int) -> None:
        """Stand before the last so many records, by their timestamps."""
        asked = [Describe(self._topic.partition_id(number)) for number in self._offsets]
        newest: list[list[tuple[int, int, int]]] = []
        for number, found in zip(self._offsets, await self._topics.describe(asked), strict=True):
            if found is not None:
                self._offsets[number] = found.end
                if last and found.records:
                    newest.append((await self._newest(number, found, last))[::-1])
        for _, number, offset in islice(heapq.merge(*newest, reverse=True), last):
            self._offsets[number] = offset

    async def _newest(self, number: int, found: Described, last: int) -> list[tuple[int, int, int]]:
        """Return timestamp, partition and offset of the last records of a partition."""
        partition = self._topic.partition_id(number)
        offset = await self._before_last(partition, found, last)
        stamps: list[tuple[int, int, int]] = []
        while offset < found.end:
            fetched = await self._topics.fetch(partition, offset)
            records, offset = await read_page(fetched, offset, last, lambda page: page)
            stamps += [(r.timestamp_ms, number, r.offset) for r in records if r.offset < found.end]
        return stamps

    async def _before_last(self, partition: str, found: Described, last: int) -> int:
        """Return the offset behind which there are so many records; not every offset has one."""
        low, high = found.start, max(found.start, found.end - last)
        if found.records == found.end - found.start:
            return high
        while low < high:
            middle = (low + high + 1) // 2
            now: Described = await self._topics.ask(Describe(partition, (middle, found.end)))
            is_enough = now.lags[0].records - now.lags[1].records >= last
            low, high = (middle, high) if is_enough else (low, middle - 1)
        return low

    # -- following

    async def items(self) -> Items:
        """Yield records as they come."""
        with self._topics.tailing(len(self._offsets), _WAIT_S):
            try:
                for number in self._offsets:
                    self._wait_for(number)
                loop = asyncio.get_running_loop()
                while True:
                    yield [Item("position", {}, self._id())]
                    due_s = loop.time() + HEARTBEAT_S
                    while (left_s := due_s - loop.time()) > 0:
                        if items := await self._next(left_s):
                            yield items
            except (NotFound, Corrupt) as error:
                yield [Item("problem", problem_of(error))]
            finally:
                for task in self._waits.values():
                    task.cancel()

    async def _next(self, wait_s: float) -> list[Item]:
        """Return a page of the partition whose turn it is, or wait until there is one."""
        if not self._ready:
            self._news.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_s):
                    await self._news.wait()
            return []
        number = self._ready.popleft()
        if (wait := self._waits.pop(number, None)) is not None:
            wait.result()
        offset = self._offsets[number]
        assert offset is not None, "a partition is ready once its place is known"
        request = Fetch(self._topic.partition_id(number), offset, limits.TOPIC_BATCH_BYTES)
        try:
            fetched: Fetched = await self._topics.ask(request, limits.TOPIC_DESCRIBE_S)
            shown = partial(self._items, number, self._around(number))
            items, after = await read_page(fetched, offset, limits.LIST_ITEMS, shown)
        except JobdError as error:
            if not error.retryable:
                raise
            self._wait_for(number)
            return []
        if offset < fetched.start:
            items.insert(0, Item("gap", {"partition": number, "from": offset, "to": fetched.start}))
        self._offsets[number] = after
        if after < fetched.end:
            self._ready.append(number)
        else:
            self._wait_for(number)
        return items

    def _items(self, number: int, around: tuple[str, str], page: Page) -> tuple[list[Item], int]:
        before, behind = around
        items = [
            Item("record", view_of(number, record), f"{before}{record.offset + 1}{behind}")
            for record in page.records
            if self._wanted.holds_for(record)
        ]
        return items, page.next

    def _id(self) -> str:
        number, offset = next(iter(self._offsets.items()))
        return ("" if offset is None else str(offset)).join(self._around(number))

    def _around(self, number: int) -> tuple[str, str]:
        """Return the id of this place, as what is before and behind a partition's offset."""
        texts = {n: f".{'' if at is None else at}" for n, at in self._offsets.items()}
        before = "".join([text for n, text in texts.items() if n < number])
        behind = "".join([text for n, text in texts.items() if n > number])
        return f"{self._topic.id}{before}.", behind

    def _wait_for(self, number: int) -> None:
        """Have a partition be ready when it has a record, or has failed for good."""

        def ended(task: asyncio.Task[None]) -> None:
            if not task.cancelled():
                task.exception()  # it is raised at its turn, unless the listener leaves first
                self._ready.append(number)
                self._news.set()

        self._waits[number] = task = asyncio.ensure_future(self._until_record(number))
        task.add_done_callback(ended)

    async def _until_record(self, number: int) -> None:
        partition = self._topic.partition_id(number)
        while True:
            try:
                if (offset := self._offsets[number]) is None:
                    offset = self._offsets[number] = await self._first_offset(number)
                fetch = self._topics.fetch(partition, offset, max_bytes=1, wait_s=_WAIT_S)
                if (await fetch).end > offset:
                    return
            except JobdError as error:
                if not error.retryable:
                    raise
                await asyncio.sleep(_AGAIN_S)

    async def _first_offset(self, number: int) -> int:
        if self._period_ms is not None:
            offset, has_lost = await self._topics.period_start(
                self._topic, number, *self._period_ms
            )
            return 0 if has_lost else offset  # a removed offset makes the first item a gap
        found: Described = await self._topics.ask(Describe(self._topic.partition_id(number)))
        return found.end

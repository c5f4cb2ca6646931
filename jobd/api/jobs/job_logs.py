"""Handlers for job logs: pages of one attempt's log, and a live stream of a whole job's log.

The stream is a single sequence with the cursor `<task>.<attempt>.<seq>`. It goes through the tasks
in order, and through each task's attempts in order, following each until it finishes. A client can
therefore resume after any id at any node, and the lines of different tasks never interleave.
"""

from __future__ import annotations

import asyncio
import re
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, NamedTuple

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.cluster.node_names import with_node_names
from actors.core.disk.ports import LogPage
from actors.core.metrics.summary import AttemptMetrics, ReadMetrics
from actors.core.records.retention_policy import policy_of
from actors.core.store.view import View
from actors.core.supervisor.log_record import (
    MARKS_LOSS,
    PARTIAL,
    PROGRESS,
    STDERR,
    STDOUT,
    SUPERVISOR,
    LogRecord,
    seq_behind,
)
from actors.core.text.terminal import without_escapes
from actors.errors import InvalidInput, NodeUnreachable, NotFound
from actors.model import keys
from actors.model.job import TERMINAL, Progress
from jobd.api.base.stamp import stamp
from jobd.api.history.callers import own_job
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.hidden_specs import shown_to
from jobd.api.jobs.line_numbers import line_numbers
from jobd.api.jobs.log_items import packed
from jobd.api.jobs.log_losses import is_absent, since, with_deletion
from jobd.api.jobs.log_notices import notices_after, notices_during
from jobd.api.jobs.log_search import PAGE_LINES, LineFilter, first_lines, last_lines
from jobd.api.routing.call import HEARTBEAT_S, Call, Item, Items, Reply, Stream
from jobd.api.routing.declaration import Routes
from jobd.api.routing.principal import Principal
from jobd.api.routing.query import Number, PageSize, ReadQuery, Since, TaskIndex, moment_or_ago
from jobd.api.routing.route import SSE
from jobd.api.view_builders.jobs import job_view, job_with_task, node_of_attempt, progress_of
from jobd.api.views.log_views import LogLine, LogPageView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


_NAMES: Final = {SUPERVISOR: "jobd", STDOUT: "stdout", STDERR: "stderr"}
_PLACE: Final = re.compile(r"[0-9]{1,5}\.[0-9]{1,9}\.[0-9]{1,15}")
END_ID: Final = "end"  # the id behind the last item
_STREAMS: Final = {name: stream for stream, name in _NAMES.items()}

_LAST_LINES: Final = 10  # JobD's own notes may follow those of the job
_LAST_CHARS: Final = 1000

ROUTES: Final = Routes()


class LogQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Records of one attempt (the last one, without `attempt`) from the seq `from` on.

    A `from` below 0 counts from the end that there is: -10 is the last ten lines. `since` is a
    moment (RFC 3339) or how long ago (`10m`); older records are left out.

    `tail` gives the last lines instead, and `before` the last ones below a seq. `q` keeps only the
    lines that contain a text, in any case; its page may be empty and yet not the last. These three
    return lines as a terminal shows them, each with the seq of its last piece. `numbered` adds
    line numbers.
    """

    task: TaskIndex = 0
    attempt: Number | None = None
    from_: Annotated[int, Meta(gt=-(2**53), lt=2**53)] = msgspec.field(default=0, name="from")
    limit: PageSize = 100
    tail: Annotated[int, Meta(ge=1, le=limits.LOG_TAIL_LINES)] | None = None
    before: Number | None = None
    q: str = ""
    since: Since | None = None
    stream: Literal["stdout", "stderr", "jobd"] | None = None
    numbered: bool = False


class StreamQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`task`: of a fan-out, only this one. `attempt`: from this one on; 0 is the last there is."""

    task: TaskIndex | None = None
    attempt: Number = 0
    since: Since | None = None
    stream: Literal["stdout", "stderr", "jobd"] | None = None


class Place(NamedTuple):
    """Where a stream stands: the next record to send."""

    task: int
    attempt: int
    seq: int

    @classmethod
    def parse(cls, text: str) -> Place:
        """Return the place behind an SSE id. Raises InvalidInput."""
        if not _PLACE.fullmatch(text):
            raise InvalidInput(f"{text[:64]!r} is not a position in a job log")
        return cls(*map(int, text.split(".")))

    def __str__(self) -> str:
        return f"{self.task}.{self.attempt}.{self.seq}"


@ROUTES.add(
    "GET",
    "/jobs/{id}/logs",
    "read",
    "Read a job's log",
    returns=LogPageView,
    errors=("node_unreachable",),
    subject=own_job,
)
async def read_logs(call: Call[LogQuery, None]) -> Reply:
    """Return one page of an attempt's log."""
    view = await view_of(call.gateway, call.path("id"))
    since_ms = moment_or_ago("since", call.query.since, call.clock())
    return Reply(await page_of(call, view, call.query, since_ms))


async def page_of(call: Call[Any, None], view: View, query: LogQuery, since_ms: int) -> LogPageView:
    """Return a page of the log of the job in a call's path. Raises JobdError."""
    job_id = call.path("id")
    job = job_with_task(view, job_id, query.task)
    progress = progress_of(view, job_id, query.task)  # None for a task that is not made yet
    begun = progress.n if progress is not None else 0
    attempt = begun if query.attempt is None else query.attempt
    if attempt > begun:
        raise NotFound(
            f"task {query.task} of job {job_id} has no attempt {attempt}; the number of "
            f"attempts so far is {begun}"
        )
    backwards = query.tail is not None or query.before is not None
    if backwards and query.from_:
        raise InvalidInput(
            "`from` can't be combined with `tail` or `before`",
            remedy="Use `from` to read forward, or `tail` and `before` to read backward.",
        )
    node, stream = node_of_attempt(view, job_id, query.task, attempt), _number(query.stream)
    read = partial(call.gateway.reads.log, job_id, query.task, attempt, stream=None, node=node)
    wanted, older = LineFilter(query.q, stream), 0
    key = keys.attempt(job_id, query.task, attempt)
    if not attempt:
        page = LogPage([], 0, (progress or job).state in TERMINAL, [])
    elif backwards:
        recent = partial(_recent, call.gateway, key, node)
        page, older = await last_lines(
            read, wanted, query.before, query.tail or query.limit, recent
        )
    elif query.q:
        page = await first_lines(read, wanted, query.from_, query.limit)
    else:
        page = await read(query.from_, query.limit, stream=stream)
    shown = since(page, since_ms)
    lines = [_line(query.task, attempt, record) for record in packed(shown.records)]
    if query.numbered and lines:
        asked = ReadMetrics(key, with_curves=False, with_line_marks=True)
        marks = (await _summary(call.gateway, asked, node)).line_marks
        are_adjacent = backwards and not (query.q or query.stream)
        numbers = await line_numbers(
            read, marks, page.lines(), are_adjacent=are_adjacent, from_start=not older
        )
        lines = [msgspec.structs.replace(line, number=numbers[line.seq]) for line in lines]
    kept_from_ms = call.clock() - policy_of(call.gateway.view).logs_ms
    is_old = _ended_ms(progress or job, attempt) < kept_from_ms
    expired = attempt > 0 and is_absent(page) and is_old
    gaps = [] if expired else with_deletion(shown, progress or job, attempt, since_ms).gaps
    return LogPageView(
        lines, page.next_seq, page.end, gaps, attempt, older or None, expired, query.task
    )


async def last_text(gateway: Gateway, job_id: str) -> str:
    """Return the last line of text that a job itself has written. Raises JobdError."""
    view = await view_of(gateway, job_id)
    if (progress := progress_of(view, job_id, 0)) is None or not progress.n:
        return ""
    node = node_of_attempt(view, job_id, 0, progress.n)
    read = partial(gateway.reads.log, job_id, 0, progress.n, stream=None, node=node)
    recent = partial(_recent, gateway, keys.attempt(job_id, 0, progress.n), node)
    page, _ = await last_lines(read, LineFilter(), None, _LAST_LINES, recent)
    own = b"".join(each.data for each in page.records if _NAMES[each.stream] != "jobd")
    text = without_escapes(own).decode(errors="replace").strip()
    return text.rpartition("\n")[2][-_LAST_CHARS:].strip()


async def _recent(gateway: Gateway, attempt: str, node: str | None) -> list[LogRecord]:
    asked = ReadMetrics(attempt, with_curves=False, with_recent=True)
    return (await _summary(gateway, asked, node)).recent


async def _summary(gateway: Gateway, asked: ReadMetrics, node: str | None) -> AttemptMetrics:
    try:
        return await gateway.reads.metrics(asked, node)
    except NodeUnreachable:
        return AttemptMetrics()


def _ended_ms(progress: Progress, attempt: int) -> int:
    """Return when an attempt finished, or a later time if its summary is no longer kept."""
    return next((each.ended_ms for each in progress.last if each.n >= attempt), progress.since_ms)


@ROUTES.add(
    "GET",
    "/jobs/{id}/logs/stream",
    "read",
    "Follow a job's log",
    returns=LogLine,
    produces=SSE,
    others=(204,),
    subject=own_job,
)
async def stream_logs(call: Call[StreamQuery, None]) -> Stream | Reply:
    """Stream a job's log until the job finishes.

    The last event, `end`, contains the finished job. If you reconnect after `end`, the response is
    204, which tells an EventSource to stop. Lines are missing after a `gap` event, and after an
    `unreachable` event with `skipped`.
    """
    job_id, query = call.path("id"), call.query
    if call.last_event_id == END_ID:
        return Reply(status=204)
    view = await view_of(call.gateway, job_id)
    job = job_with_task(view, job_id, query.task or 0)
    since_ms = moment_or_ago("since", query.since, call.clock())
    tail = LogTail(call.gateway, view, job_id, _number(query.stream), since_ms)
    if call.last_event_id is not None:
        tail.place = Place.parse(call.last_event_id)
    else:
        tail.place = Place(query.task or 0, query.attempt, 0)
    tail.one_task = query.task is not None
    tail.last_task = query.task if query.task is not None else job.tasks - 1
    return Stream(_follow(call.gateway, view, job_id, tail, call.principal))


async def follow_task(gateway: Gateway, job_id: str, start: Place, reader: Principal) -> Items:
    """Return the stream of one task's log from a place on. Raises NotFound."""
    view = await view_of(gateway, job_id)
    job_with_task(view, job_id, start.task)
    tail = LogTail(gateway, view, job_id, None, 0)
    tail.place, tail.last_task, tail.one_task = start, start.task, True
    return _follow(gateway, view, job_id, tail, reader)


async def _follow(
    gateway: Gateway, view: View, job_id: str, tail: LogTail, reader: Principal
) -> Items:
    loop = asyncio.get_running_loop()
    due_s = loop.time() + HEARTBEAT_S  # many wake-ups bring no line, and must not postpone this
    async with gateway.reads.wakeups(job_id) as wakeup:
        while True:
            wakeup.clear()
            async for items in tail.advance():
                yield items
                due_s = loop.time() + HEARTBEAT_S
            if tail.over:
                yield [_end(view, job_id, reader)]
                return
            with suppress(TimeoutError):
                async with asyncio.timeout_at(due_s):
                    await wakeup.wait()
            if loop.time() >= due_s:
                yield []
                due_s = loop.time() + HEARTBEAT_S


class LogTail:
    """Walks a job's log from a place to its end, as far as it is written."""

    def __init__(
        self, gateway: Gateway, view: View, job_id: str, stream: int | None, since_ms: int
    ) -> None:
        self._gateway = gateway
        self._view = view
        self._job_id = job_id
        self._stream = stream
        self._since_ms = since_ms
        self.place = Place(0, 0, 0)
        self.last_task = 0
        self.one_task = False
        self.over = False
        self._told_of: tuple[int, int, bool] | None = None  # the last `unreachable` item
        self._noticed: list[str] = []

    async def advance(self) -> Items:
        """Yield items until all that is written has been told; sets `over` at the end.

        Whether an attempt is over is read before its page: what it wrote before it ended is in
        that page or in one after it.
        """
        while not self.over:
            progress = progress_of(self._view, self._job_id, self.place.task)
            if progress is None:
                self.over = self._is_final()
                return
            if self.place.attempt == 0:
                self.place = self.place._replace(attempt=progress.n)
            newest = self.place.attempt >= progress.n
            ended = not newest or progress.state != "running"
            before = self.place
            try:
                items = await self._page(progress) if self.place.attempt else []
            except NodeUnreachable as error:
                items = self._unreachable(error, not newest or progress.state in TERMINAL)
            if items:
                yield items
            if self.place != before:
                continue
            if notices := self._new_notices(is_ended=ended):
                yield notices
            if not ended:
                return
            if not newest:
                self.place = Place(self.place.task, self.place.attempt + 1, 0)
            elif progress.state not in TERMINAL:
                return
            elif self.place.task < self.last_task:
                self.place = Place(self.place.task + 1, min(self.place.attempt, 1), 0)
            else:
                # A fan-out's own record ends by a later commit than its last task's.
                self.over = self.one_task or self._is_final()
                return

    def _new_notices(self, *, is_ended: bool) -> list[Item]:
        task, attempt, _ = self.place
        told = self._noticed
        notices = notices_after if is_ended else notices_during
        self._noticed = list(notices(self._view, self._job_id, task, attempt))
        new = (text for text in self._noticed if text not in told)
        return [Item("notice", {"task": task, "attempt": attempt, "message": text}) for text in new]

    def _unreachable(self, error: NodeUnreachable, is_skipped: bool) -> list[Item]:
        """Report an attempt whose node can't be reached, and from where its log is missing.

        The stream waits for a running attempt. It reports the attempt again if it then skips it.
        """
        task, attempt, seq = self.place
        if self._told_of == (task, attempt, is_skipped):
            return []
        self._told_of = (task, attempt, is_skipped)
        what = {"task": task, "attempt": attempt, "from": seq, "node": error.node}
        message = with_node_names(self._gateway.view, error.message)
        return [Item("unreachable", what | {"message": message, "skipped": is_skipped})]

    async def _page(self, progress: Progress) -> list[Item]:
        task, attempt, seq = self.place
        node = node_of_attempt(self._view, self._job_id, task, attempt)
        page = await self._gateway.reads.log(
            self._job_id, task, attempt, seq, PAGE_LINES, self._stream, node=node
        )
        page = with_deletion(since(page, self._since_ms), progress, attempt, self._since_ms)
        self.place = Place(task, attempt, page.next_seq)
        items = [
            Item("gap", {"task": task, "attempt": attempt, "from": low, "to": high})
            for low, high in page.gaps
        ]
        for record in packed(page.records):
            behind = Place(task, attempt, seq_behind(record))
            items.append(Item("log", _line(task, attempt, record), str(behind)))
        return items

    def _is_final(self) -> bool:
        """A task that was never made is over when its job is, or when the job is gone."""
        entry = self._view.get(keys.job(self._job_id))
        return entry is None or entry.record.state in TERMINAL


def _end(view: View, job_id: str, reader: Principal) -> Item:
    entry = view.get(keys.job(job_id))
    if entry is None:
        return Item("end", {"id": job_id, "state": "deleted"}, END_ID)
    return Item("end", shown_to(reader, job_view(view, job_id, entry, reads_tasks=True)), END_ID)


def _number(stream: str | None) -> int | None:
    return None if stream is None else _STREAMS[stream]


def _line(task: int, attempt: int, record: LogRecord) -> LogLine:
    text = None
    with suppress(UnicodeDecodeError):
        text = record.data.decode()
    return LogLine(
        seq=record.seq,
        time=stamp(record.time_ms),
        stream=_NAMES[record.stream],
        task=task,
        attempt=attempt,
        text=text,
        base64=record.data if text is None else None,
        partial=bool(record.flags & PARTIAL),
        truncated=bool(record.flags & MARKS_LOSS),
        progress=bool(record.flags & PROGRESS),
    )

"""Handlers that list and follow events, and emit custom events."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Annotated, Any, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.disk.ports import EventPage
from actors.core.webhook.payload import is_too_deep
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.event import Event, Where, event_id, is_where, parse_event_id
from jobd.api.base.stamp import stamp
from jobd.api.history.past_jobs import events_of, view_of
from jobd.api.routing.call import HEARTBEAT_S, Call, Item, Items, Reply, Stream, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, PageSize, ReadQuery
from jobd.api.routing.route import SSE
from jobd.api.routing.submitter import submitter_of
from jobd.api.view_builders.jobs import cause_view
from jobd.api.views.event_views import Emitted, EventPageView, EventView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


PAGE_EVENTS: Final = 200
FILTER_LOOKS: Final = 20
RESERVED: Final = "jobd:"
_LAST: Final = 2**31  # above every k of a revision


SUBJECT_CHARS: Final = 512
_TYPE: Final = re.compile("[!-~]{1,128}")
EventType = Annotated[str, Meta(extra_json_schema={"pattern": f"^(?!{RESERVED}){_TYPE.pattern}$"})]
_ID: Final = re.compile(r"[0-9]{1,15}(-[0-9]{1,10})?")
EventId = Annotated[str, Meta(extra_json_schema={"pattern": f"^{_ID.pattern}$"})]


Filter = Annotated[str, Meta(extra_json_schema={"pattern": "^[^=]+=.*$"})]

ROUTES: Final = Routes()


class EventQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`types` are globs, any of which may match; `after` is an event's id.

    `filter` is `path=value`, all of which must be so in the data: `order.country=de`. A value that
    is JSON is that (12, true, "12"), any other one text. `tail` gives the newest so many instead
    of the first, and does not go with `filter`.
    """

    types: list[str] = []
    subject: str | None = None
    filter: list[Filter] = []
    after: EventId | None = None
    limit: PageSize = 100
    tail: PageSize | None = None


class JobEventQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """As of all events, of one job."""

    after: EventId | None = None
    limit: PageSize = 100


class FollowQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Without `after` and Last-Event-ID the stream begins with new events."""

    types: list[str] = []
    subject: str | None = None
    filter: list[Filter] = []
    after: EventId | None = None


class EventBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A custom event. Types that start with `jobd:` are reserved."""

    type: EventType
    subject: Annotated[str, Meta(max_length=SUBJECT_CHARS)] = ""
    data: dict[str, Any] = {}


@ROUTES.add("GET", "/events", "read", "List events", returns=EventPageView)
async def list_events(call: Call[EventQuery, None]) -> Reply:
    """List events, oldest first."""
    query = call.query
    types = _split(query.types)
    after, where = _after(query.after), read_filters(query.filter)
    if query.tail is not None:
        if where:
            raise InvalidInput(
                "`tail` can't be combined with `filter`",
                remedy="Use `types` and `subject` instead.",
            )
        newest = await _newest(call.gateway, after, query.tail, types, query.subject)
        return Reply(
            EventPageView([_view(event) for event in newest], None, gap=False, partial=False)
        )
    page = await events_of(call.gateway, after, query.limit, types, query.subject)
    if where:
        page, more = await _filtered(call.gateway, page, query, where)
        shown = [_view(event) for event in page.events]
        return Reply(EventPageView(shown, more, page.gap, page.partial))
    return Reply(_page(page))


async def _newest(
    gateway: Gateway,
    after: tuple[int, int],
    count: int,
    types: tuple[str, ...],
    subject: str | None,
) -> Sequence[Event]:
    """Return the newest events above a place, as many of `count` as one page takes.

    Events are only read forwards, so this searches for a revision whose page has enough of them and
    reaches the end: back in growing strides, then by bisection.
    """
    too_early, too_late, stride = after[0] - 2, gateway.view.revision, count
    found: Sequence[Event] = ()
    while too_late - too_early > 1 and len(found) < count:
        revision = max(too_late - stride, too_early + 1) if stride else (too_early + too_late) // 2
        start = max(after, (revision, _LAST))
        page = await events_of(gateway, start, count + limits.LIST_ITEMS, types, subject)
        if page.more:
            too_early, stride = revision, 0
        else:
            found, too_late, stride = page.events, revision, stride * 16
    return found[-count:]


async def _filtered(
    gateway: Gateway, page: EventPage, query: EventQuery, where: Where
) -> tuple[EventPage, str | None]:
    """Go through pages until one is full of what is wanted; return it and where to go on.

    After FILTER_LOOKS pages it is what was found: a filter that matches nothing costs no more.
    """
    found: list[Event] = []
    gap, partial = page.gap, page.partial
    for _ in range(FILTER_LOOKS):
        for event in page.events:
            if is_where(event.data, where):
                found.append(event)
                if len(found) == query.limit:
                    return EventPage(tuple(found), gap, partial=partial), event.id
        if not page.more:
            return EventPage(tuple(found), gap, partial=partial), None
        last = page.events[-1]
        types = _split(query.types)
        page = await events_of(gateway, last.place, query.limit, types, query.subject)
        gap, partial = gap or page.gap, partial or page.partial or page.gap
    return EventPage(tuple(found), gap, partial=partial), last.id


async def events_about(call: Call[JobEventQuery, None], subject: str, opening: str) -> Reply:
    """Return a page of the events about one thing. `opening` is the type of its first, if known."""
    after = _after(call.query.after)
    page = await events_of(call.gateway, after, call.query.limit, (), subject)
    first = page.events[0] if page.events else None
    has_beginning = bool(first and first.type == opening) if opening else not after[0]
    if page.gap and has_beginning:  # only a later gap counts
        rest = first and await events_of(call.gateway, first.place, 1, (), subject)
        page = page._replace(gap=bool(rest and rest.gap))
    return Reply(_page(page))


async def _follow(
    gateway: Gateway,
    after: tuple[int, int],
    types: tuple[str, ...],
    subject: str | None,
    where: Where,
) -> Items:
    """Read on from a place, then take what is published; read again when that was too much.

    The tail is open before the first read, so what is published meanwhile comes twice, not never.
    """
    loop, behind = asyncio.get_running_loop(), True
    due_s = loop.time() + HEARTBEAT_S  # events that `where` drops must not postpone this
    with gateway.event_tail(types, subject) as tail:
        while True:
            items: list[Item] = []
            events: Sequence[Event] = ()
            if behind:
                page = await events_of(gateway, after, PAGE_EVENTS, types, subject)
                items = [Item("gap", {"after": event_id(*after)})] if page.gap else []
                events, behind = page.events, page.more
            else:
                with suppress(TimeoutError):
                    async with asyncio.timeout_at(due_s):
                        taken, behind = await tail.take()
                    events = [event for event in taken if _place(event) > after]
            if events:
                after = _place(events[-1])
            items += _items(events, where)
            if items or loop.time() >= due_s:
                yield items
                due_s = loop.time() + HEARTBEAT_S


def _items(events: Iterable[Event], where: Where) -> list[Item]:
    wanted = (event for event in events if is_where(event.data, where))
    return [Item("event", _view(event), event.id) for event in wanted]


def read_filters(texts: Sequence[str]) -> Where:
    """Read filters of the form path=value. Raises InvalidInput."""
    if len(texts) > limits.EVENT_FILTERS:
        raise InvalidInput(f"you can give at most {limits.EVENT_FILTERS} filters (EVENT_FILTERS)")
    found = []
    for text in texts:
        path, equals, value = text.partition("=")
        if not path or not equals:
            raise InvalidInput(f"a filter is path=value, not {text!r}")
        try:
            wanted = msgspec.json.decode(value)
        except (msgspec.DecodeError, RecursionError):
            wanted = value
        found.append((path, value if isinstance(wanted, dict | list) else wanted))
    return tuple(found)


def _place(event: Event) -> tuple[int, int]:
    return event.revision, event.k


@ROUTES.add(
    "POST",
    "/events",
    "write",
    "Emit a custom event",
    example={"type": "order:created", "subject": "orders/7", "data": {"total": 12}},
    returns=Emitted,
    status=201,
    repeatable=True,
)
async def emit_event(call: Call[ChangeQuery, EventBody]) -> Reply:
    """Emit a custom event.

    When you emit an event from inside a job, send the value of `JOBD_JOB_ID` in the `JobD-Job`
    header. Your job is then recorded as a cause of anything that the event starts. jobctl and the
    Python client do this automatically.
    """
    body = call.body
    if body.type.startswith(RESERVED):
        raise InvalidInput(f"event types that begin with {RESERVED} are reserved for JobD")
    if not _TYPE.fullmatch(body.type):
        raise InvalidInput("an event type must be 1 to 128 visible ASCII characters")
    if is_too_deep(body.data):
        raise InvalidInput(f"the data is nested deeper than {limits.EVENT_DEPTH} (EVENT_DEPTH)")
    made = await call.gateway.emit_event(
        body.type,
        body.subject,
        body.data,
        request=call.request_key("emit_event"),
        cause=await submitter_of(call),
    )
    return once(made, Emitted(event_id(made.revision, 0)))


@ROUTES.add("GET", "/events/stream", "read", "Follow events", returns=EventView, produces=SSE)
async def stream_events(call: Call[FollowQuery, None]) -> Stream:
    """Stream events as they happen. A `gap` item means that some events are no longer stored."""
    resumed = call.last_event_id or call.query.after
    after = _after(resumed) if resumed else (call.gateway.view.revision, _LAST)
    types, where = _split(call.query.types), read_filters(call.query.filter)
    return Stream(_follow(call.gateway, after, types, call.query.subject, where))


@ROUTES.add("GET", "/jobs/{id}/events", "read", "List a job's events", returns=EventPageView)
async def list_job_events(call: Call[JobEventQuery, None]) -> Reply:
    """List the events of a job."""
    job_id = call.path("id")
    spec = (await view_of(call.gateway, job_id)).get(keys.spec(job_id))
    opening = "" if spec and spec.record.batch else "jobd:job:submitted"
    return await events_about(call, keys.job(job_id), opening)


def _after(text: str | None) -> tuple[int, int]:
    if text is None:
        return (0, 0)
    if not _ID.fullmatch(text):
        raise InvalidInput(f"{text!r} is not an event id such as 42-0")
    return parse_event_id(text)


def _split(types: list[str]) -> tuple[str, ...]:
    """Types may be repeated or stand in one parameter, divided by commas."""
    return tuple(glob for text in types for glob in text.split(",") if glob)


def _page(page: EventPage) -> EventPageView:
    return EventPageView(
        [_view(event) for event in page.events],
        page.events[-1].id if page.more else None,
        page.gap,
        page.gap and page.partial,
    )


def _view(event: Event) -> EventView:
    return EventView(
        event.id,
        event.type,
        stamp(event.time_ms),
        event.subject,
        event.data,
        event.trace,
        cause_view(event.cause),
    )

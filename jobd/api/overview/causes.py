"""Follow the chain of causes of a job or run back to its origin."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, cast

from msgspec.structs import replace

from actors import limits
from actors.core.security.succession import known
from actors.errors import NotFound
from actors.model import keys
from actors.model.broadcast import Broadcast
from actors.model.cause import Cause
from actors.model.event import parse_event_id
from actors.model.ids import is_id
from actors.model.job import Job
from actors.model.run import Run
from jobd.api.base.stamp import stamp
from jobd.api.history.past_jobs import events_of, view_of
from jobd.api.history.past_runs import summary_of
from jobd.api.views.story_views import CauseLink, LinkKind

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


class _Found(NamedTuple):
    """Links, the latest first, and the key of the job or run behind them, "" where it began."""

    links: list[CauseLink]
    behind: str


async def chain_of(gateway: Gateway, key: str) -> list[CauseLink]:
    """Return the links from the first origin to a job or run, which is the last.

    Raises NotFound for that one, Unavailable where the history is needed and can't be asked.
    """
    links, behind = await _look(gateway, key)
    while behind:
        try:
            if len(links) > limits.CAUSE_LINKS:
                raise NotFound("further back than anybody looks")
            found = await _look(gateway, behind)
        except NotFound:
            kind = cast(LinkKind, keys.kind(behind))
            links.append(CauseLink(kind=kind, id=keys.last(behind), lost=True))
            break
        links += found.links
        behind = found.behind
    return links[::-1]


async def _look(gateway: Gateway, key: str) -> _Found:
    """Return a job, a run or a broadcast, with what led to it."""
    id_ = keys.last(key)
    if keys.kind(key) == "broadcast":
        group = gateway.broadcasts.find(id_)
        link = _link("broadcast", id_, group, group.name, group.created_ms)
        return await _behind(gateway, link, ("", ""), group.cause, group.principal)
    if keys.kind(key) == "run":
        run: Run = (await summary_of(gateway, id_)).run
        link = _link("run", id_, run, run.pipeline, run.created_ms)
        return await _behind(
            gateway, link, (run.of_run, run.of_step), run.cause, run.caller or run.principal
        )
    entry = (await view_of(gateway, id_)).get(keys.job(id_))
    assert entry is not None, "the view has it"
    job = entry.record
    link = _link("job", id_, job, job.name, job.submitted_ms)
    return await _behind(gateway, link, (job.run, job.step), job.cause, job.principal)


def _link(
    kind: LinkKind, id_: str, record: Job | Run | Broadcast, name: str, made_ms: int
) -> CauseLink:
    return CauseLink(
        kind=kind,
        id=id_,
        name=name,
        state=record.state,
        reason=record.reason,
        detail=record.detail,
        at=stamp(made_ms),
    )


async def _behind(
    gateway: Gateway, link: CauseLink, of: tuple[str, str], cause: Cause | None, principal: str
) -> _Found:
    """Continue with what caused a job or run: the run `of` its step, or its cause."""
    run, step = of
    if run:
        return _Found([link, CauseLink(kind="step", id=f"{run}/{step}", name=step)], keys.run(run))
    token = known(gateway.view, principal)
    by_name = token.name if token is not None else ""
    asked = CauseLink(kind="request", at=link.at, by=principal, by_name=by_name)
    if cause is None or cause.kind == "request":
        through = cause.id if cause is not None else ""  # a trigger
        return _Found([link, replace(asked, through=through)], "")
    if cause.kind == "retry":
        again = replace(asked, kind="retry", id=cause.id)
        return _Found([link, again], f"{link.kind}/{cause.id}")
    if cause.kind in ("event", "hook"):
        found = await _event(gateway, cause)
    else:
        found = await _origin(gateway, cause, asked)
    return _Found([link, *found.links], found.behind)


async def _origin(gateway: Gateway, cause: Cause, asked: CauseLink) -> _Found:
    """Return the link of a schedule, a webhook or records, or the job or run that a cause is."""
    if cause.kind in ("job", "run", "broadcast"):
        return _Found([], f"{cause.kind}/{cause.id}")
    if cause.kind == "stream":
        topic, partition, offsets, *producer = cause.id.split("/")
        id_ = f"{topic}/{partition}/{offsets}"
        records = CauseLink(kind="event", id=id_, through=cause.via[-1], topic=topic)
        return _Found([records], keys.job(producer[0]) if producer else "")
    name = cause.id.rpartition("@")[0] or cause.id.partition("/")[0]
    link = replace(asked, kind=cause.kind, id=cause.id, name=name)
    if cause.kind == "webhook" and cause.via:  # a job or a hook of this cluster sent it
        sender = cause.id.rpartition("/")[2]
        if is_id(sender):
            return _Found([link], keys.job(sender))
        found = await _event(gateway, replace(cause, id=sender.rpartition("_")[2]))
        return _Found([link, *found.links], found.behind)
    return _Found([link], "")


async def _event(gateway: Gateway, cause: Cause) -> _Found:
    """Return an event that a trigger or hook has answered, and its subject or cause."""
    revision, k = parse_event_id(cause.id)
    page = await events_of(gateway, (revision, k - 1), 1)
    event = page.events[0] if page.events and page.events[0].place == (revision, k) else None
    through = cause.via[-1] if cause.via else ""
    if event is None:
        await gateway.past.events((revision, k - 1), 1, (), None)  # raises where it can't be asked
        return _Found([CauseLink(kind="event", id=cause.id, through=through, lost=True)], "")
    at = stamp(event.time_ms)
    link = CauseLink(
        kind="event",
        id=event.id,
        name=event.type,
        subject=event.subject,
        through=through,
        at=at,
    )
    if event.type.startswith("jobd:") and keys.kind(event.subject) in ("job", "run"):
        return _Found([link], event.subject)
    if event.cause is None:
        return _Found([link], "")
    found = await _origin(gateway, event.cause, CauseLink(kind="request", at=at))
    return _Found([link, *found.links], found.behind)

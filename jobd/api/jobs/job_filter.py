"""Filter job lists, and work out which jobs to read.

Ids sort by creation time, so a list with a time bound can skip older ids. The time in an id that a
client generated may differ from the job's submission time by up to `MINTED_AHEAD_MS`.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from actors.core.history.history_port import ListJobs
from actors.core.history.list_order import NEWEST_FIRST, Sort
from actors.core.spec.job_types import TypeName
from actors.core.store.job_terms import label_term, name_term, run_term
from actors.core.store.view import Entry
from actors.model import keys
from actors.model.ids import make_id, short_id
from actors.model.job import TERMINAL, Job, JobState
from jobd.api.routing.query import ListQuery, Since, period_of

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


MINTED_AHEAD_MS: Final = 600_000
SCAN_CHUNK: Final = 200  # records looked at in one turn of the loop
_ABOVE_IDS: Final = "~"  # sorts behind every character of an id
_Wanted = Callable[[str, Job], bool]


class JobList(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The filters that lists and summaries of jobs share."""

    state: list[JobState] = []
    type: list[TypeName] = []
    label: list[str] = []
    name: list[str] = []
    id_prefix: str | None = None
    q: str | None = None  # part of a name, the beginning of an id, or its last six characters
    run: str | None = None  # that they are steps of
    step: str | None = None  # its name; of a map with the item: each/0
    since: Since | None = None
    until: Since | None = None


class SortedJobList(JobList, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Values of one filter are alternatives, and different filters must all hold.

    `label` is `name` or `name=value` (or `name:value`): different names are different filters.
    `since` and `until` bound when a job was submitted: a moment (RFC 3339) or how long ago (`10m`).
    A `sort` that starts with `-` is descending. Jobs without a duration come last.
    With `fold_maps`, the list has only the first matching job of each Python `map`.
    """

    sort: Sort = NEWEST_FIRST
    fold_maps: bool = False


async def matching_jobs(
    gateway: Gateway, query: JobList, now_ms: int, before: str = "", *, finished_from: int = 0
) -> AsyncGenerator[tuple[str, Entry[Job]], None]:
    """Yield the store's jobs below an id that pass the filters, the newest first.

    It leaves out the finished jobs whose revisions are below `finished_from`. Raises InvalidInput.
    """
    wanted, oldest, start = _job_filter(query, now_ms)
    among = gateway.job_index.candidates(query.state, _terms(gateway, query), finished_from)
    before = before or start
    while True:
        chunk = list(islice(gateway.newest_jobs(before, among), SCAN_CHUNK))
        for before, entry in chunk:
            if before < oldest:
                return
            is_recent = entry.revision >= finished_from or entry.record.state not in TERMINAL
            if is_recent and wanted(before, entry.record):
                yield before, entry
        if len(chunk) < SCAN_CHUNK:
            return
        await asyncio.sleep(0)


def with_label(query: JobList, name: str, values: Iterable[str]) -> JobList:
    """Return the same filters, but with these values for one label."""
    others = [text for text in query.label if name not in _labels([text])]
    return replace(query, label=[*others, *(f"{name}={value}" for value in values)])


def _terms(gateway: Gateway, query: JobList) -> Iterator[Iterable[str]]:
    """Yield the terms of each filter that the index can answer."""
    for name, values in _labels(query.label).items():
        yield [label_term(name, value) for value in values]
    if query.name:
        yield map(name_term, query.name)
    if query.run:
        yield [run_term(query.run)]
    if query.q and not gateway.view.count(keys.job(query.q)):  # no id begins with it
        yield gateway.job_index.terms.terms_with(query.q)


def _job_filter(query: JobList, now_ms: int) -> tuple[_Wanted, str, str]:
    """Return the filter, the oldest id that may pass it, and an id above all that may ("": none).

    Raises InvalidInput.
    """
    since_ms, until_ms = period_of(query.since, query.until, now_ms)
    labels = _labels(query.label)
    states, types, names = set(query.state), set(query.type), set(query.name)
    part, prefix = query.q, query.id_prefix or ""

    def wanted(job_id: str, job: Job) -> bool:
        if states and job.state not in states:
            return False
        if types and job.type not in types:
            return False
        if names and job.name not in names:
            return False
        is_in_period = job.submitted_ms >= since_ms and (
            not until_ms or job.submitted_ms < until_ms
        )
        return (
            is_in_period
            and job_id.startswith(prefix)
            and (part is None or _is_found_by(part, job_id, job))
            and query.run in (None, job.run)
            and query.step in (None, job.step)
            and _has_labels(job, labels)
        )

    return wanted, *_bounds(prefix, since_ms, until_ms)


def past_filter(query: JobList, now_ms: int, limit: int) -> ListJobs:
    """Return the same filters as a question to the history. Raises InvalidInput."""
    since_ms, until_ms = period_of(query.since, query.until, now_ms)
    prefix = query.id_prefix or ""
    oldest, start = _bounds(prefix, since_ms, until_ms)
    return ListJobs(
        before=start,
        oldest=oldest,
        limit=limit,
        states=tuple(query.state),
        types=tuple(query.type),
        names=tuple(query.name),
        labels={name: tuple(values) for name, values in _labels(query.label).items()},
        since_ms=since_ms,
        until_ms=until_ms,
        prefix=prefix,
        part=query.q,
        run=query.run or "",
        step=query.step or "",
    )


def _bounds(prefix: str, since_ms: int, until_ms: int) -> tuple[str, str]:
    """Return the oldest id that may pass, and one above all that may ("": none)."""
    oldest = max(prefix, _id_at(since_ms - MINTED_AHEAD_MS) if since_ms else "")
    newest = _id_at(until_ms + MINTED_AHEAD_MS) if until_ms else ""
    above = prefix + _ABOVE_IDS if prefix else ""
    return oldest, min(filter(None, (newest, above)), default="")


def _id_at(time_ms: int) -> str:
    return make_id(min(max(time_ms, 0), 2**48 - 1), 0)


def _is_found_by(text: str, job_id: str, job: Job) -> bool:
    return text in job.name or job_id.startswith(text) or short_id(job_id) == text


def _has_labels(job: Job, labels: dict[str, set[str | None]]) -> bool:
    for name, values in labels.items():
        if name not in job.labels:
            return False
        takes_any_value = None in values
        if not takes_any_value and job.labels[name] not in values:
            return False
    return True


def _labels(texts: list[str]) -> dict[str, set[str | None]]:
    labels: dict[str, set[str | None]] = defaultdict(set)
    for text in texts:
        end = min((i for i in map(text.find, "=:") if i >= 0), default=len(text))
        labels[text[:end]].add(text[end + 1 :] if end < len(text) else None)
    return labels

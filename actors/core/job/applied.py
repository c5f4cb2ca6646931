"""Remember the jobs that `apply` has run, so that an unchanged spec does nothing.

Rules:
- The key-value entry `applied-jobs/<name>@<source>` has the last spec of a name from one source,
  such as a folder. It is written with its job, and outlives that job.
- A spec is unchanged if any entry of its name has one of its digests, so clones agree.
- An entry lists its job's retries, and gets their outcome before any of them is evicted.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final, Literal, NamedTuple

import msgspec
from msgspec.structs import replace

from actors.core.records.content import Change
from actors.core.records.values import check_room_for_value
from actors.core.store.txn import Txn, as_read, merged
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Job
from actors.model.mark import WITHDRAWN

APPLIED_JOBS: Final = "applied-jobs"
_RETRIES: Final = 32  # the newest ones that an entry lists
Outcome = Literal["open", "done", "failed", "withdrawn"]


class AppliedJob(msgspec.Struct, frozen=True):
    """A spec's digests and its job. The records of the job and its retries may be ahead of this."""

    digests: tuple[str, ...]
    job: str
    retries: tuple[str, ...] = ()
    outcome: Outcome = "open"


class Applying(NamedTuple):
    """A spec that is being applied. `retained` is an equal job that was submitted without entry."""

    name: str
    source: str
    digests: tuple[str, ...]  # as written, which outlasts an upgrade, and as normalized
    retained: AppliedJob | None = None

    @property
    def key(self) -> str:
        """The key of its entry."""
        return keys.kv(APPLIED_JOBS, f"{self.name}@{self.source}")


def already_applied(view: View, applying: Applying) -> AppliedJob | None:
    """Return the entry that makes a spec unchanged, with its current outcome."""
    return _recorded(view, applying) or applying.retained


def record_applied(view: View, applying: Applying, entry: AppliedJob, now_ms: int) -> Txn:
    """Return the change that stores a source's entry. Raises Busy at the limit of keys."""
    if view.get(applying.key) is None:
        check_room_for_value(view)
    return _put(view, applying.key, entry, now_ms)


def record_retained(view: View, applying: Applying, now_ms: int) -> Txn | None:
    """Return the transaction that gives a retained job its entry, if it needs one."""
    if applying.retained is None or _recorded(view, applying):
        return None
    return record_applied(view, applying, applying.retained, now_ms)


def record_retry(view: View, name: str, old_id: str, new_id: str) -> list[Change]:
    """Return the changes that add a retry to the entries of its job."""
    return [
        _change(view, key, replace(entry, retries=(*entry.retries, new_id)[-_RETRIES:]))
        for key, entry in _entries(view, name)
        if old_id in (entry.job, *entry.retries) and entry.outcome != "done"
    ]


def record_outcomes(view: View, names: Iterable[str], now_ms: int) -> Txn | None:
    """Return the transaction that updates one entry of these names, if any is outdated."""
    for name in names:
        for key, entry in _entries(view, name):
            if (current := _current(view, entry)) != entry:
                return _put(view, key, current, now_ms)
    return None


def dismiss_failure(view: View, name: str, job_id: str, now_ms: int) -> Txn | None:
    """Return the transaction that ends a deleted job's failure. Its name is "" if unknown."""
    changes = [
        _put(view, key, replace(entry, outcome="done"), now_ms)
        for key, entry in _entries(view, name)
        if entry.job == job_id and entry.outcome == "failed"
    ]
    return merged(now_ms, *changes) if changes else None


def check_outcome(view: View, name: str, entry: AppliedJob) -> None:
    """Raise Conflict if the job of an unchanged spec has failed."""
    if entry.outcome != "failed":
        return
    retry, deletion = f"`jobctl retry {entry.job}`", f"`jobctl job delete {entry.job}`"
    if view.get(keys.job(entry.job)) is None:
        retry = f"`jobctl run -f FILE`, and then {deletion}"
    raise Conflict(
        f"{name} is unchanged, but its job {entry.job} has failed",
        remedy=f"To run it again, use {retry}.\nTo leave it undone, use {deletion}.",
    )


def outcome_of(job: Job) -> Outcome:
    """Return what a job means for its spec. Whoever cancels a job doesn't want it repeated."""
    if job.state == "cancelled":
        return "withdrawn" if job.detail == WITHDRAWN else "done"
    if job.state in ("failed", "expired"):
        return "failed"
    return "done" if job.state == "succeeded" else "open"


def _recorded(view: View, applying: Applying) -> AppliedJob | None:
    entries = (entry for _, entry in _entries(view, applying.name))
    equal = (_current(view, each) for each in entries if {*each.digests} & {*applying.digests})
    return next((each for each in equal if each.outcome != "withdrawn"), None)


def _current(view: View, entry: AppliedJob) -> AppliedJob:
    if entry.outcome == "done":
        return entry
    retries = filter(None, (view.get(keys.job(each)) for each in entry.retries))
    if any(retry.record.state == "succeeded" for retry in retries):
        return replace(entry, outcome="done")
    job = view.get(keys.job(entry.job))
    return replace(entry, outcome=outcome_of(job.record)) if job else entry


def _entries(view: View, name: str) -> Iterator[tuple[str, AppliedJob]]:
    for key, stored in view.scan(keys.kv(APPLIED_JOBS, name and f"{name}@")):
        with suppress(msgspec.DecodeError):  # people can write to this namespace too
            yield key, msgspec.json.decode(stored.record, type=AppliedJob)


def _put(view: View, key: str, entry: AppliedJob, now_ms: int) -> Txn:
    return Txn(*_change(view, key, entry), now_ms=now_ms)


def _change(view: View, key: str, entry: AppliedJob) -> Change:
    return Change((as_read(view, key),), ((key, encode(msgspec.json.encode(entry))),))

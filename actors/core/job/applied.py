"""Remember the jobs that `apply` has run, so that an unchanged spec does nothing.

Rules:
- The key-value entry `applied-jobs/<name>@<source>` has the last spec of a name from one named set
  or project. It is written with its job, and outlives that job. Namesakes within the same files
  have an entry for each spec, which loses its digests once an edit of its file has replaced it.
- A spec is unchanged if it is its project's last one, or if another project has applied it since.
  The project then gets a copy of that entry, which the other project's edits don't affect.
- Relative paths are equal in all clones of a project, and differ from those of other projects.
- An entry lists its job's retries, and gets their outcome before any of them is evicted.
"""

from __future__ import annotations

import hashlib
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
from actors.model.mark import FOLDER_SET, WITHDRAWN, is_named
from actors.model.project import Claim, Project

APPLIED_JOBS: Final = "applied-jobs"
_LISTED: Final = 32  # the newest retries, and the newest earlier jobs, that an entry lists
Outcome = Literal["open", "done", "failed", "withdrawn"]


class AppliedJob(msgspec.Struct, frozen=True):
    """A spec's digests and its job. The records of the job and its retries may be ahead of this."""

    digests: tuple[str, ...]
    job: str
    retries: tuple[str, ...] = ()
    outcome: Outcome = "open"
    project: Project | None = None
    order: int = 0  # among the entries of its name
    earlier: tuple[str, ...] = ()  # the jobs of the specs that it has replaced
    file: str = ""
    written: str = ""


class Applying(NamedTuple):
    """A spec that is being applied. `retained` is an equal job that was submitted without entry."""

    name: str
    digests: tuple[str, ...]  # as sent, which outlasts an upgrade, and as normalized
    project: Project
    set: str = ""  # only a named one
    relative: str = ""  # the digest with its relative paths, if jobctl has resolved any
    file: str = ""  # a digest of its file's place in its project
    written: str = ""  # a short digest of what that file says
    namesakes: tuple[str, ...] = ()  # likewise, of the specs of its name that are applied with it
    retained: AppliedJob | None = None

    @property
    def key(self) -> str:
        """The key of its entry."""
        place = (self.project.repository or self.project.folder).encode()
        source = self.set or FOLDER_SET + hashlib.sha256(place).hexdigest()[:16]
        variant = f"@{(self.relative or self.digests[0])[:32]}" if self.namesakes else ""
        return keys.kv(APPLIED_JOBS, f"{self.name}@{source}{variant}")

    @property
    def all_digests(self) -> tuple[str, ...]:
        """The digests by which its own project recognizes it."""
        return (*self.digests, self.relative) if self.relative else self.digests

    def owns(self, key: str, entry: AppliedJob) -> bool:
        """Return whether an entry is of its project."""
        if self.set and is_named(source := key.split("@")[1]):
            return source == self.set
        return entry.project is not None and Claim(self.project).covers(entry.project)

    def replaces(self, entry: AppliedJob) -> bool:
        """Return whether an entry's spec was in its file, and is no longer among its namesakes."""
        return bool(self.file) and entry.file == self.file and entry.written not in self.namesakes


def already_applied(view: View, applying: Applying) -> AppliedJob | None:
    """Return the entry that makes a spec unchanged, with its current outcome."""
    return _own(view, applying) or _borrowed(view, applying)


def is_first(view: View, applying: Applying) -> bool:
    """Return whether a spec has no predecessor in its project."""
    return view.get(applying.key) is None and not _last_order(view, applying)


def recorded_jobs(view: View, name: str) -> set[str]:
    """Return the jobs that the entries of a name account for."""
    return {job for _, entry in _entries(view, name) for job in (entry.job, *entry.earlier)}


def record_applied(view: View, applying: Applying, job_id: str, now_ms: int) -> Txn:
    """Return the change that stores a new job's entry. Raises Busy at the limit of keys."""
    order = 1 + max((entry.order for _, entry in _entries(view, applying.name)), default=0)
    return _record(view, applying, AppliedJob((), job_id, order=order), now_ms)


def record_unchanged(view: View, applying: Applying, now_ms: int) -> Txn | None:
    """Return the transaction that borrows an equal job's entry, or notes where a spec is now."""
    if (own := _own(view, applying)) is None:
        borrowed = _borrowed(view, applying)
        return _record(view, applying, borrowed, now_ms) if borrowed else None
    for key, entry in _own_entries(view, applying):
        moved = replace(entry, file=applying.file, written=applying.written)
        if entry.job == own.job and moved != entry:
            return _put(view, key, moved, now_ms)
    return None


def record_retry(view: View, name: str, old_id: str, new_id: str) -> list[Change]:
    """Return the changes that add a retry to the entries of its job."""
    return [
        _change(view, key, replace(entry, retries=(*entry.retries, new_id)[-_LISTED:]))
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


def _own(view: View, applying: Applying) -> AppliedJob | None:
    entries = (each for _, each in _own_entries(view, applying))
    return _equal(view, entries, applying.all_digests)


def _own_entries(view: View, applying: Applying) -> list[tuple[str, AppliedJob]]:
    return [(key, each) for key, each in _since_last(view, applying) if applying.owns(key, each)]


def _borrowed(view: View, applying: Applying) -> AppliedJob | None:
    if applying.namesakes and view.get(applying.key):  # it is a revert
        return None
    entries = () if applying.relative else (each for _, each in _since_last(view, applying))
    return _equal(view, entries, applying.digests) or applying.retained


def _equal(view: View, entries: Iterable[AppliedJob], digests: Iterable[str]) -> AppliedJob | None:
    equal = (_current(view, each) for each in entries if {*each.digests} & {*digests})
    return next((each for each in equal if each.outcome != "withdrawn"), None)


def _since_last(view: View, applying: Applying) -> list[tuple[str, AppliedJob]]:
    """Return the entries that are no older than the project's last spec."""
    order = _last_order(view, applying)
    return [(key, entry) for key, entry in _entries(view, applying.name) if entry.order >= order]


def _last_order(view: View, applying: Applying) -> int:
    """Namesakes within the same files don't succeed each other."""
    entries = () if applying.namesakes else _entries(view, applying.name)
    own = (each for key, each in entries if key.count("@") == 1 and applying.owns(key, each))
    return max((entry.order for entry in own), default=0)


def _record(view: View, applying: Applying, entry: AppliedJob, now_ms: int) -> Txn:
    if view.get(applying.key) is None:
        check_room_for_value(view)
    old = dict(_entries(view, applying.name)).get(applying.key)
    earlier = (*old.earlier, old.job)[-_LISTED:] if old else ()
    own = replace(entry, digests=applying.all_digests, project=applying.project, earlier=earlier)
    own = replace(own, file=applying.file, written=applying.written)
    replaced = (
        _put(view, key, replace(each, digests=(), file=""), now_ms)
        for key, each in _own_entries(view, applying)
        if key != applying.key and applying.replaces(each)
    )
    return merged(now_ms, _put(view, applying.key, own, now_ms), *replaced)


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

"""The cache of job results: look a job up when it is accepted, and store its result at its finish.

The transaction that finishes a successful attempt writes `cache/<digest>`. That record has its own
references to the output's blob and the artifacts' file set, so it outlives its job.
`cachename/<name>` points to the newest record of a job name, and is deleted with that record. It
serves only to explain a miss.
"""

from __future__ import annotations

from itertools import chain, islice
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.availability import is_up
from actors.core.files.references import drop, gain, holders_of
from actors.core.job.caching import child_inputs
from actors.core.job.caching.cache_key import DATE, differences, key_of, parts_of, secret_revisions
from actors.core.job.children.inheritance import kept_datasets
from actors.core.job.files.artifact_records import keep_artifacts
from actors.core.job.files.missing_results import lacks_result
from actors.core.job.origin.commits import with_commits
from actors.core.job.origin.run_date import date_of, is_for_its_date
from actors.core.job.output import keep_output
from actors.core.job.work import Work, put
from actors.core.records.content import Change, combined, hold_again, release
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.cache import CachedResult
from actors.model.cache_lookup import CacheLookup
from actors.model.call import ChildInputs
from actors.model.job import Job, Output
from actors.model.job_files import ArtifactRecord
from actors.model.keys import Key
from actors.model.spec import JobSpec

_SAMPLE: Final = 64  # keys are digests, so neighboring records are a random sample


def refreshing(spec: JobSpec) -> JobSpec:
    """Return the spec of a job that runs even if its result is cached."""
    return spec if spec.cache is None else replace(spec, cache=replace(spec.cache, refresh=True))


# -- accepting a job


def look_up(view: View, spec: JobSpec, job: Job) -> CacheLookup:
    """Return the key of a job with `cache`, and either the origin of its result or why it runs."""
    spec = with_commits(view, spec, job)
    assert spec.cache is not None, "only a job with `cache` is looked up"
    if any(each.follows_ref for each in spec.files):
        return CacheLookup({}, miss="its Git commit was unknown until a node had fetched it")
    parts = parts_of(view, spec, _date_in_key(view, spec, job))
    entry = view.get(key_of(parts))
    if spec.cache.refresh:
        miss = "the job was asked to run again and to replace the cached result"
    elif job.due_ms > job.submitted_ms:
        miss = "a job with a later start time always runs"
    elif entry is None:
        miss = _why_absent(view, spec.name, parts)
    elif not (miss := _why_unusable(view, entry.record, spec, job)):
        return CacheLookup(parts, origin=entry.record.job)
    return CacheLookup(parts, miss=miss)


def look_up_again(view: View, work: Work, now_ms: int) -> CacheLookup:
    """Like `look_up`, for a job whose attempt has resolved its Git refs."""
    date = _date_in_key(view, work.spec, work.job)  # it may depend on the time of submission
    return look_up(view, work.spec, replace(work.job, submitted_ms=now_ms, date=date))


def _date_in_key(view: View, spec: JobSpec, job: Job) -> str:
    is_dated = spec.cache is not None and spec.cache.date and is_for_its_date(view, job)
    return date_of(view, job) if is_dated else ""


def lookup_of(spec: JobSpec, job: Job) -> CacheLookup | None:
    """Return the outcome of a job's last lookup, or None if it has no `cache`."""
    return job.cache_lookup or spec.cache_lookup


def awaits_commits(spec: JobSpec, job: Job) -> bool:
    """Return whether a job with `cache` has no key yet.

    The key has the commit of each Git ref. If that is undecided when the job is accepted, its
    attempt looks it up before the start (`late_lookup.py`).
    """
    return (lookup := lookup_of(spec, job)) is not None and not lookup.parts


def hit_detail(lookup: CacheLookup) -> str:
    """Return the detail of a job that has taken its result from the cache."""
    return f"reused the cached result of job {lookup.origin}"


def _why_absent(view: View, name: str, parts: dict[str, str]) -> str:
    pointer = view.get(keys.cache_name(name))
    newest = view.get(keys.cached(pointer.record)) if pointer is not None else None
    if newest is None:
        return f"the cache had no result of a job named {name} to compare with"
    *others, last = differences(parts, newest.record.parts)
    changed = f"{', '.join(others)} and {last}" if others else last
    return f"its {changed} changed since job {newest.record.job}"


def _why_unusable(view: View, record: CachedResult, spec: JobSpec, job: Job) -> str:
    assert spec.cache is not None, "the job was looked up"
    if job.submitted_ms >= min(record.expires_ms, record.created_ms + spec.cache.ttl_ms):
        return f"the result of job {record.job} was too old"
    if lacks_result(spec, record.artifacts):  # that job's results were optional
        return f"job {record.job} lacked one of its artifacts"
    for digest in _sets(record):
        if not any(is_up(view, node) for node in holders_of(view, digest)):
            return f"no node that was up had the artifacts of job {record.job}"
    # The result also depends on the inputs of the original job's descendants.
    if spec.durable:
        return child_inputs.why_outdated(view, record.child_inputs, kept_datasets(view, job, spec))
    return child_inputs.why_outdated(view, record.child_inputs or ChildInputs(), {})


def reuse(view: View, work: Work, lookup: CacheLookup, now_ms: int) -> tuple[Job, Change]:
    """Return a job after a hit, and the change that gives it the output and artifacts."""
    key, own = key_of(lookup.parts), keys.output(work.job_id, 0)
    entry = view.get(key)
    assert entry is not None, "the lookup used the same view"
    record = entry.record
    # With these checks, a node with an old view never serves a result that has been replaced, or a
    # result from before a secret changed.
    seen = {key: entry.revision, **secret_revisions(view, work.spec)}
    changes = [Change(checks=tuple(at(*each) for each in seen.items()))]
    if record.child_inputs is not None:
        changes.append(Change(checks=child_inputs.as_checked(view, record.child_inputs)))
    if record.output is not None:
        changes.append(Change(ops=(put(own, record.output),)))
    if blob := _blob(record.output):
        changes.append(hold_again(view, own, blob))
    if record.artifacts is not None:
        changes.append(keep_artifacts(view, work, record.artifacts.node, record.artifacts, now_ms))
    return replace(work.job, child_inputs=record.child_inputs), combined(*changes)


# -- finishing a job


def store(
    view: View,
    work: Work,
    output: Output | None,
    data: bytes,
    artifacts: ArtifactRecord | None,
    inputs: ChildInputs | None,
    now_ms: int,
) -> tuple[Change, str]:
    """Return the part of a finish that caches a job's result, and the obstacle if there is one.

    `data` is the text of an output that is too large for a record. `inputs` are those of the job's
    descendants.
    """
    spec, accepted = work.spec, view.get(keys.spec(work.job_id))
    lookup = lookup_of(spec, work.job)
    assert accepted and spec.cache and lookup, "the job was looked up"
    if not (parts := lookup.parts):
        return Change(), "its Git commit wasn't known before it started"
    # A result is stored only if the job still has the key that it was accepted with.
    if spec.secret_names:
        now = parts_of(view, with_commits(view, spec, work.job))
        if differences(now, parts) not in ([], [DATE]):
            return Change(), "a secret changed after the job was submitted"
    key, blob = key_of(parts), _blob(output)
    old = view.get(key)
    # Of identical jobs that overlap, the first to finish writes the record.
    if old is not None and old.revision > accepted.revision and not spec.cache.refresh:
        return Change(), ""
    if inputs and (obstacle := child_inputs.why_uncacheable(inputs, spec.cache)):
        return Change() if old is None else _deletion(view, key, old), obstacle
    held = keep_output(view, key, data)
    needs_room = old is None or old.record.output != output
    if needs_room and (obstacle := _lack_of_room(view, output, is_held=bool(held.ops))):
        return Change() if old is None else _deletion(view, key, old), obstacle
    record = CachedResult(
        job=work.job_id,
        name=spec.name,
        parts=parts,
        created_ms=now_ms,
        expires_ms=now_ms + spec.cache.ttl_ms,
        output=output,
        artifacts=artifacts,
        child_inputs=inputs,
    )
    room = _make_room(view, key, blob) if old is None else _deletion(view, key, old, blob)
    written = Change(ops=(put(key, record), put(keys.cache_name(spec.name), keys.last(key))))
    return combined(room, held, gain(view, key, _sets(record)), written), ""


def _lack_of_room(view: View, output: Output | None, *, is_held: bool) -> str:
    if output is None:
        return ""
    if view.size_bytes("content" if output.digest else "cache") >= limits.CACHED_BYTES:
        return "the store has no room for more outputs (CACHED_BYTES)"
    if output.digest and not is_held:
        return "its output is too large for the store (CONTENT_BYTES); write an artifact instead"
    return ""


def _make_room(view: View, key: Key[CachedResult], spared: str) -> Change:
    """Return the change that lets a new record take this key.

    Once there are `CACHED_RESULTS` records, each new record deletes the oldest of a sample.
    """
    is_free = Change(checks=(absent(key),))
    if view.count(keys.CACHED) < limits.CACHED_RESULTS:
        return is_free
    sample = islice(chain(view.scan(keys.CACHED, key), view.scan(keys.CACHED)), _SAMPLE)
    oldest = min(sample, key=lambda row: row[1].record.created_ms)
    return combined(is_free, _deletion(view, *oldest, spared))


# -- deleting a record


def expiry_of(view: View, key: Key[CachedResult]) -> int | None:
    """Return when a record expires, or None if it is gone."""
    entry = view.get(key)
    return None if entry is None else entry.record.expires_ms


def expire(view: View, key: Key[CachedResult], now_ms: int) -> Txn | None:
    """Return the transaction that deletes a record, or None unless it has expired."""
    due_ms = expiry_of(view, key)
    return None if due_ms is None or due_ms > now_ms else delete(view, key, now_ms)


def forget(view: View, job_id: str, lookup: CacheLookup, now_ms: int) -> Txn | None:
    """Return the transaction that deletes the result that a job produced, if it is still cached."""
    key = key_of(lookup.parts)
    entry = view.get(key)
    return None if entry is None or entry.record.job != job_id else delete(view, key, now_ms)


def delete(view: View, key: Key[CachedResult], now_ms: int) -> Txn | None:
    """Return the transaction that deletes a record, or None if it is gone."""
    entry = view.get(key)
    return None if entry is None else Txn(*_deletion(view, key, entry), now_ms=now_ms)


def _deletion(view: View, key: str, entry: Entry[CachedResult], spared: str = "") -> Change:
    """Delete a record. `spared` is a blob to which the same transaction adds a reference."""
    record, name = entry.record, keys.cache_name(entry.record.name)
    changes = [Change((at(key, entry.revision),), (*drop(key, _sets(record)), (key, None)))]
    if blob := _blob(record.output):
        unreferred = Change(ops=((keys.reference(blob, key), None),))
        changes.append(unreferred if blob == spared else release(view, key, blob, ()))
    if (pointer := view.get(name)) is not None and pointer.record == keys.last(key):
        changes.append(Change((at(name, pointer.revision),), ((name, None),)))
    return combined(*changes)


def _blob(output: Output | None) -> str:
    return output.digest or "" if output is not None else ""


def _sets(record: CachedResult) -> list[str]:
    return [] if record.artifacts is None else [record.artifacts.set]

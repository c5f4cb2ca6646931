"""Evict finished jobs (see `job-lifecycle.md`). `actors/core/retention` decides when.

Rules:
- A bucket of ids is closed before any of its jobs is deleted. The current bucket is never closed
  (see `records/buckets.py`).
- An eviction checks `at(job)` for every job that loses a record. A fan-out too large for one
  transaction loses its tasks first and its job last, so the remainder can always be found.
- The outcome of a job that `apply` has run is recorded first (`applied.py`).
- An input or output blob is deleted with the record that refers to it, unless others refer to it.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator

from sortedcontainers import SortedList

from actors import limits
from actors.core.job.applied import record_outcomes
from actors.core.job.children.calls import is_needed
from actors.core.job.files.checkpoint import release_custody
from actors.core.job.files.file_sets import drop_files
from actors.core.job.output import let_output_go
from actors.core.job.work import part_of
from actors.core.records import buckets
from actors.core.records.content import Change, combined, release
from actors.core.records.deletion import delete
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL, Job
from actors.model.keys import Key
from actors.model.spec import JobSpec


def evict(view: View, job_ids: Iterable[str], *, now_ms: int) -> Txn | None:
    """Return the next transaction that evicts these jobs, or None if none can be evicted.

    Jobs that are unfinished, missing, held by another record, or in a current bucket are skipped.
    """
    going, names = [], set()
    for job_id in job_ids:
        entry = view.get(keys.job(job_id))
        if entry is None or entry.record.state not in TERMINAL:
            continue
        if held_by(view, entry.record):
            continue
        if not buckets.is_over(job_id, now_ms):  # a repeated submission could create the job again
            continue
        going.append((keys.job(job_id), entry.revision))
        names.add(entry.record.name)
    return record_outcomes(view, sorted(names), now_ms) or delete(view, going, _parts_of, now_ms)


def is_partly_evicted(view: View, job_id: str, job: Job) -> bool:
    """Return whether a fan-out has lost task 0, which its start creates and which goes first."""
    had_tasks = job.tasks > 1 and job.started_ms > 0
    return had_tasks and buckets.is_closed(view, job_id) and view.get(keys.task(job_id, 0)) is None


def held_by(view: View, job: Job) -> str:
    """Return the key of the run, broadcast or parent that keeps a job, "" for none.

    A step's job is kept as long as its run's record, which refers to it. A transaction that makes
    an open run refer to a finished run rewrites the latter. A broadcast keeps its jobs in the same
    way, and a durable function keeps its children until it finishes (`calls.py`). Nothing else
    refers to a job by its key: `retry_of` is only a name.
    """
    if is_needed(view, job):
        return keys.job(job.parent)
    key = part_of(job)
    return key if key and view.get(key) is not None else ""


def is_kept_briefly(job: Job, spec: JobSpec) -> bool:
    """Return whether a job leaves the store after `CONSUMER_KEEP_S`: a batch that succeeded."""
    return spec.batch is not None and job.state == "succeeded"


def kept_since_ms(job: Job, spec: JobSpec) -> int:
    """Return when a job's retention starts. It is backdated for a job that is kept briefly."""
    if not is_kept_briefly(job, spec):
        return job.since_ms
    return job.since_ms - (limits.TERMINAL_KEEP_S - limits.CONSUMER_KEEP_S) * 1000


def _parts_of(view: View, job_id: str, going: Container[str]) -> Iterator[Change]:
    """Yield the changes that delete a job's records. The job's own record is last."""
    for task, _ in view.scan(keys.tasks_of(job_id)):
        yield Change(ops=((task, None),))
    for call, _ in view.scan(keys.calls_of(job_id)):
        yield Change(ops=((call, None),))
    for key, entry in view.scan(keys.outputs_of(job_id)):
        yield let_output_go(view, key, entry.record, going)
    yield from release_content(view, keys.spec(job_id), going)
    own = Change(ops=((keys.spec(job_id), None), (keys.job(job_id), None)))
    yield combined(release_custody(view, job_id, going), own)


def release_content(view: View, spec_key: Key[JobSpec], going: Container[str]) -> Iterator[Change]:
    """Yield the changes that drop a spec's references to its input, module and files."""
    yield Change(ops=drop_files(view, spec_key))
    if (spec := view.get(spec_key)) is not None:
        for digest in filter(None, (spec.record.input_digest, spec.record.module_digest)):
            yield release(view, spec_key, digest, going)


class Retention:
    """An index of recently finished records, which says whether they are too old or too many.

    The index is built from the change feed, and a rescan rebuilds it. A job that another record
    holds is set aside until that record releases it.
    """

    def __init__(self, keep_s: int | None = None, keep: int | None = None) -> None:
        self._keep_ms = (limits.TERMINAL_KEEP_S if keep_s is None else keep_s) * 1000
        self._keep = limits.TERMINAL_KEEP_JOBS if keep is None else keep
        self._ended_ms: dict[str, int] = {}
        self._order: SortedList = SortedList()
        self._held: dict[str, dict[str, int]] = {}  # holder → what it holds, by their ends

    def __len__(self) -> int:
        return len(self._order)

    def add(self, id_: str, ended_ms: int, held_by: str = "") -> None:
        """Add a finished record. Adding it again has no effect."""
        if held_by:
            self._held.setdefault(held_by, {})[id_] = ended_ms
        elif id_ not in self._ended_ms:
            self._ended_ms[id_] = ended_ms
            self._order.add((ended_ms, id_))

    def discard(self, id_: str) -> None:
        """Remove an evicted record, if it is there."""
        ended_ms = self._ended_ms.pop(id_, None)
        if ended_ms is not None:
            self._order.remove((ended_ms, id_))

    def release(self, holder: str) -> None:
        """Let the records that another record has held be evicted."""
        for id_, ended_ms in self._held.pop(holder, {}).items():
            self.add(id_, ended_ms)

    def next_ms(self) -> int | None:
        """Return when the oldest record expires, or None if there is none."""
        return self._order[0][0] + self._keep_ms if self._order else None

    def oldest(self) -> str:
        """Return the record that finished first. There must be one."""
        id_: str = self._order[0][1]
        return id_

    def has_excess(self, now_ms: int) -> bool:
        """Return whether the oldest record is too old, or over the limit."""
        count = len(self._ended_ms)
        return count > self._keep or (count > 0 and self._order[0][0] + self._keep_ms <= now_ms)

"""The unit of work that an attempt executes: a job without fan-out, or one task of a fan-out."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import msgspec

from actors import limits
from actors.core.job.spans import job_span
from actors.core.store.state import State
from actors.core.store.txn import Check, Op, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.end_cause import Interruption
from actors.model.event import EventDraft
from actors.model.job import Job, JobState, Task
from actors.model.keys import Key
from actors.model.spec import JobSpec

# the word of the event of a terminal state
ENDED: Final[dict[JobState, str]] = {
    "succeeded": "completed",
    "failed": "failed",
    "cancelled": "cancelled",
    "expired": "expired",
}
_ELLIPSIS: Final = "…".encode()


class Work(msgspec.Struct, frozen=True):
    """The record that is decided on (`record`, at `key`), its job and the job's spec.

    `record` is a task of a fan-out, or the job itself: then `task_index` is 0.
    """

    job_id: str
    task_index: int
    key: str
    revision: int
    record: Job | Task
    job: Job
    job_revision: int
    spec: JobSpec
    pipeline: str = ""  # of which the job is a step

    @property
    def stopping(self) -> bool:
        """Whether nothing of it may start any more: a cancel, a timeout, or the set's stop."""
        return self.job.cancel_ms > 0 or self.job.stop

    @property
    def interruption(self) -> Interruption | None:
        """Why its running attempt must be interrupted, if it must."""
        if self.job.is_held and self.spec.can_resume:
            return Interruption("hold")
        other = self.record.displaced_by
        return Interruption("preemption", other) if other else None

    @property
    def is_leaving(self) -> bool:
        """Whether its running attempt has been asked to exit."""
        return self.stopping or bool(self.interruption)

    @property
    def timeout_ms(self) -> int:
        """The time limit of an attempt, which a user may have changed; 0 if none was given."""
        return self.job.timeout_ms or self.spec.timeout_ms

    def checks(self) -> tuple[Check, ...]:
        """at(job or task)."""
        return (at(self.key, self.revision),)

    def event(self, word: str, **data: object) -> EventDraft:
        """An event of this record: `jobd:job:*`, for a task `jobd:task:*` with its index."""
        if isinstance(self.record, Task):
            data = {"task": self.task_index, **data}
        noun = "task" if isinstance(self.record, Task) else "job"
        return event(noun, word, self.job_id, self.job, self.pipeline, **data)

    def ended(self, record: Job | Task, **data: object) -> EventDraft:
        """The event of this record's end."""
        return self.event(ENDED[record.state], reason=record.reason, **data)


def load(view: View, job_id: str, index: int) -> Work | None:
    """Return what an attempt of (job, index) works for, None when it is not in the view."""
    work = load_job(view, job_id)
    if work is None or not work.spec.fanned_out:
        return work
    key = keys.task(job_id, index)
    task = view.get(key)
    if task is None:
        return None
    return msgspec.structs.replace(
        work, task_index=index, key=key, revision=task.revision, record=task.record
    )


def load_job(view: View, job_id: str) -> Work | None:
    """Return the work that has the job itself as its record, also for a fan-out."""
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if job is None or spec is None:
        return None
    r = job.revision
    return Work(
        job_id,
        0,
        keys.job(job_id),
        r,
        job.record,
        job.record,
        r,
        spec.record,
        pipeline_of(view, job.record),
    )


def load_task(view: View, key: str) -> Work | None:
    """Return the work of a `task/` key."""
    _, job_id, index = key.split("/")
    return load(view, job_id, int(index))


def open_jobs(state: State) -> Iterator[tuple[Key[Job], Job]]:
    """Yield the unfinished jobs, without filling the cache of decoded records.

    No other job has unfinished tasks, because a fan-out finishes after its tasks.
    """
    for key in state.jobs.unfinished():
        if (entry := state.peek(key)) is not None:
            yield key, entry.record


def peek_spec(state: State, key: Key[Job]) -> JobSpec:
    """Return the spec of a stored job, without filling the cache of decoded records."""
    entry = state.peek(keys.spec(keys.last(key)))
    assert entry is not None, "a job has its spec"
    return entry.record


def is_queued(record: Job | Task) -> bool:
    """Return whether a record can be claimed as soon as there are room and permits for it."""
    if record.state == "waiting":
        return isinstance(record, Job) and not record.awaits
    return record.state == "pending"


def waits_since_ms(record: Job | Task, job: Job) -> int:
    """Return the time from which `schedule_timeout` and `checkpoint.wait` count."""
    return max(record.eligible_ms, job.released_ms)


def part_of(job: Job) -> str:
    """Return the key of the run or broadcast that a job is a part of, "" for none."""
    if job.cause is not None and job.cause.kind == "broadcast":
        return keys.broadcast(job.cause.id)
    return job.run and keys.run(job.run)


def pipeline_of(view: View, job: Job) -> str:
    """Return the name of the pipeline of which a job is a step, or ""."""
    run = view.get(keys.run(job.run)) if job.run else None
    return run.record.pipeline if run is not None else ""


def parent_of(view: View, key: str) -> str:
    """Return `part_of` the job at a key, "" for any other key."""
    entry = view.get(key) if keys.is_under(key, keys.JOBS) else None
    return part_of(entry.record) if entry is not None else ""


def brief(text: str) -> str:
    """Shorten a text from outside, so that the record of an end is never refused for its size.

    The middle goes, because a message begins with its cause and ends with its remedy.
    """
    data = text.encode(errors="replace")
    if len(data) > limits.DETAIL_BYTES:
        half = (limits.DETAIL_BYTES - len(_ELLIPSIS)) // 2
        data = data[:half] + _ELLIPSIS + data[-half:]
    return data.decode(errors="ignore")


def put(key: str, record: object) -> Op:
    """The op that writes a record."""
    return (key, encode(record))


def event(noun: str, word: str, job_id: str, job: Job, pipeline: str, **data: object) -> EventDraft:
    """An event of a job or task, about `job/<id>`, with what started it."""
    about: dict[str, object] = {"job": job_id, "name": job.name}
    if job.cause is not None:
        about["cause"] = msgspec.structs.asdict(job.cause)
    if job.run:
        about |= {"run": job.run, "step": job.step, "pipeline": pipeline}
    return EventDraft(
        f"jobd:{noun}:{word}",
        keys.job(job_id),
        about | data,
        job_span(job_id, job.trace).traceparent,
    )


def is_costly_run(spec: JobSpec, ran_ms: int) -> bool:
    """Return whether work with this spec is costly if it runs for this long."""
    return bool(spec.checkpoint or spec.gpu) or ran_ms >= limits.COSTLY_WORK_S * 1000

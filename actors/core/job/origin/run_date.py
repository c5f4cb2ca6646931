"""The date of a job or a run, for `${run.date}` and `JOBD_DATE`.

It is the date of the scheduled time, or else of the creation, in the time zone of the schedule or
else in UTC. Steps, sub-runs, durable calls, retries and reruns have the date of their origin. A
trigger with `inherit_date` passes on the date of the job or run behind its event, and the jobs of
a backfill pass on theirs to the work that they submit.
"""

from __future__ import annotations

from datetime import UTC, datetime
from functools import lru_cache

from actors import limits
from actors.core.recurrence.zone import stretch_at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.event import Event, cause_of
from actors.model.job import Job
from actors.model.run import Run


def date_of(view: View, record: Job | Run) -> str:
    """Return a date such as `2026-03-10`."""
    for _depth in range(limits.CAUSE_DEPTH):
        if record.date:
            return record.date
        if (origin := _origin(view, record)) is None:
            break
        record = origin.record
    if record.cause is not None and record.cause.kind in ("schedule", "backfill"):
        name, _, nominal = record.cause.id.rpartition("@")
        return _local_date(view, name, int(datetime.fromisoformat(nominal).timestamp()))
    if isinstance(record, Run):
        return _local_date(view, record.pipeline, record.created_ms // 1000)
    return _local_date(view, "", record.submitted_ms // 1000)


def is_for_its_date(view: View, record: Job | Run) -> bool:
    """Return whether work is done for a particular day, and not merely on that day.

    That holds for the work of a definition with a schedule, however it was started, and for work
    that inherits its date.
    """
    for _depth in range(limits.CAUSE_DEPTH):
        name = record.pipeline if isinstance(record, Run) else "" if record.run else record.name
        if _is_fired(record) or (name and view.get(keys.schedule(name)) is not None):
            return True
        if (origin := _origin(view, record)) is None:
            break
        record = origin.record
    if isinstance(record, Job):
        return bool(record.date)
    # Every run stores its date.
    is_of_another_day = record.date not in ("", _local_date(view, "", record.created_ms // 1000))
    return is_of_another_day or _inherits_date(view, record)


def _is_fired(record: Job | Run) -> bool:
    return record.cause is not None and record.cause.kind in ("schedule", "backfill")


def _inherits_date(view: View, run: Run) -> bool:
    trigger = view.get(keys.trigger(run.pipeline))
    events = None if trigger is None else trigger.record.events
    return events is not None and events.inherit_date


def has_own_date(job: Job) -> bool:
    """Return whether `date_of` needs no other record, such as the job's run or schedule."""
    has_origin = bool(job.run or job.parent or job.retry_of)
    return bool(job.date) or not (_is_fired(job) or has_origin)


def inherited_date(view: View, record: Job | Run) -> str:
    """Return the date to store with a new job or run, whose source may leave the store, or ""."""
    if isinstance(record, Job) and record.retry_of:
        source = view.get(keys.job(record.retry_of))
    else:
        source = _submitter(view, record)
        if source is None or not _is_of_backfill(view, source.record):
            return ""  # other jobs may run for days, and submit the work of each day
    if source is None:
        return ""
    return date_of(view, source.record)


def _submitter(view: View, record: Job | Run) -> Entry[Job] | None:
    """Return the job that has submitted this work as a part of its own."""
    if record.cause is None or record.cause.kind != "job":
        return None
    if isinstance(record, Run) and (record.parent_run or record.caller):
        return None  # a rerun keeps its date, and a narrow token can't choose a date
    if isinstance(record, Job) and record.state == "scheduled" and not record.date:
        return None  # a delayed job may be its submitter's successor for the next day
    return view.get(keys.job(record.cause.id))


def _is_of_backfill(view: View, record: Job | Run) -> bool:
    for _depth in range(limits.CAUSE_DEPTH):
        if record.cause is not None and record.cause.kind == "backfill":
            return True
        origin = _origin(view, record)
        if origin is None and record.date:
            origin = _submitter(view, record)
        if origin is None:
            break
        record = origin.record
    return False


def date_behind(view: View, event: Event) -> str | None:
    """Return the date of the job or run that an event is about, or of the job that emitted it.

    The result is "" if there is no such job or run, and None if it has left the store.
    """
    data = event.data if event.type.startswith("jobd:") else {}
    origin: Entry[Job] | Entry[Run] | None
    if "run" in data:
        origin = view.get(keys.run(data["run"]))
    elif "job" in data:
        origin = view.get(keys.job(data["job"]))
    elif (cause := cause_of(event)) is not None and cause.kind == "job":
        origin = view.get(keys.job(cause.id))
    else:
        return ""
    return date_of(view, origin.record) if origin is not None else None


def _origin(view: View, record: Job | Run) -> Entry[Job] | Entry[Run] | None:
    if isinstance(record, Run):
        return view.get(keys.run(record.of_run or record.repeats))
    if record.run:
        return view.get(keys.run(record.run))
    job_id = record.parent or record.retry_of
    return view.get(keys.job(job_id)) if job_id else None


def _local_date(view: View, schedule: str, time_s: int) -> str:
    if schedule and (entry := view.get(keys.schedule(schedule))):
        time_s += stretch_at(entry.record.recurrence.timezone, time_s).offset_s
    return _date_of_day(time_s // 86_400)


@lru_cache(maxsize=4)
def _date_of_day(day: int) -> str:
    return datetime.fromtimestamp(day * 86_400, UTC).date().isoformat()

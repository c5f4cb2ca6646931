"""Accept a job: build the transaction on the node that received the submission.

Rules:
- The job and both buckets of its id must be `absent`, so an id is accepted only once.
- The same transaction writes the client's idempotency key. The key must be `absent` or, if its
  earlier use has expired, still at the revision that was read.
- An input too large for a record is written as a blob, together with the job. A stored module is
  also a blob, and the job refers to its current version. So is a Python function's code.
- The same transaction refers to the file sets of the job's `files` (see `files/file_sets.py`).
- A job whose result is cached is created as `succeeded`, without an attempt (see `cache.py`).
- A call records the attempt that has submitted it (see `parents.py`).
- A run of a workspace gets its place in that workspace's line (see `files/workspace_turns.py`).
- A call by name gets its app's current version (see `deployed.py`). If that fails, the job is
  stored as outdated, and its controller fails it with the cause.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

import msgspec

from actors.core.job.applied import record_retry
from actors.core.job.apps.deployed import as_deployed
from actors.core.job.apps.parents import Claim, tied
from actors.core.job.caching import cache
from actors.core.job.caching.child_inputs import add_to_ancestors
from actors.core.job.files.file_sets import keep_files
from actors.core.job.files.lost_inputs import check_inputs
from actors.core.job.files.workspace_turns import has_confined_runs, join_line, repeated_run
from actors.core.job.origin.input import keep_input, whole
from actors.core.job.origin.modules import keep_module
from actors.core.job.origin.run_changes import changed_files, changes_of_repeat
from actors.core.job.origin.run_date import inherited_date
from actors.core.job.origin.shared_code import share_code
from actors.core.job.resume import resumed_spec, take_checkpoint
from actors.core.job.states import first
from actors.core.job.usual_node.ties import inherited_tie, node_at_accept
from actors.core.job.waiting import permits, rates
from actors.core.job.work import Work, event, pipeline_of, put
from actors.core.records import buckets
from actors.core.records.content import Change, combined
from actors.core.store.level import as_storable
from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import View
from actors.errors import Conflict, JobdError
from actors.model import keys
from actors.model.cache import CACHED
from actors.model.cause import Cause, retried
from actors.model.event import EventDraft
from actors.model.idempotency import IdempotencyKey
from actors.model.ids import is_id
from actors.model.job import TERMINAL, Job, JobState
from actors.model.labels import is_owned_actor
from actors.model.spec import JobSpec, Trigger

Events = tuple[EventDraft, ...]


class KeyUse(NamedTuple):
    """A submission's idempotency key: its owner (a token's id, or `spec`), hash and lifetime."""

    owner: str
    key_hash: str
    ttl_ms: int


def accept(
    view: View,
    spec: JobSpec,
    job_id: str,
    *,
    now_ms: int,
    principal: str,
    body_hash: str,
    idempotency: Sequence[KeyUse] = (),
    retry_of: str | None = None,
    trace: str = "",
    cause: Cause | None = None,
    run: str = "",
    step: str = "",
    parent: str = "",
    claim: Claim | None = None,
    resumes: str = "",
    older_copy: bool = False,
    date: str = "",
    caller: str = "",
) -> Txn:
    """Return the transaction that accepts a job.

    `Job` describes most parameters. `idempotency` has the client's key, the spec's key, both or
    neither. Raises TooLarge for an input that is too large, and Busy if the store holds too many
    large inputs or permits.

    `resumes` is a job whose checkpoint the new job takes over. That raises NotFound or Conflict.
    """
    spec = _still_confined(view, (retry_of, resumes), _with_inherited_changes(view, retry_of, spec))
    if retry_of and (old := view.get(keys.job(retry_of))):
        caller = old.record.caller or caller  # a service can read the retry of its job
    if spec.app_call is not None:
        app = view.get(keys.app(spec.app_call.app))
        caller = caller or principal
        principal = principal if app is None else app.record.principal
        spec = spec if resumes else with_current_version(view, spec)
    if busy := rates.lack_of_permits(view, spec):
        raise busy
    code = spec.shareable_code
    spec, held = keep_content(view, job_id, spec, is_step=bool(run or parent))
    directory = resumes
    if resumes and spec.workspace is None:
        directory, taken = take_checkpoint(view, resumes, job_id, spec, older_copy=older_copy)
        spec, held = cache.refreshing(spec), combined(held, taken)
    record = msgspec.structs.replace(
        _new_job(view, spec, now_ms),
        retry_of=retry_of,
        principal=principal,
        caller=caller,
        body_hash=body_hash,
        trace=trace,
        cause=cause,
        run=run,
        step=step,
        parent=parent,
        resumes=directory,
        date=date,
    )
    return _stored(view, job_id, spec, _related(view, record, spec, claim), held, idempotency, code)


def _related(view: View, job: Job, spec: JobSpec, claim: Claim | None) -> Job:
    """Return a new job with its parent, its saved work and its date, if other work gives those."""
    if claim is not None:
        job = tied(view, job, spec, claim)
    if subject := inherited_tie(view, job, spec):
        job = msgspec.structs.replace(job, stays_with=subject)
    if node := node_at_accept(view, job, spec):
        job = msgspec.structs.replace(job, work_node=node)
    if job.date or not (date := inherited_date(view, job)):
        return job
    return msgspec.structs.replace(job, date=date)


def _still_confined(view: View, old_ids: Iterable[str | None], spec: JobSpec) -> JobSpec:
    """Confine a job that may run a confined job's code: as its repeat, or in its workspace."""
    olds = (view.get(keys.spec(old_id)) for old_id in filter(None, old_ids))
    follows = spec.isolated and spec.workspace and has_confined_runs(view, spec.workspace.id)
    if follows or any(old and old.record.confined for old in olds):
        return msgspec.structs.replace(spec, confined=True)
    return spec


def _with_inherited_changes(view: View, old_id: str | None, spec: JobSpec) -> JobSpec:
    """A client that edits a job's spec sends it as text, which lacks the record of its changes."""
    if not old_id or spec.changes is not None:
        return spec
    old = view.get(keys.spec(old_id))
    if old is None or old.record.changes is None:
        return spec
    return msgspec.structs.replace(spec, changes=changes_of_repeat(whole(view, old.record), spec))


def _new_job(view: View, spec: JobSpec, now_ms: int) -> Job:
    due_ms = first_due_ms(spec, now_ms)
    state = first_state(view, spec, due_ms, now_ms)
    return Job(
        state=first(Job, "accept", state),
        since_ms=now_ms,
        due_ms=due_ms if state == "scheduled" else 0,
        eligible_ms=now_ms if state == "pending" else 0,
        reason="concurrency" if state == "waiting" else "",
        name=spec.name,
        type=spec.type,
        submitted_ms=now_ms,
        tasks=spec.tasks,
        priority=spec.priority,
        labels=spec.labels,
        workspace=spec.workspace.id if spec.workspace else "",
    )


def _stored(
    view: View,
    job_id: str,
    spec: JobSpec,
    record: Job,
    held: Change,
    idempotency: Sequence[KeyUse],
    code: str,
) -> Txn:
    """Return the transaction that writes a new job."""
    job_key, now_ms = keys.job(job_id), record.submitted_ms
    if record.workspace:
        held = combined(held, join_line(view, job_id, record, spec))
    if record.retry_of:
        held = combined(held, *record_retry(view, spec.name, record.retry_of, job_id))
    if spec.cache is not None:
        spec, record, held = _through_cache(view, job_id, spec, record, held, code)
    if record.cause is not None and (added := add_to_ancestors(view, spec, record)).ops:
        held = combined(held, added)
    fine, hour = buckets.buckets_of(job_id)
    checks: tuple[Check, ...] = (absent(job_key), absent(fine), absent(hour), *held.checks)
    ops: tuple[Op, ...] = (put(keys.spec(job_id), spec), *held.ops)
    for use in idempotency:
        check, op = _idempotent(view, use, job_id, record.body_hash, now_ms)
        checks, ops = (*checks, check), (*ops, op)
    return Txn(
        checks, (*ops, put(job_key, record)), _events(view, job_id, spec, record), now_ms=now_ms
    )


def _events(view: View, job_id: str, spec: JobSpec, record: Job) -> Events:
    pipeline = pipeline_of(view, record)
    events: Events = (
        ()
        if spec.batch
        else (event("job", "submitted", job_id, record, pipeline, state=record.state),)
    )
    if record.state == "succeeded":
        events += (event("job", "completed", job_id, record, pipeline, reason=CACHED, attempt=0),)
    return events


def _through_cache(
    view: View, job_id: str, spec: JobSpec, record: Job, held: Change, code: str
) -> tuple[JobSpec, Job, Change]:
    """Add the lookup to a new job's spec. After a hit, also give the job its result."""
    now_ms = record.submitted_ms
    keyed = spec
    if code:  # its blob may not be in the view yet
        backend = spec.backend | {"code": code}
        keyed = msgspec.structs.replace(spec, backend=backend, module_digest="")
    lookup = cache.look_up(view, keyed, record)
    spec = msgspec.structs.replace(spec, cache_lookup=lookup)
    if not lookup.origin:
        return spec, record, held
    record = msgspec.structs.replace(
        record,
        state=first(Job, "reuse", "succeeded"),
        reason=CACHED,
        detail=cache.hit_detail(lookup),
    )
    work = Work(job_id, 0, keys.job(job_id), 0, record, record, 0, spec)
    record, reused = cache.reuse(view, work, lookup, now_ms)
    return spec, record, combined(held, reused)


def with_current_version(view: View, spec: JobSpec) -> JobSpec:
    """Return a call with its app's current version, if that version can run it."""
    with suppress(JobdError):
        return as_deployed(view, spec)
    return spec


def keep_content(
    view: View, job_id: str, spec: JobSpec, *, is_step: bool = False
) -> tuple[JobSpec, Change]:
    """Return the spec to store, and the change that stores or refers to its content."""
    spec = as_storable(view, spec)
    spec, module = (share_code if spec.type == "python" else keep_module)(view, job_id, spec)
    spec, files = keep_files(view, keys.spec(job_id), spec)
    spec, large = keep_input(view, job_id, spec, is_step=is_step)
    checks = files.checks + large.checks + module.checks
    return spec, Change(checks, files.ops + large.ops + module.ops)


def retry_job(
    view: View,
    job_id: str,
    new_id: str,
    *,
    now_ms: int,
    principal: str,
    body_hash: str,
    idempotency: Sequence[KeyUse] = (),
    trace: str = "",
    cause: Cause | None = None,
    resume: bool = False,
    older_copy: bool = False,
    latest: Callable[[], JobSpec] | None = None,
    edit: Callable[[JobSpec], JobSpec] | None = None,
) -> Txn | None:
    """Return the transaction that runs a finished job again at once, as a new job.

    Returns None if the job is missing or unfinished. The new job has its own copy of the spec, so
    `retry_of` is only a name, and the old job may be evicted at any time. The
    check at(job) ensures that the copy is of the job that the client saw. `cause` is the job that
    made the request, or None for a person. Raises Conflict for a batch or a server.

    `latest` returns the spec to use instead of the old job's. `edit` then changes either spec.
    """
    old, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if old is None or spec is None or old.record.state not in TERMINAL:
        return None
    _check_repeatable(job_id, spec.record)
    again = latest() if latest else spec.record
    if not latest:
        check_inputs(
            view, job_id, old.record, again if resume else with_current_version(view, again)
        )
    elif again.changes is not None:  # the definition holds its other files
        sent = msgspec.structs.replace(again, files=tuple(changed_files(again, again.changes)))
        check_inputs(view, job_id, old.record, sent)
    resumed = resumed_spec(view, job_id) if resume and not latest else None
    again = resumed or msgspec.structs.replace(cache.refreshing(again), trigger=Trigger())
    if edit is not None:
        again = edit(again)
    txn = accept(
        view,
        repeated_run(view, old.record, again) if old.record.workspace else again,
        new_id,
        now_ms=now_ms,
        principal=principal,
        body_hash=body_hash,
        idempotency=idempotency,
        retry_of=job_id,
        resumes=job_id if resume else "",
        older_copy=older_copy,
        trace=trace,
        cause=cause or retried(job_id, old.record.cause),
    )
    checks = (*txn.checks, at(keys.job(job_id), old.revision))
    return msgspec.structs.replace(txn, checks=checks)


def _check_repeatable(job_id: str, spec: JobSpec) -> None:
    if spec.batch is not None:
        raise Conflict(
            f"job {job_id} processed a batch of records, so only its consumer group can run it "
            "again",
            remedy=(
                "use `jobctl stream redrive` for dead letters, or `jobctl stream reset` for other "
                "records; both use the current definition"
            ),
        )
    if spec.server is not None:
        raise Conflict(
            f"job {job_id} belongs to the server {spec.name}, which starts on demand",
            remedy=f"send it a request, for example through `jobctl job forward {spec.name}`",
        )
    if is_owned_actor(spec.labels):
        raise Conflict(
            f"job {job_id} was an actor, and only the program that has created it could use it",
            remedy="run that program again",
        )


def first_due_ms(spec: JobSpec, submitted_ms: int) -> int:
    """Return when a job is first due: at its trigger's time, or else when it was submitted."""
    trigger = spec.trigger
    return trigger.at_ms or submitted_ms + (trigger.delay_ms or 0)


def first_state(view: View, spec: JobSpec, due_ms: int, now_ms: int) -> JobState:
    """Return the state in which a job is accepted."""
    if due_ms > now_ms:
        return "scheduled"
    if not spec.fanned_out and permits.first_full(view, spec) is not None:
        return "waiting"
    return "pending"


def _idempotent(
    view: View, use: KeyUse, job_id: str, body_hash: str, now_ms: int
) -> tuple[Check, Op]:
    """Claim an idempotency key. A key in use causes a conflict, and the API replays its result."""
    name = keys.idempotency(use.owner, use.key_hash)
    held = view.get(name)
    over = held is not None and held.record.expires_ms <= now_ms
    check = at(name, held.revision) if held is not None and over else absent(name)
    return check, put(name, IdempotencyKey(job_id, body_hash, now_ms + use.ttl_ms))


def within(view: View, job_id: str) -> Cause | None:
    """Return the cause for whatever a job submits or emits, or None if the job is not in the view.

    This link doesn't count toward CAUSE_DEPTH, because a job that submits its own successor every
    day does so on purpose. A loop that passes through a trigger or a hook is still stopped there.
    """
    entry = view.get(keys.job(job_id)) if is_id(job_id) else None
    if entry is None:
        return None
    behind = entry.record.cause
    return Cause("job", job_id, behind.depth, behind.via) if behind else Cause("job", job_id)

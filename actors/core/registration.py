"""Registrations: schedules and triggers that call a function in a JavaScript job's own module.

Rules:
- The registration, its schedule or trigger, their template and the reference to its code change in
  one transaction, which checks all of these keys.
- A name is either registered or defined in another way. Neither kind replaces the other.
- A script doesn't replace another project's active registration unasked.
- Repeating a registration unchanged only records its project. Changing it restarts `limit` and
  `ttl`.

A registration outlasts its `limit`. Otherwise running the module again would reset the count, and a
retried job could start a `limit: 1` registration twice.
"""

from __future__ import annotations

import hashlib

import msgspec
from msgspec.structs import asdict, replace

from actors import limits
from actors.core.consumer.definition import Starts
from actors.core.define.define import define
from actors.core.define.job_project import project_of_job
from actors.core.define.request import DefineRequest, Script
from actors.core.job.files.file_sets import drop_files
from actors.core.job.origin.modules import with_module
from actors.core.places.saver import saver_in
from actors.core.records.content import Change, hold, release
from actors.core.spec.ignored_codes import refusal_text
from actors.core.spec.job_types.js import JS
from actors.core.spec.registration import RegistrationSpec
from actors.core.spec.stream import BATCH_RETRY
from actors.core.store.txn import Check, Txn, as_read, merged
from actors.core.store.view import View
from actors.core.trigger import released
from actors.errors import Conflict, NotFound, TooLarge
from actors.model import keys
from actors.model.added_keys import REPLACED_WORK, SCRIPT_FAILURES, own_codes
from actors.model.codec import encode
from actors.model.keys import Key
from actors.model.project import NO_PROJECT, Claim, ProjectMark
from actors.model.recurrence import Recurrence
from actors.model.registration import Registration
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec, NodeLost, Placement, Retry, Trigger
from actors.model.trigger import TriggerRecord


def register(
    view: View,
    name: str,
    wanted: RegistrationSpec,
    *,
    principal: str,
    now_ms: int,
    starts: Starts | None = None,
    is_confined: bool = False,
) -> Txn | None:
    """Return the transaction that creates or replaces a registration, None if nothing changes.

    `starts` is where a stream's new group starts.
    Raises NotFound for an unknown job, Conflict for a name that is taken, TooLarge and Busy.
    """
    before = _owned(view, name)
    if (entry := view.get(keys.spec(wanted.job))) is None:
        raise NotFound(f"there is no job {wanted.job}")
    parent = with_module(view, entry.record)
    template, pinned = _template(view, name, wanted, parent)
    template = replace(template, confined=template.confined or is_confined)
    fingerprint = _fingerprint(template, wanted, principal)
    owner = before.project if before else NO_PROJECT
    project, is_foreign = _project_after(owner, project_of_job(view, wanted.job))
    if before and before.fingerprint == fingerprint and not before.has_expired(now_ms):
        if is_foreign or project == owner:
            return None
        marked = keys.registration(name), encode(replace(before, project=project))
        return Txn((as_read(view, marked[0]),), (marked,), now_ms=now_ms)
    if is_foreign and not (is_finished(view, name, now_ms) or REPLACED_WORK in parent.ignore):
        other = f"another project, {owner.shown}" if owner.has_project else f"the job {owner.name}"
        cause = f"{name} belongs to {other}"
        remedy = f"choose another name, or delete that registration with `jobctl delete {name}`"
        raise Conflict(refusal_text(REPLACED_WORK, cause, remedy))
    source = keys.schedule(name) if wanted.cron else keys.trigger(name)
    record = Registration(
        wanted.job,
        fingerprint,
        max_fires=_fires(view, source) + wanted.limit if wanted.limit else 0,
        expires_ms=now_ms + wanted.ttl_ms if wanted.ttl_ms else 0,
        project=project,
    )
    spec = replace(template, trigger=_trigger(wanted, record))
    script = Script(starts_over=is_finished(view, name, now_ms))
    request = DefineRequest.of_job(spec, principal, script)._replace(
        starts=starts, saver=saver_in(view, wanted.job)
    )
    defined = define(view, request, now_ms)
    registered = Txn((), ((keys.registration(name), encode(record)),))
    unpinned = _unpin(view, name, keep=template.module_digest)
    return merged(now_ms, defined.txn, registered, Txn(*pinned), Txn(*unpinned))


def deregister(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a registration. Raises NotFound, Conflict."""
    if _owned(view, name) is None:
        raise NotFound(f"there is no registration {name}")
    seen, unpinned = _as_seen(view, name), _unpin(view, name)
    deletions = [*[(key, None) for key, _ in seen], *released(view, name)]
    deletions += drop_files(view, keys.template(name))
    return Txn((*seen, *unpinned.checks), (*deletions, *unpinned.ops), now_ms=now_ms)


def registered_by(view: View, name: str) -> str | None:
    """Return the job that registered a name, None if it isn't registered."""
    entry = view.get(keys.registration(name))
    return entry.record.job if entry is not None else None


def is_finished(view: View, name: str, now_ms: int) -> bool:
    """Return whether a name is registered and will never fire again."""
    entry = view.get(keys.registration(name))
    fires = _fires(view, keys.schedule(name)) + _fires(view, keys.trigger(name))
    return entry is not None and not entry.record.may_fire(fires, now_ms)


def twins_of(view: View, name: str, now_ms: int) -> dict[str, str]:
    """Return the registrations of other jobs that call the same function on the same occasions."""
    own, twins = registered_by(view, name), {}
    wanted = _calls(view, name) if own else None
    for key, entry in view.scan(keys.REGISTRATIONS):
        other, job = keys.last(key), entry.record.job
        if job != own and _calls(view, other) == wanted and not is_finished(view, other, now_ms):
            twins[other] = job
    return twins


def _calls(view: View, name: str) -> tuple[object, ...]:
    """Return a registration's function and context, and its times, events or topic."""
    template = view.get(keys.template(name))
    backend = template.record.backend if template else {}
    called = backend.get("function"), backend.get("context")
    if schedule := view.get(keys.schedule(name)):
        return *called, schedule.record.recurrence.cron, schedule.record.recurrence.timezone
    if trigger := view.get(keys.trigger(name)):
        return *called, trigger.record.events, trigger.record.stream and trigger.record.stream.topic
    return called


def _fingerprint(template: JobSpec, wanted: RegistrationSpec, principal: str) -> str:
    """Return a hash of the registration, by which an unchanged repeat is recognized."""
    trigger = _hashed(asdict(template.trigger), up_to="webhook")
    placement = _hashed(asdict(template.placement), up_to="spread")
    artifacts = template.artifacts and _hashed(asdict(template.artifacts), up_to="uploads")
    files = [_hashed(asdict(source), up_to="sha256") for source in template.files]
    parts = {"trigger": trigger, "placement": placement, "artifacts": artifacts, "files": files}
    checkpoint = template.checkpoint and _hashed(asdict(template.checkpoint), up_to="wait_ms")
    if (cache := template.cache) is not None:  # `date` counts as set if it is false
        parts["cache"] = _hashed(asdict(cache) | {"date": not cache.date}, up_to="refresh")
    spec = _hashed(asdict(template) | parts | {"checkpoint": checkpoint}, up_to="source")
    events = wanted.events and _hashed(asdict(wanted.events), up_to="where")
    options = wanted._asdict() | {"job": "", "events": events}
    del options["idempotent"], options["retry"], options["placement"]  # the template has these
    asked = _hashed(options, up_to="context")
    return hashlib.sha256(msgspec.json.encode((spec, asked, principal), order="sorted")).hexdigest()


def _hashed(fields: dict[str, object], *, up_to: str) -> list[object]:
    """Return the fields that the first fingerprints had, and any later fields that are set.

    A new field therefore leaves the stored fingerprints valid.
    """
    values, count = list(fields.values()), list(fields).index(up_to) + 1
    return [*values[:count], *filter(None, values[count:])]


def _owned(view: View, name: str) -> Registration | None:
    """Return a name's registration, or None. Raises Conflict if it is defined in another way."""
    entry = view.get(keys.registration(name))
    for key in (keys.schedule(name), keys.trigger(name)):
        if entry is None and view.get(key) is not None:
            raise Conflict(
                f"{name} is an existing {keys.kind(key)} that was not registered by a JavaScript "
                "job"
            )
    return entry.record if entry is not None else None


def _project_after(owner: ProjectMark, own: ProjectMark) -> tuple[ProjectMark, bool]:
    """Return a registration's project once a job has replaced it, and whether that is another.

    Work without a project is known by its name, and may get a project later.
    """
    if not owner.has_project:
        is_foreign = bool(owner.name) and owner.name != own.name
        return own, is_foreign
    if not own.has_project:
        return own, True
    if owner.is_foreign_to(own.place and Claim(own.place), own.named_set):
        return own, True
    place, named_set = own.place or owner.place, own.named_set or owner.named_set
    return owner._replace(place=place, named_set=named_set), False


def _as_seen(view: View, name: str) -> list[Check]:
    own = (keys.registration(name), keys.schedule(name), keys.trigger(name), keys.template(name))
    return [as_read(view, key) for key in own]


def _fires(view: View, key: Key[Schedule | TriggerRecord]) -> int:
    entry = view.get(key)
    return entry.record.fires if entry is not None else 0


def _trigger(wanted: RegistrationSpec, record: Registration) -> Trigger:
    if not wanted.cron:
        return Trigger(events=wanted.events, stream=wanted.stream)
    times = Recurrence(
        cron=wanted.cron,
        timezone=wanted.timezone or "UTC",
        overlap=wanted.overlap or "skip",
        max_fires=record.max_fires,
        not_after_ms=record.expires_ms,
    )
    return Trigger(recurrence=times)


def _template(
    view: View, name: str, wanted: RegistrationSpec, parent: JobSpec
) -> tuple[JobSpec, Change]:
    """Return the spec of a registration's jobs, and what pins their code."""
    own = JS.keys_of(parent)
    if own.code is None and not (parent.type == JS.name and parent.files):
        raise Conflict(
            f"job {wanted.job} is not a JavaScript job, so it has no functions to register"
        )
    code = {"code": own.code, "modules": own.modules}
    digest, pinned = hold(view, keys.template(name), "the module", msgspec.json.encode(code))
    is_stream = wanted.stream is not None
    inherited = BATCH_RETRY if is_stream and parent.retry == Retry() else parent.retry
    idempotent = wanted.idempotent or is_stream
    # It doesn't inherit the node of its parent, which may be lost.
    placement = wanted.placement or Placement(parent.placement.labels)
    template = JobSpec(
        name=name,
        type=JS.name,
        backend={
            "module": own.first_module(parent),
            "function": wanted.function,
            "registration": name,
            "context": wanted.context,
        },
        module_digest=digest,
        files=parent.files,
        environment=parent.environment,
        secrets=parent.secrets,
        labels=parent.labels,
        resources=parent.resources,
        placement=placement,
        timeout_ms=parent.timeout_ms,
        retry=wanted.retry or inherited,
        idempotent=idempotent,
        node_lost=NodeLost.default(idempotent=idempotent),
        ignore=tuple(code for code in own_codes(parent) if code in SCRIPT_FAILURES),
        confined=parent.confined,
    )
    if (size := len(encode(template))) > limits.SPEC_BYTES:
        raise TooLarge(
            f"the context and environment total {size} bytes; the limit is {limits.SPEC_BYTES} "
            "(SPEC_BYTES)",
            remedy="Keep large values in `jobd.store`.",
        )
    return template, pinned


def _unpin(view: View, name: str, keep: str = "") -> Change:
    """Return what releases the code of the current template, unless it has the digest `keep`."""
    entry = view.get(keys.template(name))
    if entry is None or entry.record.module_digest == keep:
        return Change()
    return release(view, keys.template(name), entry.record.module_digest, ())

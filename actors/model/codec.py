"""Serialize records as one schema version byte followed by a msgpack array.

Fields are only appended, so an older node reads the fields it knows and a newer node fills in
defaults. The schema byte is the version of the newest field that differs from its default, because
a node that doesn't know that field would lose it when rewriting the record. No node writes a record
above the cluster schema version (`actors/core/store/level.py`).
"""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Any, Final

import msgspec

from actors.model.app import APP_SCHEMA, VERSIONS_SCHEMA, App
from actors.model.broadcast import Broadcast
from actors.model.cache import CachedResult
from actors.model.call import CallRecord
from actors.model.certificate import LOCAL_SCHEMA, Authority, NodeCertificate
from actors.model.checkpoint import CUSTODY_SCHEMA, MOVES_SCHEMA, PARTIAL_SCHEMA, Custody
from actors.model.client_key import ClientKey
from actors.model.content import Content
from actors.model.dataset import Dataset
from actors.model.deploy import IMPORTS_SCHEMA, Deploy
from actors.model.file_set import TIMES_SCHEMA, FileSet, FileTimes
from actors.model.health import HEALTH_SCHEMA, SEEN_SCHEMA, SEPARATE_SCHEMA, HealthRecord, SeenJobs
from actors.model.hook import Delivery, HookRecord
from actors.model.idempotency import IdempotencyKey
from actors.model.invite import Invite
from actors.model.job import Attempt, FreshStart, Job, Output, Permit, Task
from actors.model.job_files import ArtifactRecord
from actors.model.join_token import JoinToken
from actors.model.keeping import KEEPING_SCHEMA, PROMISES_SCHEMA, Deletion, Keep, Uptime
from actors.model.leader import Leader
from actors.model.leftovers import UNSAVED_SCHEMA
from actors.model.level import Level
from actors.model.login import Login
from actors.model.module import Module
from actors.model.node import SETTINGS_SCHEMA, NodeRecord
from actors.model.origin import ORIGIN_SCHEMA
from actors.model.pipeline import Definition, Pipeline
from actors.model.pool import PoolLease
from actors.model.provider import Provider
from actors.model.receipt import Receipt
from actors.model.registration import Registration
from actors.model.restore import RESTORE_SCHEMA, Restore
from actors.model.retention import RetentionPolicy
from actors.model.run import WAIT_SCHEMA, WARNINGS_SCHEMA, Run, RunSlot, Step
from actors.model.schedule import Schedule
from actors.model.secret import SealKey, Secret
from actors.model.session import FORMER_SCHEMA, Session
from actors.model.spec import JobSpec
from actors.model.spec_needs import schema_of_spec
from actors.model.token import REVOKED_SCHEMA, RevokedToken, Token
from actors.model.topic import Cursor, Grant, Group, Topic
from actors.model.trigger import INHERITED_DATE_SCHEMA, MANUAL_SCHEMA, TriggerRecord
from actors.model.used_image import USED_IMAGE_SCHEMA
from actors.model.worker_starts import WORKER_STARTS_SCHEMA, WorkerStarts

SCHEMA: Final = 10  # the newest that this node reads

_SHARED_FIELDS_OF_7: Final = ("place_ms", "reservation", "displaced_by", "unsaved", "metrics")
_TASK_FIELDS_OF_7: Final = attrgetter(*_SHARED_FIELDS_OF_7)
_JOB_FIELDS_OF_8: Final = attrgetter(
    "stop_cause", "fresh_start", "callers", "cache_lookup", "caller"
)
_JOB_FIELDS_OF_7: Final = attrgetter(
    "is_awaited",
    "child_inputs",
    *_SHARED_FIELDS_OF_7,
    "front_ms",
    "is_held",
    "released_ms",
    "timeout_ms",
    "resumes",
    "commits",
    "undone_n",
)
_CAUSE: Final = attrgetter("cause")
_IMAGE: Final = attrgetter("image")
_LACKS_STATE: Final = attrgetter("lacks_state")


def _has_shared_fields_of_8(record: Job | Task) -> bool:
    return bool(record.last) and (record.left is not None or any(map(_CAUSE, record.last)))


def _has_image(record: Job | Task) -> bool:
    return bool(record.last) and any(map(_IMAGE, record.last))


def _has_losses_of_9(record: Job | Task, start: FreshStart | None = None) -> bool:
    if start is not None and (start.is_after_pool or start.copy_age_ms or start.busy):
        return True
    return bool(record.last) and any(map(_LACKS_STATE, record.last))


def _is_unsaved(record: Job | Task) -> bool:
    return record.left is not None and record.left.unsaved is not None


# Which schema a record needs that has fields of a later one than the first, by its type.
_NEEDS: Final[dict[type, Callable[[Any], int]]] = {
    App: lambda app: (
        VERSIONS_SCHEMA
        if app.earlier or app.origin or app.restores or app.last_number
        else APP_SCHEMA
    ),
    Attempt: lambda attempt: (
        7
        if attempt.can_set_timeout
        else 6
        if attempt.port
        else 5
        if attempt.pool
        else 3
        if attempt.gpus
        else 1
    ),
    Authority: lambda authority: 7 if authority.recovery else 5,
    Broadcast: lambda _: 3,
    CachedResult: lambda result: (
        7 if result.child_inputs or (result.artifacts and result.artifacts.has_result) else 6
    ),
    CallRecord: lambda call: 7 if call.options or call.outcome else 6,
    Content: lambda _: 2,
    Cursor: lambda cursor: 5 if cursor.metadata else 4,
    Custody: lambda its: (
        PARTIAL_SCHEMA
        if any(each.busy for each in its.copies.kept)
        else CUSTODY_SCHEMA
        if its == Custody(its.owner, its.inherited, its.freed)
        else MOVES_SCHEMA
    ),
    Dataset: lambda _: 6,
    Definition: lambda head: max(
        head.schema,
        ORIGIN_SCHEMA if head.origin else 1,
        6 if head.needs_schema_6 else 5 if head.has_newer_steps else 2 if head.is_packed else 1,
    ),
    Deletion: lambda deletion: PROMISES_SCHEMA if deletion.was_promised else KEEPING_SCHEMA,
    Delivery: lambda delivery: (
        HEALTH_SCHEMA
        if delivery.claimed_until_ms or delivery.reached or delivery.is_unconfirmed
        else 1
    ),
    Deploy: lambda deploy: (
        IMPORTS_SCHEMA if deploy.missing_imports or deploy.found_imports else VERSIONS_SCHEMA
    ),
    FileSet: lambda _: 5,
    FileTimes: lambda _: TIMES_SCHEMA,
    Grant: lambda _: 4,
    Group: lambda group: max(
        [6 if each.seat.rejoin_ms else 5 for each in group.members if each.seat], default=4
    ),
    HealthRecord: lambda health: (
        SEPARATE_SCHEMA if health.separate or health.failed_events else HEALTH_SCHEMA
    ),
    HookRecord: lambda hook: (
        SEPARATE_SCHEMA if hook.failed_events else HEALTH_SCHEMA if hook.alert else 1
    ),
    Job: lambda job: (
        USED_IMAGE_SCHEMA
        if _has_image(job)
        else UNSAVED_SCHEMA
        if _is_unsaved(job)
        else 9
        if job.unused_gpu or job.date or _has_losses_of_9(job, job.fresh_start)
        else 8
        if any(_JOB_FIELDS_OF_8(job)) or _has_shared_fields_of_8(job)
        else 7
        if any(_JOB_FIELDS_OF_7(job))
        else 6
        if job.parent or job.awaits
        else 1
    ),
    ArtifactRecord: lambda record: (
        KEEPING_SCHEMA if record.is_costly else 7 if record.has_result else 5
    ),
    Invite: lambda invite: 6 if invite.only else 5,
    JobSpec: schema_of_spec,
    Keep: lambda _: KEEPING_SCHEMA,
    Login: lambda _: 3,
    Module: lambda module: 5 if module.set else 3,
    NodeRecord: lambda node: (
        SETTINGS_SCHEMA
        if node.settings
        else 7
        if node.profile and node.profile.devices
        else 5
        if node.gpus_paused_until_ms or node.profile or node.kafka
        else 1
    ),
    NodeCertificate: lambda record: LOCAL_SCHEMA if record.request.local else 5,
    Receipt: lambda _: 3,
    Registration: lambda _: 3,
    Permit: lambda permit: 6 if permit.per_ms else 1,
    Pipeline: lambda pipeline: 7 if pipeline.description else 3 if pipeline.source else 1,
    PoolLease: lambda _: 5,
    Provider: lambda provider: provider.schema,
    Restore: lambda _: RESTORE_SCHEMA,
    RetentionPolicy: lambda _: 6,
    RevokedToken: lambda _: REVOKED_SCHEMA,
    Run: lambda run: (
        WAIT_SCHEMA
        if run.after
        else 8
        if run.stop_cause or run.timeout_ms
        else 7
        if run.commits or run.date or run.resumes or run.latest
        else 6
        if run.caller or run.datasets or run.no_cache
        else 2
        if run.inputs_digest or run.outputs_digest
        else 1
    ),
    Schedule: lambda schedule: (
        8 if any(each.input is not None for each in schedule.backfills) else 1
    ),
    SeenJobs: lambda _: SEEN_SCHEMA,
    Session: lambda session: (
        max(FORMER_SCHEMA, _NEEDS[NodeRecord](session.former.record)) if session.former else 1
    ),
    Step: lambda step: (
        WAIT_SCHEMA if step.wait else WARNINGS_SCHEMA if step.warnings else 8 if step.retries else 1
    ),
    Task: lambda task: (
        USED_IMAGE_SCHEMA
        if _has_image(task)
        else UNSAVED_SCHEMA
        if _is_unsaved(task)
        else 9
        if _has_losses_of_9(task)
        else 8
        if _has_shared_fields_of_8(task)
        else 7
        if any(_TASK_FIELDS_OF_7(task))
        else 1
    ),
    Token: lambda token: (
        7
        if token.identity and token.identity.needs_trust
        else 6
        if token.only or token.identity
        else 1
    ),
    Topic: lambda _: 4,
    TriggerRecord: lambda trigger: (
        MANUAL_SCHEMA
        if trigger.is_newer
        else INHERITED_DATE_SCHEMA
        if trigger.events and trigger.events.inherit_date
        else SEPARATE_SCHEMA
        if trigger.failed_events
        else trigger.serve.schema
        if trigger.serve
        else 4
        if trigger.stream
        else 1
    ),
    Uptime: lambda _: KEEPING_SCHEMA,
    WorkerStarts: lambda _: WORKER_STARTS_SCHEMA,
}

RECORD_TYPES: Final[dict[str, Any]] = {
    "app": App,
    "attempt": Attempt,
    "authority": Authority,
    "broadcast": Broadcast,
    "cache": CachedResult,
    "cachename": str,
    "call": CallRecord,
    "certificate": NodeCertificate,
    "clientkey": ClientKey,
    "closed": bool,
    "cluster": Leader | Level | Restore | RetentionPolicy,
    "consumer": str,
    "content": Content | bytes,
    "cursor": Cursor,
    "custody": Custody,
    "dataset": Dataset,
    "definition": Definition | bytes,
    "deleted": Deletion,
    "delivery": Delivery,
    "deploy": Deploy,
    "fileref": bool,
    "fileset": FileSet,
    "filetimes": FileTimes,
    "group": Group,
    "health": HealthRecord,
    "hook": HookRecord,
    "idempotency": IdempotencyKey,
    "invite": Invite,
    "job": Job,
    "jointoken": JoinToken,
    "keep": Keep,
    "kv": bytes,
    "login": Login,
    "module": Module,
    "node": NodeRecord,
    "output": Output,
    "partition": Grant,
    "payload": bytes,
    "permit": Permit,
    "pipeline": Pipeline,
    "pool": PoolLease,
    "provider": Provider,
    "receipt": Receipt,
    "reference": bool,
    "registration": Registration,
    "result": ArtifactRecord,
    "revoked": RevokedToken,
    "run": Run,
    "runslot": RunSlot,
    "schedule": Schedule,
    "sealkey": SealKey,
    "seat": str,
    "secret": Secret,
    "seen": SeenJobs,
    "session": Session,
    "spec": JobSpec,
    "starts": WorkerStarts,
    "step": Step,
    "task": Task,
    "template": JobSpec,
    "token": Token,
    "topic": Topic,
    "trigger": TriggerRecord,
    "uptime": Uptime,
    "wait": TriggerRecord,
    "webhook": str,
}
_DECODERS: Final = {kind: msgspec.msgpack.Decoder(record) for kind, record in RECORD_TYPES.items()}
_ENCODER: Final = msgspec.msgpack.Encoder()
_SCHEMA_BYTE: Final = tuple(bytes([schema]) for schema in range(SCHEMA + 1))


def encode(record: Any) -> bytes:
    """Return the stored bytes of a record."""
    needs = _NEEDS.get(type(record))
    return _SCHEMA_BYTE[1 if needs is None else needs(record)] + _ENCODER.encode(record)


def stored_size(record: Any) -> int:
    """Return the length of `encode(record)`, without the cost of finding its schema."""
    return 1 + len(_ENCODER.encode(record))


def is_readable(value: bytes) -> bool:
    """Return whether this node knows the schema of a stored value."""
    return value[0] <= SCHEMA


def decode(kind: str, value: bytes) -> Any:
    """Return the record that a key of this kind holds. Raises msgspec.DecodeError, ValueError."""
    if value[0] > SCHEMA:
        raise ValueError(f"schema {value[0]} of {kind} is newer than this node's {SCHEMA}")
    return _DECODERS[kind].decode(memoryview(value)[1:])

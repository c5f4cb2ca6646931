"""Serialize records as one schema version byte followed by a msgpack array.

Fields are only appended, so an older node reads the fields it knows and a newer node fills in
defaults. The schema byte is `FLOOR`, or higher if the record uses a newer field, because a node
that doesn't know that field would lose it when rewriting the record. No node writes a record above
the cluster schema version (`actors/core/store/level.py`). Old values have lower bytes.
"""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.model.added_keys import DEFAULTS_SCHEMA, own_codes, with_added_keys
from actors.model.app import App
from actors.model.broadcast import Broadcast
from actors.model.cache import CachedResult
from actors.model.call import CallRecord
from actors.model.certificate import Authority, NodeCertificate
from actors.model.checkpoint import Custody
from actors.model.client_key import ClientKey
from actors.model.content import Content
from actors.model.dataset import Dataset
from actors.model.deploy import Deploy
from actors.model.file_set import FileSet, FileTimes
from actors.model.health import HealthRecord, SeenJobs
from actors.model.hook import Delivery, HookRecord
from actors.model.idempotency import IdempotencyKey
from actors.model.invite import Invite
from actors.model.job import Attempt, Job, Output, Permit, Task
from actors.model.job_files import ArtifactRecord
from actors.model.join_token import JoinToken
from actors.model.keeping import Deletion, Keep, Uptime
from actors.model.leader import Leader
from actors.model.level import FLOOR, Level
from actors.model.login import Login
from actors.model.module import Module
from actors.model.node import NodeRecord
from actors.model.pipeline import Definition, Pipeline
from actors.model.pool import PoolLease
from actors.model.provider import Provider
from actors.model.receipt import Receipt
from actors.model.record_needs import NEEDS, schema_of_spec
from actors.model.registration import Registration
from actors.model.restore import Restore
from actors.model.retention import RetentionPolicy
from actors.model.run import Run, RunSlot, Step
from actors.model.saved_place import SavedPlace
from actors.model.schedule import Schedule
from actors.model.scopes import schema_of_scopes
from actors.model.secret import SealKey, Secret
from actors.model.session import Session
from actors.model.spec import JobSpec
from actors.model.token import RevokedToken, Token
from actors.model.topic import Cursor, Grant, Group, Topic
from actors.model.trigger import TriggerRecord
from actors.model.usual_node import UsualNode
from actors.model.volume import VolumeNodes
from actors.model.worker_starts import WorkerStarts
from actors.model.workspace import Workspace

SCHEMA: Final = 13  # the newest that this node reads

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
    "place": SavedPlace,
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
    "usual": UsualNode,
    "volume": VolumeNodes,
    "wait": TriggerRecord,
    "webhook": str,
    "workspace": Workspace,
}
# A node writes these at any level, because the level can't rise without them.
GATE_RECORDS: Final = (
    *(Leader, Level, NodeRecord, Restore, Session),
    *(Token, IdempotencyKey, Authority, NodeCertificate),  # by which an admin reaches the node
    *(FileSet, bool),  # the archive for a member's upgrade, and the reference to that archive
)
_NEEDS: Final = (
    NEEDS
    | dict.fromkeys(GATE_RECORDS, lambda _: 1)
    | {Token: lambda token: schema_of_scopes(token.scopes, 1)}
)
_DECODERS: Final = {kind: msgspec.msgpack.Decoder(record) for kind, record in RECORD_TYPES.items()}
_ENCODER: Final = msgspec.msgpack.Encoder()
_SCHEMA_BYTE: Final = tuple(bytes([schema]) for schema in range(SCHEMA + 1))


def encode(record: Any) -> bytes:
    """Return the stored bytes of a record."""
    if type(record) is JobSpec and record.added:
        record = msgspec.structs.replace(record, ignore=own_codes(record))
        return _SCHEMA_BYTE[schema_of_spec(record)] + _ENCODER.encode(record)
    needs = _NEEDS.get(type(record))
    return _SCHEMA_BYTE[FLOOR if needs is None else needs(record)] + _ENCODER.encode(record)


def is_readable(value: bytes) -> bool:
    """Return whether this node knows the schema of a stored value."""
    return value[0] <= SCHEMA


def decode(kind: str, value: bytes) -> Any:
    """Return the record that a key of this kind holds. Raises msgspec.DecodeError, ValueError."""
    if value[0] > SCHEMA:
        raise ValueError(f"schema {value[0]} of {kind} is newer than this node's {SCHEMA}")
    record = _DECODERS[kind].decode(memoryview(value)[1:])
    if type(record) is JobSpec and value[0] < DEFAULTS_SCHEMA:
        return with_added_keys(record)
    return record

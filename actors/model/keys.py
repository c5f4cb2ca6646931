"""Keys of the replicated store. A key's first segment is its kind, and the rest sorts naturally.

Numbers are zero-padded, so that a prefix scan returns tasks and attempts in order.

A key's type names the record that is stored under it: `job(id_)` is a `Key[Job]`, so a view returns
an `Entry[Job]` for it. A prefix has the type of the keys that begin with it. A key that arrives as
a plain string, from the change feed or in a message, gets its type from `is_under`.
"""

# Keys are plain strings at run time, and only this module declares their types.
# mypy: disable-error-code="assignment, return-value"

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Generic, TypeGuard, TypeVar

if TYPE_CHECKING:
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
    from actors.model.level import Level
    from actors.model.login import Login
    from actors.model.module import Module
    from actors.model.node import NodeRecord
    from actors.model.pipeline import Definition, Pipeline
    from actors.model.pool import PoolLease
    from actors.model.provider import Provider
    from actors.model.receipt import Receipt
    from actors.model.registration import Registration
    from actors.model.restore import Restore
    from actors.model.retention import RetentionPolicy
    from actors.model.run import Run, RunSlot, Step
    from actors.model.saved_place import SavedPlace
    from actors.model.schedule import Schedule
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


_Record_co = TypeVar("_Record_co", covariant=True)


class Key(str, Generic[_Record_co]):
    """The type of a key, for annotations only. msgspec can't decode it, so messages use `str`."""

    __slots__ = ()


if TYPE_CHECKING:

    def is_under(
        key: str, prefix: Key[_Record_co] | tuple[Key[_Record_co], ...], /
    ) -> TypeGuard[Key[_Record_co]]:
        """Return whether a key begins with a prefix, and give the key that prefix's type."""

else:
    is_under = str.startswith  # spares a Python call for every key of the change feed

# The prefixes of all keys of a kind.
ATTEMPTS: Final[Key[Attempt]] = "attempt/"
PERMITS: Final[Key[Permit]] = "permit/"
BROADCASTS: Final[Key[Broadcast]] = "broadcast/"
CACHED: Final[Key[CachedResult]] = "cache/"
CERTIFICATES: Final[Key[NodeCertificate]] = "certificate/"
CURSORS: Final[Key[Cursor]] = "cursor/"
DEFINITIONS: Final[Key[Definition | bytes]] = "definition/"
DATASETS: Final[Key[Dataset]] = "dataset/"
DELETIONS: Final[Key[Deletion]] = "deleted/"
DELIVERIES: Final[Key[Delivery]] = "delivery/"
DEPLOYS: Final[Key[Deploy]] = "deploy/"
FILE_REFERENCES: Final[Key[bool]] = "fileref/"
FILE_SETS: Final[Key[FileSet]] = "fileset/"
GROUPS: Final[Key[Group]] = "group/"
HEALTH: Final[Key[HealthRecord]] = "health/"
HOOKS: Final[Key[HookRecord]] = "hook/"
IDEMPOTENCY_KEYS: Final[Key[IdempotencyKey]] = "idempotency/"
INVITES: Final[Key[Invite]] = "invite/"
JOBS: Final[Key[Job]] = "job/"
JOIN_TOKENS: Final[Key[JoinToken]] = "jointoken/"
KEEPS: Final[Key[Keep]] = "keep/"
NODES: Final[Key[NodeRecord]] = "node/"
PIPELINES: Final[Key[Pipeline]] = "pipeline/"
PLACES: Final[Key[SavedPlace]] = "place/"
POOLS: Final[Key[PoolLease]] = "pool/"
PROVIDERS: Final[Key[Provider]] = "provider/"
REGISTRATIONS: Final[Key[Registration]] = "registration/"
ARTIFACTS: Final[Key[ArtifactRecord]] = "result/"
REVOKED_TOKENS: Final[Key[RevokedToken]] = "revoked/"
RUNS: Final[Key[Run]] = "run/"
SCHEDULES: Final[Key[Schedule]] = "schedule/"
SEATS: Final[Key[str]] = "seat/"
SEEN_JOBS: Final[Key[SeenJobs]] = "seen/jobs"
SESSIONS: Final[Key[Session]] = "session/"
SPECS: Final[Key[JobSpec]] = "spec/"
STEPS: Final[Key[Step]] = "step/"
TASKS: Final[Key[Task]] = "task/"
TEMPLATES: Final[Key[JobSpec]] = "template/"
APPS: Final[Key[App]] = "app/"
TOPICS: Final[Key[Topic]] = "topic/"
TRIGGERS: Final[Key[TriggerRecord]] = "trigger/"
UPTIMES: Final[Key[Uptime]] = "uptime/"
USUAL_NODES: Final[Key[UsualNode]] = "usual/"
VOLUMES: Final[Key[VolumeNodes]] = "volume/"
WAITS: Final[Key[TriggerRecord]] = "wait/"
WORKSPACES: Final[Key[Workspace]] = "workspace/"

# The records of the cluster itself.
AUTHORITY: Final[Key[Authority]] = "authority/cluster"
LEADER: Final[Key[Leader]] = "cluster/leader"
LEVEL: Final[Key[Level]] = "cluster/level"
RESTORE: Final[Key[Restore]] = "cluster/restore"
RETENTION: Final[Key[RetentionPolicy]] = "cluster/retention"


def kind(key: str) -> str:
    """Return the first segment of a key."""
    return key.partition("/")[0]


def last(key: str) -> str:
    """Return the last segment of a key."""
    return key.rpartition("/")[2]


def job(id_: str) -> Key[Job]:
    """The job's own record, written only when the job's own state changes."""
    return f"job/{id_}"


def spec(job_id: str) -> Key[JobSpec]:
    """The job's spec, written once by the accept transaction."""
    return f"spec/{job_id}"


def template(name: str) -> Key[JobSpec]:
    """The spec of the jobs that the schedule or trigger of this name starts."""
    return f"template/{name}"


def task(job_id: str, index: int) -> Key[Task]:
    """One member of an indexed fan-out."""
    return f"task/{job_id}/{index:05d}"


def task_parts(key: str) -> tuple[str, int]:
    """The job and the index in the key of a task or of one of its results."""
    _, job_id, index = key.split("/")
    return job_in(job_id), int(index)


def job_in(rest: str) -> str:
    """The job in what follows the kind in the key of a spec, a task or a result."""
    return rest.partition("/")[0].removesuffix(".output")


def tasks_of(job_id: str) -> Key[Task]:
    """The prefix of a job's members."""
    return f"task/{job_id}/"


def output(job_id: str, index: int) -> Key[Output]:
    """The output of a job (index 0) or of one of its tasks."""
    return f"output/{job_id}/{index:05d}"


def outputs_of(job_id: str) -> Key[Output]:
    """The prefix of a job's outputs."""
    return f"output/{job_id}/"


def artifacts(job_id: str, index: int) -> Key[ArtifactRecord]:
    """The artifacts of a job (index 0) or of one of its tasks. It outlives the job's record."""
    return f"result/{job_id}/{index:05d}"


def artifacts_of(job_id: str) -> Key[ArtifactRecord]:
    """The prefix of a job's artifact records."""
    return f"result/{job_id}/"


def stored_output(job_id: str, index: int) -> Key[ArtifactRecord]:
    """The large output of costly work. It is under `ARTIFACTS`, but not under `artifacts_of`."""
    return f"{stored_outputs_of(job_id)}{index:05d}"


def stored_outputs_of(job_id: str) -> Key[ArtifactRecord]:
    """The prefix of the records of a job's large outputs."""
    return f"result/{job_id}.output/"


def keep(job_id: str) -> Key[Keep]:
    """A user's promise to keep a job and its files."""
    return f"keep/{job_id}"


def deletion(job_id: str, result_kind: str = "") -> Key[Deletion]:
    """When and why a job's result was deleted; without a kind, the prefix of all of the job."""
    return f"deleted/{job_id}/{result_kind}"


def call(job_id: str, number: int) -> Key[CallRecord]:
    """A call that a durable function has made."""
    return f"call/{job_id}/{number:05d}"


def calls_of(job_id: str) -> Key[CallRecord]:
    """The prefix of a durable function's calls."""
    return f"call/{job_id}/"


def cached(digest: str) -> Key[CachedResult]:
    """A cached result, by the digest of its job's cache key."""
    return f"cache/{digest}"


def custody(job_id: str) -> Key[Custody]:
    """The owner of the checkpoint that a job created."""
    return f"custody/{job_id}"


def workspace(workspace_id: str) -> Key[Workspace]:
    """A project's lasting folder."""
    return f"workspace/{workspace_id}"


def volume(scope: str, name: str) -> Key[VolumeNodes]:
    """The nodes that have a named volume."""
    return f"volume/{scope}/{name}"


def cache_name(name: str) -> Key[str]:
    """The digest of the newest cached result of the jobs with this name."""
    return f"cachename/{name}"


def attempt(job_id: str, task_index: int, n: int) -> Key[Attempt]:
    """One try; its revision is the fence. A job without fan-out has the task index 0."""
    return f"attempt/{job_id}/{task_index:05d}/{n:04d}"


def attempts_of(job_id: str) -> Key[Attempt]:
    """The prefix of a job's open attempts."""
    return f"attempt/{job_id}/"


def attempt_parts(key: str) -> tuple[str, int, int]:
    """Return (job id, task index, attempt number) of an attempt's key."""
    _, job_id, index, n = key.split("/")
    return job_id, int(index), int(n)


def receipt(attempt_key: str) -> Key[Receipt]:
    """The last write that the script of an attempt has made."""
    return f"receipt/{attempt_key.removeprefix('attempt/')}"


def permit(key_hash: str, i: int) -> Key[Permit]:
    """One unit of a concurrency key."""
    return f"permit/{key_hash}/{i:05d}"


def permits_of(key_hash: str) -> Key[Permit]:
    """The prefix of a concurrency key's held permits."""
    return f"permit/{key_hash}/"


def pipeline(name: str) -> Key[Pipeline]:
    """A pipeline by its name."""
    return f"pipeline/{name}"


def definition(digest: str) -> Key[Definition]:
    """The head of a definition, by the digest of its bytes."""
    return f"definition/{digest}"


def content(digest: str) -> Key[Content]:
    """The head of content, by the digest of its bytes."""
    return f"content/{digest}"


def chunk(head: str, i: int) -> Key[bytes]:
    """A piece of the bytes that belong to a head."""
    return f"{head}/{i:03d}"


def chunks_of(head: str) -> Key[bytes]:
    """The prefix of the pieces that belong to a head."""
    return f"{head}/"


def reference(digest: str, owner: str) -> Key[bool]:
    """The note that the record of the key `owner` refers to content."""
    return f"reference/{digest}/{owner}"


def references_of(digest: str) -> Key[bool]:
    """The prefix of all references to content."""
    return f"reference/{digest}/"


def dataset(name: str) -> Key[Dataset]:
    """The current contents of a dataset."""
    return f"dataset/{name}"


def file_set(digest: str) -> Key[FileSet]:
    """The size and the holders of a file set."""
    return f"fileset/{digest}"


def file_times(digest: str) -> Key[FileTimes]:
    """The modification times of a file set's entries."""
    return f"filetimes/{digest}"


def file_reference(digest: str, owner: str) -> Key[bool]:
    """The note that the record of the key `owner` refers to a file set."""
    return f"fileref/{digest}/{owner}"


def file_references_of(digest: str) -> Key[bool]:
    """The prefix of all references to a file set."""
    return f"fileref/{digest}/"


def broadcast(group_id: str) -> Key[Broadcast]:
    """One job on each of many nodes."""
    return f"broadcast/{group_id}"


def run(run_id: str) -> Key[Run]:
    """One run of a pipeline."""
    return f"run/{run_id}"


def step(run_id: str, name: str, index: int | None = None) -> Key[Step]:
    """A step of a run, or the member of a mapped one."""
    return f"step/{run_id}/{name}" if index is None else f"step/{run_id}/{name}/{index:05d}"


def members_of(run_id: str, name: str) -> Key[Step]:
    """The prefix of the members of a mapped step."""
    return f"step/{run_id}/{name}/"


def wait(run_id: str, name: str) -> Key[TriggerRecord]:
    """The events that a step waits for, and how far they were searched."""
    return f"wait/{run_id}/{name}"


def steps_of(run_id: str) -> Key[Step]:
    """The prefix of a run's steps."""
    return f"step/{run_id}/"


def step_parts(key: str) -> tuple[str, str, int | None]:
    """Return (run id, step, index of a member or None) of a step's key."""
    _, run_id, name, *index = key.split("/")
    return run_id, name, int(index[0]) if index else None


def run_slot(key_hash: str, i: int) -> Key[RunSlot]:
    """One of the runs that a concurrency limit lets go."""
    return f"runslot/{key_hash}/{i:05d}"


def run_slots_of(key_hash: str) -> Key[RunSlot]:
    """The prefix of a limit's runs that go."""
    return f"runslot/{key_hash}/"


def session(node_id: str) -> Key[Session]:
    """A node's session; its revision is the session's number."""
    return f"session/{node_id}"


def node(node_id: str) -> Key[NodeRecord]:
    """What a node says of itself that must survive (name, labels, cordon)."""
    return f"node/{node_id}"


def uptime(node_id: str) -> Key[Uptime]:
    """The latest hours in which a node was up."""
    return f"uptime/{node_id}"


def pool(name: str) -> Key[PoolLease]:
    """The lease of a pool; its revision is the holder's epoch."""
    return f"pool/{name}"


def idempotency(owner: str, key_hash: str) -> Key[IdempotencyKey]:
    """A client's own idempotency key, by its token's id; a spec's own key has the owner `spec`."""
    return f"idempotency/{owner}/{key_hash}"


def client_key(name: str) -> Key[ClientKey]:
    """A client that all nodes let in by its key."""
    return f"clientkey/{name}"


def closed(bucket: str) -> Key[bool]:
    """A bucket of job ids in which nothing is accepted any more."""
    return f"closed/{bucket}"


def token(token_id: str) -> Key[Token]:
    """An access token, its secret hashed."""
    return f"token/{token_id}"


def revoked_token(token_id: str) -> Key[RevokedToken]:
    """The remains of a revoked token, and its successor."""
    return f"revoked/{token_id}"


def seat(token_id: str, i: int) -> Key[str]:
    """One unit of a narrow token's limit on unfinished runs, with the id of its last run."""
    return f"seat/{token_id}/{i:05d}"


def login(login_id: str) -> Key[Login]:
    """A login link or a browser session, its secret hashed."""
    return f"login/{login_id}"


def provider(name: str) -> Key[Provider]:
    """An identity provider and its rules."""
    return f"provider/{name}"


def invite(invite_id: str) -> Key[Invite]:
    """A person's unused invite, its secret hashed."""
    return f"invite/{invite_id}"


def certificate(node_id: str) -> Key[NodeCertificate]:
    """The TLS certificate of a node, or its request for one."""
    return f"certificate/{node_id}"


def join_token(token_id: str) -> Key[JoinToken]:
    """A one-time token for a node that is to join."""
    return f"jointoken/{token_id}"


def schedule(name: str) -> Key[Schedule]:
    """When the job or pipeline of this name starts, and how far that is."""
    return f"schedule/{name}"


def app(name: str) -> Key[App]:
    """The current version of a deployed app, and the subject of any app's health."""
    return f"app/{name}"


def deploy(app_name: str) -> Key[Deploy]:
    """The latest deploy of an app."""
    return f"deploy/{app_name}"


def worker_starts(app_name: str) -> Key[WorkerStarts]:
    """The counts of the workers that an app has started."""
    return f"starts/{app_name}"


def module(name: str) -> Key[Module]:
    """A stored module."""
    return f"module/{name}"


def registration(name: str) -> Key[Registration]:
    """The mark of a schedule or trigger that a script has registered."""
    return f"registration/{name}"


def secret(name: str) -> Key[Secret]:
    """A sealed secret."""
    return f"secret/{name}"


def seal_key(generation: int, node_id: str) -> Key[SealKey]:
    """The cluster's sealing key of a generation, wrapped for one node."""
    return f"sealkey/{generation:05d}/{node_id}"


def seal_keys() -> Key[SealKey]:
    """The prefix of all wraps."""
    return "sealkey/"


def seal_key_generation(key: str) -> int:
    """Return the generation of a wrap's key."""
    return int(key.split("/")[1])


def kv(namespace: str, key: str) -> Key[bytes]:
    """A user's own value."""
    return f"kv/{namespace}/{key}"


def trigger(name: str) -> Key[TriggerRecord]:
    """What waits for an event or a webhook."""
    return f"trigger/{name}"


def webhook(path: str) -> Key[str]:
    """Whose a path of inbound webhooks is: the name of its trigger."""
    return f"webhook/{path}"


def consumer(topic_name: str, group_name: str) -> Key[str]:
    """The name of a group's trigger; without a group, the prefix of all of a topic."""
    return f"consumer/{topic_name}/{group_name}"


def health(subject: str) -> Key[HealthRecord]:
    """The health of a subject, such as `schedule/backup`."""
    return f"health/{subject}"


def place(subject: str) -> Key[SavedPlace]:
    """Where a definition or an app runs, such as `schedule/backup`."""
    return f"place/{subject}"


def usual_node(subject: str) -> Key[UsualNode]:
    """The same, as earlier releases have stored it."""
    return f"usual/{subject}"


def hook(name: str) -> Key[HookRecord]:
    """What is done when something happens."""
    return f"hook/{name}"


def delivery(hook_name: str, revision: int, k: int) -> Key[Delivery]:
    """One event on its way to a hook's receiver."""
    return f"delivery/{hook_name}/{revision:016d}-{k:05d}"


def deliveries_of(hook_name: str) -> Key[Delivery]:
    """The prefix of a hook's deliveries."""
    return f"delivery/{hook_name}/"


def payload(delivery_key: str) -> str:
    """The head of the chunks of a delivery's data, where that is larger than its record."""
    return f"payload/{delivery_key.removeprefix('delivery/')}"


def delivery_of_chunk(key: str) -> Key[Delivery]:
    """Return the key of the delivery that a chunk belongs to."""
    return f"delivery/{key.removeprefix('payload/').rpartition('/')[0]}"


def payloads_of(hook_name: str) -> Key[bytes]:
    """The prefix of all chunks of a hook's deliveries."""
    return f"payload/{hook_name}/"


def delivery_parts(key: str) -> tuple[str, int, int]:
    """Return (hook, revision, k) of a delivery's key."""
    _, name, place = key.split("/")
    revision, _, k = place.partition("-")
    return name, int(revision), int(k)


def topic(name: str) -> Key[Topic]:
    """A topic by its name."""
    return f"topic/{name}"


def partition(partition_id: str) -> Key[Grant]:
    """Who owns a partition, and who has its copies."""
    return f"partition/{partition_id}"


def group(topic_id: str, name: str) -> Key[Group]:
    """A group of consumers of a topic; without a name, the prefix of all."""
    return f"group/{topic_id}/{name}"


def cursor(partition_id: str, group_name: str) -> Key[Cursor]:
    """How far a group has read a partition; without a name, the prefix of all groups."""
    return f"cursor/{partition_id}/{group_name}"

"""A job's normalized spec: durations in milliseconds, sizes in bytes and defaults filled in.

The spec is written once, with the job. Only that of a queued call by name is replaced, by a deploy.
Fields are only ever appended, because the spec is stored as an array. A field's annotation says
how it enters the cache key (`key_facts.py`).
"""

from __future__ import annotations

from operator import attrgetter
from typing import Annotated, Any, Final, Literal

import msgspec

from actors.model.app import AppCall
from actors.model.build import BuildKeys
from actors.model.cache import Cache
from actors.model.cache_lookup import CacheLookup
from actors.model.gpu import GpuRequest
from actors.model.job_files import Artifacts, FileSource, start_files, without_origins
from actors.model.key_facts import UNCACHED, CachePart
from actors.model.labels import ACTOR
from actors.model.origin import Origin
from actors.model.project import ProjectMark
from actors.model.recurrence import Recurrence
from actors.model.resources import Resources
from actors.model.run_changes import RunChanges
from actors.model.topic import Batch
from actors.model.trigger import (
    EventSource,
    ServerJob,
    ServeSource,
    StreamSource,
    TriggerRecord,
    WebhookSource,
)
from actors.model.workspace import WorkspaceId

__all__ = [
    "KILL_GRACE_MS",
    "PROCESS_TYPES",
    "SAVE_GRACE_MS",
    "Backoff",
    "Checkpoint",
    "Concurrency",
    "JobSpec",
    "Limits",
    "NodeLost",
    "OnLimit",
    "Placement",
    "Poll",
    "Resources",
    "Retry",
    "Trigger",
    "pool_executor",
]

PROCESS_TYPES: Final = frozenset(("command", "python"))  # the job types that can be isolated
USUAL_UMASK: Final = 0o022
KILL_GRACE_MS: Final = 10_000
SAVE_GRACE_MS: Final = 60_000  # the default of a job with a checkpoint
_INLINE_CHARACTERS: Final = 2048

Backoff = Literal["constant", "linear", "exponential", "fibonacci"]
Jitter = Literal["none", "full", "equal", "decorrelated"]
OnLimit = Literal["queue", "cancel_running", "cancel_new", "fail"]


class Retry(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The retry policy. `max_attempts` includes the first attempt."""

    max_attempts: int = 1
    backoff: Backoff = "exponential"
    delay_ms: int = 5_000
    factor: float = 2.0
    max_delay_ms: int = 300_000
    jitter: Jitter = "full"
    retry_on: tuple[str, ...] = ("failed", "timeout", "node_lost", "oom")
    no_retry_exit: tuple[int, ...] = ()


class Poll(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Repeats a check until it succeeds. `timeout_ms` counts from the start of the first check."""

    every_ms: int = 30_000
    timeout_ms: int = 3_600_000


class NodeLost(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """What happens to an attempt whose node is lost: after `wait_ms`, requeue or fail."""

    wait_ms: int = 120_000
    then: Literal["requeue", "fail"] = "fail"

    @staticmethod
    def default(*, idempotent: bool) -> NodeLost:
        """Return the policy of a spec that sets none."""
        return NodeLost(0, "requeue") if idempotent else NodeLost()


class Placement(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Where an attempt may run."""

    labels: dict[str, str] = {}
    node: str | None = None
    spread: bool = False
    pool: str | None = None


def pool_executor(pool: str) -> str:
    """Return the name of a pool's executor."""
    return f"pool/{pool}"


class Concurrency(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """At most `max` attempts with this key run at once in the cluster. Templates are filled in.

    With `per_ms`, it is a rate limit: at most `max` attempts start in any window of that length.
    """

    key: str
    max: int
    on_limit: OnLimit = "queue"
    per_ms: int = 0


class Limits(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Resource limits of the process (setrlimit). None keeps the node's own limit."""

    nofile: int | None = None
    fsize_bytes: int | None = None
    nproc: int | None = None


class Trigger(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """When a job becomes due: at a time, after a delay, or by default immediately.

    With a recurrence, events, a webhook, a stream, `serve` or `manual`, the spec is not a job. It
    is the template for the jobs of a schedule or a trigger.
    """

    at_ms: int | None = None
    delay_ms: int | None = None
    recurrence: Recurrence | None = None
    events: EventSource | None = None
    webhook: WebhookSource | None = None
    stream: StreamSource | None = None
    serve: ServeSource | None = None
    manual: bool = False  # it is never stored: a template has no trigger
    # It is never stored either: which of `stdin` and `start_from` a stream's job has by default.
    implied: tuple[str, ...] = ()

    @classmethod
    def of(cls, record: TriggerRecord) -> Trigger:
        """Return the trigger of the spec that defines a record."""
        sources = (record.events, record.webhook, record.stream, record.serve)
        return cls(None, None, None, *sources, manual=record.is_manual)

    @property
    def defines(self) -> bool:
        """Whether a spec with this trigger defines something that starts jobs."""
        sources = (self.recurrence, self.stream, self.serve)
        return sources != (None, None, None) or self.is_given_input

    @property
    def is_given_input(self) -> bool:
        """Whether each job gets its own input, from an event, a webhook or a person."""
        return self.events is not None or self.webhook is not None or self.manual


class Checkpoint(msgspec.Struct, frozen=True, array_like=True):
    """A directory on the node in which an attempt saves its progress for the next attempt.

    `path` is where a container sees it. The next attempt waits `wait_ms` for the node that has it.
    With `folder`, the working directory is passed on too.

    Every run of a workspace has one, but it promises to resume only if it `is_chosen`. Releases up
    to 0.9.0 didn't record that choice, so their runs promise nothing.
    """

    path: str = "/checkpoint"
    wait_ms: int = 600_000
    folder: bool = False
    copy_every_ms: int = 0  # 0: the default of the job's place
    is_chosen: bool = False  # only set in a workspace


def _uncommented(schema: dict[str, Any]) -> dict[str, Any]:
    return {key: each for key, each in schema.items() if key != "$comment"}


class JobSpec(msgspec.Struct, frozen=True, array_like=True, gc=False, kw_only=True):
    """What a job is and how it is to be run."""

    name: str
    type: str
    # command
    argv: Annotated[tuple[str, ...], CachePart("command")] = ()
    cwd: str | None = None
    user: str | None = None
    umask: int = 0o077  # the parser gives a command or a Python job `USUAL_UMASK`
    kill_signal: Annotated[str, UNCACHED] = "TERM"
    kill_grace_ms: Annotated[int, UNCACHED] = KILL_GRACE_MS
    stdin: Literal["null", "input"] = "null"
    environment: dict[str, str] = {}
    limits: Annotated[Limits, UNCACHED] = Limits()
    # the keys of its type, as given: `JobType.keys_of` reads them
    backend: dict[str, Any] = {}
    # what goes in and out
    input: Any = None
    has_input: Annotated[bool, CachePart("input")] = False
    input_schema: Annotated[dict[str, Any] | None, UNCACHED] = None
    output_schema: Annotated[dict[str, Any] | None, CachePart("output_schema", _uncommented)] = None
    labels: Annotated[dict[str, str], UNCACHED] = {}
    # when and where
    trigger: Annotated[Trigger, UNCACHED] = Trigger()
    resources: Annotated[Resources, UNCACHED] = Resources()
    placement: Placement = Placement()
    priority: Annotated[int, UNCACHED] = 50
    concurrency: Annotated[tuple[Concurrency, ...], UNCACHED] = ()
    # 0: none
    timeout_ms: Annotated[int, UNCACHED] = 0
    total_timeout_ms: Annotated[int, UNCACHED] = 0
    schedule_timeout_ms: Annotated[int, UNCACHED] = 0
    idle_timeout_ms: Annotated[int, UNCACHED] = 0
    expires_ms: Annotated[int, UNCACHED] = 0
    # failures
    retry: Annotated[Retry, UNCACHED] = Retry()
    idempotent: Annotated[bool, UNCACHED] = False
    node_lost: Annotated[NodeLost, UNCACHED] = NodeLost()
    on_isolation: Annotated[Literal["continue", "stop"], UNCACHED] = "continue"
    # fan-out, which can't be combined with `cache`
    tasks: Annotated[int, UNCACHED] = 1
    parallelism: Annotated[int, UNCACHED] = 0  # 0: all at once
    min_success: Annotated[int, UNCACHED] = 0  # a count, resolved from `80%`; 0: all
    fail_fast: Annotated[bool, UNCACHED] = False
    # the spec's own idempotency key, resolved
    idempotency_key: Annotated[str | None, UNCACHED] = None
    idempotency_ttl_ms: Annotated[int, UNCACHED] = 86_400_000
    # environment, from secrets: variable -> the secret's name
    secrets: dict[str, str] = {}
    # of an input larger than a record: content of its own
    input_digest: Annotated[str, CachePart("input")] = ""
    gpu: Annotated[GpuRequest | None, CachePart("number of GPUs", attrgetter("count"))] = None
    checkpoint: Annotated[Checkpoint | None, UNCACHED] = None
    # of a stored module, as it was when the job was accepted, or of a Python function's code
    module_digest: Annotated[str, CachePart("stored module")] = ""
    # the YAML text that it was read from, if that is kept
    source: Annotated[str, UNCACHED] = ""
    # of a stream trigger's job: the records that are its input
    batch: Annotated[Batch | None, UNCACHED] = None
    files: Annotated[
        tuple[FileSource, ...],
        CachePart("files", without_origins),
    ] = ()
    artifacts: Annotated[
        Artifacts | None,
        CachePart("artifacts", Artifacts.cache_part),
    ] = None
    # of a job that a request to a server has started
    server: Annotated[ServerJob | None, UNCACHED] = None
    # its command waits for a client, and runs as a shell
    interactive: Annotated[bool, UNCACHED] = False
    cache: Annotated[Cache | None, CachePart("version", attrgetter("version"))] = None
    # added when a job with `cache` is accepted
    cache_lookup: Annotated[CacheLookup | None, UNCACHED] = None
    # its calls are recorded, and it is suspended while it waits for them
    durable: bool = False
    output_format: Literal["json", "text"] | None = None
    preempt: Annotated[bool, UNCACHED] = False
    warn_after_ms: Annotated[int, UNCACHED] = 0
    notify: Annotated[bool, UNCACHED] = False
    poll: Annotated[Poll | None, UNCACHED] = None
    description: Annotated[str, UNCACHED] = ""
    app_call: Annotated[AppCall | None, UNCACHED] = None
    isolated: bool = False
    # added by the node from a header, so that no digest of a request includes it
    origin: Annotated[Origin | None, UNCACHED] = None
    # added by the node to a job that a person or a schedule has started from a definition
    changes: Annotated[RunChanges | None, UNCACHED] = None
    # the codes of the notices that clients don't show
    ignore: Annotated[tuple[str, ...], UNCACHED] = ()
    workspace: Annotated[WorkspaceId | None, UNCACHED] = None
    # the keys that only preserve the earlier defaults; see `added_keys.py`
    added: Annotated[tuple[str, ...], UNCACHED] = ()
    has_own_umask: Annotated[bool, UNCACHED] = False
    # added by the node if the job may have got a withheld output; see `actors/core/job/output.py`
    withheld: Annotated[bool, UNCACHED] = False
    # added by the node if the submitter lacks the scope `host`; see `confinement.py`
    confined: bool = False
    # added by the node to a script, from headers; it decides which registrations that may replace
    project_mark: Annotated[ProjectMark | None, UNCACHED] = None

    @property
    def is_isolated(self) -> bool:
        """Whether its node isolates it, by its own choice or because it is confined."""
        if self.confined and self.placement.pool is None:
            return self.type in PROCESS_TYPES
        return self.isolated

    @property
    def is_actor(self) -> bool:
        """Whether it hosts a user's actor (`actors/user/host/job.py`)."""
        return ACTOR in self.labels and self.type == "python"

    @property
    def is_untrusted(self) -> bool:
        """Whether other jobs must keep away from the files that it writes."""
        return self.isolated or self.confined

    @property
    def command_line(self) -> tuple[str, ...]:
        """The command line that the spec of a command or a container gives."""
        own = self.backend
        return (*self.argv, *(own.get("entrypoint") or ()), *(own.get("command") or ()))

    @property
    def executor(self) -> str:
        """The name of the executor that runs it: that of its pool, or else its type."""
        pool = self.placement.pool
        return self.type if pool is None else pool_executor(pool)

    @property
    def local_gpu(self) -> GpuRequest | None:
        """What it needs of its node's GPUs. A job in a pool gets the pool's GPUs instead."""
        return self.gpu if self.placement.pool is None else None

    @property
    def starts_in_work(self) -> bool:
        """Whether a container needs a working directory, and not only folders of its own."""
        paths = [source.target for source in self.start_files]
        if self.artifacts is not None:
            paths += self.artifacts.paths
        return not all(path.startswith("/") for path in paths)

    @property
    def can_resume(self) -> bool:
        """Whether its author has given it a checkpoint. That of a workspace alone doesn't count."""
        return self.checkpoint is not None and (self.workspace is None or self.checkpoint.is_chosen)

    @property
    def is_resumable(self) -> bool:
        """Whether all of its attempts and resumes share one working directory."""
        return self.checkpoint is not None and self.checkpoint.folder

    @property
    def has_rate_limit(self) -> bool:
        """Whether one of its concurrency keys has a window."""
        return any(limit.per_ms for limit in self.concurrency)

    @property
    def fanned_out(self) -> bool:
        """Whether the job has more than one task."""
        return self.tasks > 1

    @property
    def shareable_code(self) -> str:
        """The text of a Python function's module, or "" if it is too short to be worth a blob."""
        is_call = self.type == "python" and "function" in self.backend
        code: str = self.backend.get("code", "") if is_call else ""
        return code if len(code) > _INLINE_CHARACTERS else ""

    @property
    def build(self) -> BuildKeys | None:
        """The inputs of a container's image, if its node builds that image."""
        keys = self.backend.get("build")
        return None if keys is None else BuildKeys(**keys)

    @property
    def image(self) -> str:
        """The name of a container's image, whether it is pulled or built, or ""."""
        if (build := self.build) is not None:
            return build.image
        return str(self.backend.get("image", ""))

    @property
    def start_files(self) -> tuple[FileSource, ...]:
        """The sources of the files that it starts with, whether they are sent or built."""
        return start_files(self.files, self.build)

    @property
    def needs_files(self) -> bool:
        """Whether its node has to fetch files, for its working directory or for its build."""
        return bool(self.files) or "build" in self.backend

    @property
    def file_sets(self) -> list[str]:
        """The digests of the sets that it names."""
        return [source.set for source in self.start_files if source.set]

    @property
    def registry_secret(self) -> str:
        """The name of the secret with the login for a container's registry, or ""."""
        return str(self.backend.get("registry_auth", "")).removeprefix("secret/")

    @property
    def devices(self) -> tuple[str, ...]:
        """The entries of a container's `devices`."""
        return tuple(self.backend.get("devices", ()))

    @property
    def datasets(self) -> tuple[FileSource, ...]:
        """The entries of `files` that name datasets."""
        return self.files and tuple(source for source in self.files if source.dataset)

    @property
    def secret_files(self) -> tuple[FileSource, ...]:
        """The entries of `files` that name secrets."""
        return self.files and tuple(source for source in self.files if source.secret)

    @property
    def secret_names(self) -> list[str]:
        """The secrets that the job can read, in variables or in files."""
        return [*self.secrets.values(), *(source.secret for source in self.secret_files)]

    @property
    def needed(self) -> int:
        """How many tasks must succeed."""
        return self.min_success or self.tasks

"""A job's normalized spec: durations in milliseconds, sizes in bytes and defaults filled in.

The spec is written once, with the job, and never changes. Fields are only ever appended, because
the spec is stored as an array.
"""

from __future__ import annotations

from typing import Any, Final, Literal

import msgspec

from actors.model.cache import Cache, CacheLookup
from actors.model.gpu import GpuRequest
from actors.model.job_files import Artifacts, FileSource
from actors.model.recurrence import Recurrence
from actors.model.resources import Resources
from actors.model.topic import Batch
from actors.model.trigger import EventSource, ServerJob, ServeSource, StreamSource, WebhookSource

__all__ = [
    "KILL_GRACE_MS",
    "Backoff",
    "Checkpoint",
    "Concurrency",
    "JobSpec",
    "Limits",
    "NodeLost",
    "OnLimit",
    "Placement",
    "Resources",
    "Retry",
    "Trigger",
    "pool_executor",
]

KILL_GRACE_MS: Final = 10_000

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

    With a recurrence, events, a webhook, a stream or `serve`, the spec is not a job. It is the
    template for the jobs of a schedule or a trigger.
    """

    at_ms: int | None = None
    delay_ms: int | None = None
    recurrence: Recurrence | None = None
    events: EventSource | None = None
    webhook: WebhookSource | None = None
    stream: StreamSource | None = None
    serve: ServeSource | None = None

    @property
    def defines(self) -> bool:
        """Whether a spec with this trigger defines something that starts jobs."""
        sources = (self.recurrence, self.stream, self.serve)
        return sources != (None, None, None) or self.is_given_input

    @property
    def is_given_input(self) -> bool:
        """Whether each job gets its own input, from an event or a webhook."""
        return self.events is not None or self.webhook is not None


class Checkpoint(msgspec.Struct, frozen=True, array_like=True):
    """A directory on the node in which an attempt saves its progress for the next attempt.

    `path` is where a container sees it. The next attempt waits `wait_ms` for the node that has it.
    """

    path: str = "/checkpoint"
    wait_ms: int = 600_000


class JobSpec(msgspec.Struct, frozen=True, array_like=True, gc=False, kw_only=True):
    """What a job is and how it is to be run."""

    name: str
    type: str
    # command
    argv: tuple[str, ...] = ()
    cwd: str | None = None
    user: str | None = None
    umask: int = 0o077
    kill_signal: str = "TERM"
    kill_grace_ms: int = KILL_GRACE_MS
    stdin: Literal["null", "input"] = "null"
    environment: dict[str, str] = {}
    limits: Limits = Limits()
    # the keys of its type, as given: `JobType.keys_of` reads them
    backend: dict[str, Any] = {}
    # what goes in and out
    input: Any = None
    has_input: bool = False
    input_schema: dict[str, Any] | None = None
    output_schema: dict[str, Any] | None = None
    labels: dict[str, str] = {}
    # when and where
    trigger: Trigger = Trigger()
    resources: Resources = Resources()
    placement: Placement = Placement()
    priority: int = 50
    concurrency: tuple[Concurrency, ...] = ()
    # 0: none
    timeout_ms: int = 0
    total_timeout_ms: int = 0
    schedule_timeout_ms: int = 0
    idle_timeout_ms: int = 0
    expires_ms: int = 0
    # failures
    retry: Retry = Retry()
    idempotent: bool = False
    node_lost: NodeLost = NodeLost()
    on_isolation: Literal["continue", "stop"] = "continue"
    # fan-out
    tasks: int = 1
    parallelism: int = 0  # 0: all at once
    min_success: int = 0  # a count, resolved from `80%`; 0: all
    fail_fast: bool = False
    # the spec's own idempotency key, resolved
    idempotency_key: str | None = None
    idempotency_ttl_ms: int = 86_400_000
    # environment, from secrets: variable -> the secret's name
    secrets: dict[str, str] = {}
    input_digest: str = ""  # of an input larger than a record: content of its own
    gpu: GpuRequest | None = None
    checkpoint: Checkpoint | None = None
    module_digest: str = ""  # of a stored module, as it was when the job was accepted
    source: str = ""  # the YAML text that it was read from, if that is kept
    batch: Batch | None = None  # of a stream trigger's job: the records that are its input
    files: tuple[FileSource, ...] = ()
    artifacts: Artifacts | None = None
    server: ServerJob | None = None  # of a job that a request to a server has started
    interactive: bool = False  # its command waits for a client, and runs as a shell
    cache: Cache | None = None
    cache_lookup: CacheLookup | None = None  # added when a job with `cache` is accepted
    durable: bool = False  # its calls are recorded, and it is suspended while it waits for them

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
    def has_rate_limit(self) -> bool:
        """Whether one of its concurrency keys has a window."""
        return any(limit.per_ms for limit in self.concurrency)

    @property
    def fanned_out(self) -> bool:
        """Whether the job has more than one task."""
        return self.tasks > 1

    @property
    def registry_secret(self) -> str:
        """The name of the secret with the login for a container's registry, or ""."""
        return str(self.backend.get("registry_auth", "")).removeprefix("secret/")

    @property
    def has_container_options(self) -> bool:
        """Whether it has options of a container that nodes before schema 5 would mishandle."""
        own = self.backend
        return self.type == "container" and (
            not own.keys().isdisjoint(("extra_hosts", "init", "ulimits"))
            or own.get("network") == "host"
            or any("selinux" in volume for volume in own.get("volumes", ()))
        )

    @property
    def datasets(self) -> tuple[FileSource, ...]:
        """The entries of `files` that name datasets, which need schema 6."""
        return self.files and tuple(source for source in self.files if source.dataset)

    @property
    def has_free_ports(self) -> bool:
        """Whether its container publishes on any free port, which needs schema 6."""
        ports = self.backend.get("ports", ()) if self.type == "container" else ()
        return any(":" not in port for port in ports)

    @property
    def needed(self) -> int:
        """How many tasks must succeed."""
        return self.min_success or self.tasks

"""The port for runners, each of which runs one kind of attempt.

The rest of a job supervisor is the same for all kinds: the node's connection, the registry, the
spool, logs and limits. A runner only runs attempts, and reports their events to each `Attempt`.

A runner doesn't handle unexpected exceptions. It only says whose work it is doing: a callback, or a
step in a loop over attempts, goes through that attempt's `guard`. Calls of this port already do.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple, Protocol, runtime_checkable

from actors.backends.spool.spool import Spawned
from actors.core.supervisor.supervisor_protocol import (
    CgroupMode,
    Configure,
    Dismiss,
    ExitReason,
    GpuWorkers,
    PoolStatus,
    WorkerFiles,
    WorkerWaits,
)
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.poller import Poller


class Left(NamedTuple):
    """An attempt that an earlier instance held and that may still run.

    `spawned` is what it had become; None when that isn't known or the machine was restarted since.
    """

    attempt: str
    spawned: Spawned | None
    was_restarted: bool = False  # the machine


class Runner(Protocol):
    """Runs attempts of one kind. No method but `recover` waits; times are monotonic seconds."""

    @property
    def cgroup(self) -> CgroupMode:
        """How it limits memory and CPU."""

    def recover(self, left: Sequence[Left]) -> Collection[str]:
        """End what is left of these attempts, if there are any, before anything is started.

        Return those that are not ended, as `start` will continue them.
        """

    def start(self, attempt: Attempt) -> None:
        """Start it, or continue it; then call its `started`, or `failed` when nothing runs."""

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End it: its kill signal, the grace, then SIGKILL to all of it; then call its `ended`.

        It may be starting yet. `cause` and `reason` go to its `blame`, unless it ended by itself.
        """

    def discard(self, attempt: Attempt) -> bool:
        """Kill and forget an attempt that has crashed at any step, even after its end.

        Return whether nothing of it runs any more. The call is repeated until then.
        """

    def written(self) -> None:
        """Note that the journal has all that attempts have told so far."""

    def due(self) -> float:
        """Return when `on_time` has something to do."""

    def on_time(self, now: float) -> None:
        """Do what is due."""


@runtime_checkable
class InheritingRunner(Runner, Protocol):
    """A runner whose attempts inherit variables from the node, which may have restarted."""

    def inherit(self, environment: dict[str, str]) -> None:
        """Replace the variables that new attempts get from their node."""


@runtime_checkable
class PoolRunner(Runner, Protocol):
    """Runs attempts in a pool, where they outlive this process and its node."""

    def configure(self, frame: Configure, report: Callable[[PoolStatus], None]) -> None:
        """Hold the pool, and `report` its status, now and whenever it changes.

        It does nothing at the pool before this. The node claims nothing until a status is good.
        """

    def acknowledged(self, key: str) -> None:
        """Let the pool forget an ended attempt, of which it may never have heard."""

    def let_go(self) -> None:
        """Forget the pool and all attempts, but end or delete nothing. Report nothing more."""


@runtime_checkable
class WorkerRunner(Runner, Protocol):
    """Runs attempts in reused workers, and asks the node for files only when it starts a worker."""

    def take_files(self, frame: WorkerFiles) -> None:
        """Start the worker for which the node has unpacked files."""

    def gpu_workers(self) -> GpuWorkers:
        """Return the workers that hold GPUs."""

    def dismiss(self, frame: Dismiss) -> None:
        """Let a GPU worker exit, as soon as it has no call."""

    def note_wait(self, frame: WorkerWaits) -> None:
        """Hold no calls back for a worker's first call, because it may be waiting for them."""

    def kill_idle_gpu_workers(self) -> None:
        """Free the GPUs of all idle workers at once."""


MakeRunner = Callable[[Poller, Children], Runner]

"""The runner for pools. It runs in the job supervisor's loop, and knows engines only by the port.

Invariants
1. Nothing is handed to a pool before it has connected, or while it has a problem. Each new
   connection makes up for that time: the runner attaches again, and removes strays.
2. A pool forgets an attempt only when the store no longer has it.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import Final

from actors.core.supervisor.log_record import STDOUT
from actors.core.supervisor.supervisor_protocol import (
    NOT_STARTED_IN_TIME,
    CgroupMode,
    Configure,
    ExitReason,
    PoolProblem,
    PoolStatus,
)
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.loop_calls import LoopCalls
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.pools.pooled import Pooled, Stop
from actors.runners.job_supervisor.pools.port import End, Events, PoolEvents
from actors.runners.job_supervisor.pools.thread import PoolThread, Reports
from actors.runners.job_supervisor.runner import Left

# Each engine is imported only by the supervisors that use it.
_ENGINES: Final = {
    "kubernetes": "actors.runners.job_supervisor.pools.kubernetes.pool:KubernetesPool",
    "ray": "actors.runners.job_supervisor.pools.ray.pool:RayPool",
}


def _open_engine(frame: Configure, events: PoolEvents) -> PoolThread:
    return PoolThread(pkgutil.resolve_name(_ENGINES[frame.settings.kind])(frame, events), events)


class Pools:
    """The attempts in one pool. Implements `PoolRunner`, and `PoolEvents` for the loop."""

    cgroup: CgroupMode = "none"  # the pool limits memory and CPU, not this process

    def __init__(
        self,
        poller: Poller,
        _children: Children,
        open_pool: Callable[[Configure, PoolEvents], PoolThread] = _open_engine,
    ) -> None:
        self._on_loop = LoopCalls(poller)
        self._open_pool = open_pool
        self._connection: object = None
        self._reports = Reports(self._on_loop)
        self._opened: PoolThread | None = None
        self._pool: PoolThread | None = None  # while it can be used
        self._epoch = 0
        self._instance = ""
        self._status: PoolStatus | None = None
        self._report: Callable[[PoolStatus], None] = lambda _: None
        self._left: dict[str, Left] = {}  # by an earlier instance, and not continued yet
        self._held: dict[str, Pooled] = {}  # unfinished
        self._kept: set[str] = set()  # in the store, as far as this supervisor knows

    # -- the pool

    def configure(self, frame: Configure, report: Callable[[PoolStatus], None]) -> None:
        """Hold the pool, and connect again if the epoch, the settings or a credential is new."""
        self._report = report
        self._kept = set(frame.attempts)
        for key, pooled in self._held.items():
            if key not in self._kept or self._epoch not in (0, frame.epoch):
                pooled.disown()  # another holder may have found it missing, or has finished it
        self._epoch = frame.epoch
        connection = frame.cluster, frame.pool, frame.settings, frame.credentials, frame.epoch
        if self._connection != connection:
            self._close()
            self._connection, self._reports = connection, Reports(self._on_loop)
            self._opened = self._open_pool(frame, self._reports.to(self._deliver))
        elif self._status is not None:
            report(self._status)

    def let_go(self) -> None:
        """Forget the pool and all attempts, but end or delete nothing."""
        self._close()
        self._left.clear()
        self._held.clear()
        self._kept.clear()

    def _close(self) -> None:
        self._reports.close()
        if self._opened is not None:
            self._opened.close()
        self._connection = self._opened = self._pool = self._status = None

    def connected(self, version: str, instance: str = "") -> None:
        """Attach all unfinished attempts."""
        self._pool, self._instance = self._opened, instance
        for pooled in list(self._held.values()):
            if not pooled.attempt.crash:
                pooled.attempt.guard(self._attach, pooled)
        self._set_status(PoolStatus(version=version))

    def problem(self, problem: PoolProblem, detail: str) -> None:
        """Keep all attempts until the pool is back."""
        self._pool = None
        self._set_status(PoolStatus(problem, detail, self._status.version if self._status else ""))

    def _set_status(self, status: PoolStatus) -> None:
        self._status = status
        self._report(status)

    def listed(self, keys: Collection[str]) -> None:
        """Remove the attempts that neither the store nor this supervisor has."""
        assert self._opened is not None, "a closed pool reports nothing"
        for key in keys:
            if key not in self._kept and key not in self._held:
                self._opened.forget(key)

    def crashed(self, key: str, error: BaseException) -> None:
        """Fail an attempt after an unexpected exception, unless it has ended."""
        if (pooled := self._held.get(key)) is not None:
            pooled.attempt.crashed(error)
        else:
            complain_of(key, error)

    def _deliver(self, call: Callable[[PoolEvents], object]) -> None:
        call(self)

    def _deliver_to(self, key: str, call: Callable[[Events], object]) -> None:
        if (pooled := self._held.get(key)) is not None:
            pooled.attempt.guard(call, pooled)

    # -- what the node wants

    def recover(self, left: Sequence[Left]) -> Collection[str]:
        """Continue every attempt: it runs in the pool, even if this machine was restarted."""
        self._left = {each.attempt: each for each in left}
        return tuple(self._left)

    def start(self, attempt: Attempt) -> None:
        """Hand an attempt over, or follow it again, as soon as the pool can be used."""
        key = attempt.key
        pooled = self._held[key] = Pooled(attempt, self._left.pop(key, None), self._held.pop)
        self._kept.add(key)
        if self._pool is not None:
            self._attach(pooled)
        elif not pooled.may_have_run:
            attempt.waiting("the pool can't be used at the moment")

    def _attach(self, pooled: Pooled) -> None:
        assert self._pool is not None, "it is connected"
        key = pooled.attempt.key
        events = self._reports.to(partial(self._deliver_to, key))
        try:
            handover = pooled.handover(self._instance, events)
        except OSError as error:
            why = f"the spool can't be written ({error.strerror}); free some disk space"
            pooled.ended(End("spawn", why))
            return
        self._pool.attach(handover)
        if pooled.stop is not None:
            self._pool.kill(key, pooled.stop.text, pooled.stop.grace_s)

    def terminate(self, attempt: Attempt, cause: ExitReason, reason: str, grace_s: float) -> None:
        """End an attempt. If it has ended in the pool by itself, it keeps its own result."""
        pooled = self._held[attempt.key]
        if cause == "idle_timeout" and self._pool is None:
            attempt.wrote(STDOUT, b"")  # its output can't arrive, so the silence starts again
            return
        attempt.lift_limits()
        if reason == NOT_STARTED_IN_TIME and self._pool is None and pooled.may_have_run:
            pooled.if_waiting = partial(self.terminate, attempt, cause, reason, grace_s)
            return  # it may have started unseen
        first = pooled.stop or Stop(cause, reason, grace_s)
        pooled.stop = first._replace(grace_s=min(first.grace_s, grace_s))
        if not pooled.may_have_run:
            pooled.ended(End("killed"))
        elif self._pool is not None:
            self._pool.kill(attempt.key, pooled.stop.text, pooled.stop.grace_s)

    def discard(self, attempt: Attempt) -> bool:
        """Send a kill. No report of the end may follow, but `acknowledged` removes the rest."""
        pooled = self._held.get(attempt.key)
        if self._pool is None and pooled is not None and pooled.may_have_run:
            return False
        self._held.pop(attempt.key, None)
        if self._pool is not None:
            self._pool.kill(attempt.key, Stop("lost", "", 0).text, 0)
        return True

    def acknowledged(self, key: str) -> None:
        """Let the pool forget an attempt."""
        self._kept.discard(key)
        if self._pool is not None:
            self._pool.forget(key)

    def written(self) -> None:
        """Do nothing: a handover depends on its trail, not on the journal."""

    def due(self) -> float:
        """Return that nothing is due."""
        return NEVER

    def on_time(self, now: float) -> None:
        """Do nothing."""

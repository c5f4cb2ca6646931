"""The Kubernetes pool: the connection to the cluster, and an asyncio task for each attempt."""

from __future__ import annotations

import asyncio
import time
import traceback
from contextlib import suppress
from typing import Final

from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.complaints import complain
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.attempt import Cluster, PodAttempt
from actors.runners.job_supervisor.pools.kubernetes.manifest import Holder
from actors.runners.job_supervisor.pools.kubernetes.outcome import is_overdue
from actors.runners.job_supervisor.pools.kubernetes.pod import JOB, Pod
from actors.runners.job_supervisor.pools.kubernetes.programs import as_container
from actors.runners.job_supervisor.pools.port import Handover, PoolEvents, working_for

_TLS_SHUTDOWN_S: Final = 0.25  # for connections that were closing; aiohttp doesn't wait for them
_FIRST_PAUSE_S: Final = 0.5  # between two tries to connect; it doubles
_LONGEST_PAUSE_S: Final = 5.0
_STRAYS_S: Final = 60.0  # the longest wait for the jobs of given-up attempts to end


class KubernetesPool:
    """Implements `Pool`."""

    def __init__(self, frame: Configure, events: PoolEvents) -> None:
        assert frame.settings.kubernetes is not None, "this is a Kubernetes pool"
        holder = Holder(frame.cluster, frame.pool, frame.epoch)
        self._cluster = Cluster(holder, frame.settings.kubernetes, self._changed)
        self._events = events
        self._known = frozenset(frame.attempts)
        self._has_connected = False
        self._attempts: dict[str, tuple[PodAttempt, asyncio.Task[None]]] = {}
        self._deleting: dict[str, asyncio.Task[None]] = {}

    async def run(self) -> None:
        """Stay connected, and in the end cancel all other tasks of the thread."""
        try:
            await asyncio.shield(self._stay_connected())
        finally:
            for task in asyncio.all_tasks() - {asyncio.current_task()}:
                task.cancel()
            # This aborts their connections, or a task's TLS shutdown would outlast the loop.
            await self._cluster.api.close()
            await asyncio.sleep(_TLS_SHUTDOWN_S)

    # -- the connection

    async def _stay_connected(self) -> None:
        cluster, pause_s = self._cluster, _FIRST_PAUSE_S
        while True:
            try:
                await self._connect_and_watch()
            except PoolError as error:
                failure = error
            except RejectedError as error:
                failure = PoolError(
                    "unreachable",
                    f"the API server {cluster.api.server} responds with an error ({error}); check "
                    "the health of the cluster",
                )
            except Exception as error:  # else the pool would be stuck without a word
                complain(traceback.format_exc())
                failure = PoolError("unusable", f"its job supervisor has failed: {error!r}")
            was_usable = cluster.usable.is_set()
            cluster.usable.clear()
            # A watch may break although the cluster is well, which the next try shows.
            if not was_usable or failure.problem != "unreachable":
                self._events.problem(failure.problem, str(failure))
                cluster.api.doubt_access()
            if failure.problem == "fenced":
                return
            pause_s = _FIRST_PAUSE_S if was_usable else min(2 * pause_s, _LONGEST_PAUSE_S)
            await asyncio.sleep(pause_s)

    async def _connect_and_watch(self) -> None:
        cluster = self._cluster
        version = await cluster.holding.take()
        await cluster.pods.load()
        announcing = asyncio.create_task(self._announce(version))
        try:
            while True:
                ended = [key for key, (_, task) in self._attempts.items() if task.done()]
                self._events.listed([*cluster.pods.by_key, *ended])
                await asyncio.gather(cluster.pods.watch(), asyncio.sleep(_FIRST_PAUSE_S))
                await cluster.holding.renew()
        finally:
            announcing.cancel()

    async def _announce(self, version: str) -> None:
        """Report the connection once no stray can overlap with the retry of its attempt."""
        pods, until = self._cluster.pods, time.monotonic() + _STRAYS_S
        while not self._has_connected and time.monotonic() < until:
            strays = (pod for key, pod in pods.by_key.items() if key not in self._known)
            if all(pod.is_over or pod.container(JOB).state.terminated for pod in strays):
                break
            await asyncio.sleep(_FIRST_PAUSE_S)
        self._has_connected = True
        self._cluster.usable.set()
        self._events.connected(version)

    def _changed(self, pod: Pod, change: str) -> None:
        if pod.key in self._attempts:
            with working_for(pod.key, self._events):
                self._attempts[pod.key][0].see(pod, change)

    # -- requests

    def attach(self, handover: Handover) -> None:
        """Start the task of an attempt. It is kept until `forget`, so repetitions are ignored."""
        if handover.key not in self._attempts:
            attempt = PodAttempt(self._cluster, as_container(handover, self._cluster.settings))
            if (pod := self._cluster.pods.by_key.get(handover.key)) is not None:
                attempt.see(pod, "")
            following = asyncio.create_task(self._follow(handover, attempt))
            self._attempts[handover.key] = attempt, following

    async def _follow(self, handover: Handover, attempt: PodAttempt) -> None:
        with working_for(handover.key, self._events):
            handover.events.ended(await attempt.run())

    def kill(self, key: str, reason: str, grace_s: float) -> None:
        """End an attempt."""
        if key in self._attempts:
            self._attempts[key][0].kill(reason, grace_s)

    def forget(self, key: str) -> None:
        """Delete an attempt's Pod. If that fails, the next listing brings the request again."""
        if key in self._attempts:
            self._attempts.pop(key)[1].cancel()
        if key not in self._deleting:
            self._deleting[key] = asyncio.create_task(self._delete(key))
            self._deleting[key].add_done_callback(lambda _: self._deleting.pop(key))

    async def _delete(self, key: str) -> None:
        cluster = self._cluster
        pod = cluster.pods.by_key.get(key)
        if pod is None or pod.metadata.epoch > cluster.holder.epoch:
            return
        with suppress(PoolError, RejectedError):
            if pod.metadata.deletion_timestamp is None:
                await cluster.pods.delete(pod, 1)
            elif is_overdue(pod, cluster.api.now()):
                await cluster.pods.delete(pod, 0)

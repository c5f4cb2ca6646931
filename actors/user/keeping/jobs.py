"""The jobs of this process: the actors that it owns, and its calls of remote functions."""

from __future__ import annotations

import logging
import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, Final

from actors.errors import Cancelled, JobdError
from actors.user.cluster import Choice, Cluster, installed_cluster
from actors.user.loop import ActorLoop
from actors.user.ref import Ref
from actors.user.values.packed import Packed
from actors.user.values.packing import resolved, when_resolved

_log: Final = logging.getLogger("actors")


class Jobs:
    """For any thread."""

    def __init__(self, loop: ActorLoop) -> None:
        self._cluster: tuple[object, Cluster] | None = None  # with the choice that it is for
        self.owned: dict[str, Cluster] = {}  # by id: the jobs that end with this process
        self._loop = loop
        self._submitter = ThreadPoolExecutor(1, "remote functions")

    @property
    def cluster(self) -> Cluster:
        """The cluster that gets the jobs. Raises ConfigError."""
        if self._cluster is None or self._cluster[0] is not Choice.chosen:
            self._cluster = Choice.chosen, installed_cluster()
        return self._cluster[1]

    def abandon(self, job_id: str) -> None:
        """Begin to cancel an actor's job, if this process owns it."""
        if cluster := self.owned.pop(job_id, None):
            threading.Thread(target=_cancel, args=(job_id, cluster, "nobody can call it")).start()

    def end(self) -> None:
        """Cancel the jobs that this process owns."""
        while self.owned:
            _cancel(*self.owned.popitem(), "its owner has ended")

    def call_function(self, name: str, keys: dict[str, Any], blueprint: Packed) -> Ref[Any]:
        """Call a remote function. Raises the errors of a submission that needn't wait for refs."""
        ref = JobRef(self, name)
        own = self._loop.prefix.encode()
        if any(own in part for part in (blueprint.body, *blueprint.blobs) if type(part) is bytes):
            self.cluster.connect()  # the function has the handle of a child actor
        submit = partial(self.cluster.submit_function, name, keys)
        if all(each.done for each in blueprint.refs) and not self._loop.is_own_thread():
            ref.follow(submit(resolved(blueprint)))
        else:

            def later(whole: Packed) -> None:
                self._submitter.submit(ref.submit, submit, whole)

            self._loop.on_loop(partial(when_resolved, blueprint, self._loop.on_loop, later))
        return ref

    def settle(self, ref: Ref[Any], result: Callable[[], Awaitable[Any]]) -> None:
        """Complete a ref with the outcome of a coroutine, which runs on the loop."""

        async def wait() -> None:
            try:
                ref.set(await result())
            except Exception as error:
                ref.fail(error)

        self._loop.on_loop(lambda: self._loop.beside(wait()))


def _cancel(job_id: str, cluster: Cluster, reason: str) -> None:
    try:
        cluster.cancel(job_id, reason, wait=False)
    except JobdError as error:
        _log.warning("job %s will end by itself in two minutes: %s", job_id, error.message)


class JobRef(Ref[Any]):
    """The result of a remote function, whose job may have yet to be submitted."""

    def __init__(self, jobs: Jobs, name: str) -> None:
        super().__init__(name, 0)
        self._jobs = jobs
        self._job_id = ""
        self._submitting = threading.Lock()

    def submit(self, submit: Callable[[Packed], str], blueprint: Packed) -> None:
        """Submit the job, unless the call has been cancelled."""
        with self._submitting:
            try:
                if not self.done:
                    self.follow(submit(blueprint))
            except Exception as error:
                self.fail(error)

    def follow(self, job_id: str) -> None:
        """Wait for the result of a job."""
        self._job_id, self.address = job_id, f"{self.address} (job {job_id})"
        self._jobs.settle(self, partial(self._jobs.cluster.function_result, job_id))

    def cancel(self) -> bool:
        """Cancel the job, and return whether it hadn't finished."""
        with self._submitting:
            if not self._job_id:
                self.fail(Cancelled(f"{self.address} was cancelled before it started"))
                return True
        return self._jobs.cluster.cancel(self._job_id, "cancelled by its caller", wait=False)

"""Hold the reused workers that have no call, and let them exit when they are no longer worth it."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Hashable
from functools import partial
from typing import Final

from actors.core.spec.quantity import duration_text
from actors.core.supervisor.launch import Python
from actors.limits import (
    REUSED_WORKER_CALLS,
    REUSED_WORKER_EXIT_S,
    REUSED_WORKERS,
)
from actors.runners.job_supervisor.attempt import NEVER
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.process_tree import kill_all
from actors.runners.job_supervisor.python.spare_memory import spare_bytes
from actors.runners.job_supervisor.python.worker import Worker
from actors.runners.job_supervisor.python.worker_history import DIED

_LOOK_S: Final = 0.5
_READ_BYTES: Final = 64 * 1024


class IdleWorkers:
    """The workers without a call. Their output belongs to no job, and is dropped.

    If a call has left the writer behind, the worker exits, or the next call's log would get more.
    """

    def __init__(self, poller: Poller, spare: Callable[[], int] = spare_bytes) -> None:
        self.due_at = NEVER
        self._poller = poller
        self._spare_bytes = spare
        self._since: dict[Worker, float] = {}  # the least recently used first
        self._kill_at: dict[Worker, float] = {}  # of those that were asked to exit

    def __contains__(self, worker: Worker) -> bool:
        return worker in self._since or worker in self._kill_at

    def add(self, worker: Worker) -> None:
        """Hold a worker, and take over the watching of its pipes."""
        now = self._since[worker] = time.monotonic()
        self.due_at = min(self.due_at, now + _LOOK_S)
        for fd in worker.child[1:]:
            self._poller.watch(fd, partial(worker.guard, self._drop_output, worker, fd))
        # Its functions may differ in `idle`, and a call of one doesn't shorten another's time.
        worker.stays_until = max(worker.stays_until, now + worker.idle_s)
        if worker.is_spoiled:
            self.dismiss(worker, worker.end_reason)
        elif worker.calls >= REUSED_WORKER_CALLS:
            self.dismiss(worker, f"it had run {REUSED_WORKER_CALLS} calls (REUSED_WORKER_CALLS)")
        elif len(self._since) > REUSED_WORKERS:
            reason = f"its node had more than {REUSED_WORKERS} idle workers (REUSED_WORKERS)"
            self.dismiss(min(self._since, key=lambda idle: idle.stays_until), reason)

    def take(self, key: Hashable, python: Python) -> Worker | None:
        """Hand over the most recently used worker that fits, so that surplus workers expire."""
        for worker in reversed(list(self._since)):
            if worker.key == key and worker.can_load(python):
                for fd in worker.child[1:]:
                    self._drop_output(worker, fd)
                if not worker.is_spoiled:
                    del self._since[worker]  # its call takes over the watching of its pipes
                    return worker
        return None

    def forget(self, worker: Worker) -> None:
        """Stop holding a worker."""
        self._since.pop(worker, None)
        self._kill_at.pop(worker, None)
        for fd in worker.child[1:]:
            self._poller.forget(fd)

    def dismiss(self, worker: Worker, reason: str) -> None:
        """Ask a worker to exit, and kill it later if it doesn't."""
        worker.spoil(reason)
        worker.hang_up()
        if self._since.pop(worker, None) is not None:
            self._kill_at[worker] = time.monotonic() + REUSED_WORKER_EXIT_S

    def make_room(self, wanted_bytes: int) -> None:
        """Dismiss all workers unless that much memory is to spare."""
        if self._since and self._spare_bytes() < wanted_bytes:
            for worker in list(self._since):
                self.dismiss(worker, "its node was short of memory")

    def on_time(self, now: float) -> None:
        """Dismiss and kill the workers that are due."""
        if now < self.due_at:
            return
        kill_all([worker.child.pid for worker, at in self._kill_at.items() if now >= at])
        self.make_room(0)
        for worker, since in list(self._since.items()):
            if now >= worker.stays_until:
                quiet = duration_text(round(worker.stays_until - since) * 1000)
                self.dismiss(worker, f"it had no call for {quiet}; set `idle` to keep it longer")
        self.due_at = now + _LOOK_S if self._since or self._kill_at else NEVER

    def _drop_output(self, worker: Worker, fd: int) -> None:
        try:
            output = os.read(fd, _READ_BYTES)
        except BlockingIOError:
            return
        if not output:
            self._poller.forget(fd)
            self.dismiss(worker, DIED)
        elif not worker.has_own_writers:
            self.dismiss(worker, "a thread or a process of an earlier call kept writing output")

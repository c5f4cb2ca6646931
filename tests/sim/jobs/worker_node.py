"""A `ServingNode` with a stand-in for the job supervisor that keeps the workers of GPU calls."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from msgspec.structs import replace

from actors import addresses
from actors.core.python.worker_settings import gpu_worker_kind
from actors.core.store.txn import Result, Txn
from actors.core.supervisor.supervisor_protocol import Dismiss, GpuWorkers, WorkerWaits
from actors.model import keys
from actors.model.gpu import WORKER_PREFIX, GpuRequest, GpuWorker
from actors.runtime import Context, LoopActor, handles
from tests.sim.jobs.serving_node import ServingNode


class _Link(LoopActor):
    def __init__(self, dismiss: Callable[[str], None]) -> None:
        super().__init__()
        self._dismiss = dismiss

    @handles(Dismiss)
    def dismiss(self, message: Dismiss, context: Context) -> None:
        self._dismiss(message.worker)

    @handles(WorkerWaits)
    def worker_waits(self, message: WorkerWaits, context: Context) -> None:
        """This stand-in holds no calls back."""


class WorkerNode(ServingNode):
    """`loads` counts the workers that have started. `dismissed` is called before each dismissal.

    It sees the store as the scheduler did, although a commit may overtake the scheduler's message.
    """

    def __init__(self) -> None:
        self.workers: dict[str, GpuWorker] = {}
        self.loads = 0
        self.dismissed: Callable[[GpuWorker], None] = lambda _: None
        self._announced: set[str] = set()
        super().__init__()
        self.host.spawn(lambda: _Link(self._dismiss), addresses.supervisor("python"))

    def call(self, function: str = "embed", gpu: GpuRequest | None = None, **spec: Any) -> str:
        backend = {"reuse": True, "module": function}
        return self.submit(name=function, gpu=gpu or GpuRequest(), backend=backend, **spec)

    def is_busy(self, worker: GpuWorker) -> bool:
        return self.given.state.get(worker.call) is not None

    @property
    def idle_workers(self) -> list[GpuWorker]:
        return [each for each in self.workers.values() if not self.is_busy(each)]

    def give_worker(self, job_id: str) -> GpuWorker | None:
        """Return the worker of a running call, or None while the call waits for a worker's exit."""
        attempt = keys.attempt(job_id, 0, self.given.job(job_id).n)
        if own := next((each for each in self.workers.values() if each.call == attempt), None):
            return own
        kind, gpus = gpu_worker_kind(self.spec(job_id)), self.running()[job_id]
        alike = [each for each in self.idle_workers if each.is_for(kind, gpus)]
        if usable := [each for each in alike if not each.is_leaving]:
            worker = replace(self.workers.pop(usable[-1].key), call=attempt)
        elif alike:
            return None
        else:
            self.loads += 1
            worker = GpuWorker(f"{WORKER_PREFIX}{self.loads}", self.loads, kind, gpus, attempt)
        self.workers[worker.key] = worker
        self._report()
        return worker

    def answer(self, job_id: str) -> None:
        """Let a call return, and keep its worker."""
        assert self.give_worker(job_id) is not None
        self.end(job_id)

    def exit(self, worker: GpuWorker) -> None:
        del self.workers[worker.key]
        self._report()
        self.settle()

    def restart(self) -> None:
        self.workers = {key: each for key, each in self.workers.items() if self.is_busy(each)}
        super().restart()
        self._report()

    def _apply(self, apply: Callable[[Txn], Result], txn: Txn) -> Result:
        for worker in self.scheduler.gpu_workers:
            if worker.is_leaving:
                self._announce(worker.key)
        return super()._apply(apply, txn)

    def _announce(self, key: str) -> None:
        if key in self.workers and key not in self._announced:
            self._announced.add(key)
            self.dismissed(self.workers[key])

    def _dismiss(self, key: str) -> None:
        if key in self.workers:
            self._announce(key)
            self.workers[key] = replace(self.workers[key], is_leaving=True)
            self._report()

    def _report(self) -> None:
        self.host.tell(addresses.SCHEDULER, GpuWorkers(tuple(self.workers.values())))

"""A node's GPU workers as tenants of the planner, and the other reasons for which they end.

Rules:
Y1  An idle worker has the rank of its last call, and has been idle since that call finished. It
    is warm until it exits by itself.
Y2  An idle worker ends when one of its GPUs takes no jobs, as during a game or a pause, when its
    node is cordoned, and when its app has another version.
Y3  A worker that was dismissed holds its GPUs until its job supervisor reports its exit.
"""

from __future__ import annotations

from collections.abc import Container, Iterable

from msgspec.structs import replace

from actors.core.job.work import Work, load
from actors.core.scheduling.room import cordoned, is_usable
from actors.core.scheduling.tenancy import ServerUse, Tenant
from actors.core.scheduling.waiting import work_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.gpu import Card, GpuWorker


class WorkerTenants:
    """`listed` has the workers of this node, the most recently used last."""

    def __init__(self, view: View, node: str) -> None:
        self.listed: tuple[GpuWorker, ...] = ()
        self._view = view
        self._node = node
        self._calls: dict[str, Work | None] = {}  # by worker, because a finished job may be deleted

    def report(self, workers: Iterable[GpuWorker]) -> None:
        """Take the job supervisor's list, which may not show the latest dismissals yet."""
        dismissed = {each.key for each in self.listed if each.is_leaving}
        self.listed = tuple(workers)
        self.dismiss(dismissed)
        self._calls = {each.key: self._last_call(each) for each in self.listed}

    def dismiss(self, workers: Container[str]) -> list[str]:
        """Give some workers no further calls (Y3). Return those for which that is news."""
        news = [each.key for each in self.listed if each.key in workers and not each.is_leaving]
        self.listed = tuple(
            [replace(each, is_leaving=True) if each.key in news else each for each in self.listed]
        )
        return news

    def _last_call(self, worker: GpuWorker) -> Work | None:
        return load(self._view, *work_of(worker.call)) or self._calls.get(worker.key)

    def tenants(self, idle: Iterable[GpuWorker], now_ms: int) -> Iterable[Tenant]:
        """Yield the tenants for some idle workers of any node (Y1)."""
        for worker in idle:
            if (call := self._last_call(worker)) is not None:
                use = ServerUse("warm", idle_ms=max(now_ms - call.record.since_ms, 0))
                yield Tenant(worker.key, call, ServerUse("stopping") if worker.is_leaving else use)

    def unwanted(self, idle: Iterable[GpuWorker], cards: Iterable[Card]) -> list[str]:
        """Return the idle workers that must end although no job needs their room (Y2)."""
        is_closed, cards = cordoned(self._view, self._node), list(cards)
        return [e.key for e in idle if is_closed or not is_usable(e, cards) or self._is_outdated(e)]

    def _is_outdated(self, worker: GpuWorker) -> bool:
        if (last := self._last_call(worker)) is None:
            return True
        if (call := last.spec.app_call) is None:
            return False
        app = self._view.get(keys.app(call.app))
        return app is None or app.record.version != call.version

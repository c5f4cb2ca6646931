"""A node's GPU workers as tenants of the planner, and the other reasons for which they end."""

from __future__ import annotations

from collections.abc import Container, Iterable

from msgspec.structs import replace

from actors.core.cluster.availability import cordoned
from actors.core.gpu.cards import is_only_checked
from actors.core.job.work import Work, load
from actors.core.python.worker_settings import differing_settings
from actors.core.scheduling.precedence import is_call
from actors.core.scheduling.tenancy import ServerUse, Tenant
from actors.core.scheduling.waiting import work_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.app import AppCall
from actors.model.gpu import Card, GpuWorker


class WorkerTenants:
    """`listed` has the workers of this node, the most recently used last."""

    def __init__(self, view: View, node: str) -> None:
        self.listed: tuple[GpuWorker, ...] = ()
        self._view = view
        self._node = node
        self._calls: dict[str, Work | None] = {}  # by worker, because a finished job may be deleted
        self._calls_by_name: dict[str, AppCall | None] = {}  # the latest of each worker

    def report(self, workers: Iterable[GpuWorker]) -> None:
        """Take the job supervisor's list, which may not show the latest dismissals yet."""
        dismissed = {each.key for each in self.listed if each.is_leaving}
        self.listed = tuple(workers)
        self.dismiss(dismissed)
        self._calls = {each.key: self._last_call(each) for each in self.listed}
        self._calls_by_name = {key: self._last_call_by_name(key) for key in self._calls}

    def dismiss(self, workers: Container[str]) -> list[str]:
        """Give some workers no further calls. Return those for which that is news.

        They hold their GPUs until their job supervisor reports their exit.
        """
        news = [each.key for each in self.listed if each.key in workers and not each.is_leaving]
        self.listed = tuple(
            [replace(each, is_leaving=True) if each.key in news else each for each in self.listed]
        )
        return news

    def _last_call(self, worker: GpuWorker) -> Work | None:
        return load(self._view, *work_of(worker.call)) or self._calls.get(worker.key)

    def _last_call_by_name(self, worker: str) -> AppCall | None:
        last = self._calls[worker]
        if last is not None and last.spec.app_call is not None:
            return last.spec.app_call
        return self._calls_by_name.get(worker)

    def tenants(self, idle: Iterable[GpuWorker], now_ms: int) -> Iterable[Tenant]:
        """Yield the tenants for some idle workers of any node.

        An idle worker has the rank of its last call, and has been idle since that call finished. It
        is warm for `REUSED_WORKER_IDLE_S`.
        """
        for worker in idle:
            if (call := self._last_call(worker)) is not None:
                use = ServerUse("warm", idle_ms=max(now_ms - call.record.since_ms, 0))
                yield Tenant(worker.key, call, ServerUse("stopping") if worker.is_leaving else use)

    def unwanted(self, idle: Iterable[GpuWorker], cards: Iterable[Card]) -> dict[str, str]:
        """Return the idle workers that must end although no job needs their room, and why."""
        by_uuid = {card.uuid: card for card in cards}
        reasons = {worker.key: self._reason_to_end(worker, by_uuid) for worker in idle}
        return {key: reason for key, reason in reasons.items() if reason}

    def _reason_to_end(self, worker: GpuWorker, cards: dict[str, Card]) -> str:
        if cordoned(self._view, self._node):
            return "its node was cordoned or drained"
        for grant in worker.gpus:
            if (card := cards.get(grant.uuid)) is None:
                return "its node didn't see its GPU"
            # The GPU takes no jobs, as during a game or a pause. A worker outlasts a mere check.
            if card.state != "ok" and not is_only_checked(card):
                return f"GPU {card.index} was {card.state}: {card.reason}"
        if self._last_call(worker) is None:
            return "its last call was deleted"
        if (call := self._calls_by_name.get(worker.key)) is None:
            return ""
        if (app := self._view.get(keys.app(call.app))) is None:
            return "its app was deleted"
        if app.record.version != call.version:
            return f"version {app.record.version} of its app was deployed"
        return ""


def reason_to_give_way(worker: Tenant, asker: Work) -> str:
    """Return why a worker ends for a waiting job."""
    reason = f"job {asker.job_id} needed its GPU"
    if is_call(asker) and (settings := differing_settings(worker.work.spec, asker.spec)):
        return f"{reason}, and differs in these settings: {', '.join(settings)}"
    return reason

"""Remember the jobs for which this node's attempts wait, beyond the end of their processes.

A stopped process drops its requests before the node hears of its exit, so the slot asks for the
waits that were open when the stop began.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from actors.core.job.attempt.abandonment import Awaited
from actors.core.job.display.display_name import display_name
from actors.core.job.work import Work, load_job
from actors.core.placement import NodeRoom
from actors.core.scheduling.explain import explain, forecast
from actors.core.scheduling.wait_graph import needed_for
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL

_SLACK_S: Final = 1.0  # between two requests of a wait, and for an exit to reach the slot


@dataclass
class _Waits:
    open: int = 0
    ended_s: float = 0.0


class WaitLog:
    """Times are monotonic seconds."""

    def __init__(self, view: View) -> None:
        self._view = view
        self._waits: dict[str, dict[str, _Waits]] = {}  # by attempt and job, the oldest first

    def begin(self, attempt: str, job_id: str) -> None:
        """Note that an attempt waits for a job."""
        if attempt not in self._waits:
            self._waits = {key: each for key, each in self._waits.items() if self._view.get(key)}
        self._waits.setdefault(attempt, {}).setdefault(job_id, _Waits()).open += 1

    def end(self, attempt: str, job_id: str, now_s: float) -> None:
        """Note the end of such a wait."""
        if (waits := self._waits.get(attempt, {}).get(job_id)) is None:
            return
        waits.open, waits.ended_s = waits.open - 1, now_s
        if not waits.open and not self._is_unanswered(job_id):
            del self._waits[attempt][job_id]

    def since(
        self, attempt: str, since_s: float, rooms: Callable[[], Iterable[NodeRoom]], now_ms: int
    ) -> Awaited:
        """Return the jobs for which an attempt has waited since a time, without a result."""
        jobs = tuple(
            job_id
            for job_id, waits in self._waits.get(attempt, {}).items()
            if (waits.open or waits.ended_s >= since_s - _SLACK_S) and self._is_unanswered(job_id)
        )
        if not jobs:
            return Awaited()
        return Awaited(jobs, describe_awaited(self._view, jobs[0], list(rooms()), now_ms))

    def _is_unanswered(self, job_id: str) -> bool:
        """A process that is being stopped may cancel its calls itself."""
        entry = self._view.get(keys.job(job_id))
        return entry is not None and entry.record.state not in TERMINAL - {"cancelled"}


def describe_awaited(view: View, job_id: str, rooms: Sequence[NodeRoom], now_ms: int) -> str:
    """Name an awaited job, and say why it has no result yet."""
    if (call := load_job(view, job_id)) is None:
        return f"job {job_id}"
    return f"{display_name(call.job)} (job {job_id}); {_delay(view, call, rooms, now_ms)}"


def _delay(view: View, call: Work, rooms: Sequence[NodeRoom], now_ms: int) -> str:
    needed, subject = needed_for(view, call.job_id) or call, "that call"
    if needed.job_id != call.job_id:
        subject = f"its child {display_name(needed.job)}"
    if needed.job.state == "running" or (needed.job.state == "cancelled" and needed.job.n):
        return f"{subject} had started"
    if needed.job.state == "cancelled":
        found: dict[str, Any] | None = forecast(view, needed.spec, rooms, now_ms)
    else:
        found = explain(view, needed.job_id, rooms, now_ms)
    why = _main_obstacle(found) if found else ""
    return f"{subject} was queued: {why}" if why else f"{subject} was queued"


def _main_obstacle(found: dict[str, Any]) -> str:
    """A lack of room is replaced by its cause. The parent has stopped lending its slot by now."""
    if not found["reasons"] or (first := found["reasons"][0])["code"] == "starting":
        return ""
    if first["code"] not in ("no_room", "no_node") or not found["nodes"]:
        return str(first["message"])
    node = min(found["nodes"], key=lambda node: any(why["permanent"] for why in node["reasons"]))
    why = min(node["reasons"], key=lambda why: (not why["permanent"], why["code"] == "slots"))
    return f"node {node['name'] or node['node']}: {why['message']}"

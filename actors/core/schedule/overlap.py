"""Explain why an earlier run of a schedule is still in the way of the next one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from actors.core.cluster.node_names import name_of
from actors.core.job.work import Work, load_job
from actors.core.scheduling.wanted import awaited
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL

WAITING_FOR_NODE: Final = "waiting for node "


def overlap_reason(view: View, started: Iterable[str], now_ms: int) -> str:
    """Return `running`, `waiting` or `waiting for node NAME` for unfinished jobs or runs."""
    jobs = [work for each in started for work in _open_jobs(view, each)]
    away = set()
    for work in jobs:
        for _, attempt in view.scan(keys.attempts_of(work.job_id)):
            session = view.get(keys.session(attempt.record.node))
            if attempt.record.pool or session is None or session.record.state == "up":
                return "running"
            away.add(attempt.record.node)
    specs = {work.job_id: work.spec for work in jobs if work.job.state in ("pending", "running")}
    away |= {node for node, job in awaited(view, specs.items(), now_ms).items() if job in specs}
    if away:
        return WAITING_FOR_NODE + min(name_of(view, node) for node in away)
    return "waiting"


def _open_jobs(view: View, started: str) -> Iterator[Work]:
    """Yield a job, or the jobs of a run and its sub-pipelines, unless they have finished."""
    if (work := load_job(view, started)) and work.job.state not in TERMINAL:
        yield work
    for _, step in view.scan(keys.steps_of(started)):
        if inner := step.record.job or step.record.run:
            yield from _open_jobs(view, inner)

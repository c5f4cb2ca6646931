"""Find the calls that a cordoned node still starts, so that its running jobs can finish."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from actors.core.job.usual_node.nodes import absence_of, all_nodes, misfit_of
from actors.core.job.work import Work
from actors.core.scheduling.wait_graph import first_queued, needed_for
from actors.core.store.view import View
from actors.model.spec import JobSpec
from actors.model.wait import Wait


def awaited_work(view: View, waits: Iterable[Wait]) -> Iterator[Work]:
    """Yield the queued work for which a node's attempts are waiting."""
    for job_id in dict.fromkeys(job_id for wait in waits for job_id in wait.jobs):
        if (job := needed_for(view, job_id)) and (work := first_queued(view, job)):
            yield work


def has_other_node(view: View, placed: JobSpec) -> bool:
    """Return whether a node that takes work could run a job, as it is placed."""
    return any(not (absence_of(view, n) or misfit_of(view, n, placed)) for n in all_nodes(view))

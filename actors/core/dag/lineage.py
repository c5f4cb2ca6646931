"""Prevent a pipeline from running within itself, which would multiply its runs without end.

Rules of this file:
- A definition that leads back to itself is rejected when it is stored, like a cycle of steps.
- Other definitions may change after that, so a run also checks the runs that enclose it.
"""

from __future__ import annotations

from collections.abc import Iterable

from actors.core.dag.definition import plan_of
from actors.core.dag.graph import cycle
from actors.core.job.origin.starter import runs_around
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import Run


def is_within(view: View, run: Run, pipeline: str) -> bool:
    """Return whether a run is one of a pipeline, or within one."""
    return any(each.pipeline == pipeline for each in runs_around(view, run))


def way_back(view: View, name: str, children: Iterable[str]) -> list[str]:
    """Return the pipelines that lead from one back to it, itself at both ends; [] for none.

    `children` are those that it is to run itself.
    """
    runs = {name: list(children)}
    ahead = list(runs[name])
    while ahead:
        each = ahead.pop()
        if each not in runs:
            entry = view.get(keys.pipeline(each))
            plan = plan_of(view, entry.record.definition) if entry is not None else None
            steps = plan.spec.steps if plan is not None else ()
            runs[each] = [step.pipeline for step in steps if step.pipeline]
            ahead += runs[each]
    found = cycle(runs)  # the search begins at the first, so its own cycle begins with it
    return found if found[:1] == [name] else []

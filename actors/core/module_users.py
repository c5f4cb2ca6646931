"""Find the stored definitions that would run a module if it were created now."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from actors.core.dag.definition import plan_of
from actors.core.store.view import View
from actors.model import keys


def is_awaited(view: View, name: str) -> bool:
    """Return whether a definition names a module, or takes the name of its module from data."""
    named = (job.get("module", "") for job in _future_jobs(view) if "code" not in job)
    return any(module == name or "${" in str(module) for module in named)


def _future_jobs(view: View) -> Iterator[Mapping[str, Any]]:
    """Yield the keys of each job spec from which jobs are still to be made."""
    prefixes = (keys.spec(keys.last(key)) for key, _ in view.scan(keys.BROADCASTS))
    of_broadcasts = (entry for prefix in prefixes for _, entry in view.scan(prefix))
    templates = (entry for _, entry in view.scan(keys.TEMPLATES))  # of schedules, triggers, hooks
    for entry in (*templates, *of_broadcasts):
        if not entry.record.module_digest:  # else it keeps the code that it was defined with
            yield entry.record.backend
    digests = {entry.record.definition for _, entry in view.scan(keys.PIPELINES)}
    digests |= {entry.record.definition for _, entry in view.scan(keys.RUNS)}
    for plan in filter(None, (plan_of(view, digest) for digest in digests)):
        yield from (node.spec.job for node in plan.graph.nodes.values())

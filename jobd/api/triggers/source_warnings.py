"""The warnings that the API returns for hooks, triggers and registrations."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from actors.core.dag.definition import current_plan
from actors.core.pipeline_spec.unsatisfiable import missing_input
from actors.core.spec.event_warnings import trigger_warnings
from actors.core.spec.problems import placed_warnings
from actors.core.store.view import View
from actors.core.trigger.namesakes import taken_names
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec_warning import SpecWarning
from actors.model.target import Target
from actors.model.trigger import EventSource, WebhookSource


def source_warnings(source: EventSource | WebhookSource | None) -> list[SpecWarning]:
    """Return the warnings for the types and the filter of a source that is already parsed."""
    if source is None:
        return []
    where = {"filter": dict(source.where)}
    if isinstance(source, EventSource):
        return placed_warnings(trigger_warnings({"event": source.types, **where}))
    return placed_warnings(trigger_warnings({"webhook": where}))


async def with_pipeline_warnings(
    view: View, warnings: Iterable[SpecWarning], target: Target | None, events: EventSource | None
) -> list[SpecWarning]:
    """Add warnings about a target that lacks an input, and about a step that the filter skips."""
    found = list(warnings)
    plan = current_plan(view, target.name) if target and target.kind == "pipeline" else None
    if plan and (notice := missing_input(plan.spec.inputs, "event" if events else "webhook")):
        found.append(SpecWarning("$.pipeline", notice))
    if notice := await _skipped_step(view, taken_names(view, events, target)):
        found.append(SpecWarning("$.filter.name", notice))
    return found


async def _skipped_step(view: View, names: list[str]) -> Notice | None:
    for key, _ in list(view.scan(keys.PIPELINES)) if names else ():
        plan = current_plan(view, pipeline := keys.last(key))
        for step in plan.spec.steps if plan else ():
            if (name := step.job.get("name", step.name)) in names:
                return Notice(
                    "ambiguous_filter",
                    f"{name} means the jobs of that schedule or trigger, not the step in the "
                    f"pipeline {pipeline}",
                    f"to match the step instead, add `pipeline: {pipeline}` to the filter",
                )
        await asyncio.sleep(0)  # decoding all definitions at once would block the node
    return None

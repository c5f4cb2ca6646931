"""The warnings that the API returns for hooks, triggers and registrations."""

from __future__ import annotations

from collections.abc import Iterable

from actors.core.dag.definition import current_plan
from actors.core.pipeline_spec.unsatisfiable import missing_input
from actors.core.spec.event_warnings import trigger_warnings
from actors.core.spec.problems import placed_warnings
from actors.core.store.view import View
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


def with_pipeline_warnings(
    view: View, warnings: Iterable[SpecWarning], target: Target | None, events: EventSource | None
) -> list[SpecWarning]:
    """Add a warning about a target that lacks an input."""
    found = list(warnings)
    plan = current_plan(view, target.name) if target and target.kind == "pipeline" else None
    if plan and (notice := missing_input(plan.spec.inputs, "event" if events else "webhook")):
        found.append(SpecWarning("$.pipeline", notice))
    return found

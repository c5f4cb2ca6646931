"""The columns that show the health of schedules, triggers, pipelines and hooks."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.drawing.words import mark, words
from jobd.cli.base.output import age

if TYPE_CHECKING:
    from jobd.client.json_views import (
        AppJson,
        DefinitionJson,
        HookJson,
        PipelineJson,
        ScheduleJson,
        TriggerJson,
    )

    WithHealth = AppJson | DefinitionJson | HookJson | PipelineJson | ScheduleJson | TriggerJson

DAY_FIELDS: Final = ("skipped_days", "failed_days")  # of a definition's health


def health_text(item: WithHealth) -> str:
    """Return the health of a definition in a few words, or "" if it is unknown."""
    health = item.get("health")
    if not health:
        return ""
    state, failures = str(health["state"]), health["failures"]
    if state == "healthy" and (failed := health.get("failed_work")):
        return f"{state} (last failure {age(failed[0]['at'])} ago)"
    return f"{state} ({failures} in a row)" if failures > 1 else state


def readable(form: str, item: WithHealth) -> Mapping[str, Any]:
    """Return a definition whose health is in words, if the form is a table."""
    if form != "table" or not (health := item.get("health")):
        return item
    newest = health if health["problem"] else next(iter(health.get("failed_work", ())), None)
    problem = ": ".join(filter(None, (newest["work"], newest["problem"]))) if newest else ""
    return {
        **item,
        **{key: value for key in ("usual_node", *DAY_FIELDS) if (value := health.get(key))},
        "health": health_text(item),
        "problem": problem,
        "succeeded": _last_success(item),
    }


def health_label(item: WithHealth) -> str:
    """Return the health of a definition with its symbol, for a terminal."""
    if not (health := item.get("health")):
        return ""
    return mark("failed" if health["problem"] else health["state"], words(health_text(item)))


def _last_success(item: WithHealth) -> str:
    health = item.get("health")
    at = health.get("last_success_at") if health else None
    return f"{age(at)} ago" if at else ""


HEALTH_COLUMN: Final[Column[WithHealth]] = ("HEALTH", health_text)
HEALTH_COLUMNS: Final[tuple[Column[WithHealth], ...]] = (
    HEALTH_COLUMN,
    ("SUCCEEDED", _last_success),
)

"""The columns that show the health of schedules, triggers, pipelines and hooks."""

from __future__ import annotations

from typing import Any, Final

from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.drawing.words import mark, words
from jobd.cli.base.output import age

DAY_FIELDS: Final = ("skipped_days", "failed_days")  # of a definition's health


def health_text(item: dict[str, Any]) -> str:
    """Return the health of a definition in a few words, or "" if it is unknown."""
    health = item.get("health")
    if not health:
        return ""
    state, failures = str(health["state"]), health["failures"]
    if state == "healthy" and (failed := health.get("failed_work")):
        return f"{state} (last failure {age(failed[0]['at'])} ago)"
    return f"{state} ({failures} in a row)" if failures > 1 else state


def readable(form: str, item: dict[str, Any]) -> dict[str, Any]:
    """Return a definition whose health is in words, if the form is a table."""
    if form != "table" or not (health := item.get("health")):
        return item
    failed_work: list[dict[str, Any]] = health.get("failed_work") or [{}]
    newest = health if health["problem"] else failed_work[0]
    problem = ": ".join(filter(None, (newest.get("work"), newest.get("problem"))))
    item = item | {key: health[key] for key in ("usual_node", *DAY_FIELDS) if health.get(key)}
    return item | {
        "health": health_text(item),
        "problem": problem,
        "succeeded": _last_success(item),
    }


def health_label(item: dict[str, Any]) -> str:
    """Return the health of a definition with its symbol, for a terminal."""
    if not (health := item.get("health")):
        return ""
    return mark("failed" if health["problem"] else health["state"], words(health_text(item)))


def _last_success(item: dict[str, Any]) -> str:
    at = (item.get("health") or {}).get("last_success_at")
    return f"{age(at)} ago" if at else ""


HEALTH_COLUMN: Final[Column] = ("HEALTH", health_text)
HEALTH_COLUMNS: Final[tuple[Column, ...]] = (HEALTH_COLUMN, ("SUCCEEDED", _last_success))

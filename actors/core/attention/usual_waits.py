"""List the work that waits for an absent node. A PC is off every night, so this is no alert."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.attention.unpinned import syntax_of
from actors.core.cluster.node_names import name_of
from actors.core.health.assess import schedule_of
from actors.core.job.usual_node.choice import awaited_worker_of, choice_for, usual_wait
from actors.core.job.work import Work, waits_since_ms
from actors.core.store.view import View
from actors.core.text.amounts import count, span
from actors.core.text.placement_advice import spread_advice
from actors.model import keys


def wait_item(view: View, work: Work, now_ms: int) -> Item | None:
    """Return an item for the definition or app of a job that waits for its node to return."""
    is_waiting = not work.job.is_held and usual_wait(view, work, now_ms)
    choice = choice_for(view, work, now_ms) if is_waiting else None
    if choice is None or choice.bound is None or choice.bound.until_ms is None:
        return None
    if not choice.subject.startswith(keys.APPS) and not awaited_worker_of(view, work, now_ms):
        return None  # only callers feel a wait of minutes
    since_ms = waits_since_ms(work.job, work.job)
    left = span(max(1, (choice.bound.until_ms - now_ms) // 60_000) * 60)
    advice = "To end this wait and allow any node, add `placement: {spread: true}`"
    if choice.subject.startswith(keys.APPS):
        advice = spread_advice([("app", syntax_of(view, choice.subject))])
    elif choice.subject.startswith(keys.PIPELINES):
        advice += " to all its steps"
    detail = (
        f"{_skipped(view, choice.subject, since_ms)}its usual node "
        f"{name_of(view, choice.bound.node)} is unavailable, and it runs elsewhere in {left}. "
        f"{advice}"
    )
    name = keys.last(choice.subject)
    return Item(choice.subject, name, "is waiting", detail, since_ms, "warning", work.key)


def _skipped(view: View, subject: str, since_ms: int) -> str:
    """Begin the text with the skipped runs, because a terminal cuts off its end."""
    schedule = schedule_of(view, subject)
    recent = schedule.recent if schedule else ()
    fires = [each for each in recent if each.outcome == "skipped_overlap" and each.at_ms > since_ms]
    if not fires:
        return ""
    runs = sum(max(each.count, 1) for each in fires)
    at_least = "at least " if len(fires) == len(recent) else ""
    return f"it has skipped {at_least}{count(runs, 'run')}; "

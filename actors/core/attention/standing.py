"""Find the problems that last, and the recent problems that no alert reports."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.core.attention.item import Item
from actors.core.health.assess import schedule_of
from actors.core.health.skipped_days import backfill_advice, skipped_days
from actors.core.health.subjects import subject_name
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthRecord
from actors.model.hook import Delivery, HookRecord
from actors.model.trigger import TriggerRecord

_SKIPS_DAYS: Final = ("missed", "skipped", "stuck", "overdue")


def standing_items(view: View, subject: str, health: HealthRecord, now_ms: int) -> list[Item]:
    """Return a subject's problem and its skipped days, as one item if they have one cause."""
    problem = standing_problem(view, subject, health)
    name, schedule = keys.last(subject), schedule_of(view, subject)
    days = skipped_days(view, name, schedule, health, now_ms) if schedule else None
    if schedule is None or days is None:
        return [problem] if problem else []
    if not days.times:
        is_miss = problem is not None and problem.problem == "missed"
        if problem is None or (is_miss and problem.since_ms <= days.counted[0]):
            return []  # a backfill has made up for it
        return [problem]
    advice = backfill_advice(name, schedule, days)
    if problem and problem.problem in _SKIPS_DAYS:
        return [problem._replace(detail=f"{problem.detail}; {advice}")]
    skipped = "skipped a day" if len(days.times) == 1 else f"skipped {len(days.times)} days"
    item = Item(subject, name, skipped, advice, days.counted[0], "warning")
    return [problem, item] if problem else [item]


def standing_problem(view: View, subject: str, health: HealthRecord) -> Item | None:
    """Return a subject's problem. A past failure counts only while an alert reminds of it."""
    problem = health.problem
    is_reminded = any(each.news == "broken" and each.breaks for each in health.announced.values())
    if problem is None or (health.is_separate(problem) and not is_reminded):
        return None
    of_object = "/".join(subject.split("/")[:2])  # a node has a subject for each condition
    name, state = subject_name(view, subject), problem.state.replace("_", " ")
    item = Item(of_object, name, state, problem.detail, work=problem.work)
    if problem == health.last:  # the latest of its failures
        return item._replace(since_ms=problem.at_ms, failures=health.failures)
    return item._replace(since_ms=health.since_ms or problem.at_ms)


def rejected_request(key: str, trigger: TriggerRecord, from_ms: int) -> Item | None:
    """Return a webhook's recent rejection, unless it has accepted a request since."""
    if trigger.webhook is None or trigger.refused_ms <= max(from_ms, trigger.last_ms):
        return None
    problem = "rejected a request"
    return Item(key, keys.last(key), problem, trigger.refusal, trigger.refused_ms, "warning")


def failing_delivery(view: View, key: str, hook: HookRecord, from_ms: int) -> Item | None:
    """Return a hook's latest attempt, if it has failed recently or will be retried."""
    deliveries = (each.record for _, each in view.scan(keys.deliveries_of(keys.last(key))))
    failed = last_failure(hook, deliveries)
    if failed is None or (failed.state != "pending" and failed.last_ms <= from_ms):
        return None
    return Item(key, keys.last(key), "can't deliver", failed.detail, failed.last_ms, "warning")


def last_failure(hook: HookRecord, deliveries: Iterable[Delivery]) -> Delivery | None:
    """Return the latest delivery if its attempt failed. An alert has one for each destination."""
    ordered = sorted(deliveries, key=lambda delivery: delivery.last_ms)
    latest = {each.event.subject if hook.alert else "": each for each in ordered}
    found = map(latest.get, hook.alert.to if hook.alert else ("",))
    return next((each for each in found if each and each.detail), None)

"""Make a step wait for its trigger: a time, an event, a webhook or a person.

Rules of this file:
- A step that waits for an event has the record `wait/<run>/<step>`, with a position in the event
  log. The controller of triggers searches from there, as it does for every trigger. A webhook for a
  step is an event too (`actors/core/trigger/step_webhooks.py`).
- The search begins at the run's creation, or at the event that started the run. So the step also
  gets an event that came before its needs were met.
- One transaction checks `at(step)`, stores the payload and deletes the wait's record. So a step
  takes one payload at most, and none after its timeout or a cancel. `advance` then continues it.
- Events that the step can't examine or take are skipped with a warning on the step.
- A rerun that reuses the step's dependencies keeps its payload, or repeats its search, unless the
  step waits for something else now.
- A timeout never beats an earlier event. It first pauses the wait's record, and emits an event that
  marks the end of the search. The step times out once the search has got there in vain.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.dag.definition import PipelinePlan
from actors.core.dag.draft import Draft, run_event
from actors.core.dag.missing_values import bounded, filled
from actors.core.dag.reused_steps import earlier_wait
from actors.core.dag.states import first_step
from actors.core.dag.values import Values, iso
from actors.core.records import content
from actors.core.recurrence.times import due_ms, next_ms
from actors.core.spec.problems import Problems, TooManyProblemsError
from actors.core.spec.trigger import TRIGGER
from actors.core.store.txn import Txn, at
from actors.core.store.view import Entry, View
from actors.core.text.written_numbers import encode_written, plain
from actors.errors import Busy, InvalidInput, TooLarge
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import LAST_K, Event, Place, parse_event_id, shown_event
from actors.model.notice import Notice
from actors.model.pipeline import StepSpec
from actors.model.run import Run, Step, Wait
from actors.model.spec import Trigger
from actors.model.trigger import WEBHOOK_EVENT, EventSource, TriggerRecord


def with_start(run: Run, plan: PipelinePlan, revision: int) -> Run:
    """Return a pending run with the position at which its steps begin to search."""
    if run.after is not None or not any(step.trigger for step in plan.spec.steps):
        return run
    if run.cause is not None and run.cause.kind in ("event", "hook"):
        return replace(run, after=parse_event_id(run.cause.id))
    return replace(run, after=(revision, LAST_K))


def begin_wait(draft: Draft, spec: StepSpec, values: Values) -> Step:
    """Return the first record of a gate, or of a step with a trigger.

    Raises TemplateError, InvalidSpec, InvalidInput and Busy.
    """
    now_ms = draft.now_ms
    timeout_ms = now_ms + spec.gate.timeout_ms if spec.gate and spec.gate.timeout_ms else 0
    wait = _wait(draft, spec, _read(plain(filled(spec.trigger, values)))) if spec.trigger else None
    return Step(
        state=first_step("gate", "waiting"),
        since_ms=now_ms,
        started_ms=now_ms,
        reason="gate" if spec.needs_approval else "trigger",
        due_ms=min(filter(None, (timeout_ms, wait.until_ms if wait else 0)), default=0),
        wait=wait,
    )


def _read(written: Any) -> Trigger:
    problems, trigger = Problems(), None
    with suppress(TooManyProblemsError):
        trigger = TRIGGER.read(written, ("trigger",), problems)
    problems.raise_if_any(lambda _: (0, 0))
    assert isinstance(trigger, Trigger), "without a problem there is a trigger"
    return trigger


def _wait(draft: Draft, spec: StepSpec, trigger: Trigger) -> Wait:
    run, now_ms, events, webhook = draft.run, draft.now_ms, trigger.events, trigger.webhook
    if webhook is not None:
        where = (("pipeline", run.pipeline), ("path", webhook.path), *webhook.where)
        events = EventSource((WEBHOOK_EVENT,), where)
    if events is None and not trigger.manual:
        return Wait(until_ms=_time_ms(trigger, run.pipeline, now_ms))
    assert run.after is not None, "the run has noted its start"
    wait = Wait(events=events, path=webhook.path if webhook else "", after=run.after)
    earlier = earlier_wait(draft.view, run, draft.plan.graph.nodes[spec.name], draft.steps)
    if earlier is not None and not earlier.until_ms and encode(earlier.events) == encode(events):
        # A rerun that waits for the same event keeps its payload, or repeats its search.
        wait = earlier
    if wait.payload:
        held = content.hold_again(draft.view, keys.step(draft.run_id, spec.name), wait.payload)
        draft.merge(Txn(held.checks, held.ops))
    elif events is not None:
        if draft.view.count("wait") >= limits.EVENT_WAITS:
            raise Busy(f"{limits.EVENT_WAITS} steps already wait for events (EVENT_WAITS)")
        record = TriggerRecord(
            principal="", created_ms=now_ms, updated_ms=now_ms, events=events, after=wait.after
        )
        draft.take(keys.wait(draft.run_id, spec.name), record)
    return wait


def _time_ms(trigger: Trigger, name: str, now_ms: int) -> int:
    if trigger.recurrence is None:
        return max(trigger.at_ms or now_ms + (trigger.delay_ms or 0), now_ms)
    if (nominal_ms := next_ms(trigger.recurrence, name, now_ms)) is None:
        raise InvalidInput("the cron expression has no next time")
    return due_ms(trigger.recurrence, name, nominal_ms)


def is_over(spec: StepSpec, step: Step, now_ms: int) -> bool:
    """Return whether a waiting step has its payload or its time, or may work after its timeout."""
    if step.state != "waiting" or step.wait is None:
        return False
    works_anyway = spec.has_work and spec.gate is not None and spec.gate.on_timeout == "approve"
    is_due = 0 < step.due_ms <= now_ms and (step.due_ms == step.wait.until_ms or works_anyway)
    return is_due or bool(step.wait.payload)


def delays_timeout(draft: Draft, name: str, step: Step) -> bool:
    """Return whether a step's timeout must wait for its search, and set that search's end."""
    key = keys.wait(draft.run_id, name)
    if not 0 < step.due_ms <= draft.now_ms or (entry := draft.view.get(key)) is None:
        return False
    if not entry.record.paused:
        draft.rest_on(name)
        paused = encode(replace(entry.record, paused=True))
        ops = ((key, paused), (keys.step(draft.run_id, name), encode(step)))
        end = replace(run_event("", draft.run_id, draft.run, step=name), type="jobd:step:overdue")
        draft.merge(Txn((at(key, entry.revision),), ops, (end,)))
    return True


def end_search(view: View, key: str, searched: Place, now_ms: int) -> Txn | None:
    """Return the transaction that lets a step time out, if its search has reached the end."""
    entry, step_key, step = _records(view, key)
    if not entry.record.paused or searched[0] < step.revision:
        return None
    checks = (at(key, entry.revision), at(step_key, step.revision))
    return Txn(
        checks, ((key, None), (step_key, encode(step.record))), now_ms=now_ms
    )  # wakes the run


def with_payload(view: View, key: str, step: Step, name: str, value: Any) -> tuple[Step, Txn]:
    """Return a step with its payload, and what stores that. Raises TooLarge and Busy."""
    assert step.wait is not None, "the step has a trigger"
    data = encode_written(value)
    digest, held = content.hold(view, key, f"the {name}", data, is_under_way=True)
    wait = replace(step.wait, payload=digest, payload_name=name)
    return replace(step, wait=wait), Txn(held.checks, held.ops)


def take_event(view: View, key: str, matched: list[Event], now_ms: int) -> Txn | None:
    """Return the transaction that gives a step the first event, or None without space."""
    entry, step_key, step = _records(view, key)
    if (event := next((each for each in matched if each.place > entry.record.after), None)) is None:
        return None
    is_webhook = step.record.wait is not None and step.record.wait.path
    name, value = ("webhook", event.data) if is_webhook else ("event", shown_event(event))
    try:
        taken, held = with_payload(view, step_key, step.record, name, value)
    except Busy:
        return None
    except TooLarge as error:
        warning = Notice("missed_event", f"it skipped {event.id}: {error.message}")
        return _skip(view, key, event.place, warning, now_ms)
    checks = (at(key, entry.revision), at(step_key, step.revision), *held.checks)
    return Txn(checks, (*held.ops, (step_key, encode(taken)), (key, None)), now_ms=now_ms)


def skip_lost_events(view: View, key: str, floor: Place, now_ms: int) -> Txn | None:
    """Return the transaction that skips the events that no node has any more."""
    entry = view.get(key) if keys.is_under(key, keys.WAITS) else None
    if entry is None or floor <= entry.record.after:
        return None
    warning = Notice(
        "missed_event",
        "some events since the run's start are no longer kept, so the step may have missed its own",
        "if so, send it again, or continue with `jobctl runs approve RUN STEP`",
    )
    return _skip(view, key, floor, warning, now_ms)


def _skip(view: View, key: str, upto: Place, warning: Notice, now_ms: int) -> Txn:
    entry, step_key, step = _records(view, key)
    warned = replace(step.record, warnings=bounded((warning, *step.record.warnings)))
    moved = replace(entry.record, after=upto, paused=False)  # the step's revision was the end
    ops = ((key, encode(moved)), (step_key, encode(warned)))
    return Txn((at(key, entry.revision), at(step_key, step.revision)), ops, now_ms=now_ms)


def _records(view: View, key: str) -> tuple[Entry[TriggerRecord], str, Entry[Step]]:
    run_id, name, _ = keys.step_parts(key)
    record, step = view.get(keys.wait(run_id, name)), view.get(keys.step(run_id, name))
    assert record is not None and step is not None, "a wait's record exists while its step waits"
    return record, keys.step(run_id, name), step


def awaited(wait: Wait, *, with_filter: bool) -> str:
    """Name what a step waits for, such as `event order:paid`, or return "" for a person."""
    if wait.events is None:
        return f"time {iso(wait.until_ms)}" if wait.until_ms else ""
    what = f"webhook {wait.path}" if wait.path else f"event {' or '.join(wait.events.types)}"
    where = wait.events.where[2 if wait.path else 0 :] if with_filter else ()
    values = ", ".join(f"{path} = {msgspec.json.encode(value).decode()}" for path, value in where)
    return f"{what} with {values}" if values else what

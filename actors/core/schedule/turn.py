"""Build one transaction of a schedule: its record, its events, and the job or run to start."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors import limits
from actors.core.dag.definition import current_plan
from actors.core.job import job_span
from actors.core.recurrence.times import next_ms
from actors.core.schedule.moment import fire_id, fire_name, rfc3339
from actors.core.schedule.overlap import WAITING_FOR_NODE, overlap_reason
from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import Entry, View
from actors.core.trigger.start import Adaptation, Refused, end, is_open, start, unchanged
from actors.errors import Busy
from actors.model import keys
from actors.model.cause import Cause, CauseKind
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.pipeline import scheduled_inputs
from actors.model.schedule import Fire, Schedule

_NO_END: Final = 2**62
_TRACKED: Final = 64  # of what was started by hand beside the schedule's own


def fires_left(schedule: Schedule) -> int:
    """Return how many more runs a schedule may start, apart from those that are queued."""
    return (schedule.recurrence.max_fires or _NO_END) - schedule.fires - len(schedule.queued)


class Turn:
    """A transaction that checks at(schedule). If two nodes decide alike, only one commits."""

    def __init__(self, view: View, name: str, entry: Entry[Schedule], now_ms: int) -> None:
        self._view = view
        self._now_ms = now_ms
        self._name = name
        self._checks: list[Check] = [at(keys.schedule(name), entry.revision)]
        self._ops: list[Op] = []
        self._events: list[EventDraft] = []
        self._missing = False  # the last event tells of missed fires, of which more may follow
        self.schedule = entry.record
        self.running = tuple(
            each for each in self.schedule.running if is_open(view, self.schedule.target, each)
        )

    def change(self, **changes: Any) -> None:
        """Change fields of the record."""
        self.schedule = msgspec.structs.replace(self.schedule, **changes)

    def start(
        self,
        nominal_ms: int,
        *,
        due_ms: int,
        reason: str,
        kind: CauseKind = "schedule",
        of: str = "",
        new_id: str = "",
        given_input: Any = None,
        principal: str = "",
        cause: Cause | None = None,
        trace: str = "",
        override: Adaptation = unchanged,
    ) -> str | Refused:
        """Start the target for a nominal time, and return the id of the job or run.

        `of` is the id of the backfill, if there is one. `new_id` overrides the derived id, and
        `cause` replaces the schedule as the cause.
        """
        schedule, name = self.schedule, self._name
        of = of or f"{name}\0{schedule.created_ms}"
        new_id = new_id or fire_id(self._view, of, nominal_ms, self._now_ms)
        if self._view.get(keys.job(new_id)) or self._view.get(keys.run(new_id)):
            return Refused("duplicate", "it has already run, while the clock was ahead")
        try:
            txn = start(
                self._view,
                schedule.target,
                new_id=new_id,
                cause=cause or Cause(kind, fire_name(name, nominal_ms)),
                given_input=self._input(given_input),
                now_ms=self._now_ms,
                principal=principal or schedule.principal,
                trace=trace,
                override=override,
            )
        except Busy as error:
            return Refused("busy", error.message)
        if isinstance(txn, Refused):
            return txn
        self._merge(txn)
        late_ms = self._now_ms - due_ms
        self._note(
            Fire(nominal_ms, self._now_ms, "fired", reason, started=new_id),
            started=f"{'run' if schedule.target.kind == 'pipeline' else 'job'}/{new_id}",
            late_ms=late_ms,
            trace=job_span(new_id, trace).traceparent,
        )
        return new_id

    def _input(self, given: Any) -> Any:
        """Return a request's input together with the inputs of a pipeline's schedule."""
        target = self.schedule.target
        plan = current_plan(self._view, target.name) if target.kind == "pipeline" else None
        if plan is None or not isinstance(given, dict | None):
            return given
        return scheduled_inputs(plan.spec.schedule) | (given or {})

    def track(self, started: str) -> None:
        """Count a job or run as running, for the overlap policy."""
        self.running = (*self.running, started)[-_TRACKED:]

    def cancel_running(self) -> None:
        """Request the stop of the jobs or runs that are still open (`cancel_previous`)."""
        for each in self.running:
            txn = end(self._view, self.schedule.target, each, self._now_ms)
            if txn is not None:
                self._merge(txn)
        self.running = ()

    def miss(
        self, nominal_ms: int, reason: str, *, until_ms: int = 0, count: int = 1, detail: str = ""
    ) -> None:
        """Record a missed run, or several consecutive ones."""
        if self._missing and self.schedule.recent[-1].reason == reason and until_ms == 0:
            self._extend(nominal_ms)
            return
        fire = Fire(nominal_ms, self._now_ms, "missed", reason, count, until_ms, "", detail)
        self.change(missed=self.schedule.missed + count)
        self._note(fire, count=count, until=rfc3339(until_ms or nominal_ms), detail=detail)
        self._missing = True

    def skip(self, nominal_ms: int, of_queue: str = "") -> None:
        """Record a run that the overlap policy skips. An absent node explains a full queue, too."""
        reason = overlap_reason(self._view, self.running, self._now_ms)
        if of_queue and not reason.startswith(WAITING_FOR_NODE):
            reason = of_queue
        by = self.running[-1] if self.running else ""
        self.change(skipped=self.schedule.skipped + 1)
        fire = Fire(nominal_ms, self._now_ms, "skipped_overlap", reason, detail=by)
        self._note(fire, running=by)

    def _extend(self, nominal_ms: int) -> None:
        """Add a missed run to the previous one, so that both share a record and an event."""
        last = self.schedule.recent[-1]
        fire = msgspec.structs.replace(last, count=last.count + 1, until_ms=nominal_ms)
        self.change(missed=self.schedule.missed + 1, recent=(*self.schedule.recent[:-1], fire))
        event = self._events.pop()
        more = event.data | {"count": fire.count, "until": rfc3339(nominal_ms)}
        self._events.append(msgspec.structs.replace(event, data=more))

    def _note(self, fire: Fire, *, trace: str = "", **data: Any) -> None:
        self.change(recent=(*self.schedule.recent, fire)[-limits.SCHEDULE_RECENT :])
        self._missing = False
        about = {"schedule": self._name, "nominal": rfc3339(fire.nominal_ms), "reason": fire.reason}
        self._events.append(
            EventDraft(
                f"jobd:schedule:{fire.outcome}", keys.schedule(self._name), about | data, trace
            )
        )

    def _merge(self, txn: Txn) -> None:
        self._checks += [check for check in txn.checks if check not in self._checks]
        self._ops += txn.ops
        self._events += txn.events

    def move_cursor(self, cursor_ms: int, known_ms: int | None = None) -> None:
        """Mark all times up to the cursor as decided, and find the next one unless it is given."""
        schedule = self.schedule
        if fires_left(schedule) <= 0:
            ahead_ms = 0
        else:
            ahead_ms = known_ms or next_ms(schedule.recurrence, self._name, cursor_ms) or 0
        self.change(cursor_ms=cursor_ms, next_ms=ahead_ms)

    def txn(self) -> Txn:
        """Return the transaction."""
        self.change(running=self.running)
        record = (keys.schedule(self._name), encode(self.schedule))
        return Txn(
            tuple(self._checks), (*self._ops, record), tuple(self._events), now_ms=self._now_ms
        )

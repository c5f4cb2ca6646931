"""Build the transaction that advances a run, and track the state that it will produce.

Transactions are bounded in size. The next transaction picks up any work that does not fit.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from msgspec.structs import replace

from actors import limits
from actors.core.dag.definition import PipelinePlan
from actors.core.dag.standing import Census, Standing
from actors.core.dag.values import Values
from actors.core.job.output import is_withheld
from actors.core.job.spans import run_span
from actors.core.spec.effort import Effort
from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.pipeline import StepSpec
from actors.model.run import STEP_TERMINAL, Run, Step

_NO_BOUND: Final = 2**62
_OWN: Final = 2  # ops of a run that begins: its record, its place under a limit
_MANY: Final = 64  # ops, such as references to files; fewer always fit beside ADVANCE_OPS
_WORDS = {"succeeded": "completed", "running": "started"}


class FullError(Exception):
    """The job or sub-run doesn't fit into this transaction, and has to start in the next one."""


class Draft:
    """Collects checks, ops and events. `steps` and `census` already include their effect."""

    def __init__(
        self,
        view: View,
        run_id: str,
        plan: PipelinePlan,
        standing: Standing,
        *,
        now_ms: int,
        new_id: Callable[[], str],
    ) -> None:
        entry = view.get(keys.run(run_id))
        assert entry is not None, "the caller has seen the run in this view"
        self.view = view
        self.run_id = run_id
        self.run = entry.record
        self.plan = plan
        self.now_ms = now_ms
        self.new_id = new_id
        self.steps: dict[str, Step] = dict(standing.steps)
        self._standing = standing
        self._members: dict[str, Census] = {}
        self._revision = entry.revision
        self._checks: dict[Check, None] = {}
        self._ops: dict[str, bytes | None] = {}
        self._events: list[EventDraft] = []
        self._bytes = 0
        self._checked = 0

    @property
    def is_full(self) -> bool:
        """Whether the remaining work must wait for the next transaction."""
        return (
            len(self._ops) >= limits.ADVANCE_OPS
            or self._bytes >= limits.ADVANCE_BYTES
            or self._checked >= limits.ADVANCE_STEPS
        )

    @contextmanager
    def checking(self) -> Iterator[None]:
        """Count the effort of the validations inside the block toward `ADVANCE_STEPS`."""
        with Effort(_NO_BOUND) as own:
            try:
                yield
            finally:
                self._checked += own.most - own.left

    @property
    def is_empty(self) -> bool:
        """Whether nothing was decided."""
        return not self._ops

    def census(self, name: str) -> Census:
        """Return the draft's own census of a mapped step's members."""
        if name not in self._members:
            known = self._standing.members.get(name)
            self._members[name] = known.copy() if known is not None else Census()
        return self._members[name]

    def values(self, state: str = "", user: StepSpec | None = None) -> Values:
        """Return the current values of the run's names. `state` is the run's outcome so far."""
        return Values(self.view, self.run_id, self.run, self.plan, self.steps, state, user)

    def has_ended(self, name: str) -> bool:
        """Return whether a step has ended."""
        step = self.steps.get(name)
        return step is not None and step.state in STEP_TERMINAL

    # -- what is decided

    def rest_on(self, name: str, index: int | None = None) -> None:
        """Add a check that a step or member is unchanged from the standing, or still absent."""
        self._checks[self._standing.check(keys.step(self.run_id, name, index))] = None

    def put_step(self, name: str, step: Step, index: int | None = None) -> None:
        """Write the record of a step or member, with a check of its previous revision."""
        self.rest_on(name, index)
        self._add(keys.step(self.run_id, name, index), encode(step))
        if index is None:
            if (
                step.wait
                and step.state != "waiting"
                and self.view.get(keys.wait(self.run_id, name))
            ):
                self.delete(keys.wait(self.run_id, name))
            self.steps[name] = step
        else:
            census = self.census(name)
            census.take(index, census.open.get(index), step)
        self._events.append(self._step_event(name, step, index))
        if step.state == "succeeded" and not self.run.withheld and self._is_withheld(step):
            self.put_run(replace(self.run, withheld=True))

    def put_run(self, run: Run, word: str = "") -> None:
        """Write the run's record, and emit an event if `word` names one."""
        self.run = run
        self._add(keys.run(self.run_id), encode(run))
        if word:
            more = {"reason": run.reason} if run.reason else {}
            self._events.append(run_event(word, self.run_id, run, **more))

    def merge(self, txn: Txn) -> None:
        """Add the checks, ops and events of another transaction to this one."""
        self._checks.update(dict.fromkeys(txn.checks))
        for key, value in txn.ops:
            self._add(key, value)
        self._events.extend(txn.events)

    def begin(self, txn: Txn) -> None:
        """Add the start of a job or sub-run. Raises FullError if it doesn't fit."""
        size = sum([len(key) + len(value or b"") for key, value in txn.ops])
        has_too_many = len(txn.ops) > _MANY and len(self._ops) + len(txn.ops) > limits.ADVANCE_OPS
        if len(self._ops) > _OWN and (self._bytes + size > limits.ADVANCE_BYTES or has_too_many):
            raise FullError
        if any(value is None and key in self._ops for key, value in txn.ops):
            raise FullError  # two cache hits would displace the same record, and exceed RESULTS
        jobs = (op for op in txn.ops if keys.kind(op[0]) == "job")
        if any(self._ops.get(key, value) != value for key, value in jobs):
            raise FullError  # two steps would overwrite each other in an ancestor's `child_inputs`
        self.merge(txn)

    def take(self, key: str, record: object) -> None:
        """Write a key, with a check that it is absent."""
        self._checks[absent(key)] = None
        self._add(key, encode(record))

    def delete(self, key: str) -> None:
        """Delete a key."""
        self._add(key, None)

    def txn(self) -> Txn:
        """Return the transaction. It checks the run's revision, so a concurrent stop wins."""
        checks = (at(keys.run(self.run_id), self._revision), *self._checks)
        ops: tuple[Op, ...] = tuple(self._ops.items())
        return Txn(tuple(checks), ops, tuple(self._events), self.now_ms)

    def _add(self, key: str, value: bytes | None) -> None:
        self._ops[key] = value
        self._bytes += len(key) + len(value or b"")

    def _is_withheld(self, step: Step) -> bool:
        if step.job:
            return is_withheld(self.view, step.job)
        source = step.run or step.reused  # a reused map has its members in that run
        entry = self.view.get(keys.run(source)) if source else None
        return entry is not None and entry.record.withheld

    def _step_event(self, name: str, step: Step, index: int | None) -> EventDraft:
        data: dict[str, Any] = {"run": self.run_id, "pipeline": self.run.pipeline, "step": name}
        if index is not None:
            data["index"] = index
        about = {"job": step.job, "child": step.run, "reason": step.reason, "reused": step.reused}
        data |= {key: value for key, value in about.items() if value}
        is_retrying = step.state == "running" and step.due_ms
        word = "retrying" if is_retrying else _WORDS.get(step.state, step.state)
        trace = run_span(self.run_id, self.run.trace).traceparent
        return EventDraft(f"jobd:step:{word}", keys.run(self.run_id), data, trace, self.run.cause)


def run_event(word: str, run_id: str, run: Run, **data: object) -> EventDraft:
    """Return an event about `run/<id>`. It carries the run's cause, to continue the chain."""
    return EventDraft(
        f"jobd:pipeline:{word}",
        keys.run(run_id),
        {"run": run_id, "pipeline": run.pipeline, "state": run.state, **data},
        run_span(run_id, run.trace).traceparent,
        run.cause,
    )

"""Resolve the names in a run's templates and conditions.

Rules of this file:
- Only finished steps have outputs, and outputs never change. So a name has the same value on every
  node and at any time.
- The output of a step that did not succeed is null, so conditions and `finally` can refer to it.
- A path that is missing from an existing output is an error in a template, and null in `if`.
- Lists and text have a `length`.
- Numbers remember how they were written, so a value must be made `plain` before it is stored.
"""

from __future__ import annotations

from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Final

import msgspec

from actors.core.dag.carried import written_inputs, written_outputs
from actors.core.dag.definition import PipelinePlan, plan_of
from actors.core.dag.path import Path, text_of_path
from actors.core.dag.template import Ref, TemplateError, fill
from actors.core.job.origin.run_date import date_of
from actors.core.job.output import output_of, value_of_output
from actors.core.records.content import value_of
from actors.core.spec.ignored_codes import ignored_codes
from actors.core.store.view import View
from actors.core.text.written_numbers import decode_written
from actors.errors import TooLarge
from actors.model import keys
from actors.model.json_path import MISSING, follow
from actors.model.pipeline import StepSpec
from actors.model.run import Run, Step, Wait

_NO_ITEM: Final[Any] = object()


def iso(ms: int) -> str:
    """Return a time in RFC 3339, UTC."""
    return datetime.fromtimestamp(ms / 1000, UTC).isoformat(timespec="milliseconds")


def _at(value: Any, path: Path) -> Any:
    """Return the value at a path, or MISSING. Lists and text also have a `length`."""
    if path[-1:] == ("length",) and isinstance(sized := follow(value, path[:-1]), list | str):
        return len(sized)
    return follow(value, path)


class Values:
    """Resolves names for one run in one view, and caches the outputs that it reads."""

    def __init__(
        self,
        view: View,
        run_id: str,
        run: Run,
        plan: PipelinePlan,
        steps: dict[str, Step],
        state: str = "",
        user: StepSpec | None = None,
    ) -> None:
        """`steps` may include uncommitted decisions. `state` is the run's outcome so far.

        `user` is the step that gets the values, if there is one.
        """
        self.ignored = {*plan.spec.ignore, *ignored_codes(user and user.job)}
        self._view = view
        self._run_id = run_id
        self._run = run
        self._plan = plan
        self._steps = steps
        self._state = state or run.state
        self._outputs: dict[str, Any] = {}
        self.item: Any = _NO_ITEM
        self.index = -1
        self.gaps: dict[Ref, str] = {}  # the names that were null within longer text, and that text

    @cached_property
    def _inputs(self) -> Any:
        return written_inputs(self._view, self._run)

    def fill(self, value: Any) -> Any:
        """Fill in the templates of a JSON value, and record their gaps. Raises TemplateError."""
        return fill(value, self.resolve, self.gaps)

    def select_item(self, items: list[Any], index: int) -> None:
        """Continue with an item of a map, which has gaps of its own."""
        self.item, self.index, self.gaps = items[index], index, {}

    def why_missing(self, ref: Ref) -> str:
        """Return why a name has no value, or "" if it has a value, which may be null."""
        if ref.root == "inputs":
            found = _at(self._inputs, ref.path)
            return "it wasn't given and has no default" if found is MISSING else ""
        if ref.part != "output":
            return ""
        step = self._steps.get(ref.name)
        if step is not None and step.state in ("skipped", "omitted", "cancelled"):
            return f"{ref.name} was {step.state}"
        if step is None or step.state != "succeeded":
            return f"{ref.name} didn't succeed"
        try:
            self.part_of(ref.name, ref.path)
        except TemplateError as error:
            return str(error)
        return ""

    def is_lost_to_failure(self, ref: Ref) -> bool:
        """Return whether a name is an output of a failed step, or of a step omitted after one."""
        step = self._steps.get(ref.name) if ref.part == "output" else None
        if step is None or step.state not in ("failed", "omitted"):
            return False
        return any(each.state == "failed" for each in self._steps.values())

    def was_left_out(self, name: str) -> bool:
        """Return whether a step was skipped, or omitted although no step has failed."""
        state = self._steps[name].state if name in self._steps else ""
        is_lost = self.is_lost_to_failure(Ref("steps", name, "output"))
        return state in ("skipped", "omitted") and not is_lost

    def resolve(self, ref: Ref) -> Any:
        """Return the value of a reference in a template. Raises TemplateError."""
        match ref.root:
            case "inputs":
                found = _at(self._inputs, ref.path)
                return None if found is MISSING else found
            case "run":
                return self._of_run(ref.part)
            case "map":
                return self.index
            case "item":
                found = _at(self.item, ref.path)
                if found is MISSING:
                    raise TemplateError(f"item {self.index} has no {text_of_path(ref.path)}")
                return found
        return self._of_step(ref)

    def _of_run(self, part: str) -> Any:
        match part:
            case "pipeline":
                return self._run.pipeline
            case "state":
                return self._state
            case "date":
                return date_of(self._view, self._run)
            case "created_at":
                return iso(self._run.created_ms)
        return self._run_id

    def _of_step(self, ref: Ref) -> Any:
        step = self._steps.get(ref.name)
        match ref.part:
            case "state":
                return step.state if step is not None else None
            case "job":
                return step.job or None if step is not None else None
            case "run":
                return step.run or None if step is not None else None
        return self.part_of(ref.name, ref.path)

    def part_of(self, name: str, path: Path) -> Any:
        """Return the value at a path in a step's output. Raises TemplateError."""
        step = self._steps.get(name)
        if step is None or step.state != "succeeded":
            return None
        if name not in self._outputs:
            self._outputs[name] = self._read(name, step)
        found = _at(self._outputs[name], path)
        if found is MISSING:
            what = "nothing" if self._outputs[name] is None else f"no {text_of_path(path)}"
            raise TemplateError(f"the output of {name} has {what}")
        return found

    def _read(self, name: str, step: Step) -> Any:
        if step.members >= 0:
            return [self._of_member(name, step, index) for index in range(step.members)]
        if step.run:
            child = self._view.get(keys.run(step.run))
            return written_outputs(self._view, child.record) if child is not None else None
        if step.wait and step.reason == "trigger":
            return self._payload(step.wait)
        if not step.job:  # a gate; null is nobody: its time was over
            return {"approved_by": step.by or None, "comment": step.detail}
        return self._of_job(name, step.job)

    def _payload(self, wait: Wait) -> Any:
        if wait.payload:
            return value_of(self._view, wait.payload, decode_written)
        return {"time": iso(wait.until_ms)}

    def _of_member(self, name: str, step: Step, index: int) -> Any:
        """Return the output of one item, or null if the item didn't succeed.

        The member's record may still say `running`, because this transaction may be the one that
        finishes it. So the state isn't checked: work that didn't succeed has no output anyway.
        """
        entry = self._view.get(keys.step(step.reused or self._run_id, name, index))
        return self._read(name, entry.record) if entry is not None else None

    def _of_job(self, name: str, job_id: str) -> Any:
        entry = self._view.get(keys.job(job_id))
        tasks = entry.record.tasks if entry is not None else 1
        try:
            outputs = [
                value_of_output(self._view, job_id, task, decode_written) for task in range(tasks)
            ]
        except TooLarge as error:
            raise TemplateError(f"the output of {name} {error.message}") from None
        except (msgspec.DecodeError, RecursionError) as error:  # JSON has no bounds, values have
            raise TemplateError(f"the output of {name} can't be read: {error}") from None
        return outputs if tasks > 1 else outputs[0]

    def wrote_no_output(self, name: str) -> bool:
        """Return whether a step succeeded, but none of its jobs or sub-runs has an output."""
        step = self._steps.get(name)
        if step is None or step.state != "succeeded" or not step.members:
            return False
        place = step.reused or self._run_id
        members = (self._view.get(keys.step(place, name, index)) for index in range(step.members))
        works = (entry.record for entry in members if entry) if step.members > 0 else (step,)
        return all(map(self._lacks_output, works))

    def _lacks_output(self, step: Step) -> bool:
        if step.run and (child := self._view.get(keys.run(step.run))):
            plan = plan_of(self._view, child.record.definition)
            return plan is not None and not plan.spec.outputs
        job = self._view.get(keys.job(step.job)) if step.job else None
        return job is not None and not any(
            output_of(self._view, step.job, task) for task in range(job.record.tasks)
        )

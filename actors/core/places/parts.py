"""Read the jobs and the steps of a stored definition, as far as they decide where it runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from msgspec.structs import asdict

from actors.core.dag.definition import plan_of
from actors.core.job.deployed import find_function
from actors.core.job.usual_node.nodes import misfit_of
from actors.core.spec.ignored_codes import ignored_codes
from actors.core.spec.job import readable_part
from actors.core.spec.machine_signs import is_unplaced, is_unplaced_step, sign_in, sign_of
from actors.core.spec.problems import TooManyProblemsError
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model import keys
from actors.model.hook import HookRecord
from actors.model.pipeline import Pipeline, StepSpec
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.trigger import TriggerRecord
from actors.model.usual_node import CONSUMER_SCHEMA, SAVING_SCHEMA


class Part(NamedTuple):
    """A definition's job, or one of its steps. Only a part that `may_stay` has a usual node."""

    work: JobSpec | StepSpec
    may_stay: bool = False
    sign: str = ""
    is_command: bool = False  # so it stays on its definition's usual node even without a sign

    @property
    def stays(self) -> bool:
        """Whether a usual node applies to the part, if its definition has one."""
        return bool(self.sign) or self.is_command

    @property
    def placement(self) -> dict[str, Any]:
        """The settings of the part's `placement`. Those of a step may be templates."""
        work = self.work
        given = asdict(work.placement) if isinstance(work, JobSpec) else work.job.get("placement")
        return (
            {key: each for key, each in given.items() if each} if isinstance(given, Mapping) else {}
        )

    def ignores(self, code: str) -> bool:
        """Return whether the part's `ignore` has a code."""
        work = self.work
        return code in (work.ignore if isinstance(work, JobSpec) else ignored_codes(work.job))

    def fits(self, view: View, node: str) -> bool:
        """Return whether a node could run the part while idle, as far as that is known yet."""
        with suppress(TooManyProblemsError):  # nearly everything is a template
            spec = self.work if isinstance(self.work, JobSpec) else readable_part(self.work.job)
            return not misfit_of(view, node, spec)
        return True


def parts_of(view: View, subject: str) -> Iterator[Part]:
    """Yield the job of a stored definition, or each of its steps that has work."""
    entry, has_commands = view.get(subject), level_of(view) >= SAVING_SCHEMA
    record = entry.record if entry else None
    if isinstance(record, Pipeline) and (plan := plan_of(view, record.definition)):
        for step in plan.spec.steps:
            if is_unplaced_step(step):
                is_command = has_commands and step.job["type"] == "command"
                yield Part(step, True, sign_in(step.job), is_command)
            elif step.has_work:
                yield Part(step)
    if not isinstance(record, Schedule | TriggerRecord | HookRecord):
        return
    if record.target is None or record.target.kind != "job":
        return
    template = view.get(keys.template(record.target.name))
    if template is None:
        return
    spec = _with_function(view, template.record)
    is_consumer = isinstance(record, TriggerRecord) and record.stream is not None
    if not is_unplaced(spec) or (is_consumer and level_of(view) < CONSUMER_SCHEMA):
        yield Part(spec)
        return
    is_server = isinstance(record, TriggerRecord) and record.serve is not None
    is_command = has_commands and spec.type == "command" and not is_consumer
    yield Part(spec, True, sign_of(spec, is_server=is_server), is_command)


def sign_of_definition(view: View, subject: str) -> str:
    """Return the first path or address that ties a stored definition to its machine, or ""."""
    return next((part.sign for part in parts_of(view, subject) if part.sign), "")


def fits_on(view: View, subject: str, node: str) -> bool:
    """Return whether a node could run any part that would stay on it."""
    return any(part.stays and part.fits(view, node) for part in parts_of(view, subject))


def _with_function(view: View, template: JobSpec) -> JobSpec:
    """A call by name gets its variables and its placement from the app's current version."""
    if template.app_call is not None:
        with suppress(JobdError):  # the function is gone, which its jobs will report
            return find_function(view, template.app_call).template
    return template

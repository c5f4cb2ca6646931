"""A part of saved work, with the facts that decide where it runs."""

from __future__ import annotations

import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from msgspec.structs import asdict

from actors.core.job.usual_node.nodes import misfit_of
from actors.core.spec.job import readable_part
from actors.core.spec.machine_signs import as_written, is_enclosed, sign_in
from actors.core.spec.problems import TooManyProblemsError
from actors.core.store.view import View
from actors.model.pipeline import StepSpec
from actors.model.spec import JobSpec


@dataclass
class Part:
    """A definition's job, a step, a function of an app, or a job that one of these submits.

    A definition's job has no `name`. A map, a fan-out and the work of an app are `is_many`.
    """

    work: JobSpec | StepSpec
    name: str = ""
    is_step: bool = False
    is_many: bool = False
    is_consumer: bool = False
    is_server: bool = False
    script_sign: str = ""

    @property
    def mark(self) -> int:
        """The part's entry in `SavedPlace`, for which names would be too large."""
        return zlib.crc32(self.name.encode())

    @cached_property
    def _written(self) -> dict[str, Any]:
        return as_written(self.work) if isinstance(self.work, JobSpec) else self.work.job

    @property
    def type(self) -> str:
        """The job type, or "" for a step that is a pipeline."""
        return str(self._written.get("type", ""))

    @cached_property
    def sign(self) -> str:
        """The first path or address of its machine that the part names, or ""."""
        if not self.type:
            return ""
        is_server = self.is_server or (isinstance(self.work, JobSpec) and bool(self.work.server))
        return sign_in(self._written, is_server=is_server) or self.script_sign

    @property
    def sees_machine(self) -> bool:
        """Whether the part could do something else on another node."""
        return bool(self.type) and (not is_enclosed(self._written) or bool(self.sign))

    @property
    def is_special(self) -> bool:
        """Whether the part is a step or a function that needs special hardware."""
        return bool(self.name and self.spec and (self.spec.gpu or self.spec.devices))

    @cached_property
    def spec(self) -> JobSpec | None:
        """What the part needs, or None for a step that is a pipeline, or nearly all a template."""
        if isinstance(self.work, JobSpec):
            return self.work
        if self.work.pipeline:
            return None
        try:
            return readable_part(self.work.job)
        except TooManyProblemsError:
            return None

    @property
    def placement(self) -> dict[str, Any]:
        """The settings of the part's `placement`. Those of a step may be templates."""
        work = self.work
        given = asdict(work.placement) if isinstance(work, JobSpec) else work.job.get("placement")
        if not isinstance(given, Mapping):
            return {"template": given} if given else {}
        return {key: setting for key, setting in given.items() if setting}

    def fits(self, view: View, node: str) -> bool:
        """Return whether a node could run the part while idle, as far as that is known yet."""
        return self.spec is None or not misfit_of(view, node, self.spec)


def function_part(function: str, queue: str, spec: JobSpec) -> Part:
    """Return a function of an app as a part. Each of its queues may need other resources."""
    return Part(spec, f"{function} on {queue}" if queue else function, is_many=True)

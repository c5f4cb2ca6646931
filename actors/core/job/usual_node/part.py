"""Decide whether a part of saved work stays on its usual node, for schedulers and users alike."""

from __future__ import annotations

import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from msgspec.structs import asdict

from actors.core.cluster.adoption import is_member
from actors.core.job.usual_node.nodes import misfit_of
from actors.core.python.function_name import function_of
from actors.core.spec.ignored_codes import ignored_codes
from actors.core.spec.job import readable_part
from actors.core.spec.machine_signs import sign_in, sign_of
from actors.core.spec.problems import TooManyProblemsError
from actors.core.store.view import View
from actors.model.pipeline import StepSpec
from actors.model.spec import JobSpec
from actors.model.usual_node import UsualNode


@dataclass
class Part:
    """A definition's job, a step, a function of an app, or a job that one of these submits.

    A definition's job has no `name`. Only a part without a placement `may_stay`. The items of a map
    count as a fan-out.
    """

    work: JobSpec | StepSpec
    name: str = ""
    may_stay: bool = True
    is_step: bool = False
    is_fan_out: bool = False
    is_consumer: bool = False
    is_server: bool = False

    @property
    def mark(self) -> int:
        """The part's entry in `UsualNode.fitted`, for which names would be too large."""
        return zlib.crc32(self.name.encode())

    @cached_property
    def sign(self) -> str:
        """The first path or address of its machine that a part without a placement names, or ""."""
        if not self.may_stay:
            return ""
        if isinstance(self.work, JobSpec):
            return sign_of(self.work, is_server=self.is_server)
        return sign_in(self.work.job)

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
            return {}
        return {key: setting for key, setting in given.items() if setting}

    def ignores(self, code: str) -> bool:
        """Return whether the part's `ignore` has a code."""
        work = self.work
        return code in (work.ignore if isinstance(work, JobSpec) else ignored_codes(work.job))

    def fits(self, view: View, node: str) -> bool:
        """Return whether a node could run the part while idle, as far as that is known yet."""
        return self.spec is None or not misfit_of(view, node, self.spec)


def stays(view: View, usual: UsualNode, part: Part) -> bool:
    """Return whether a part leaves the usual node only with an alert.

    A part with a sign counts even before there is such a node, since its success chooses one.
    """
    if not is_covered(usual, part):
        return False
    if usual.node and (part.mark in usual.fitted or part.mark in usual.children):
        return True
    if usual.holds_all:
        return (is_member(view, usual.node) and part.fits(view, usual.node)) or bool(part.sign)
    if part.sign:
        return True
    # A single command got its usual node only because it fitted there.
    return bool(usual.node) and (not part.is_step or part.fits(view, usual.node))


def is_covered(usual: UsualNode, part: Part) -> bool:
    """Return whether a usual node is meant for a part, which may not fit there."""
    if not part.may_stay:
        return False
    if usual.holds_all:
        return True
    return not part.is_fan_out and (is_command(part) or bool(part.sign))


def is_command(part: Part) -> bool:
    """Return whether a part without a sign shares a usual node that doesn't hold all work."""
    if not part.may_stay or part.is_fan_out or part.is_consumer:
        return False
    job_type = part.work.type if isinstance(part.work, JobSpec) else part.work.job["type"]
    return job_type == "command"


def function_part(function: str, queue: str, spec: JobSpec, *, may_stay: bool = True) -> Part:
    """Return a function of an app as a part. Each of its queues may need other resources."""
    return Part(spec, f"{function} on {queue}" if queue else function, may_stay)


def child_part(spec: JobSpec) -> Part:
    """Return a child job as a part. Only a run shows which children a definition has."""
    return Part(spec, f"child {function_of(spec) or spec.name}")

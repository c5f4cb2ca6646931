"""Validate the contents of a version, and list the checks that it needs."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import chain, islice
from typing import Any, Final, NamedTuple

import msgspec

from actors.core.dag.carried import not_carried
from actors.core.job.apps.deployed import read_spec, written_spec
from actors.core.job.usual_node.part import Part
from actors.core.places.parts import function_parts
from actors.core.python.app_check import OF_IMPORT, constructed_class
from actors.core.spec.ignored_codes import refuse_certain
from actors.core.spec.job import job_warnings
from actors.core.spec.problems import placed_warnings
from actors.core.spec.unfilled_templates import unfilled_in_job
from actors.errors import InvalidInput, InvalidSpec, Problem
from actors.model.app import AppCode
from actors.model.deploy import Check
from actors.model.notice import Notice, NoticeGroup
from actors.model.spec import JobSpec, Trigger

_NAMED: Final = 5  # of the functions that share a warning


class Contents(NamedTuple):
    """A valid version, with all of its specs. Each check comes with the spec that it is for."""

    code: AppCode
    specs: list[JobSpec]
    checks: list[tuple[Check, JobSpec]]
    warnings: list[NoticeGroup]  # about the specs of its functions and classes

    @property
    def functions(self) -> list[tuple[str, JobSpec]]:
        """The name and the spec of each function, once for each of its bases."""
        places = zip(_places(self.code), self.specs, strict=True)
        return [(function, spec) for (function, _, _), spec in places if function]

    @property
    def function_parts(self) -> list[Part]:
        """Each function on each of its queues, as its placement knows it."""
        places = zip(_places(self.code), self.specs, strict=True)
        specs = {(function, base): spec for (function, base, _), spec in places}
        return list(function_parts(self.code, lambda function, base: specs[function, base]))

    @property
    def parts(self) -> list[Part]:
        """The functions, the classes and the schedules, whose scripts may name their machine."""
        defined = (spec for spec in self.specs if spec.trigger.defines)
        own = (Part(spec, is_server=spec.trigger.serve is not None) for spec in defined)
        return [*self.function_parts, *own]


def contents_of(code: AppCode, *, is_stored: bool = False) -> Contents:
    """Read the specs of all functions, queues and definitions. Raises InvalidInput, TooLarge."""
    specs, checks = [], dict[object, tuple[Check, JobSpec]]()
    warnings: dict[tuple[Notice, bool], dict[str, None]] = {}  # with the names that they concern
    for function, index, path in _places(code):
        written = written_spec(code, function, index)
        try:
            spec = read_spec(code, function, index, is_stored=is_stored)
        except InvalidSpec as error:
            problems = [each._replace(path=path + each.path[1:]) for each in error.problems]
            raise InvalidSpec(problems, remedy=error.remedy) from None
        if expected := _misfit(spec, is_function=bool(function)):
            raise InvalidSpec([Problem(path, 0, 0, f"expected {expected}")])
        specs.append(spec)
        if function or spec.trigger.serve:
            checks.setdefault(_identity(written), (Check(function, index), spec))
            # A client plans each schedule by itself.
            found = list(chain(job_warnings(written), unfilled_in_job(written)))
            if not is_stored:
                refuse_certain(placed_warnings(found, ignore=spec.ignore), path)
            for _, notice in found:
                names = warnings.setdefault((notice, notice.code in spec.ignore), {})
                names[function or spec.name] = None
    if not is_stored:
        _check_unread(code)
    groups = [
        NoticeGroup(notice._replace(text=f"{_listed(names)}: {notice.text}"), is_ignored=ignores)
        for (notice, ignores), names in warnings.items()
    ]
    return Contents(code, specs, list(checks.values()), groups)


def _listed(names: Collection[str]) -> str:
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return ", ".join(islice(names, _NAMED)) + more


def checked_functions(code: AppCode, check: Check) -> list[str]:
    """Return the functions and classes for which a check stands, as `check_of` takes them."""
    identity, names = _identity(written_spec(code, check.function, check.index)), set()
    for name, index, _ in _places(code):
        written, function = written_spec(code, name, index), code.functions.get(name)
        if "function" not in written or _identity(written) != identity:
            continue
        if function is None or not function.task:
            names.add(f".{written['function']}")
        elif index == function.base:  # a task may never be sent to the other queues
            names.add(name)
    return sorted(names)


def _check_unread(code: AppCode) -> None:
    """Check the values that are stored, but need not be part of any spec. Raises InvalidInput."""
    values = {f"the base {index}": base for index, base in enumerate(code.bases)}
    for name, function in code.functions.items():
        values[f"the defaults of {name}"] = function.defaults
        values[f"the fixed arguments of {name}"] = function.fixed
    for what, value in values.items():
        if wrong := not_carried(value):
            raise InvalidInput(f"{what} can't be used: {wrong}")


def _places(code: AppCode) -> Iterator[tuple[str, int, str]]:
    for name, function in code.functions.items():
        for base in sorted({function.base, *function.queues.values()}):
            if base >= len(code.bases):
                raise InvalidSpec(
                    [Problem(f"$.functions.{name}", 0, 0, f"there is no base {base}")]
                )
            yield name, base, f"$.functions.{name}"
    for index in range(len(code.definitions or ())):
        yield "", index, f"$.definitions[{index}]"


def _misfit(spec: JobSpec, *, is_function: bool) -> str:
    is_python = spec.type == "python" and "function" in spec.backend
    if not is_function:
        is_class = is_python and spec.trigger.serve and "methods" in spec.backend
        return "" if is_class or spec.trigger.recurrence else "a warm class or a schedule"
    is_call = is_python and not (spec.has_input or spec.fanned_out) and spec.trigger == Trigger()
    return "" if is_call else "a Python function without `input`, `tasks` and `trigger`"


def _identity(written: dict[str, Any]) -> object:
    """Return what two specs must share for one check to stand for both."""
    others = [written.get(key) for key in (*OF_IMPORT, "resources") if key != "code"]
    return written.get("code"), constructed_class(written), msgspec.json.encode(others)

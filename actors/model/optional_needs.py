"""Give a pipeline the `depends` keys under which a skipped step satisfies the steps that need it.

That was the rule up to 0.9.0. Only a step with an `if` can be skipped, so only the steps that
require such a step, or name it without a state in `depends`, get another `depends`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from msgspec.structs import replace

from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.templates import CODE, HOLE

# An operand of `depends`: quoted text, a name in braces, or a word.
_OPERAND: Final = re.compile(r"""'[^']*'|"[^"]*"|\$\{\s*([^}\s]+)\s*\}|(-?[\w.-]+)""")
_LITERAL: Final = re.compile(r"true|false|null|-?[0-9]+(\.[0-9]+)?")
_USE_OF_STEP: Final = re.compile(r"\s*steps(?:\.([\w-]+)|\[([0-9]+)\])\.(?:output|job|run)")


def with_optional_needs(spec: PipelineSpec) -> PipelineSpec:
    """Return a pipeline whose steps also run after the steps that they need were skipped."""
    skippable = {step.name for step in spec.steps if step.condition}
    if not skippable:
        return spec
    main = {step.name for step in spec.steps if not step.is_final}
    steps = (_tolerant(step, skippable, main if step.is_final else set()) for step in spec.steps)
    return replace(spec, steps=tuple(steps))


def _tolerant(step: StepSpec, skippable: set[str], only_awaited: set[str]) -> StepSpec:
    """Return a step that accepts skips. A step of `finally` only awaits the main steps."""
    depends = _OPERAND.sub(lambda operand: _widened(operand, skippable), step.depends)
    judged = {_name(operand).partition(".")[0] for operand in _OPERAND.finditer(step.depends)}
    optional = skippable - judged - only_awaited
    used = [name for name in _used_steps(step) if name in optional]
    if not used and optional.isdisjoint(step.needs):
        return replace(step, depends=depends)
    terms = [f"({depends})" if "||" in depends else depends] if depends else []
    for name in dict.fromkeys((*step.needs, *used)):
        if name in only_awaited:
            terms.append(f"{name}.ended")
        else:
            terms.append(_or_skipped(name) if name in optional else _operand(name))
    return replace(step, needs=(), depends=" && ".join(terms))


def _widened(operand: re.Match[str], skippable: set[str]) -> str:
    """Return an operand of `depends` that is also true after a skip, if it names just a step."""
    name = _name(operand)
    if name not in skippable:
        return operand[0]
    # After `a || a.skipped` or `a && !a.skipped`, the value of `a` doesn't matter for a skip.
    skipped = rf"\s*{re.escape(name)}\.skipped\s*"
    settled = rf"\s*(\|\|{skipped}|&&\s*!{skipped}(&&)?)(?(2)|(\|\||\)|$))"
    is_settled = re.match(settled, operand.string[operand.end() :])
    return operand[0] if is_settled else _or_skipped(name)


def _name(operand: re.Match[str]) -> str:
    """Return the name that an operand stands for, or "" for a literal."""
    in_braces, word = operand.groups("")
    return in_braces or ("" if _LITERAL.fullmatch(word) else word)


def _operand(name: str) -> str:
    return f"${{{name}}}" if _LITERAL.fullmatch(name) else name


def _or_skipped(name: str) -> str:
    return f"({_operand(name)} || {name}.skipped)"


def _used_steps(step: StepSpec) -> Iterator[str]:
    """Yield the steps whose output, job, run or artifacts a step uses."""
    yield from (source.job for source in step.input_from)
    files = step.job.get("files")
    for entry in files if isinstance(files, list) else ():
        if isinstance(entry, dict) and isinstance(entry.get("step"), str):
            yield entry["step"]
    yield from _in_templates(step.map.over if step.map else None)
    yield from _in_templates([item for key, item in step.job.items() if key not in CODE])


def _in_templates(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        for hole in HOLE.finditer(value):
            if hole[2] and not hole[0].startswith("$$") and (use := _USE_OF_STEP.match(hole[1])):
                yield use[1] or str(int(use[2]))
    elif isinstance(value, list | dict):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _in_templates(item)

"""Keep a run from going on with a value that is missing.

A wrong value fails its step. If the step or its pipeline ignores the value's code, the step goes
on, and records a warning instead.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from actors.core.dag.graph import filled_parts, refs_of
from actors.core.dag.step_files import entries_of
from actors.core.dag.template import Ref, TemplateError, refs_in_text
from actors.core.dag.values import Values
from actors.core.job.notice_groups import storable
from actors.core.spec.ignored_codes import refusal_text
from actors.core.spec.problems import shown
from actors.core.text.stored_notices import message_of, stored_notice
from actors.model.notice import Notice, StoredNotice
from actors.model.pipeline import StepSpec
from actors.model.run import Run

MISSING_VALUE: Final = "missing_value"
_LISTED: Final = 4


class WrongValue(NamedTuple):
    """The reason why a value fails its step, and the warning if its code is ignored."""

    error: str
    warning: Notice


def tolerated(found: Iterable[WrongValue], values: Values) -> list[Notice]:
    """Return the warnings about wrong values. Raises TemplateError unless all are ignored."""
    found = list(found)
    for wrong in found:
        if wrong.warning.code not in values.ignored:
            raise TemplateError(wrong.error)
    return [wrong.warning for wrong in found]


def filled(value: Any, values: Values) -> Any:
    """Fill in the templates of a JSON value. Raises TemplateError, also for null in longer text."""
    result = values.fill(value)
    tolerated(_gaps(values), values)
    return result


def gaps_in_text(values: Values) -> Iterator[Notice]:
    """Yield a warning for each null that was allowed into longer text."""
    return (gap.warning for gap in _gaps(values) if gap.warning.code in values.ignored)


def _gaps(values: Values) -> Iterator[WrongValue]:
    for ref, template in values.gaps.items():
        if ref.part == "output" and values.wrote_no_output(ref.name):
            yield unwritten(ref.name)
            continue
        cause = values.why_missing(ref)
        fact = f"{ref} is missing, because {cause}" if cause else f"{ref} is null"
        remedy = 'give it a value, or `default: ""`' if ref.root == "inputs" else "give it a value"
        if ref.root == "steps":
            remedy = "test it first with `if`"
        text = shown(template)
        yield WrongValue(
            refusal_text(MISSING_VALUE, f"{fact}, so {text} can't be filled in", remedy),
            Notice(MISSING_VALUE, f"{fact}, so it adds nothing to {text}"),
        )


def unwritten_outputs(spec: StepSpec, values: Values) -> Iterator[WrongValue]:
    """Yield each output that a step's templates or input use, but nobody wrote."""
    refs = (ref for path, ref in refs_of(spec) if path != ("if",) and isinstance(ref, Ref))
    used = [ref.name for ref in refs if ref.part == "output"]
    steps = dict.fromkeys([*used, *(source.job for source in spec.input_from)])
    return map(unwritten, filter(values.wrote_no_output, steps))


def unwritten(name: str) -> WrongValue:
    """Describe the use of an output that a step hasn't written."""
    notice = Notice(
        "empty_output",
        f"steps.{name}.output is empty, because {name} succeeded without writing an output",
        "write it to $JOBD_OUTPUT, return it from the function, or list it in the "
        "sub-pipeline's `outputs`",
    )
    return WrongValue(refusal_text(notice.code, notice.text, notice.remedy), notice)


def left_out_source(spec: StepSpec, values: Values) -> str:
    """Return a step that was left out, and without whose results this step can't start, or ""."""
    sources = [name for _, name in entries_of(spec.job, "step")]
    sources += _steps_in_text(filled_parts(spec), values)
    return next(filter(values.was_left_out, sources), "")


def without_left_out(outputs: Any, values: Values) -> Any:
    """Return a pipeline's `outputs`, with null for each text that needs a step left out."""
    if isinstance(outputs, dict):
        return {key: without_left_out(item, values) for key, item in outputs.items()}
    if isinstance(outputs, list):
        return [without_left_out(item, values) for item in outputs]
    return None if any(map(values.was_left_out, _steps_in_text(outputs, values))) else outputs


def _steps_in_text(value: Any, values: Values) -> list[str]:
    """Return the steps whose results a value needs for its longer texts."""
    refs = () if MISSING_VALUE in values.ignored else refs_in_text(value)
    return [ref.name for _, ref in refs if ref.root == "steps" and ref.part != "state"]


def with_warnings(run: Run, warnings: Iterable[Notice]) -> Run:
    """Add warnings to a run."""
    return replace(run, warnings=bounded((*run.warnings, *warnings)))


def bounded(warnings: Iterable[StoredNotice]) -> tuple[StoredNotice, ...]:
    """Return the first few different warnings, as a record can hold them.

    The first warning of each code stays, because the spec may ignore the other codes.
    """
    different = list({message_of(each): each for each in storable(warnings)}.values())
    if len(different) <= _LISTED:
        return tuple(different)
    firsts = {stored_notice(each).code: each for each in reversed(different)}.values()
    kept = sorted(different, key=lambda each: each not in firsts)[:_LISTED]
    return tuple(each for each in different if each in kept)


def prefixed(prefix: str, warning: StoredNotice) -> Notice:
    """Return the warning of an item or a sub-run, as the step that it belongs to records it."""
    notice = stored_notice(warning)
    return notice._replace(text=f"{prefix}: {notice.text}")

"""Warn about the missing values in templates and inputs. A warning changes no state."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from actors.core.dag.graph import refs_of
from actors.core.dag.template import Ref
from actors.core.dag.values import Values
from actors.core.job.notice_groups import storable
from actors.core.spec.problems import shown
from actors.core.text.stored_notices import message_of, stored_notice
from actors.model.notice import Notice, StoredNotice
from actors.model.pipeline import StepSpec
from actors.model.run import Run

_LISTED: Final = 4


def unwritten_outputs(spec: StepSpec, values: Values) -> Iterator[Notice]:
    """Yield a warning for each output that a step's templates or input use, but nobody wrote."""
    refs = (ref for path, ref in refs_of(spec) if path != ("if",) and isinstance(ref, Ref))
    used = [ref.name for ref in refs if ref.part == "output"]
    steps = dict.fromkeys([*used, *(source.job for source in spec.input_from)])
    return map(unwritten, filter(values.wrote_no_output, steps))


def gaps_in_text(values: Values) -> Iterator[Notice]:
    """Yield a warning for each value that was null when it was inserted into longer text."""
    for ref, template in values.gaps.items():
        if ref.part == "output" and values.wrote_no_output(ref.name):
            yield unwritten(ref.name)
            continue
        cause = values.why_missing(ref)
        state = f"missing, because {cause}" if cause else "null"
        yield Notice("missing_value", f"{ref} is {state}, so it adds nothing to {shown(template)}")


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


def unwritten(name: str) -> Notice:
    """Return the warning about the use of an output that a step hasn't written."""
    return Notice(
        "empty_output",
        f"steps.{name}.output is empty, because {name} succeeded without writing an output",
        "write it to $JOBD_OUTPUT, return it from the function, or list it in the "
        "sub-pipeline's `outputs`",
    )

"""Mark the warnings that a pipeline ignores, or that the step which they concern ignores."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from actors.core.pipeline_spec.defaults import written_at
from actors.core.pipeline_spec.form import SECTIONS
from actors.core.spec.ignored_codes import ignored_codes
from actors.core.spec.problems import Path, Place, format_path, nowhere
from actors.limits import SPEC_PROBLEMS
from actors.model.json_path import follow
from actors.model.notice import Notice
from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.spec_warning import SpecWarning, marked


def placed_in_pipeline(
    pipeline: dict[str, Any],
    found: Iterable[tuple[Path, Notice]],
    place: Place = nowhere,
    moved: Callable[[Path], Path] = lambda path: path,
) -> list[SpecWarning]:
    """Return the first warnings of a written pipeline, at the places where the user wrote them.

    Steps that share a default also share its warning, which is ignored only if all ignore it.
    """
    warnings: dict[tuple[Path, str], SpecWarning] = {}
    for path, notice in found:
        is_ignored = notice.code in _ignored_at(pipeline, path)
        written = written_at(pipeline, moved(path))
        earlier = warnings.get((written, notice.code))
        if earlier is None or (earlier.is_ignored and not is_ignored):
            warning = SpecWarning(format_path(written), notice, *place(written), is_ignored)
            warnings[written, notice.code] = warning
    first = sorted(warnings.values(), key=lambda warning: warning.is_ignored)[:SPEC_PROBLEMS]
    return sorted(first, key=lambda warning: (warning.line, warning.column))


def _ignored_at(pipeline: dict[str, Any], path: Path) -> list[str]:
    step = follow(pipeline, path[:2]) if path and path[0] in SECTIONS else None
    if isinstance(step, dict) and "ignore" not in step:
        step = pipeline.get("defaults")
    return ignored_codes(pipeline) + ignored_codes(step)


def marked_in_pipeline(spec: PipelineSpec, warnings: Iterable[SpecWarning]) -> list[SpecWarning]:
    """Mark the warnings that a node has added to those of the parser."""
    found = marked(warnings, spec.ignore)
    for step in spec.steps:
        if codes := ignored_codes(step.job):
            found = [marked([each], codes)[0] if _is_in(step, each) else each for each in found]
    return found


def _is_in(step: StepSpec, warning: SpecWarning) -> bool:
    return warning.path.startswith(f"{format_path(step.path)}.")

"""Read work that was saved with earlier defaults, by adding the keys that preserve its meaning.

Work that depends on a default of `DEFAULTS_SCHEMA` is stored with that schema, so any other work
has the earlier defaults. Its record is never rewritten: this reader adds ordinary keys, and names
them in `added`. The keys are taken off again when the work, or a job made from it, is stored.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, TypeVar

from msgspec.structs import replace

from actors.model.pipeline import PipelineSpec
from actors.model.spec import JobSpec

DEFAULTS_SCHEMA: Final = 13

_Work = TypeVar("_Work", JobSpec, PipelineSpec)


def with_added_keys(work: _Work) -> _Work:
    """Return work with the keys that give it the earlier defaults."""
    codes: tuple[str, ...] = missing_codes(work)
    if not codes:
        return work
    return replace(work, ignore=(*work.ignore, *codes), added=(*work.added, *codes))


def without_added_keys(work: _Work) -> _Work:
    """Return work as its author wrote it."""
    return replace(work, ignore=own_codes(work), added=())


def own_codes(work: JobSpec | PipelineSpec) -> tuple[str, ...]:
    """Return the codes that the author has ignored. An added code hides no warning."""
    return tuple(code for code in work.ignore if code not in work.added)


def missing_codes(work: JobSpec | PipelineSpec) -> tuple[str, ...]:
    """Return the codes of the failures that work can have now, and didn't have earlier."""
    if isinstance(work, PipelineSpec):
        return tuple(sorted(set(_of_steps(work)).difference(work.ignore)))
    if work.artifacts is None and not work.files:  # most jobs
        return ()
    sends_files = bool(work.files) and work.type == "python" and "function" in work.backend
    codes = _new_failures(has_artifacts=work.artifacts is not None, is_call=sends_files)
    return tuple(code for code in codes if code not in work.ignore)


def _of_steps(pipeline: PipelineSpec) -> Iterator[str]:
    for job in (step.job for step in pipeline.steps):
        is_call = job.get("type") == "python" and "function" in job
        codes = _new_failures(has_artifacts=bool(job.get("artifacts")), is_call=is_call)
        yield from (code for code in codes if code not in (job.get("ignore") or ()))


def _new_failures(*, has_artifacts: bool, is_call: bool) -> Iterator[str]:
    if is_call:
        yield "discarded_changes"
    if has_artifacts:
        yield "unmatched_artifacts"

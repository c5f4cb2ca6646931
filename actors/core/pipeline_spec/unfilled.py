"""Validate a step's job as far as possible before a run has filled in its templates."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

from actors.core.dag.template import Ref, refs_in
from actors.core.spec.job import read_job
from actors.core.spec.problems import Path, Problems, TooManyProblemsError

_KNOWN: Final = ("type", "input_schema", "output_schema")  # before anything runs


def unfilled_problems(job: dict[str, Any], now_ms: int) -> Problems:
    """Return a job's problems, except those that its unfilled templates cause.

    A problem at a template counts only if the job also has it without that template.
    """
    found, unfilled = Problems(), Problems()
    with suppress(TooManyProblemsError):  # those that were found are enough
        read_job(job, found, now_ms)
    if found and any(refs_in(job)):
        with suppress(TooManyProblemsError):
            read_job(_without_filled(job), unfilled, now_ms)
        found.leave_out(
            lambda path, text: (
                path[0] not in _KNOWN
                and _is_filled(_at(job, path))
                and not unfilled.has(path, text)
            )
        )
    return found


def _at(value: Any, path: Path) -> Any:
    for step in path:
        try:
            value = value[step]
        except (KeyError, IndexError, TypeError):
            return None
    return value


def _is_filled(value: Any) -> bool:
    return isinstance(value, str) and any(isinstance(ref, Ref) for _, ref in refs_in(value))


def _without_filled(value: Any) -> Any:
    """Return a job with null for each text that a run fills in."""
    if isinstance(value, list):
        return [_without_filled(item) for item in value]
    if isinstance(value, dict):
        return {key: _without_filled(item) for key, item in value.items()}
    return None if _is_filled(value) else value


def without_holes(value: Any) -> Any:
    """Return a value with a word for each text that has holes, for keys that are templates too."""
    if isinstance(value, str):
        return "x" if "${" in value else value
    if isinstance(value, list):
        return [without_holes(item) for item in value]
    if isinstance(value, dict):
        return {key: without_holes(item) for key, item in value.items()}
    return value

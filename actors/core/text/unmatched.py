"""The note about artifacts that a job didn't leave, as its node and jobctl word it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

OPTIONAL_RESULTS: Final = "unmatched_artifacts"  # the code that `ignore` needs for them
UNMATCHED: Final = "no artifact matches "
CHECK_THE_PATH: Final = "check where the job writes, relative to its working directory"


def unmatched_note(patterns: Sequence[str]) -> str:
    """Return the note about these patterns."""
    return UNMATCHED + ", ".join(patterns)


def failed_for_results(job: Mapping[str, Any]) -> bool:
    """Return whether a job has failed only because one of its artifacts has no match."""
    return job["reason"] == "artifacts" and str(job["detail"]).startswith(UNMATCHED)

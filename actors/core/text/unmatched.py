"""The note about artifacts that a job didn't leave, in the details of the job, its step and run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

UNMATCHED: Final = "no artifact matches "
CHECK_THE_PATH: Final = "check where the job writes, relative to its working directory"


def unmatched_note(patterns: Sequence[str]) -> str:
    """Return the note about these patterns."""
    return UNMATCHED + ", ".join(patterns)

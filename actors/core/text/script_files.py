"""The advice for a JavaScript job that tries to write a file."""

from __future__ import annotations

from typing import Final

WAYS_TO_A_FILE: Final = (
    "to get a file, return its text and save that with `jobctl job output JOB --raw`, or run "
    "`node` in a job of type command with `artifacts`"
)

"""The errors of a job supervisor, written to `run/jobs.err` for the operator."""

from __future__ import annotations

import contextlib
import sys
import traceback
from collections.abc import Callable
from typing import Final

_ERROR_CHARS: Final = 300


def complain(what: str) -> None:
    """Write a line. That disk may be full, too: then the line is lost and the jobs go on."""
    with contextlib.suppress(OSError):
        print(what, file=sys.stderr, flush=True)  # noqa: T201


def complain_of(
    subject: str, error: BaseException, masked: Callable[[str], str] | None = None
) -> str:
    """Write the traceback of an unexpected error, and return a sentence for the job's owner.

    The error's message may contain a secret, so it is left out unless it can be `masked`.
    """
    said = type(error).__name__
    trace = "".join(traceback.format_tb(error.__traceback__)) + said
    if masked is not None:
        with contextlib.suppress(Exception):
            trace = masked("".join(traceback.format_exception(error)))
            said = masked(f"{said}: {error}")[:_ERROR_CHARS].encode(errors="replace").decode()
    complain(f"internal error in {subject}:\n{trace.rstrip()}")
    return f"JobD had an internal error ({said}); the node has the traceback in a file run/jobs.err"

"""Show the progress of uploads and downloads, and give their errors an exit code."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from actors.core.text.sizes import size_text
from actors.errors import (
    ActorUnavailable,
    Conflict,
    InvalidInput,
    JobdError,
    ReadOnly,
    TooLarge,
)
from actors.model.notice import Notice
from jobd.cli.base import failure
from jobd.cli.base.failure import Failure
from jobd.cli.base.output import note
from jobd.cli.base.progress import FIRST_S
from jobd.cli.base.status_line import StatusLine
from jobd.files.answers import Unanswered
from jobd.files.transfer import Phase
from jobd.notices import report

_REDRAW_S: Final = 0.2
_LOGGED_S: Final = 15.0  # between the lines of progress, where stderr isn't a terminal
_BAR_CHARS: Final = 20
_EXIT_CODES: Final = (
    (Conflict, failure.CONFLICT),
    (ReadOnly, failure.OUTPUT_LOST),
    ((InvalidInput, TooLarge), failure.INVALID_SPEC),
    (JobdError, failure.SERVER_ERROR),
)


@contextmanager
def transferring(subject: str) -> Iterator[TransferMeter]:
    """Yield a function that shows the progress of a transfer, and turn errors into Failure."""
    meter = TransferMeter(subject)
    try:
        yield meter
    except JobdError as error:
        if isinstance(error, ActorUnavailable) and meter.has_begun:
            error.remedy += " The next transfer of these files resumes where this one stopped."
        if not failure.is_local(error) or isinstance(error, Unanswered):
            raise
        code = next(code for kinds, code in _EXIT_CODES if isinstance(error, kinds))
        raise Failure(error.message, remedy=error.remedy, exit_code=code) from None
    finally:
        meter.line.close()


class TransferMeter:
    """Shows the progress with which it is called."""

    def __init__(self, subject: str) -> None:
        self.line = StatusLine()
        self.has_begun = False  # whether any bytes have travelled
        self._subject = subject
        self._due_s = time.monotonic() + (FIRST_S if self.line.on else _LOGGED_S)
        self._start: tuple[Phase, float, int] | None = None  # of the current phase

    def warn(self, notice: Notice) -> None:
        """Print a warning above the progress."""
        self.line.clear()
        report(notice)

    def __call__(self, phase: Phase, done: int, total: int) -> None:
        """Redraw the line, unless it was drawn a moment ago."""
        self.has_begun |= phase in ("sending", "receiving")
        now_s = time.monotonic()
        if self._start is None or self._start[0] != phase or done < self._start[2]:
            self._start = (phase, now_s, done)
        if now_s < self._due_s or not (total or done):
            return
        _, since_s, first = self._start
        amount = f"{size_text(done)} of {size_text(total)}" if total else size_text(done)
        if now_s > since_s:
            amount += f", {size_text(int((done - first) / (now_s - since_s)))}/s"
        doing = f"{phase} {self._subject}" + (" to other nodes" if phase == "copying" else "")
        if self.line.on:
            self._due_s = now_s + _REDRAW_S
            bar = ("#" * (_BAR_CHARS * done // total if total else 0)).ljust(_BAR_CHARS, "-")
            self.line.show(f"{doing} [{bar}] {amount}")
        else:
            self._due_s = now_s + _LOGGED_S
            note(f"jobctl: {doing}: {amount}")

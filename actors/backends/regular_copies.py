"""Copy the saved state of a running job, but never in the middle of a save."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from itertools import chain, repeat
from typing import Final, Protocol

from actors.core.files.settling import Stamps, is_log, unsettled, written

# A save counts as complete after this long without a write. The shorter times are for a job that
# saves more often than that.
_QUIET_S: Final = (10.0,) * 9 + (3.0,) * 10 + (1.0,) * 30
# A file with a log's name may be a save, until it has changed in this many of those periods. Only
# the first periods are that strict, because a job may keep creating new logs.
_LOG_PERIODS: Final = 3
_STRICT_PERIODS: Final = 6


class RunningState(Protocol):
    """The saved state of a running job. The coroutines raise OSError."""

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""

    async def draft(self) -> None:
        """Make a copy, which replaces any earlier draft."""

    async def keep(self) -> None:
        """Let the draft replace the last copy."""

    def note(self, text: str) -> None:
        """Tell the job's user why there is no new copy."""


async def copy_regularly(state: RunningState, every_s: float, *, at_once: bool = False) -> None:
    """Keep copying until this is cancelled."""
    copied: Stamps = {}
    has_complained = False
    for pause_s in chain([0] * at_once, repeat(every_s)):
        await asyncio.sleep(pause_s)
        try:
            if await state.look() != copied:
                copied, has_complained = await _copy(state, every_s), False
        except OSError as error:
            if not has_complained:
                state.note(f"the checkpoint can't be copied for now: {error}")
            has_complained = True


async def _copy(state: RunningState, every_s: float) -> Stamps:
    """Make a copy between two saves, and return its stamps. Raises OSError."""
    give_up_at = time.monotonic() + max(every_s, sum(_QUIET_S))
    periods = Counter[str]()  # in which each file has changed
    for number, quiet_s in enumerate(_QUIET_S):
        stamps = await state.look()
        await asyncio.sleep(min(quiet_s, every_s))
        periods.update(paths := written(stamps, await state.look()))
        changing = [path for path in paths if not is_log(path)]
        if number < _STRICT_PERIODS:
            changing += [path for path in paths if periods[path] < _LOG_PERIODS]
        if not (changing := changing or await _try_copy(state, stamps)):
            return stamps
        if time.monotonic() > give_up_at:
            break
    raise OSError(f"{changing[0]} keeps changing; save less often, or name it *.log if it is a log")


async def _try_copy(state: RunningState, before: Stamps) -> list[str]:
    """Make a copy, or return the files that the job is writing."""
    try:
        await state.draft()
    except OSError:
        if changing := unsettled(before, await state.look()):
            return changing
        raise
    if not (changing := unsettled(before, await state.look())):
        await state.keep()
    return changing

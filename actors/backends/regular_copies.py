"""Copy the saved state of a running job, but never in the middle of a save."""

from __future__ import annotations

import asyncio
import time
from itertools import chain, repeat
from typing import Final, Protocol

from actors.core.files.settling import LONGEST_SAVE_S, Settling, Stamps, have_grown, is_log

# A save counts as complete after this long without a write. The shorter times are for a job that
# saves more often than that.
_QUIET_S: Final = (10.0,) * 9 + (3.0,) * 10 + (1.0,) * 30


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
    settling, has_complained = Settling(), False
    for pause_s in chain([0] * at_once, repeat(every_s)):
        await asyncio.sleep(pause_s)
        try:
            if await state.look() != copied:
                copied, has_complained = await _copy(state, settling, every_s), False
        except OSError as error:
            if not has_complained:
                state.note(f"the checkpoint can't be copied for now: {error}")
            has_complained = True


async def _copy(state: RunningState, settling: Settling, every_s: float) -> Stamps:
    """Make a copy between two saves, and return its stamps. Raises OSError."""
    give_up_at, tries = time.monotonic() + max(every_s, sum(_QUIET_S)), 0
    while True:
        began_s, before = time.monotonic(), await state.look()
        await asyncio.sleep(min(_QUIET_S[min(tries, len(_QUIET_S) - 1)], every_s))
        if not settling.unsettled(before, after := await state.look()):
            after = await _draft(state, settling, before)
        if not (changing := settling.unsettled(before, after)):
            await state.keep()
            settling.note_copy(before, after)
            return before
        now_s = time.monotonic()
        if saves := [path for path in changing if not is_log(path)]:
            tries += 1
            is_hopeless = tries >= len(_QUIET_S) or now_s > give_up_at
        else:
            settling.note_wait(changing, now_s - began_s)
            tries += not have_grown(changing, before, after)
            is_hopeless = now_s > give_up_at + LONGEST_SAVE_S
        if is_hopeless:
            remedy = "save less often, or name it *.log if it is a log"
            raise OSError(f"{(saves or changing)[0]} keeps changing; {remedy}")


async def _draft(state: RunningState, settling: Settling, before: Stamps) -> Stamps:
    """Make a draft, and return the stamps after it. Raises OSError unless a save disturbed it."""
    try:
        await state.draft()
    except OSError:
        if settling.unsettled(before, after := await state.look()):
            return after
        raise
    return await state.look()

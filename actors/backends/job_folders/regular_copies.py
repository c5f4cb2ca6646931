"""Copy the saved state of a running job, at a quiet moment if one comes (`settling.py`)."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final, Protocol

from actors.core.files.settling import Cut, Settling, Stamps, names

_REST_S: Final = 10.0  # without a write, after which a save counts as complete
_WAIT_S: Final = 60.0  # for a quiet moment
_LOOKS: Final = 5  # in a period of rest
_DRAFTS: Final = 3  # that a file may spoil before a copy does without it
_LATE_DRAFTS: Final = 10  # after the wait for a quiet moment; each may be spoiled by another file


class RunningState(Protocol):
    """The saved state of a running job. The coroutines raise OSError."""

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""

    async def draft(self, cut: Cut) -> None:
        """Make a copy, which replaces any earlier draft."""

    async def keep(self) -> None:
        """Let the draft replace the last copy."""

    def note(self, text: str) -> None:
        """Tell the job's user why there is no new copy."""


Turn = Callable[[], Awaitable[float]]  # waits until a copy may begin, and returns for how long


async def copy_regularly(
    state: RunningState, every_s: float, *, at_once: bool = False, await_turn: Turn | None = None
) -> None:
    """Keep copying until this is cancelled."""
    copier, pause_s, has_complained = _Copier(state, every_s), 0 if at_once else every_s, False
    while True:
        began_s = time.monotonic() + pause_s
        try:
            is_complete, has_complained = await copier.copy_after(pause_s, await_turn), False
            pause_s = max(0, began_s + every_s - time.monotonic()) if is_complete else 0
        except OSError as error:
            if not has_complained:
                state.note(f"the job's files can't be copied for now: {error}")
            has_complained = True
            pause_s = max(min(_REST_S, every_s) / _LOOKS, began_s + every_s - time.monotonic())


class _Copier:
    """The looks and copies of one attempt. Its methods raise OSError."""

    def __init__(self, state: RunningState, every_s: float) -> None:
        self._state = state
        self._rest_s, self._wait_s = min(_REST_S, every_s), min(_WAIT_S, every_s)
        self._settling: Settling | None = None

    async def copy_after(self, pause_s: float, await_turn: Turn | None) -> bool:
        """Make a copy if anything has changed. Return False if it had to leave a save for later."""
        if (settling := self._settling) is None:
            start: Stamps = {}
            with suppress(OSError):  # only a look after the pause may fail, or nothing would wait
                start = await self._state.look()
            settling = self._settling = Settling(start, self._rest_s)
        await asyncio.sleep(pause_s)
        await self._look(settling, pause_s)
        if not settling.is_outdated():
            return True
        if await_turn is not None and (waited_s := await await_turn()):
            await self._look(settling, waited_s)
        give_up_s = time.monotonic() + self._wait_s
        spoiled: Counter[str] = Counter()  # drafts, by the files that changed during them
        drafted: Stamps = {}  # by the first draft
        late_drafts = 0
        while True:
            await asyncio.sleep(self._rest_s / _LOOKS)
            await self._look(settling)
            earlier_s = self._rest_s if settling.is_between_saves else 0
            is_late = time.monotonic() >= give_up_s - earlier_s
            is_spoiled = max(spoiled.values(), default=0) >= _DRAFTS
            whole = None if is_late or is_spoiled else settling.between_writes()
            if not (settling.is_quiet or is_late or whole):
                continue
            unsteady = [path for path in spoiled if is_late and spoiled[path] >= _DRAFTS]
            cut = whole or settling.cut(unsteady, settling.inputs(drafted if is_late else {}))
            drafted = drafted or cut.taken
            if not (disturbed := await self._draft(settling, cut)):
                await self._state.keep()
                settling.note_copy(cut)
                return bool(whole) or not (cut.only_adds or (cut.busy and settling.is_saving))
            spoiled.update(disturbed)
            if (late_drafts := late_drafts + is_late) == _LATE_DRAFTS:
                raise OSError(
                    "the job keeps changing or deleting older files, such as "
                    f"{names(sorted(disturbed))}; let it leave them alone until it ends, or pause "
                    "between its steps"
                )

    async def _look(self, settling: Settling, after_s: float = 0) -> set[str]:
        stamps = await self._state.look()
        return settling.observe(stamps, time.monotonic(), after_gap=after_s > self._rest_s)

    async def _draft(self, settling: Settling, cut: Cut) -> set[str]:
        """Make a draft, and return those of its files that have changed meanwhile."""
        began_s, failure = time.monotonic(), None
        try:
            await self._state.draft(cut)
        except OSError as error:
            failure = error
        disturbed = await self._look(settling, time.monotonic() - began_s) & cut.taken.keys()
        if failure is not None and not disturbed:
            raise failure
        return disturbed

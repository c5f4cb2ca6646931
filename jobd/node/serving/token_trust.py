"""Bound the time for which a node that is cut off trusts the tokens that it last knew."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.cluster.peers import Peers
from actors.runtime import Clock
from actors.system.replace_file import replace_file

_SAVE_MS: Final = 600_000
_CLOCK_STEP_MS: Final = 60_000  # a clock may be corrected backward by this much


class TokenTrust:
    """Keeps in a file when this node last had every revocation. A lost file means no trust.

    It counts on the wall clock, which also runs while the machine is asleep or switched off.
    """

    def __init__(self, file: Path, peers: Peers, clock: Clock) -> None:
        self._file = file
        self._peers = peers
        self._clock = clock
        self._saved_ms = 0
        with suppress(OSError, ValueError):
            self._saved_ms = int(file.read_bytes())
        self._current_ms = self._saved_ms
        self._mark()

    def _mark(self) -> None:
        self._marked_ms = self._clock.now_ms()
        self._since_ms = int(self._clock.monotonic_s() * 1000)

    @property
    def holds(self) -> bool:
        """Whether the known tokens are recent enough."""
        age_ms = self._clock.now_ms() - self._current_ms
        return -_CLOCK_STEP_MS <= age_ms < limits.LOCAL_TRUST_HOURS * 3_600_000

    async def renew(self, revision: int) -> None:
        """Count from the previous renewal if the voters have confirmed this revision since then.

        Counting from now would be wrong after sleep, when old heartbeats still look recent.
        """
        if not self._peers.is_current(revision, self._since_ms):
            return
        self._current_ms = self._marked_ms
        self._mark()
        if abs(self._current_ms - self._saved_ms) >= _SAVE_MS:
            with suppress(OSError):  # the older time only shortens the trust after a restart
                stamp = b"%d" % self._current_ms
                await asyncio.to_thread(replace_file, self._file, stamp, sync=True)
                self._saved_ms = self._current_ms

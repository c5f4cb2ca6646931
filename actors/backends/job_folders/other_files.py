"""Copy the *other files* of costly work in a pool: those that are no artifact and no saved state.

They travel like saved state, but they are the first to give way. A keeper on Ray uses this module,
so it needs only the standard library.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple, Protocol

from actors import limits
from actors.backends.job_folders.regular_copies import RunningState, copy_regularly
from actors.core.files.caches import Caches, largest_caches
from actors.core.files.container_files import FROM_CONTAINER
from actors.core.files.nesting import is_inside
from actors.core.files.settling import Cut, Stamps
from actors.core.files.work_port import is_replaceable
from actors.core.text.named_paths import named_paths
from actors.folders.state_archive import WORK

_TOP: Final = f"{WORK}/"
_TEMPORARY: Final = f"{_TOP}{FROM_CONTAINER}/tmp/"  # noqa: S108 - in a container


class Pace:
    """Spaces out the regular copies of a whole pool."""

    def __init__(self) -> None:
        self._free_at = 0.0

    def reserve(self, size_bytes: int) -> float:
        """Return the seconds until a copy has its turn."""
        now = time.monotonic()
        turn_at = max(now, self._free_at)
        self._free_at = turn_at + size_bytes / limits.POOL_COPY_BYTES_PER_S
        return turn_at - now


class Carrier(RunningState, Protocol):
    """Sees the files that a job has written, and carries copies to the holder."""

    async def keep(self, *, is_last: bool = False) -> None:
        """Let the draft replace the last copy."""

    async def reserve(self, size_bytes: int) -> tuple[float, int]:
        """Return the result of `Pace.reserve`, and the room for a copy."""


class LastCopy(NamedTuple):
    """`taken` names the files that are on their way, and `problem` those that stay in the pool."""

    taken: str = ""
    problem: str = ""
    caches: tuple[tuple[str, int], ...] = ()


def lack(names: str, cause: object) -> str:
    """Say that some files can't return."""
    return f"the job's folder lacks {names or 'its latest files'}: {cause}"


class OtherFiles:
    """Implements `RunningState`. The `given` paths of the job's folder are in no cache."""

    def __init__(
        self,
        carrier: Carrier,
        costly_after_ms: int,
        given: Collection[str],
        artifacts: Sequence[str],
    ) -> None:
        self.note = carrier.note
        self._carrier = carrier
        self.costly_after_s = costly_after_ms / 1000
        self._given, self._artifacts = given, artifacts
        self._seen: Stamps = {}
        self._drafted: Stamps = {}
        self._copied: Stamps = {}
        self._reserved_bytes = 0

    async def copy_regularly(self, every_s: float) -> None:
        """Keep copying until this is cancelled. A quick job ends before the first look."""
        await asyncio.sleep(self.costly_after_s)
        await copy_regularly(self, every_s, await_turn=self._await_turn)

    async def _await_turn(self) -> float:
        self._reserved_bytes = sum(self._changed(self._seen).values())
        wait_s, _ = await self._carrier.reserve(self._reserved_bytes)
        await asyncio.sleep(wait_s)
        return wait_s

    async def look(self) -> Stamps:
        """Return the files for a regular copy."""
        stamps, _ = await asyncio.to_thread(self._sorted, await self._carrier.look())
        self._seen = {name: its for name, its in stamps.items() if not name.startswith(_TEMPORARY)}
        return self._seen

    def _sorted(self, written: Stamps) -> tuple[Stamps, dict[str, int]]:
        """Return the job's own work, and the sizes of its caches."""
        paths = (name.removeprefix(_TOP) for name in written)
        sizes = {path: written[_TOP + path][0] for path in paths if not is_replaceable(path)}
        own, caches = Caches(sizes, self._given, self._artifacts).split(sizes)
        return {_TOP + path: written[_TOP + path] for path in own}, caches

    def _changed(self, stamps: Stamps) -> dict[str, int]:
        return {name: its[0] for name, its in stamps.items() if self._copied.get(name) != its}

    async def draft(self, cut: Cut) -> None:
        """Make a regular copy. Repeating a spoiled draft delays the pool's next copy."""
        size_bytes = sum(self._changed(cut.taken).values())
        _, room_bytes = await self._carrier.reserve(max(0, size_bytes - self._reserved_bytes))
        self._reserved_bytes = 0
        await self._draft(cut, room_bytes)

    async def _draft(self, cut: Cut, room_bytes: int) -> set[str]:
        """Take the smallest changes that fit, and return the files that keep their last version."""
        changed, unfit = self._changed(cut.taken), set()
        for name in sorted(changed, key=changed.__getitem__):
            if (room_bytes := room_bytes - changed[name]) < 0:
                unfit.add(name)
        taken = {name: stamp for name, stamp in cut.taken.items() if name not in unfit}
        await self._carrier.draft(cut._replace(taken=taken, held=cut.held | unfit))
        self._drafted = taken
        return unfit

    async def keep(self) -> None:
        """Let the draft replace the last copy."""
        await self._carrier.keep()
        self._copied = self._drafted

    async def send_last(
        self, artifacts: Collection[str], ran_s: float, code: int | None, *, has_unmatched: bool
    ) -> LastCopy:
        """Copy the files of an ended job, whose `artifacts` have returned from these paths.

        A stopped job has no exit `code`. A quick job keeps its files only if a pattern has failed.
        """
        if ran_s < self.costly_after_s and (code is None or not has_unmatched):
            return LastCopy()
        stamps: Stamps = {}
        try:
            stamps, caches = await asyncio.to_thread(self._sorted, await self._carrier.look())
            others = {
                e: its for e, its in stamps.items() if not is_inside(artifacts, e[len(_TOP) :])
            }
            # After a failure, the next attempt's artifacts replace these, so they stay here too.
            if code == 0 or not others:
                stamps = others
            unfit: set[str] = set()
            if stamps or self._copied:
                _, room_bytes = await self._carrier.reserve(0)
                unfit = await self._draft(Cut(stamps), room_bytes)
                await self._carrier.keep(is_last=True)
        except OSError as error:
            return LastCopy(problem=lack(_names(stamps), error.strerror or error))
        problem = (
            lack(_names(unfit), "the disk of the pool's holder or head is low") if unfit else ""
        )
        return LastCopy(_names(stamps), problem, largest_caches(caches.items()))


def _names(files: Collection[str]) -> str:
    return named_paths([name.removeprefix(_TOP) for name in files]) if files else ""

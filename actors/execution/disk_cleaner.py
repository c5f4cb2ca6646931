"""List the contents of a node's disks, and delete some when space is low or an admin asks.

Nothing here writes to the disk or the store. A user that fails or hangs is reported, and doesn't
keep the other users from freeing space. The decisions are in `actors/core/storage/cleaning.py`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from actors import limits
from actors.core.storage.cleaning import has_shrunk, in_cleaning_order, named_items, next_deletion
from actors.core.storage.disk_users import DiskItem, Disks, DiskUser, UnmeasuredError
from actors.core.text.sizes import size_text
from actors.errors import JobdError
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_AGAIN_S: Final = 120.0  # a disk may stay low for months, and listing its contents takes time


class Outcome(NamedTuple):
    """The items that were listed or deleted, and a sentence about each failure."""

    items: list[DiskItem]
    problems: list[str]


class DiskCleaner:
    """One per node. `measure` blocks. The `manual` users are asked only at an admin's request."""

    def __init__(
        self,
        clock: Clock,
        measure: Callable[[], Disks],
        users: Sequence[DiskUser],
        manual: Sequence[DiskUser] = (),
    ) -> None:
        self._clock = clock
        self._measure = measure
        self._users = users
        self._manual = manual
        self._cleaned: Disks | None = None  # as the last cleaning left them
        self._again_s = 0.0
        self._had_room_ms = 0  # at the latest measurement that found room for files

    async def survey(self) -> Outcome:
        """List all items."""
        owners, problems = await _listed([*self._users, *self._manual])
        return Outcome(list(owners), problems)

    async def prune(self, named: Collection[tuple[str, str]], *, dry_run: bool) -> Outcome:
        """Delete the items with these kinds and names, or else all spare items that are unused."""
        owners, problems = await _listed([*self._users, *self._manual] if named else self._users)
        if named:
            chosen, refusals = named_items(owners, named)
            problems = problems + refusals if refusals else []  # other items don't matter
        else:
            chosen = [item for item in owners if item.is_spare and not item.kept_for]
        deleted = []
        # Releasing files takes a commit, for which the other deletions make room.
        for item in sorted(chosen, key=lambda item: item.kind == "files"):
            if item.kept_for:
                problems.append(f"{item.kind} {item.name} is in use by {item.kept_for}")
            elif not dry_run and (problem := await _delete(owners[item], item, item.size_bytes)):
                problems.append(problem)
            else:
                deleted.append(item)
        return Outcome(deleted, problems)

    def is_due(self, disks: Disks) -> bool:
        """Note a measurement, and return whether it calls for `clean`."""
        if disks.has_room:
            self._had_room_ms = self._clock.now_ms()
        if not disks.is_low:
            self._cleaned = None
            return False
        is_time = self._clock.monotonic_s() >= self._again_s
        return self._cleaned is None or is_time or has_shrunk(self._cleaned, disks)

    async def clean(self) -> None:
        """Delete items until no disk is low, or until nothing is left that may go."""
        owners, problems = await _listed(self._users)
        left = in_cleaning_order(owners)
        with suppress(OSError):  # the disk watch reports a data directory that is gone
            while True:
                self._cleaned = disks = await asyncio.to_thread(self._measure)
                deletion = next_deletion(left, disks, self._clock.now_ms(), self._had_room_ms)
                if deletion is None:
                    break
                item, wanted_bytes = deletion
                left.remove(item)
                if problem := await _delete(owners[item], item, wanted_bytes):
                    problems.append(problem)
        for problem in problems:
            _log.warning("the disk is low on space, and %s", problem)
        self._again_s = self._clock.monotonic_s() + _AGAIN_S


async def _listed(users: Sequence[DiskUser]) -> tuple[dict[DiskItem, DiskUser], list[str]]:
    owners: dict[DiskItem, DiskUser] = {}
    problems: set[str] = set()

    async def add(user: DiskUser) -> None:
        try:
            async with asyncio.timeout(limits.DISK_STEP_S):
                owners.update(dict.fromkeys(await user.items(), user))
        except UnmeasuredError as error:
            owners.update(dict.fromkeys(error.items, user))
            problems.add(str(error))
        except (JobdError, OSError) as error:
            problems.add(f"some items can't be listed: {_cause(error)}")

    await asyncio.gather(*map(add, users))
    return owners, sorted(problems)


async def _delete(user: DiskUser, item: DiskItem, wanted_bytes: int) -> str:
    """Delete an item, and return the problem if that fails."""
    try:
        async with asyncio.timeout(limits.DISK_STEP_S):
            await user.delete(item, wanted_bytes)
    except (JobdError, OSError) as error:
        return f"{item.kind} {item.name} was not deleted: {_cause(error)}"
    if item.kind not in ("files", "logs"):  # these go in parts, which their owners count
        _log.info("deleted %s %s (%s)", item.kind, item.name, size_text(item.size_bytes))
    return ""


def _cause(error: JobdError | OSError) -> str:
    if isinstance(error, TimeoutError):
        return f"it is taking more than {limits.DISK_STEP_S} s (DISK_STEP_S); check again later"
    return error.message if isinstance(error, JobdError) else error.strerror or str(error)

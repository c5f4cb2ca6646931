"""List the contents of a node's disks, and delete some when space is low or an admin asks.

Spare items go first, and then the results of jobs. A user that fails or hangs is reported, and
doesn't keep the others from freeing space. The decisions are in `actors/core/disk/cleaning.py`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from itertools import groupby
from typing import Final, NamedTuple

from actors import limits
from actors.core.disk.cleaning import (
    beyond_limits,
    bulky_overdue,
    can_make_room,
    deletable,
    has_shrunk,
    in_cleaning_order,
    named_items,
    next_deletion,
    results_to_delete,
    stays_low,
    surplus_builds,
)
from actors.core.disk.disk_users import DiskItem, Disks, DiskUser, ResultOwner, UnmeasuredError
from actors.core.text.sizes import size_text
from actors.core.timing.ageing import Ageing
from actors.errors import JobdError
from actors.model.keeping import Reason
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
        owners: Sequence[ResultOwner] = (),
    ) -> None:
        self._clock = clock
        self._measure = measure
        self._users = users
        self._manual = manual
        self._cleaned: Disks | None = None  # as the last cleaning left them
        self._again_s = 0.0
        self._session = 0
        self._owners = owners
        self._ageing = Ageing(clock)
        self._turn = asyncio.Lock()
        self.builders: Sequence[DiskUser] = ()  # the users that list built images or their cache
        self.deletable: tuple[DiskItem, ...] | None = None  # as in `Disks`
        self.stays_low = False  # as in `Disks`
        self.overdue: list[DiskItem] = []  # largest first, if they take much of the disk

    async def survey(self) -> Outcome:
        """List all items."""
        owners, problems = await _listed([*self._users, *self._manual])
        return Outcome(list(owners), problems)

    async def prune(
        self, named: Collection[tuple[str, str]], *, dry_run: bool, even_if_kept: bool = False
    ) -> Outcome:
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
            elif item.is_of_kept_job(self._clock.now_ms()) and not even_if_kept:
                problems.append(
                    f"{item.kind} {item.name} belongs to a kept job; "
                    "to delete it anyway, add --even-if-kept"
                )
            elif not dry_run and (problem := await _delete(owners[item], item, item.size_bytes)):
                problems.append(problem)
            else:
                deleted.append(item)
        return Outcome(deleted, problems)

    def is_due(self, disks: Disks, session: int = 0) -> bool:
        """Note a measurement, and return whether it calls for `clean`.

        No result goes before the node has a session, so a new `session` starts over.
        """
        if session != self._session:
            self._session, self._cleaned, self.deletable = session, None, None
            self.stays_low = False
        if disks.has_room:
            self.deletable = None
        if not disks.is_low:
            self._cleaned, self.stays_low = None, False
            return False
        is_time = self._clock.monotonic_s() >= self._again_s
        return self._cleaned is None or is_time or has_shrunk(self._cleaned, disks)

    async def clean(self) -> None:
        """Delete items until no disk is low, or until nothing is left that may go."""
        with suppress(OSError):  # the disk watch reports a data directory that is gone
            spares = await self._clean(0)
            results = await self._results()
            self._cleaned = disks = await self._disks()
            # Once reported, this ends only with the shortage, so that its alert doesn't flap.
            self.stays_low |= stays_low(results, spares, disks, self._ageing.now_ms())
            if not disks.has_room and self.deletable is None:
                self.deletable = deletable((await self.survey()).items, disks)
        self._again_s = self._clock.monotonic_s() + _AGAIN_S

    async def make_room(self, size_bytes: int) -> None:
        """Clean as if this many bytes of files had arrived, provided that they will then fit."""
        items, disks = await self._results(), await self._disks(size_bytes - 1)
        if can_make_room(items, disks, self._ageing.now_ms()):
            await self._clean(size_bytes)

    async def trim_builds(self) -> None:
        """Keep built images and their cache within their share of a Windows drive."""
        if not (disks := await self._disks()).data.is_windows_drive:
            return
        async with self._turn:
            users, _ = await _listed(self.builders)
            for item in surplus_builds(users, disks):
                if problem := await _delete(users[item], item, item.size_bytes):
                    _log.warning("builds have filled their share of the disk, and %s", problem)

    async def trim(self) -> None:
        """Keep the overdue results within their limits, and note them if they are bulky."""
        async with self._turn:
            items, disks = await self._results(), await self._disks()
            now_ms, left = self._ageing.now_ms(), set(items)
            for why, some in beyond_limits(items, disks, now_ms).items():
                await _release(items, some, why)
                left.difference_update(some)
            self.overdue = bulky_overdue(left, disks, now_ms)

    async def _disks(self, arriving_bytes: int = 0) -> Disks:
        disks = await asyncio.to_thread(self._measure)
        return disks._replace(data=disks.data._replace(used=disks.data.used + arriving_bytes))

    async def _clean(self, arriving_bytes: int) -> list[DiskItem]:
        """Return the spare items that are left."""
        async with self._turn:
            users, problems = await _listed(self._users)
            left = in_cleaning_order(users)
            while going := next_deletion(
                left, await self._disks(arriving_bytes), self._clock.now_ms()
            ):
                item, wanted_bytes = going
                left.remove(item)
                if problem := await _delete(users[item], item, wanted_bytes):
                    problems.append(problem)
            for problem in problems:
                _log.warning("the disk is low on space, and %s", problem)
            items, disks = await self._results(), await self._disks(arriving_bytes)
            for why, some in results_to_delete(items, left, disks, self._ageing.now_ms()).items():
                await _release(items, some, why)
        return left

    async def _results(self) -> dict[DiskItem, ResultOwner]:
        items: dict[DiskItem, ResultOwner] = {}
        for owner in self._owners:
            async with _step("listed"):
                items.update(dict.fromkeys(await owner.results(), owner))
        return items


async def _release(
    owners: Mapping[DiskItem, ResultOwner], items: Sequence[DiskItem], reason: Reason
) -> None:
    for owner, some in groupby(items, owners.__getitem__):
        async with _step("deleted"):
            await owner.release(list(some), reason)


@asynccontextmanager
async def _step(done: str) -> AsyncIterator[None]:
    try:
        async with asyncio.timeout(limits.DISK_STEP_S):
            yield
    except (JobdError, OSError) as error:
        _log.warning("some results of jobs can't be %s: %s", done, _cause(error))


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
    if item.kind != "files":  # these go in parts, which their owner counts
        _log.info("deleted %s %s (%s)", item.kind, item.name, size_text(item.size_bytes))
    return ""


def _cause(error: JobdError | OSError) -> str:
    if isinstance(error, TimeoutError):
        return f"it is taking more than {limits.DISK_STEP_S} s (DISK_STEP_S); check again later"
    return error.message if isinstance(error, JobdError) else error.strerror or str(error)

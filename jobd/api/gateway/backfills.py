"""Start, find and cancel backfills for the API."""

from __future__ import annotations

from collections.abc import AsyncIterator
from functools import partial
from itertools import chain
from typing import Any

from actors.core import schedule
from actors.core.schedule.backfills import (
    cancel_work,
    drop_backfill,
    remaining_runs,
    schedule_behind,
)
from actors.core.store.txn import Txn
from actors.core.store.view import walk
from actors.errors import Busy, NotFound
from actors.model import keys
from jobd.api.base.pacing import paced
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.schedules import check_input
from jobd.api.views.schedule_views import BackfillWork


class Backfills:
    """Changes the backfills in the records of schedules."""

    def __init__(self, repeats: Repeats) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock

    async def start(
        self, name: str, from_ms: int, to_ms: int, given: Any, *, at_once: bool, request: RequestKey
    ) -> tuple[Written, str]:
        """Have a schedule fire for a range, once; return the backfill's id.

        Raises NotFound, InvalidInput, TooLarge, Busy.
        """
        check_input(given)
        new_id = self._repeats.new_id()

        def decide() -> Txn:
            return schedule.backfill(
                self._state,
                name,
                new_id=new_id,
                from_ms=from_ms,
                to_ms=to_ms,
                at_once=at_once,
                now_ms=self._clock.now_ms(),
                given_input=given,
                principal=request.owner,
            )

        return await self._repeats.write(decide, request, made=new_id)

    async def find(self, backfill_id: str) -> BackfillWork:
        """Count a backfill's work, which may outlast its record. Raises NotFound."""
        name, remaining, unfinished = "", 0, 0
        async for key, entry in paced(walk(self._state, keys.SCHEDULES)):
            for backfill in entry.record.backfills:
                if backfill.id == backfill_id:
                    name = keys.last(key)
                    remaining = remaining_runs(name, entry.record, backfill)
        async for _, schedule_name in self._unfinished(backfill_id):
            name = schedule_name
            unfinished += 1
        if not name:
            raise NotFound(
                f"there is no unfinished backfill {backfill_id!r}",
                remedy="`jobctl schedule get NAME` lists the backfills of a schedule.",
            )
        return BackfillWork(backfill_id, name, remaining, unfinished)

    async def cancel(self, backfill_id: str) -> BackfillWork:
        """End a backfill, and then its work. Return the work that it had. Raises NotFound."""
        await self._writer.catch_up()
        found = await self._drop(await self.find(backfill_id))
        async for key, _ in self._unfinished(backfill_id):
            stop = partial(cancel_work, self._state, key, self._clock.now_ms())
            await self._writer.write(stop, frees=True)
        return found

    async def _drop(self, found: BackfillWork) -> BackfillWork:
        """Remove a backfill's record, and return the work that it had just before."""
        while True:
            now_ms = self._clock.now_ms()
            drop = partial(drop_backfill, self._state, found.schedule, found.id, now_ms)
            try:
                await self._writer.write(drop, frees=True)
                return found
            except Busy:
                # With `at_once`, each start rewrites the schedule, and may overtake this write.
                before, found = found, await self.find(found.id)
                if found.remaining >= before.remaining:
                    raise

    async def _unfinished(self, backfill_id: str) -> AsyncIterator[tuple[str, str]]:
        """Yield the key of each unfinished job or run of a backfill, with its schedule's name."""
        # The newest jobs come first, so that they don't start in the slots of cancelled jobs.
        jobs = reversed(self._state.jobs.unfinished())
        runs = (key for key, _ in walk(self._state, keys.RUNS))
        async for key in paced(chain[str](jobs, runs)):
            if name := schedule_behind(self._state, key, backfill_id):
                yield key, name

"""Pause and resume schedules and triggers for the API."""

from __future__ import annotations

from actors.core.pausing import set_paused
from actors.core.schedule import pause, resume
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.schedule import Schedule
from actors.model.trigger import TriggerRecord
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_place


class Pauses:
    """Sets and ends the pauses that people ask for."""

    def __init__(self, repeats: Repeats) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock

    async def set(
        self, key: keys.Key[Schedule | TriggerRecord], *, paused: bool, if_match: int | None = None
    ) -> int:
        """Pause or resume, and return the revision. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn | int:
            check_place(self._state, key, if_match)
            return self._change(key, paused=paused) or self._state.revision

        await self._writer.catch_up()  # the change applies to the events that happen next
        return await self._writer.write(decide, frees=True)

    def _change(self, key: str, *, paused: bool) -> Txn | None:
        name, now_ms = keys.last(key), self._clock.now_ms()
        if keys.kind(key) == "trigger":
            return set_paused(self._state, name, now_ms, paused=paused)
        if paused:
            return pause(self._state, name, now_ms)
        return resume(self._state, name, now_ms)

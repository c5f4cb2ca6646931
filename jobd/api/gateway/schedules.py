"""Delete schedules for the API."""

from __future__ import annotations

from typing import Any

from actors.core.dag.carried import not_carried
from actors.core.define.removal import remove_definition
from actors.core.registration import deregister, registered_by
from actors.core.store.txn import Txn
from actors.errors import Conflict, InvalidInput
from actors.model import keys
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_place


class Schedules:
    """Changes schedules; doors read them from the view."""

    def __init__(self, repeats: Repeats) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock

    async def delete(self, name: str, *, if_match: int | None) -> int:
        """Delete a schedule and the spec of its jobs. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn:
            entry = check_place(self._state, keys.schedule(name), if_match)
            if entry is not None and registered_by(self._state, name):
                return deregister(self._state, name, self._clock.now_ms())
            if entry is not None and entry.record.target.kind != "job":
                raise Conflict(
                    f"the schedule {name} belongs to the pipeline {name}",
                    remedy="update the pipeline and leave out its schedule",
                )
            return remove_definition(self._state, keys.schedule(name), self._clock.now_ms())

        return await self._writer.write(decide, frees=True)


def check_input(given: Any) -> None:
    """Raise InvalidInput for an input that can't be stored."""
    if wrong := not_carried(given):
        raise InvalidInput(f"the input can't be used: {wrong}")

"""Write registrations for the API."""

from __future__ import annotations

from actors.core.registration import deregister, register
from actors.core.spec.registration import RegistrationSpec
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.core.trigger.filter_edits import edit_warnings
from actors.model.spec_warning import SpecWarning
from actors.runtime import Clock
from jobd.api.gateway.consumers import Consumers
from jobd.api.gateway.writer import Writer


class Registrations:
    """Puts and deletes registrations."""

    def __init__(self, state: State, writer: Writer, consumers: Consumers, *, clock: Clock) -> None:
        self._consumers = consumers
        self._state = state
        self._writer = writer
        self._clock = clock

    async def put(
        self, name: str, spec: RegistrationSpec, *, principal: str, is_confined: bool = False
    ) -> tuple[int, list[SpecWarning]]:
        """Create or replace a registration, and return the revision and the warnings about that.

        Raises NotFound, Conflict, TooLarge, Busy.
        """
        await self._writer.catch_up()  # a trigger begins with what happens next
        starts = await self._consumers.starts(spec.stream)
        warnings: list[SpecWarning] = []

        def decide() -> Txn | int:
            now_ms = self._clock.now_ms()
            txn = register(
                self._state,
                name,
                spec,
                principal=principal,
                now_ms=now_ms,
                starts=starts,
                is_confined=is_confined,
            )
            warnings[:] = edit_warnings(self._state, txn) if txn else ()
            return txn or self._state.revision

        return await self._writer.write(decide), warnings

    async def delete(self, name: str) -> int:
        """Delete a registration; its jobs go on. Raises NotFound, Conflict."""
        return await self._writer.write(
            lambda: deregister(self._state, name, self._clock.now_ms()), frees=True
        )

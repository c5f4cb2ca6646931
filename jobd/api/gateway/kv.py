"""Writes to the key-value store."""

from __future__ import annotations

from actors.core.records.values import check_room_for_value
from actors.core.store.txn import Txn, absent, at
from actors.model import keys
from actors.model.codec import encode
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_place, deletion


class KeyValues:
    """Puts and deletes values."""

    def __init__(self, repeats: Repeats) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._now_ms = repeats.clock.now_ms

    async def put(
        self,
        namespace: str,
        key: str,
        value: bytes,
        *,
        if_match: int | None = None,
        if_none_match: bool = False,
    ) -> int:
        """Put a value.

        Raises PreconditionFailed when it is not at `if_match`, or exists against the wish.
        """
        name = keys.kv(namespace, key)

        def decide() -> Txn:
            if if_match is not None or if_none_match:
                check_place(self._state, name, if_match, if_none_match)
            if self._state.raw(name) is None:
                check_room_for_value(self._state)
            checks = (at(name, if_match),) if if_match is not None else ()
            checks = (absent(name),) if if_none_match else checks
            return Txn(checks, ((name, encode(value)),), now_ms=self._now_ms())

        return await self._writer.write(decide)

    async def delete(self, namespace: str, key: str, *, if_match: int | None = None) -> int:
        """Delete a value. Raises NotFound, PreconditionFailed."""
        stored, shown = keys.kv(namespace, key), f"{namespace}/{key}"
        return await self._writer.write(
            lambda: deletion(self._state, stored, shown, if_match, self._now_ms()), frees=True
        )

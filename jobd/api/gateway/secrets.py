"""Write secrets for the API. This module never reads a secret's value back."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Final

from actors import limits
from actors.core.health.references import references_of_job
from actors.core.records.names import check_known
from actors.core.security.sealing import Vault
from actors.core.store.state import State
from actors.core.store.txn import Check, Txn, absent, at
from actors.errors import Busy, JobdError, Unavailable
from actors.model import keys
from actors.model.spec import JobSpec
from actors.runtime import Clock
from jobd.api.gateway.writer import Writer, check_place, deletion

# Raises InvalidSpec for a spec that nothing here could run; returns what that rests on.
SpecCheck = Callable[[JobSpec], tuple[Check, ...]]

_log: Final = logging.getLogger(__name__)


async def ready_secrets(vault: Vault, state: State) -> None:
    """At boot, where there are secrets: load what opens them, and say at once if nothing does.

    A node that has just joined waits for another one to wrap their key for it.
    """
    if not state.count("secret"):
        return
    try:
        await asyncio.to_thread(vault.prepare)
        vault.check()
    except Unavailable as error:
        _log.info("this node can't decrypt secrets yet: %s; %s", error.message, error.remedy)
    except JobdError as error:
        _log.error("jobs with secrets will fail: %s; %s", error.message, error.remedy)


async def ready_key(vault: Vault, before: asyncio.Task[None]) -> None:
    """Have a key that other nodes can wrap for, once what was begun before is done."""
    await before
    try:
        await asyncio.to_thread(vault.make_ready)
    except JobdError as error:
        _log.error(
            "this node can't decrypt the secrets that other nodes store: %s; %s",
            error.message,
            error.remedy,
        )


class Secrets:
    """Puts and deletes secrets, and holds specs to those that there are."""

    def __init__(self, vault: Vault, state: State, writer: Writer, *, clock: Clock) -> None:
        self._vault = vault
        self._state = state
        self._writer = writer
        self._clock = clock

    async def put(
        self, name: str, value: bytes, *, if_match: int | None = None, if_none_match: bool = False
    ) -> int:
        """Seal and put a secret. Raises PreconditionFailed, Busy, SealingKeyLost, Unavailable."""
        key = keys.secret(name)
        await asyncio.to_thread(self._vault.prepare)

        def decide() -> Txn:
            entry = check_place(self._state, key, if_match, if_none_match)
            if entry is None and self._state.count("secret") >= limits.SECRETS:
                raise Busy(
                    f"the limit of {limits.SECRETS} secrets has been reached",
                    remedy="delete the secrets that you no longer need",
                )
            now_ms = self._clock.now_ms()
            sealed = self._vault.seal(name, value, now_ms)
            seen = absent(key) if entry is None else at(key, entry.revision)
            return Txn((*sealed.checks, seen), sealed.ops, now_ms=now_ms)

        return await self._writer.write(decide)

    async def delete(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a secret; what runs with it goes on. Raises NotFound, PreconditionFailed."""
        key, shown = keys.secret(name), f"secret {name}"
        return await self._writer.write(
            lambda: deletion(self._state, key, shown, if_match, self._clock.now_ms())
        )

    def check(self, spec: JobSpec) -> tuple[Check, ...]:
        """Return the checks that a spec's secrets are there. Raises InvalidSpec: a slip shows."""
        named = [(e.name, (e.path, 0, 0)) for e in references_of_job(spec) if e.kind == "secret"]
        return check_known(self._state, "secret", named)

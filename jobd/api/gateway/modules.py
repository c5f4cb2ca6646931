"""Write stored modules for the API."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from actors.core.job.origin.modules import code_of, delete_module, put_module
from actors.core.module_users import is_awaited
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.errors import InvalidSpec, Problem
from actors.model import keys
from actors.runtime import Clock
from jobd.api.gateway.own_node import ModuleCheck
from jobd.api.gateway.writer import Writer, check_place


class Modules:
    """Puts and deletes modules."""

    def __init__(self, state: State, writer: Writer, *, clock: Clock, check: ModuleCheck) -> None:
        self._state = state
        self._writer = writer
        self._clock = clock
        self.check = check

    async def put(
        self,
        name: str,
        code: dict[str, Any],
        *,
        check_defines: Callable[[], None],
        if_match: int | None = None,
        if_none_match: bool = False,
    ) -> int:
        """Create or replace a module, if it can be run.

        `check_defines` is called if that changes which code runs under the module's name. Raises
        what it raises, and InvalidSpec, NotFound, PreconditionFailed, TooLarge, Busy.
        """
        if "set" not in code and (wrong := await self.check(name, code)):
            raise InvalidSpec([Problem("$.code", 0, 0, wrong)])
        key = keys.module(name)
        await self._writer.catch_up()  # no transaction can check that nothing names the module

        def decide() -> Txn:
            check_place(self._state, key, if_match, if_none_match)
            if self._changes_jobs(name, code):
                check_defines()
            return put_module(self._state, name, code, self._clock.now_ms())

        return await self._writer.write(decide)

    def _changes_jobs(self, name: str, code: dict[str, Any]) -> bool:
        """Any existing module may be in use: scripts and clients submit modules by name."""
        if self._state.get(keys.module(name)) is None:
            return is_awaited(self._state, name)
        return code_of(self._state, name) != code

    async def delete(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a module; jobs that were accepted keep it. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn:
            check_place(self._state, keys.module(name), if_match)
            return delete_module(self._state, name, self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

"""Deploy, roll back and delete apps for the API."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from actors.core.deploy.contents import Contents, contents_of
from actors.core.deploy.requests import (
    Wishes,
    begin_deploy,
    delete_app,
    kept_version,
    put_app,
    roll_back,
)
from actors.core.job.apps.deployed import code_of, find_app
from actors.core.placement import NodeRoom
from actors.core.store.txn import Check, Txn, with_checks
from actors.model import keys
from actors.model.saved_place import Saver
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.secrets import SpecCheck
from jobd.api.gateway.writer import check_place


class Apps:
    """Changes apps. The handlers read them from the view."""

    def __init__(
        self, repeats: Repeats, check: SpecCheck, rooms: Callable[[], Iterable[NodeRoom]]
    ) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._check = check
        self._rooms = rooms

    async def put(
        self,
        name: str,
        contents: Contents,
        *,
        principal: str,
        is_checked: bool,
        saver: Saver,
        if_match: int | None,
        if_none_match: bool,
    ) -> int:
        """Make a version current. Raises InvalidSpec, NotFound, PreconditionFailed and Busy."""

        def decide() -> Txn | int:
            check_place(self._state, keys.app(name), if_match, if_none_match)
            checks, now_ms = self._checks(contents), self._clock.now_ms()
            txn = put_app(
                self._state,
                name,
                contents,
                principal=principal,
                is_checked=is_checked,
                now_ms=now_ms,
                saver=saver,
            )
            return with_checks(txn, checks) if txn else find_app(self._state, name).revision

        return await self._writer.write(decide)

    async def deploy(self, name: str, contents: Contents, wishes: Wishes, *, principal: str) -> int:
        """Have the cluster check and deploy a version. Raises like `put`, and Conflict."""

        def decide() -> Txn:
            checks = self._checks(contents)
            pools = (each for room in self._rooms() for each in room.pools.items())
            txn = begin_deploy(
                self._state,
                name,
                contents,
                wishes,
                principal=principal,
                now_ms=self._clock.now_ms(),
                broken_pools={name for name, pool in pools if pool.problem},
            )
            return with_checks(txn, checks)

        return await self._writer.write(decide)

    def contents_of_version(self, name: str, number: int) -> Contents:
        """Read a kept version. Raises NotFound, InvalidSpec."""
        code = code_of(self._state, kept_version(self._state, name, number))
        return contents_of(code, is_stored=True)

    async def roll_back(self, name: str, number: int, *, principal: str, saver: Saver) -> int:
        """Deploy a kept version again. Raises InvalidSpec, NotFound, Conflict and Busy."""

        def decide() -> Txn:
            contents, now_ms = self.contents_of_version(name, number), self._clock.now_ms()
            txn = roll_back(
                self._state, name, number, contents, principal=principal, now_ms=now_ms, saver=saver
            )
            return with_checks(txn, self._checks(contents))

        return await self._writer.write(decide)

    def _checks(self, contents: Contents) -> list[Check]:
        return list(dict.fromkeys(check for spec in contents.specs for check in self._check(spec)))

    async def delete(self, name: str, *, if_match: int | None) -> int:
        """Delete an app. Raises NotFound, Conflict, PreconditionFailed."""

        def decide() -> Txn:
            check_place(self._state, keys.app(name), if_match)
            return delete_app(self._state, name, self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

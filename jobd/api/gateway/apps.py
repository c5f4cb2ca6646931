"""Deploy and delete apps for the API."""

from __future__ import annotations

from actors.core.job.deployed import find_app
from actors.core.job.redeploy import delete_app, put_app
from actors.core.store.txn import Txn, with_checks
from actors.model import keys
from actors.model.app import AppCode
from actors.model.spec import JobSpec
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.secrets import SpecCheck
from jobd.api.gateway.writer import check_place


class Apps:
    """Changes apps. The handlers read them from the view."""

    def __init__(self, repeats: Repeats, check: SpecCheck) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._check = check

    async def put(
        self,
        name: str,
        code: AppCode,
        templates: list[JobSpec],
        *,
        principal: str,
        is_checked: bool,
        if_match: int | None,
        if_none_match: bool,
    ) -> int:
        """Make a version current. Raises InvalidSpec, NotFound, PreconditionFailed and Busy."""

        def decide() -> Txn | int:
            check_place(self._state, keys.app(name), if_match, if_none_match)
            checks = dict.fromkeys(check for spec in templates for check in self._check(spec))
            now_ms = self._clock.now_ms()
            txn = put_app(
                self._state,
                name,
                code,
                templates,
                principal=principal,
                is_checked=is_checked,
                now_ms=now_ms,
            )
            return with_checks(txn, tuple(checks)) if txn else find_app(self._state, name).revision

        return await self._writer.write(decide)

    async def delete(self, name: str, *, if_match: int | None) -> int:
        """Delete an app. Raises NotFound, Conflict, PreconditionFailed."""

        def decide() -> Txn:
            check_place(self._state, keys.app(name), if_match)
            return delete_app(self._state, name, self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

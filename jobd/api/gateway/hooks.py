"""Delete triggers, and test and delete hooks, for the API."""

from __future__ import annotations

from actors.core.define.removal import remove_definition
from actors.core.records.content import Change
from actors.core.registration import deregister, registered_by
from actors.core.store.txn import Txn, at, with_checks
from actors.core.trigger import (
    redeliver,
    remove_hook,
)
from actors.core.trigger.definition import remove_own_secret
from actors.core.trigger.deliveries import OwnMessage, backlog, enqueue_own
from actors.errors import (
    Busy,
    Conflict,
    NotFound,
)
from actors.model import keys
from actors.model.event import event_id
from actors.model.hook import HookRecord
from actors.model.ids import own_secret
from jobd.api.gateway.referrers import referrers_of
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_place


class Hooks:
    """Changes triggers and hooks."""

    def __init__(self, repeats: Repeats) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock

    # -- triggers

    async def delete_trigger(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a trigger and its template. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn:
            now_ms = self._clock.now_ms()
            removal = remove_definition(self._state, keys.trigger(name), now_ms)
            check_place(self._state, keys.trigger(name), if_match)
            if registered_by(self._state, name):
                return deregister(self._state, name, now_ms)
            return removal

        return await self._writer.write(decide, frees=True)

    # -- hooks

    async def delete_hook(
        self, name: str, *, with_secret: bool, if_match: int | None = None
    ) -> int:
        """Delete a hook with its deliveries, and an alert's own secret if `with_secret`.

        Raises NotFound, PreconditionFailed.
        """
        if with_secret and await self._is_own_secret_shared(name):
            with_secret = False

        def decide() -> Txn:
            change = remove_hook(self._state, name)
            check_place(self._state, keys.hook(name), if_match)
            secret = remove_own_secret(self._state, name) if with_secret else Change()
            checks, ops = (*change.checks, *secret.checks), (*change.ops, *secret.ops)
            return Txn(checks, ops, now_ms=self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

    async def _is_own_secret_shared(self, name: str) -> bool:
        """Return whether another definition needs the secret with an alert's URL."""
        await self._writer.catch_up()  # that definition may just have been saved at another node
        secret = keys.secret(own_secret(name))
        if self._state.get(secret) is None:
            return False
        referrers = await referrers_of(self._state, secret)
        return any(referrer != keys.hook(name) for referrer in referrers)

    async def redeliver(self, name: str, revision: int, k: int) -> int:
        """Send a delivery again. Raises NotFound, Conflict (the hook is disabled)."""

        def decide() -> Txn:
            hook = self._state.get(keys.hook(name))
            txn = redeliver(
                self._state, keys.delivery(name, revision, k), now_ms=self._clock.now_ms()
            )
            if hook is None or txn is None:
                raise NotFound(f"hook {name} has no delivery {event_id(revision, k)}")
            _check_enabled(name, hook.record)
            return with_checks(txn, (at(keys.hook(name), hook.revision),))

        return await self._writer.write(decide)

    async def send_test(self, name: str) -> tuple[int, list[str]]:
        """Queue a test for each receiver. Return the revision and the ids of the deliveries.

        Raises NotFound, Conflict, Busy.
        """
        ids: list[str] = []

        def decide() -> Txn:
            entry, now_ms = self._state.get(keys.hook(name)), self._clock.now_ms()
            if entry is None:
                raise NotFound(f"there is no hook {name}")
            hook = entry.record
            _check_enabled(name, hook)
            if not hook.delivers:
                raise Conflict(
                    f"hook {name} starts work, and sends nothing",
                    remedy="to try it, cause one of its events",
                )
            if why := backlog(self._state, name):
                raise Busy(why)
            subjects = hook.alert.to if hook.alert else (keys.hook(name),)
            tests = [
                OwnMessage("test", each, {"name": name}, now_ms, is_retried=False)
                for each in subjects
            ]
            txn = enqueue_own(self._state, name, tests, now_ms)
            made = (key for key, value in txn.ops if value and key.startswith(keys.DELIVERIES))
            ids[:] = [event_id(*keys.delivery_parts(key)[1:]) for key in made]
            return txn

        return await self._writer.write(decide), ids


def _check_enabled(name: str, hook: HookRecord) -> None:
    if hook.disabled:
        raise Conflict(
            f"hook {name} is disabled: {hook.disabled}",
            remedy="update the hook first to enable it again",
        )

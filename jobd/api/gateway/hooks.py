"""Write triggers and hooks for the API."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.alert.announce import destinations
from actors.core.consumer.definition import Starts, with_group
from actors.core.job.files import put_template
from actors.core.pausing import set_paused
from actors.core.records.content import Change
from actors.core.records.names import check_known
from actors.core.registration import deregister, registered_by, unregistered
from actors.core.spec.hook import HookSpec
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.txn import Op, Txn, absent, at, with_checks
from actors.core.trigger import (
    cancel_unstarted,
    define_trigger,
    next_place,
    no_schedule,
    redeliver,
    remove_hook,
    remove_trigger,
)
from actors.core.trigger.definition import remove_own_secret
from actors.core.trigger.deliveries import OwnMessage, backlog, enqueue_own
from actors.errors import (
    Busy,
    Conflict,
    NotFound,
)
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import event_id
from actors.model.hook import Alert, HookRecord
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import TriggerRecord
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.consumers import Consumers
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.secrets import SpecCheck
from jobd.api.gateway.writer import check_place


class Hooks:
    """Changes triggers and hooks."""

    def __init__(self, repeats: Repeats, check: SpecCheck, consumers: Consumers) -> None:
        self._consumers = consumers
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._check = check

    # -- triggers

    async def put_trigger(
        self,
        name: str,
        spec: TriggerSpec,
        *,
        principal: str,
        if_match: int | None = None,
        if_none_match: bool = False,
    ) -> int:
        """Put a trigger. Raises Conflict, InvalidSpec, PreconditionFailed."""

        def decide() -> Txn:
            check_place(self._state, keys.trigger(name), if_match, if_none_match)
            return self._definition(name, spec, principal, starts)

        await self._writer.catch_up()  # it begins with what happens next
        starts = await self._consumers.starts(spec.stream)
        return await self._writer.write(decide)

    async def define_job(self, spec: JobSpec, *, principal: str, request: RequestKey) -> Written:
        """Make or change the trigger of a spec's name, with the template of its jobs, once.

        Raises Conflict, InvalidSpec, IdempotencyMismatch, InFlight.
        """
        wanted = TriggerSpec.of_job(spec)
        await self._writer.catch_up()
        starts = await self._consumers.starts(wanted.stream)
        written, _ = await self._repeats.write(
            lambda: self._definition(spec.name, wanted, principal, starts),
            request,
            made=keys.trigger(spec.name),
        )
        return written

    def _definition(
        self, name: str, spec: TriggerSpec, principal: str, starts: Starts | None
    ) -> Txn:
        """The trigger and the template of what it starts, in one transaction."""
        self._check_secrets(spec.webhook.secrets if spec.webhook is not None else ())
        self._check_pipeline(spec.target)
        # An invalid spec is reported before a conflict, for which `apply` may delete a definition.
        template = self._template(spec.target, spec.template)
        now_ms = self._clock.now_ms()
        record = TriggerRecord(
            principal=principal,
            created_ms=now_ms,
            updated_ms=now_ms,
            target=spec.target,
            emits=spec.emits,
            events=spec.events,
            webhook=spec.webhook,
            spec=spec.written,
            stream=spec.stream,
            serve=spec.serve,
        )
        free = [unregistered(self._state, name)]
        change = define_trigger(self._state, name, record)
        if spec.template is not None:
            free.append(no_schedule(self._state, name))
        ops = (*change.ops, *template.ops)
        txn = Txn((*change.checks, *template.checks, *free), ops, change.events, now_ms=now_ms)
        return with_group(self._state, txn, spec.stream, starts)

    async def delete_trigger(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a trigger and its template. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn:
            change = remove_trigger(self._state, name)
            check_place(self._state, keys.trigger(name), if_match)
            now_ms = self._clock.now_ms()
            if registered_by(self._state, name):
                return deregister(self._state, name, now_ms)
            job = cancel_unstarted(self._state, name, now_ms) or Txn((), ())
            return Txn(change.checks + job.checks, change.ops + job.ops, job.events, now_ms=now_ms)

        return await self._writer.write(decide, frees=True)

    async def set_paused(self, name: str, *, paused: bool) -> int:
        """Pause or resume a trigger. Raises NotFound."""

        def decide() -> Txn | int:
            txn = set_paused(self._state, name, self._clock.now_ms(), paused=paused)
            return txn or self._state.revision

        await self._writer.catch_up()  # it applies to the events that happen next
        return await self._writer.write(decide, frees=True)

    # -- hooks

    async def put_hook(
        self,
        spec: HookSpec,
        *,
        principal: str,
        if_match: int | None = None,
        if_none_match: bool = False,
    ) -> int:
        """Put a hook; where it was is kept, unless it was disabled: then it starts over.

        Raises InvalidSpec, PreconditionFailed.
        """
        key = keys.hook(spec.name)

        def decide() -> Txn:
            held = check_place(self._state, key, if_match, if_none_match)
            if held is None and self._state.count("hook") >= limits.HOOKS:
                raise Busy(
                    f"the limit of {limits.HOOKS} hooks has been reached",
                    remedy="delete the ones that you no longer need",
                )
            if spec.alert is not None:
                self._check_alert(spec.name, spec.alert)
            if spec.sends is not None:
                self._check_secrets((*spec.sends.secrets, *spec.sends.told_secrets))
            now_ms = self._clock.now_ms()
            target = Target("job", f"hook:{spec.name}") if spec.job is not None else None
            if spec.pipeline:
                target = Target("pipeline", spec.pipeline)
                self._check_pipeline(target)
            record = HookRecord(
                principal=principal,
                created_ms=now_ms,
                updated_ms=now_ms,
                events=spec.events,
                sends=spec.sends,
                alert=spec.alert,
                target=target,
                after=next_place(self._state),
                spec=spec.written,
            )
            seen = absent(key)
            left: tuple[Op, ...] = ()
            if held is not None:
                seen, record = at(key, held.revision), _again(record, held.record)
                if _does(held.record) != _does(record):
                    left = remove_hook(self._state, spec.name).ops
            template = self._template(target, spec.job)
            ops = dict((*left, (key, encode(record)), *template.ops))
            return Txn((seen, *template.checks), tuple(ops.items()), now_ms=now_ms)

        await self._writer.catch_up()  # as a trigger
        return await self._writer.write(decide)

    async def delete_hook(
        self, name: str, *, with_secret: bool, if_match: int | None = None
    ) -> int:
        """Delete a hook with its deliveries, and an alert's own secret if `with_secret`.

        Raises NotFound, PreconditionFailed.
        """

        def decide() -> Txn:
            change = remove_hook(self._state, name)
            check_place(self._state, keys.hook(name), if_match)
            secret = remove_own_secret(self._state, name) if with_secret else Change()
            checks, ops = (*change.checks, *secret.checks), (*change.ops, *secret.ops)
            return Txn(checks, ops, now_ms=self._clock.now_ms())

        return await self._writer.write(decide, frees=True)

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

    def _check_alert(self, name: str, alert: Alert) -> None:
        self._check_secrets(alert.to)
        others = sum(keys.kind(each) != name for each in destinations(self._state))
        if others + len(alert.to) > limits.ALERT_DESTINATIONS:
            raise Busy(
                f"alerts can have {limits.ALERT_DESTINATIONS} URLs in all (ALERT_DESTINATIONS)",
                remedy="delete the alerts that you no longer need",
            )

    def _check_secrets(self, names: tuple[str, ...]) -> None:
        check_known(self._state, "secret", [(name, ("$", 0, 0)) for name in names])

    def _check_pipeline(self, target: Target | None) -> None:
        if target is not None and target.kind == "pipeline":
            check_known(self._state, "pipeline", [(target.name, ("$.pipeline", 0, 0))])

    def _template(self, target: Target | None, template: JobSpec | None) -> Change:
        if target is None or template is None:
            return Change()
        self._check(template)
        return put_template(self._state, target.name, template)


def _check_enabled(name: str, hook: HookRecord) -> None:
    if hook.disabled:
        raise Conflict(
            f"hook {name} is disabled: {hook.disabled}",
            remedy="update the hook first to enable it again",
        )


def _again(record: HookRecord, before: HookRecord) -> HookRecord:
    """Keep what is not asked for again: the counts, and the place of one that was not disabled."""
    return msgspec.structs.replace(
        record,
        created_ms=before.created_ms,
        after=record.after if before.disabled else before.after,
        fires=before.fires,
        refused=before.refused,
        failed_events=before.failed_events,
        last=before.last,
        last_ms=before.last_ms,
    )


def _does(record: HookRecord) -> str:
    """Return its action: with another one, neither its deliveries nor its template are any use."""
    return (
        record.target.kind if record.target is not None else "alert" if record.alert else "webhook"
    )

"""The controller for hooks: turns events into deliveries, and retries them until they're accepted.

A hook's owner node stores and sends its deliveries, as `actors/core/trigger/deliveries.py` decides.
The store records which deliveries are outstanding, but only this actor knows which are in flight.
After a crash or a change of owner, they are sent again with the same IDs. People can't drop a
repeat by its ID, so an alert's message is claimed first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from typing import ClassVar, Final, NamedTuple

import msgspec

from actors import limits
from actors.controllers.event_reader import EventReader
from actors.core.alert.announce import CLAIM_MS, claim_message, sent_together
from actors.core.alert.message import AlertMessage, messages_by_recipients
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.peers import Peers
from actors.core.security.fetch_port import Outgoing, Received
from actors.core.store.txn import Committed, Result, Txn
from actors.core.store.view import Change, View
from actors.core.timing.due import DueIndex, earliest
from actors.core.trigger import Sent, enqueue, sends_for, sent, whole
from actors.core.trigger.filter_edits import Record
from actors.core.trigger.namesakes import is_namesake_step
from actors.core.trigger.outgoing import outgoing
from actors.errors import JobdError, NotFound
from actors.model import keys
from actors.model.event import Event, Place
from actors.model.hook import Alert, Delivery, HookRecord
from actors.model.keys import Key
from actors.runtime import Context, Effect, Effects, Reply, handles

# A home that is up sends alone: an attempt takes long, and another one beside it is a second one.
_RANK_MS: Final = 60_000
_TURN_MS: Final = 1_000  # an alert's message waits for the one before it


class OutgoingAlert(NamedTuple):
    """The messages for the recipients of an Apprise URL, which still lack their log lines."""

    url: str
    messages: dict[tuple[str, ...], AlertMessage]
    reached: frozenset[str]
    log_lines: int


class StopSending(msgspec.Struct, frozen=True):
    """Begin no more deliveries. The reply says whether a result has yet to be recorded."""


class Answer(msgspec.Struct, frozen=True):
    """From the port: the result of an attempt."""

    system_lane: ClassVar[bool] = True
    key: str
    received: Received


class Hooks(EventReader):
    """One per node. `post` and `alert` send; an `Answer` with the key follows."""

    kinds: ClassVar = (keys.HOOKS,)
    follows: ClassVar = ("hook", "delivery", "session")

    def __init__(
        self,
        view: View,
        peers: Peers,
        *,
        post: Callable[[str, Outgoing], None],
        alert: Callable[[str, OutgoingAlert], None] | None = None,
        open_secret: Callable[[str], str],
        source: Callable[[], str],
    ) -> None:
        super().__init__(view, peers)
        self._post = post
        self._alert = alert
        self._together: dict[str, list[Key[Delivery]]] = {}  # the parts of each alert in flight
        self._claiming: dict[str, OutgoingAlert] = {}  # those that wait for their claims
        self._unrecorded: dict[str, Sent] = {}  # results, until the store has them
        self._is_stopping = False
        self._open_secret = open_secret
        self._source = source
        self._deliveries: dict[str, DueIndex] = {}  # hook → those that it has to send
        self._due = DueIndex()  # hook → when the next of those is due
        self._sending: dict[str, int] = {}  # a delivery's key → when it began, monotonic ms
        self.outcomes: Counter[str] = Counter()

    # -- which events

    def watches(self, key: str, record: Record) -> bool:
        """Return whether a hook sends."""
        return isinstance(record, HookRecord) and record.sends is not None and not record.disabled

    def wants(self, key: str, record: Record, event: Event) -> bool:
        """Return whether the hook's types and filter match an event."""
        return (
            isinstance(record, HookRecord)
            and sends_for(keys.last(key), record, event)
            and not is_namesake_step(self.view, record, event)
        )

    def respond(self, key: str, matched: list[Event], upto: Place, now_ms: int) -> Txn | None:
        """Return what puts deliveries, as many as there is room for."""
        return enqueue(self.view, keys.last(key), matched, upto, now_ms=now_ms)

    # -- what is owed

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        super().rescan()
        self._deliveries, self._due = {}, DueIndex()
        self._update_deliveries(keys.DELIVERIES)
        return None

    def changed(self, change: Change) -> Effects:
        """Update what is derived from a changed hook or delivery."""
        if change.key.startswith("delivery/"):
            self._update_delivery(change.key)
            hook = keys.hook(keys.delivery_parts(change.key)[0])
            self._turns.set(hook, self.due_at(hook))  # there may be room for more
        elif change.key.startswith("hook/"):
            self._update_deliveries(keys.deliveries_of(keys.last(change.key)))
        return super().changed(change)

    def moved(self) -> None:
        """Send now what was left to a lost node."""
        self._update_deliveries(keys.DELIVERIES)

    def _update_deliveries(self, prefix: Key[Delivery]) -> None:
        for key, _ in self.view.scan(prefix):
            self._update_delivery(key)

    def _update_delivery(self, key: str) -> None:
        name = keys.delivery_parts(key)[0]
        deliveries = self._deliveries.setdefault(name, DueIndex())
        deliveries.set(key, self._due_at(key))
        if deliveries.get(key) is None:
            self._unrecorded.pop(key, None)
        self._due.set(name, deliveries.next_ms)
        if not deliveries:
            del self._deliveries[name]

    def _due_at(self, key: str) -> int | None:
        entry = self.view.get(key) if keys.is_under(key, keys.DELIVERIES) else None
        if entry is None or entry.record.state != "pending" or key in self._sending:
            return None
        hook = self.view.get(keys.hook(keys.delivery_parts(key)[0]))
        if hook is None or not hook.record.delivers or hook.record.disabled:
            return None
        return entry.record.due_ms

    @property
    def pending(self) -> int:
        """How many deliveries are under way or wait for their time."""
        return sum(map(len, self._deliveries.values())) + len(self._sending)

    # -- sending

    def decide(self) -> Iterator[Effect]:
        """Send what is due, then act on new events."""
        if is_on_hold(self.view):
            yield self.look_again()
            return
        now_ms = self.clock.now_ms()
        for key in [key for key in self._unrecorded if not self.undecided(key)]:
            yield from self._submit_result(key, now_ms)
        yield from self._send_due(now_ms)
        yield from super().decide()

    def next_ms(self) -> int | None:
        """Return when an event or a delivery is due next."""
        return earliest(super().next_ms(), self._due.next_ms)

    def _send_due(self, now_ms: int) -> Iterator[Effect]:
        """Send what is due of each hook: a receiver that hangs holds up no other."""
        each = Counter(keys.delivery_parts(key)[0] for key in self._sending)
        for name in self._due.pop(now_ms):
            deliveries, rank = self._deliveries[name], self._homes.rank(keys.hook(name))
            hook = self.view.get(keys.hook(name))
            if rank is None or (rank and hook and hook.record.alert):  # people can't drop a repeat
                self._due.set(name, now_ms + _RANK_MS)
                continue
            room = min(limits.HOOK_SENDS_EACH - each[name], limits.HOOK_SENDS - len(self._sending))
            room = room if self._peers.in_contact and not self._is_stopping else 0
            for key in deliveries.pop(now_ms - rank * _RANK_MS, room):
                assert keys.is_under(key, keys.DELIVERIES), "the index holds only deliveries"
                if self._due_at(key) is not None and not self.undecided(key):
                    yield from self._send(key, now_ms)
            next_ms = deliveries.next_ms  # past while there is no room: an answer makes some
            self._due.set(name, next_ms + rank * _RANK_MS if next_ms is not None else None)

    def _send(self, key: Key[Delivery], now_ms: int) -> Iterator[Effect]:
        entry, hook = self.view.get(key), self.view.get(keys.hook(keys.delivery_parts(key)[0]))
        assert entry is not None and hook is not None, "it is due"
        if hook.record.alert is not None:
            yield from self._send_alert(key, entry.record, hook.record.alert, now_ms)
            return
        assert hook.record.sends is not None, "it delivers"
        try:
            request = outgoing(
                key,
                hook.record.sends,
                whole(self.view, key, entry.record),
                open_secret=self._open_secret,
                source=self._source(),
                now_s=now_ms // 1000,
            )
        except JobdError as error:
            yield from self._record(key, Sent(0, error.message, 0), now_ms)
            return
        except Exception as error:
            self.report_failure(key, error)
            failed = Sent(0, "the request could not be built; the node's log has the cause", 0)
            yield from self._record(key, failed, now_ms)
            return
        self._sending[key] = self.monotonic_ms()
        self._post(key, request)

    def _send_alert(
        self, key: Key[Delivery], due: Delivery, alert: Alert, now_ms: int
    ) -> Iterator[Effect]:
        """Claim a destination's pending deliveries as one message, after any earlier message."""
        parts, secret = sent_together(self.view, key, due), due.event.subject
        is_claimed = any(part.claimed_until_ms > now_ms for part in parts.values())
        must_wait = is_claimed or len(self._together) >= limits.ALERT_SENDS
        is_open = any(each in self._sending or self.undecided(each) for each in parts)
        if is_open or must_wait:
            self._deliveries[keys.delivery_parts(key)[0]].set(key, now_ms + _TURN_MS)
            return
        try:
            if secret not in alert.to:
                raise NotFound(f"the alert no longer sends to the secret {secret}")
            url = self._open_secret(secret).strip()
        except JobdError as error:
            yield from self._record(key, Sent(0, error.message, 0), now_ms)
            return
        self._sending[key], self._together[key] = self.monotonic_ms(), list(parts)
        messages = messages_by_recipients(list(parts.values()))
        reached = frozenset(each for part in parts.values() for each in part.reached)
        self._claiming[key] = OutgoingAlert(url, messages, reached, alert.log_lines)
        yield from self.submit(key, claim_message(self.view, key, parts, now_ms), ends=True)

    def _send_claimed(self, key: str, *, is_granted: bool) -> None:
        """Send the message that waits for this claim, unless the claim could end too early."""
        if (alert := self._claiming.pop(key, None)) is None:
            return
        assert self._alert is not None, "a node with alerts can send them"
        if is_granted and self.monotonic_ms() - self._sending[key] < CLAIM_MS // 4:
            self._alert(key, alert)
        else:
            del self._sending[key], self._together[key]

    @handles(Answer)
    def answer(self, message: Answer, context: Context) -> Iterator[Effect]:
        """Record the result of an attempt."""
        began_ms = self._sending.pop(message.key, None)
        if began_ms is None or not keys.is_under(message.key, keys.DELIVERIES):
            return
        took_ms = self.monotonic_ms() - began_ms
        status, detail, retry_after, reached, is_unconfirmed = message.received
        result = Sent(status, detail, took_ms, retry_after, reached, is_unconfirmed)
        now_ms = self.clock.now_ms()
        for key in self._together.pop(message.key, []):
            if key != message.key:
                is_due = (self._due_at(key) or 0) <= now_ms
                yield from self._record(key, result._replace(is_counted=is_due), now_ms)
        yield from self._record(message.key, result, now_ms)  # last, because it ends the claim
        yield from self.decide()

    @handles(StopSending)
    def stop_sending(self, message: StopSending, context: Context) -> Effects:
        """Leave the other deliveries to the next owner, or to the next start."""
        self._is_stopping = True
        return [Reply(context.reply, bool(self._sending or self._unrecorded))]

    def _record(self, key: str, result: Sent, now_ms: int) -> Iterator[Effect]:
        if result.is_delivered or result.is_counted:
            self.outcomes["delivered" if result.is_delivered else "failed"] += 1
        self._unrecorded[key] = result
        yield from self._submit_result(key, now_ms)

    def _submit_result(self, key: str, now_ms: int) -> Iterator[Effect]:
        assert keys.is_under(key, keys.DELIVERIES), "only deliveries have results"
        txn = sent(self.view, key, self._unrecorded[key], now_ms=now_ms)
        if txn is None:
            del self._unrecorded[key]
        yield from self.submit(key, txn, ends=True)

    def decided(self, entity: str, result: Result) -> Effects:
        """Derive a delivery's time again: the feed may have shown it before the answer came."""
        if entity.startswith("delivery/"):
            attempt = self._unrecorded.pop(entity, None)
            if attempt and not isinstance(result, Committed):  # another node may have taken over
                self._unrecorded[entity] = attempt._replace(is_counted=False)
            self._send_claimed(entity, is_granted=isinstance(result, Committed))
            self._update_delivery(entity)
        return None

    def refused(self, entity: str) -> None:
        """Keep a delivery due: its claim or its result was not written (the disk is full)."""
        if entity.startswith("delivery/"):
            self._send_claimed(entity, is_granted=False)
            self._update_delivery(entity)

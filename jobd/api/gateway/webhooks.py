"""Verify incoming webhooks, and act on each delivery once."""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Final
from weakref import WeakSet

from actors import limits
from actors.core.job import within
from actors.core.security.sealing import Vault
from actors.core.store.txn import Txn
from actors.core.trigger import receive
from actors.core.trigger.definition import find_trigger
from actors.core.trigger.start import Refused
from actors.core.trigger.step_webhooks import pipeline_of
from actors.core.webhook.inbound import Unproven, prove
from actors.core.webhook.payload import is_quick, payload_of
from actors.core.webhook.sender import answer_to_test, is_ping, manner_of, patience_ms
from actors.errors import (
    Busy,
    Conflict,
    JobdError,
    NotFound,
    TooLarge,
    Unauthenticated,
    Unavailable,
)
from actors.model import keys
from actors.model.event import event_id, is_where
from actors.model.target import Target
from actors.model.trigger import WebhookSource
from actors.runtime.messages.trace import CURRENT
from jobd.api.base.catch_up import CatchUp, catch_up_of_request
from jobd.api.gateway import RequestKey, Taken
from jobd.api.gateway.refusal import refusal
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.trigger_counts import TriggerCounts

_log: Final = logging.getLogger("jobd.webhooks")


class _ChangedError(Conflict):
    """A webhook was proven by what its trigger was, and that is another one now."""


class _UnprovenError(Unauthenticated):
    """What a sender is not told is `why`."""

    def __init__(self, why: str) -> None:
        super().__init__("the webhook was rejected")
        self.why = why


class Webhooks:
    """Receives webhooks, and counts them."""

    def __init__(self, repeats: Repeats, vault: Vault) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._new_id = repeats.new_id
        self._vault = vault
        self.outcomes: Counter[str] = Counter()
        self.counts = TriggerCounts(repeats)
        self._refused: WeakSet[CatchUp] = WeakSet()  # requests: one may be decided twice

    async def receive(
        self,
        path: str,
        headers: Mapping[str, str],
        body: bytes,
        query: Iterable[tuple[str, str]] = (),
    ) -> Taken:
        """Prove a request, then start or emit what its trigger says, once for a delivery.

        Names of headers are in lower case.
        Raises NotFound, Unauthenticated, InvalidInput, Conflict.
        """
        name = self._trigger_of(path)[0]
        try:
            return await self._receive(path, headers, body, query)
        except JobdError as error:
            request = catch_up_of_request()
            if not error.retryable and request not in self._refused:
                self._refused.add(request)
                self.outcomes["refused"] += 1
                why = error.why if isinstance(error, _UnprovenError) else error.message
                _log.warning("a request to the webhook %s was rejected: %s", path, why)
                self.counts.refuse(name, why)
            raise

    async def _receive(
        self,
        path: str,
        headers: Mapping[str, str],
        body: bytes,
        query: Iterable[tuple[str, str]],
    ) -> Taken:
        if len(body) > limits.WEBHOOK_BYTES:
            raise TooLarge(
                f"a webhook can be at most {limits.WEBHOOK_BYTES} bytes (WEBHOOK_BYTES)",
                remedy="Configure the sender to send less data, or a link to the data.",
            )
        for _ in range(limits.RULES_RETRIES):
            with suppress(_ChangedError):
                return await self._take(path, headers, body, query)
        raise Busy(
            f"the webhook {path} kept changing while the request was handled",
            remedy="send it again in a moment",
        )

    async def _take(
        self,
        path: str,
        headers: Mapping[str, str],
        body: bytes,
        query: Iterable[tuple[str, str]],
    ) -> Taken:
        """Take a request by its trigger as that is now. Raises _ChangedError when it is not."""
        found = name, webhook, target = self._trigger_of(path)
        delivery = await self._prove(path, webhook, headers, body)
        if is_quick(headers, body):
            payload = payload_of(headers, body, query)
        else:  # not `beside_loop`, which may refuse: many senders never try again
            payload = await asyncio.to_thread(payload_of, headers, body, query)
        manner = manner_of(headers, payload.body)

        def unchanged() -> int:
            if self._trigger_of(path) != found:
                raise _ChangedError(f"the webhook {path} has just been changed")
            if find_trigger(self._state, name).record.paused:
                raise Unavailable(f"the webhook {path} is paused", remedy="Send it again later.")
            return self._state.revision

        answer = answer_to_test(headers, payload.body)
        is_test = bool(answer) or (is_ping(headers) and self._starts_work(name))
        if is_test or not is_where(payload.as_data(), webhook.where):
            revision = await self._writer.write(unchanged)
            self.outcomes["filtered"] += 1
            return Taken("", "", name, revision, False, 0, answer, manner)
        job_id, key = self._new_id(), delivery or None

        def decide() -> Txn:
            unchanged()
            made = receive(
                self._state,
                name,
                payload,
                delivery=delivery or job_id,
                new_id=job_id,
                now_ms=self._clock.now_ms(),
                trace=CURRENT.get() or "",
                sender=within(self._state, headers.get("jobd-job", "")),
            )
            if isinstance(made, Refused):
                raise refusal(made)
            return made

        request = RequestKey(f"webhook:{name}", key, "")
        written, made = await self._repeats.write(decide, request, made=job_id)
        self.outcomes["replayed" if written.replayed else "taken"] += 1
        kind = target.kind if target is not None else "event"
        made = made if target is not None else event_id(written.revision, 0)
        if not written.replayed:
            self.counts.fire(name, made)
        wait_ms = patience_ms(headers, webhook.wait_ms)
        return Taken(kind, made, name, written.revision, written.replayed, wait_ms, "", manner)

    def _starts_work(self, name: str) -> bool:
        entry = self._state.get(keys.trigger(name))
        return entry is not None and bool(entry.record.target or pipeline_of(entry.record))

    def _trigger_of(self, path: str) -> tuple[str, WebhookSource, Target | None]:
        held = self._state.get(keys.webhook(path))
        entry = self._state.get(keys.trigger(held.record)) if held is not None else None
        if held is None or entry is None or entry.record.webhook is None:
            raise NotFound(f"there is no webhook {path}")
        return held.record, entry.record.webhook, entry.record.target

    async def _prove(
        self, path: str, webhook: WebhookSource, headers: Mapping[str, str], body: bytes
    ) -> str:
        """Return the delivery's id, "" where none is given. Raises _UnprovenError."""
        secrets = await self._open(path, webhook.secrets)
        found = prove(webhook.scheme, secrets, headers, body, self._clock.now_ms() // 1000)
        if isinstance(found, Unproven):
            raise _UnprovenError(found.why)
        return found.delivery

    async def _open(self, path: str, names: tuple[str, ...]) -> list[str]:
        """Return the values of its secrets: of two, one that can't be opened leaves the other."""
        opened: list[str] = []
        for name in names:
            try:
                await asyncio.to_thread(self._vault.prepare)
                opened.append(self._vault.open(name))
            except JobdError as error:
                _log.error("webhook %s: %s", path, error.message)
        return opened

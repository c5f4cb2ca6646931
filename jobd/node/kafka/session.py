"""The state that request handlers share: of a whole listener, and of one connection."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Iterable
from contextlib import suppress
from typing import Final, TypeVar

from actors import limits
from actors.core.security.audit import AuditDraft
from actors.core.topic.topics import find_topic
from actors.errors import Forbidden, JobdError, NotFound, Unauthenticated
from actors.model import keys
from actors.model.topic import Topic
from jobd.api.base.audit import SUBJECT_CHARS, recorded
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Clock
from jobd.api.routing.principal import LOCAL, Principal, is_valid
from jobd.node.http.rates import Rates
from jobd.node.kafka.brokers import brokers_of
from jobd.node.kafka.budget import Budget
from jobd.node.kafka.wire.cluster import Broker, RequestHeader
from jobd.node.kafka.wire.codes import Code

_log: Final = logging.getLogger(__name__)
_NOBODY: Final = Principal("", ())
_ITEMS_PER_TURN: Final = 32  # of the event loop

T = TypeVar("T")


class Rejected(JobdError):
    """A request fails with a particular code of the protocol."""

    def __init__(self, error: Code, message: str = "", *, remedy: str = "") -> None:
        super().__init__(message, remedy=remedy)
        self.error = error


def code_of(error: JobdError, codes: dict[type[JobdError], Code], retry: Code) -> Code:
    """Return the code for an error: the first that matches in `codes`, or the code to `retry`."""
    if isinstance(error, Rejected):
        return error.error
    default = retry if error.retryable else Code.UNKNOWN_SERVER_ERROR
    return next((code for kind, code in codes.items() if isinstance(error, kind)), default)


def explained(error: JobdError) -> str:
    """Return an error's cause and remedy, for the responses that have room for a text."""
    return f"{error.message}; {error.remedy}" if error.remedy else error.message


class Service:
    """What all connections of a listener share. `url` is set once the port is known."""

    def __init__(
        self,
        gateway: Gateway,
        clock: Clock,
        cluster: str,
        *,
        needs_token: bool,
        auto_create_partitions: int = 0,
    ) -> None:
        self.gateway = gateway
        self.clock = clock
        self.needs_token = needs_token
        self.auto_create_partitions = auto_create_partitions
        self.node = gateway.status().node
        self.cluster = cluster
        self.url = ""
        self.pending = Budget(limits.KAFKA_PENDING_BYTES)
        self.watched_partitions = 0
        self.requests = Rates("kafka", limits.REQUESTS_PER_S, limits.REQUESTS_BURST, time.monotonic)
        self.refusals = Rates("refused", limits.REFUSED_PER_S, limits.REFUSED_BURST, time.monotonic)

    def brokers(self) -> dict[str, Broker]:
        """Return the nodes that this listener's clients can use, by their ids."""
        return brokers_of(self.gateway.view, self.node, self.url)


class Session:
    """One connection. `header` is that of the request which is being handled.

    Once it `is_closing`, the connection ends after the responses that are due.
    """

    def __init__(self, service: Service, remote: str) -> None:
        self.service = service
        self.gateway = service.gateway
        self.view = service.gateway.view
        self.remote = remote
        self.principal = _NOBODY if service.needs_token else LOCAL
        self.header = RequestHeader(key=0, version=0, correlation_id=0, client_id=None)
        self.is_closing = False
        # The topics that didn't exist at the last join, by group and member.
        self.missing: dict[tuple[str, str], tuple[str, ...]] = {}
        self._items = 0

    @property
    def is_logged_in(self) -> bool:
        """Whether the client has shown a token, or needs none."""
        return self.principal is not _NOBODY

    def check_token(self) -> None:
        """Raise Unauthenticated if the client's token has ended since its login."""
        if not is_valid(self.view, self.principal, self.service.clock()):
            self.deny("credential", "login")
            raise Unauthenticated(f"the token {self.principal.token_id} is no longer valid")

    async def each(self, items: Iterable[T]) -> AsyncIterator[T]:
        """Yield a request's items while its token lasts, and let other work run between them."""
        for item in items:
            self._items += 1
            if self._items % _ITEMS_PER_TURN == 0:
                await asyncio.sleep(0)
            self.check_token()
            yield item

    def require(self, scope: str, operation: str, subject: str) -> None:
        """Raise Forbidden unless the client has a scope."""
        if not self.principal.may(scope):
            self.deny(f"scope {scope}", operation, subject)
            raise Forbidden(f"the token {self.principal.token_id} lacks the scope {scope}")

    def deny(self, reason: str, operation: str, subject: str = "") -> None:
        """Record a rejected request in the audit trail and in the log."""
        self.gateway.audit.deny(self._draft(operation, subject, reason))
        details = {"remote": self.remote, "operation": operation, "token": self.principal.token_id}
        _log.warning("Kafka request rejected (%s): %s", reason, details)

    def change(self, operation: str, subject: str, *, counted: bool = False) -> recorded:
        """Return the context that records a change in the audit trail. Raises Forbidden."""
        self.require("write", operation, subject)
        return recorded(self.gateway.audit, self._draft(operation, subject), counted=counted)

    def _draft(self, operation: str, subject: str, refusal: str = "") -> AuditDraft:
        return AuditDraft(
            time_ms=self.service.clock(),
            operation=operation,
            decision="denied" if refusal else "allowed",
            outcome=refusal,
            actor=self.principal.token_id,
            subject=subject[:SUBJECT_CHARS],
            door="kafka",
            remote=self.remote,
        )

    async def catch_up(self) -> None:
        """Apply all writes that were acknowledged before the request. Raises Unavailable."""
        await catch_up_of_request().by(self.gateway.barrier)

    async def topic(self, name: str) -> Topic:
        """Return a topic, even if another node has just created it. Raises NotFound."""
        if self.view.get(keys.topic(name)) is None and not self.gateway.cluster.stale_ms:
            with suppress(JobdError):
                await self.catch_up()
        return find_topic(self.view, name)

    async def partition(self, name: str, number: int) -> str:
        """Return the id of a partition. Raises NotFound."""
        topic = await self.topic(name)
        if not 0 <= number < topic.partitions:
            raise NotFound(f"the topic {name} has no partition {number}")
        return topic.partition_id(number)

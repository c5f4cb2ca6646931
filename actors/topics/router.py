"""The actor that routes requests to partition owners, and retries them during a takeover.

Retries are safe, because reads change nothing and an owner recognises a repeated batch by its ID.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar, Final

import msgspec

from actors import addresses, limits
from actors.core.store.view import View
from actors.core.topic.requests import Describe, Fetch, OffsetAt, Produce, Request
from actors.errors import (
    AskTimeout,
    Busy,
    Conflict,
    Corrupt,
    InvalidInput,
    JobdError,
    NotFound,
    ReadOnly,
    Unavailable,
)
from actors.model import keys
from actors.model.topic import partition_number
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Fail,
    Failed,
    LoopActor,
    Reply,
    ReplyTo,
    handles,
)
from actors.runtime.messages.address import at_node

_FINAL: Final = (Busy, Conflict, Corrupt, InvalidInput, ReadOnly)
_FIRST_PAUSE_S: Final = 0.01
_LONGEST_PAUSE_S: Final = 0.25


class Moved(msgspec.Struct, frozen=True):
    """The grants of these partitions may have changed."""

    system_lane: ClassVar[bool] = True
    partitions: list[str]


@dataclass(eq=False, slots=True)
class _Call:
    """A request without an answer. Times are seconds of the monotonic clock."""

    request: Request
    reply: ReplyTo | None
    waits_until_s: float
    deadline_s: float
    epoch: int = 0  # whose owner was asked last
    tries: int = 0
    error: BaseException | None = None


class _Try(msgspec.Struct, frozen=True):
    """The tag of a question, and the timer of the pause after its failure."""

    call: _Call
    number: int


class TopicRouter(LoopActor):
    """One per node."""

    mailbox_limit = limits.TOPIC_REQUESTS

    def __init__(self, view: View, node: str) -> None:
        super().__init__()
        self._view = view
        self._node = node
        self._calls: dict[str, dict[_Call, None]] = {}  # by partition, in their order
        self._count = 0

    @handles(Produce, Fetch, Describe, OffsetAt)
    def request(self, message: Request, context: Context) -> Effects:
        """Ask the owner."""
        if self._count >= limits.TOPIC_REQUESTS:
            busy = (
                f"{limits.TOPIC_REQUESTS} requests to topics are already in progress "
                "(TOPIC_REQUESTS)"
            )
            return [Fail(context.reply, Busy(busy, remedy="try again soon, or use another node"))]
        waits_until_s = self.clock.monotonic_s()
        if isinstance(message, Fetch):
            waits_until_s += min(message.wait_ms / 1000, limits.TOPIC_WAIT_S)
        deadline_s = waits_until_s + limits.TOPIC_REQUEST_S
        if context.deadline_ms:
            deadline_s = min(deadline_s, context.deadline_ms / 1000)
        call = _Call(message, context.reply, waits_until_s, deadline_s)
        self._calls.setdefault(message.partition, {})[call] = None
        self._count += 1
        return self._ask(call)

    @handles(Moved)
    def moved(self, message: Moved, context: Context) -> Iterator[Effect]:
        """Ask a new owner at once: the old one may never answer."""
        for partition in message.partitions:
            entry = self._view.get(keys.partition(partition))
            for call in list(self._calls.get(partition, ())):
                if entry is None or entry.record.epoch != call.epoch:
                    yield from self._ask(call)

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Pass the first answer on."""
        assert isinstance(message.tag, _Try), "it asks only owners"
        call = message.tag.call
        return [Reply(call.reply, message.value)] if self._end(call) else None

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Pass a refusal on, or try again after a pause."""
        tag = message.tag
        assert isinstance(tag, _Try), "it asks only owners"
        if not self._is_last(tag):
            return None
        tag.call.error = message.error
        if isinstance(message.error, _FINAL):
            return self._fail(tag.call, message.error)
        return [After(min(_FIRST_PAUSE_S * tag.number, _LONGEST_PAUSE_S), tag)]

    @handles(_Try)
    def try_again(self, message: _Try, context: Context) -> Effects:
        """Ask again, unless that has happened meanwhile."""
        return self._ask(message.call) if self._is_last(message) else None

    def _ask(self, call: _Call) -> list[Effect]:
        request, now_s = call.request, self.clock.monotonic_s()
        entry = self._view.get(keys.partition(request.partition))
        if entry is None:
            return self._fail(call, NotFound("the topic has been deleted"))
        if now_s >= call.deadline_s:
            return self._fail(call, _unanswered(call, entry.record.topic))
        if isinstance(request, Fetch) and call.tries:
            wait_ms = max(0, int((call.waits_until_s - now_s) * 1000))
            request = msgspec.structs.replace(request, wait_ms=wait_ms)
        call.epoch, call.tries = entry.record.epoch, call.tries + 1
        address = addresses.partition(request.partition)
        if entry.record.owner != self._node:
            address = at_node(entry.record.owner, address)
        return [Ask(address, request, _Try(call, call.tries), call.deadline_s - now_s)]

    def _is_last(self, tag: _Try) -> bool:
        call = tag.call
        return tag.number == call.tries and call in self._calls.get(call.request.partition, ())

    def _fail(self, call: _Call, error: BaseException) -> list[Effect]:
        return [Fail(call.reply, error)] if self._end(call) else []

    def _end(self, call: _Call) -> bool:
        """Forget a call, and return whether it was open."""
        calls = self._calls.get(call.request.partition, {})
        if call not in calls:
            return False
        del calls[call]
        self._count -= 1
        if not calls:
            del self._calls[call.request.partition]
        return True


def _unanswered(call: _Call, topic: str) -> JobdError:
    """Return why a request failed. A batch may have been appended all the same."""
    kind = AskTimeout if isinstance(call.request, Produce) else Unavailable
    number = partition_number(call.request.partition)
    remedy = f"try again; `jobctl stream get {topic}` shows the nodes that it needs"
    return kind(
        f"partition {number} of {topic} is not responding: {call.error}",
        remedy=getattr(call.error, "remedy", "") or remedy,
    )

"""The retry policy of every client: retry only when it is safe, with failover and backoff.

1. A read, or a write with an idempotency key, may be retried after any retryable error. Any other
   write is retried only if it is known not to have happened.
2. A call tries each node in turn. Between these rounds, it pauses for a random time whose upper
   bound doubles. A round's error is a node's own response, if there was any.
3. The first round is the last if no node or proxy has ever responded to this client, if the
   nodes are read-only, or if they need data from an unreachable node.
4. Otherwise the call is retried until its timeout. The time for which a stream was open doesn't
   count, and neither does a first try that lost its connection, unless the user set the timeout.
5. Giving up on an operation that has a key and may have taken effect raises `OutcomeUnknown`.
6. Some calls outlast any outage: those in an `outlasting` block, those of a job's own client, and
   a wait for a job or its log. An explicit timeout turns the last two off. A certificate that has
   never been trusted is no outage.
7. Local listeners come before each round. A first round without any response is repeated with them.
"""

from __future__ import annotations

import math
import os
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any, Final, NamedTuple

from actors.errors import (
    ActorUnavailable,
    Busy,
    InFlight,
    JobdError,
    NodeUnreachable,
    NoQuorum,
    OutcomeUnknown,
    ReadOnly,
)
from actors.model.ids import is_id
from jobd.api.base.failure import may_be_done
from jobd.client.failover import Nodes
from jobd.client.operation import Operation, PieceWriter
from jobd.discovery.choice import find_nodes
from jobd.discovery.places import is_url
from jobd.transport.failures import Untrusted

HURRY_S: Final = 10.0  # for a node that may be frozen, while there are others to ask
KEY_LIFE_S: Final = 600.0  # after this, the cluster may have forgotten a key that we generated
_TIMEOUT_S: Final = 30.0  # of a call, unless the caller says otherwise
_WEB_REQUEST_S: Final = 15.0  # the last try may take 10 s more, and gunicorn allows 30 s
_SHORTEST_TRY_S: Final = 1.0
_QUICK_BYTES: Final = 64 * 1024  # a larger body may still be on its way while the node is silent
_FIRST_PAUSE_S: Final = 0.05
_LONGEST_PAUSE_S: Final = 2.0
_OF_JOB: Final = "jobd_job."  # the beginning of an attempt's token
_Errors = tuple[type[JobdError], ...]


class Patience(NamedTuple):
    """How long a client retries a call. With a `timeout_s` of 0, each node gets one try."""

    timeout_s: float
    silence_s: float = 0.0  # for which a node may be silent over HTTP; by default the time left
    outlasts_waits: bool = False
    outlasts_all: bool = False
    final: tuple[str, ...] = (NodeUnreachable.code, ReadOnly.code)  # these get only one round


class _Block(NamedTuple):
    deadline_s: float
    advice: Sequence[str]
    unless: _Errors | None


_block: Final[ContextVar[_Block | None]] = ContextVar("outlasting", default=None)
REFUSALS: Final[_Errors] = (Busy, NodeUnreachable, ReadOnly)


@contextmanager
def outlasting(
    advice: Sequence[str] = (), deadline_s: float = math.inf, *, unless: _Errors | None = None
) -> Iterator[None]:
    """Let the calls in a block wait out a lost connection, until a monotonic deadline.

    `advice` is shown when an outage begins. With `unless`, the calls outlast every temporary error
    but those, even if no node has ever responded.
    """
    outer = _block.get()
    before = _block.set(_Block(deadline_s, advice or (outer.advice if outer else ()), unless))
    try:
        yield
    finally:
        _block.reset(before)


def briefly() -> AbstractContextManager[None]:
    """Give up early enough for a web request to handle the error. A job's client still waits."""
    return outlasting(deadline_s=time.monotonic() + _WEB_REQUEST_S)


def without_waiting() -> AbstractContextManager[None]:
    """Give each node only one try for the calls in a block, even within `outlasting`."""
    return outlasting(deadline_s=0)


def nodes_and_patience(
    address: str | Iterable[str] | None, token: str | None, timeout_s: float | None
) -> tuple[Nodes, Patience]:
    """Return the nodes and the patience of a library client with these arguments."""
    nodes = Nodes(partial(find_nodes, address, token))
    if timeout_s is not None:
        return nodes, Patience(timeout_s)
    is_job = address is None and nodes.token.startswith(_OF_JOB)
    return nodes, Patience(_TIMEOUT_S, outlasts_waits=True, outlasts_all=is_job)


class Retry:
    """The tries of one operation."""

    def __init__(self, operation: Operation[Any], nodes: Nodes, patience: Patience) -> None:
        self._operation = operation
        self._nodes = nodes
        self._patience = patience
        self._block = block = _block.get()
        self._insists = patience.outlasts_all or (block is not None and block.unless is not None)
        self._cutoff_s = block.deadline_s if block and block.unless is None else math.inf
        self._timeout_s = patience.timeout_s and patience.timeout_s + operation.takes_s
        self._key_expiry_s = time.time() + KEY_LIFE_S  # this clock runs while a laptop sleeps
        self.reset()

    def reset(self) -> None:
        """Start over, because a stream has made progress."""
        self._opened_s = time.monotonic()
        self._deadline_s = self._opened_s + self._timeout_s
        self._round: list[JobdError] = []
        self._rounds = 0
        self._local_errors: dict[str, JobdError] = {}  # of this round, by URL
        self._has_begun_outage = False
        self._failing_since_s = 0.0
        self._doubt: JobdError | None = None  # after which the operation may have taken effect

    @property
    def is_overdue(self) -> bool:
        """Whether the deadline of a block such as `briefly` has passed."""
        return time.monotonic() > self._cutoff_s

    def route(self, asked: Operation[Any]) -> tuple[Operation[Any], str]:
        """Return the operation and the place for the next try. Raises ConfigError."""
        nodes = self._nodes
        return nodes.local.route(asked, self._local_errors) or (asked, nodes.place_for(asked))

    async def route_async(self, asked: Operation[Any]) -> tuple[Operation[Any], str]:
        """Like `route`, but a probe of the local network doesn't block the event loop."""
        if not self._nodes.local.may_serve(asked):
            return asked, self._nodes.place_for(asked)
        from jobd.transport.own_threads import connections

        return await connections.run(self.route, asked)

    def receive(self, writer: PieceWriter, piece: bytes) -> None:
        """Write a piece of a download, which is progress."""
        writer.write(piece)
        self._nodes.reached = True
        self.reset()

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Stop the clock, as for an open stream, which may be quiet for hours before it breaks."""
        self._opened_s = time.monotonic()
        try:
            yield
        finally:
            self._deadline_s += time.monotonic() - self._opened_s

    def try_s(self, place: str) -> float:
        """Return the timeout of the next try. ZeroMQ notices a frozen node by its heartbeats."""
        asked, now_s = self._operation, time.monotonic()
        left_s = max(0.0, self._deadline_s - now_s)
        if not is_url(place):
            return left_s
        try_s = max(self._patience.silence_s or max(left_s, _SHORTEST_TRY_S), asked.takes_s + 1)
        if place in self._nodes.local.pins and not self._nodes.local.is_outage:
            return min(try_s, HURRY_S)
        is_quick = not asked.takes_s and len(asked.request.body) < _QUICK_BYTES
        if is_quick and asked.again == "safe" and len(self._round) + 1 < len(self._nodes.places):
            return min(try_s, HURRY_S)
        return min(try_s, max(0.0, self._cutoff_s - now_s) + HURRY_S)

    def after(self, error: JobdError, place: str) -> float:
        """Return the pause before the next try. Raises the call's error if there will be none."""
        is_result = self._operation.probes_node and isinstance(error, NodeUnreachable)
        if is_result or not error.retryable:
            raise error
        stays = isinstance(error, InFlight)
        if not stays:
            self._nodes.failed(place)
        if may_be_done(error):
            if self._operation.again == "once":
                raise error
            self._doubt = max(error, self._doubt or error, key=_significance)
        if not self._failing_since_s:
            self._failing_since_s = time.monotonic()
            is_default = self._patience.outlasts_waits or self._patience.silence_s
            if is_default and isinstance(error, ActorUnavailable):
                self._deadline_s = self._failing_since_s + self._timeout_s
        if self._operation.key and not self._insists and time.time() > self._key_expiry_s:
            raise self._final(error)
        if place in self._nodes.local.pins and place not in self._nodes.places:
            return self._after_local(error, place)
        self._round.append(error)
        if not stays and len(self._round) < len(self._nodes.places):
            return 0.0
        errors, self._round = self._round, []
        error = max(errors, key=_significance)
        is_silent = isinstance(error, ActorUnavailable)
        if is_silent and self._nodes.local.begin_outage() and not self._has_begun_outage:
            self._has_begun_outage = True
            self._local_errors.clear()
            return 0.0
        responses = (e for e in self._local_errors.values() if not isinstance(e, ActorUnavailable))
        return self._after_round(max([error, *responses], key=_significance))

    def _after_local(self, error: JobdError, url: str) -> float:
        self._nodes.local.failed(url, self._operation, error)
        self._local_errors[url] = error
        confirms_outage = self._nodes.local.is_outage and isinstance(error, NoQuorum)
        return self._after_round(error) if confirms_outage else 0.0

    def _after_round(self, error: JobdError) -> float:
        self._local_errors.clear()
        self._rounds += 1
        bound_s = min(_LONGEST_PAUSE_S, _FIRST_PAUSE_S * 2.0 ** min(self._rounds, 10))
        pause_s = bound_s * (os.urandom(1)[0] + 1) / 256  # `random` would slow the start of jobctl
        now_s, troubles = time.monotonic(), self._nodes.troubles
        if not self._nodes.reached and (isinstance(error, Untrusted) or not self._insists):
            raise self._final(error)
        if self._outlasts(error, now_s):
            self._deadline_s = now_s + pause_s + self._timeout_s
            advice = self._block.advice if self._block else ()
            troubles.outlasting(error, now_s - self._failing_since_s, advice)
            return pause_s
        is_over = now_s + pause_s > min(self._deadline_s, self._cutoff_s)
        if is_over or error.code in self._patience.final:
            raise self._final(error)
        troubles.retrying(error, now_s - self._failing_since_s)
        return pause_s

    def _outlasts(self, error: JobdError, now_s: float) -> bool:
        asked, block, patience = self._operation, self._block, self._patience
        if block is not None and now_s < block.deadline_s:
            if block.unless is not None:
                return not isinstance(error, block.unless)
            is_cut_off = asked.awaits_end and isinstance(error, NoQuorum)
            return is_cut_off or isinstance(error, ActorUnavailable)
        waits = patience.outlasts_all or (patience.outlasts_waits and asked.awaits_end)
        return waits and now_s < asked.deadline and isinstance(error, ActorUnavailable | NoQuorum)

    def _final(self, error: JobdError) -> JobdError:
        key, doubt = self._operation.key, self._doubt
        if doubt is not None and isinstance(error, ActorUnavailable):
            error.maybe_executed = True
        if not key or doubt is None:
            return error
        cause = max(error, doubt, key=_significance)
        unknown = OutcomeUnknown(
            f"the request may have succeeded: {cause.message}",
            idempotency_key=key,
            job_id=key if is_id(key) else "",
            remedy="Send it again with this idempotency_key.",
        )
        unknown.__cause__ = cause
        return unknown


def _significance(error: JobdError) -> tuple[bool, bool]:
    return not isinstance(error, ActorUnavailable), may_be_done(error)

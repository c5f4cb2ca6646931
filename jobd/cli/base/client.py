"""jobctl's client: the library's `Runner` over HTTP, with its notices on stderr."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Generator, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Any, Final, TypeVar

from actors.errors import AskTimeout, JobdError, NoQuorum, NotFound, Unavailable
from actors.model.notice import Notice
from jobd.api.base.exchange import ApiReply, ClientRequest
from jobd.api.base.failure import accepted
from jobd.cli.base.output import note, warn
from jobd.client.failover import Nodes
from jobd.client.job_context import headers_of
from jobd.client.node_question import with_node_answered
from jobd.client.operation import Operation
from jobd.client.retry import Patience, Retry
from jobd.client.runner import Runner
from jobd.client.troubles import Troubles
from jobd.discovery.choice import Found

if TYPE_CHECKING:
    from concurrent.futures import Future

T = TypeVar("T")
TIMEOUT_S: Final = 90.0  # above the longest wait of the API
PATIENCE_S: Final = 60.0  # how long a node that was there may be away
QUIET_S: Final = 3.0  # a shorter outage isn't mentioned
_WITH_ORIGIN: Final = (
    "submit_job",
    "submit_batch",
    "start_broadcast",
    "put_schedule",
    "put_pipeline",
    "put_definition",
)


class Client(Runner):
    """The API of the nodes that `locate` finds. `timeout_s` bounds each step of a request."""

    def __init__(self, locate: Callable[[], Found], *, timeout_s: float = TIMEOUT_S) -> None:
        super().__init__(Nodes(locate, _PrintedTroubles()), Patience(PATIENCE_S, timeout_s))
        self.origin_headers: dict[str, str] = {}  # of the spec that is being sent

    def call(self, asked: Operation[T]) -> T:
        """Perform an operation."""
        return with_node_answered(super().call, self._with_origin(asked))

    def begin(self, asked: Operation[T]) -> Future[T]:
        """Perform an operation in the background. A node's question is then an error."""
        from jobd.files.transfer import in_thread

        return in_thread(super().call, self._with_origin(asked))

    def _with_origin(self, asked: Operation[T]) -> Operation[T]:
        if not self.origin_headers or asked.request.operation not in _WITH_ORIGIN:
            return asked
        return asked.with_headers(self.origin_headers)

    @property
    def url(self) -> str:
        """The node that is asked next."""
        return self.nodes.roots.get(self.nodes.current, self.nodes.current)

    @property
    def ca(self) -> str:
        """The only CA to trust, if there is one."""
        return self.nodes.found.ca

    def persist(self, step: Operation[T]) -> T:
        """Perform a step of a longer command, and repeat it while the node is unavailable."""
        return self.call(step._replace(is_step=True))

    def call_unless_cut_off(self, asked: Operation[T]) -> T | None:
        """Perform an operation, but return None if no node that responds has a quorum."""
        patience = self.patience._replace(final=(*self.patience.final, NoQuorum.code))
        before, self.patience = self.patience, patience
        try:
            return self.call(asked)
        except NoQuorum:
            return None
        finally:
            self.patience = before

    def find(self, read: Operation[T]) -> T | None:
        """Return the JSON of an object, or None if it doesn't exist."""
        try:
            return self.call(read)
        except NotFound:
            return None

    def request(
        self, method: str, target: str, body: bytes = b"", headers: dict[str, str] | None = None
    ) -> ApiReply:
        """Send a request that is not in the table of operations."""
        headers = headers_of(os.environ) | (headers or {})
        request = ClientRequest.raw(method, target)._replace(body=body, headers=headers)
        is_safe = method == "GET" or "Idempotency-Key" in headers
        takes_s = PATIENCE_S if "wait=" in target else 0.0
        return self.call(Operation(request, accepted, "safe" if is_safe else "once", takes_s))

    def stream(
        self,
        events: Operation[Any],
        after: str = "",
        *,
        parse: Callable[[str], Any] = json.loads,
        heartbeats: bool = False,
    ) -> Generator[tuple[str, str, Any], None, None]:
        """Yield the name, id and data of each event, until the caller stops."""
        with closing(self.follow(events._replace(awaits_end=True), after)) as items:
            for name, id_, data in items:
                if heartbeats or name != "heartbeat":
                    yield name, id_, parse(data.decode())

    def _retry(self, asked: Operation[Any]) -> Retry:
        """Tell the user at once about a failed short command, such as a query without a history."""
        patience = self.patience
        if asked.again == "once" or not asked.request.operation:
            patience = patience._replace(timeout_s=0)
        elif _is_short(asked):
            patience = patience._replace(final=(*patience.final, Unavailable.code, AskTimeout.code))
        return Retry(asked, self.nodes, patience)

    def _greet(self, asked: Operation[Any], place: str, retry: Retry) -> None:
        """Spare short commands the greeting."""
        if not _is_short(asked):
            super()._greet(asked, place, retry)


def _is_short(asked: Operation[Any]) -> bool:
    return not (asked.key or asked.takes_s or asked.awaits_end or asked.is_step)


class _PrintedTroubles(Troubles):
    def show(self, notice: Notice) -> None:
        warn(notice)

    def outlasting(self, error: JobdError, waited_s: float, advice: Sequence[str]) -> None:
        if waited_s >= QUIET_S and self._open("outage"):
            note(f"jobctl: {error.message}; still trying", *advice)

    def retrying(self, error: JobdError, waited_s: float) -> None:
        if waited_s >= QUIET_S and self._open("delay"):
            note(f"jobctl: {error.message}; trying again for up to {PATIENCE_S:.0f} s")

    def served(self) -> None:
        self.close("delay")
        if self.close("outage"):
            note("jobctl: connected again")

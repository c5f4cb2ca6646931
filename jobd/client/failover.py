"""Choose the node for each request: a client stays with one node until that node fails.

- Nodes that the user didn't name are looked up again after a failure, as they may have new ports.
- A client that knows only one node asks it for the others.
- A login has cluster ports and URLs. The URLs are used only while no cluster port has responded.
- After a node without a quorum has answered a long poll, the next poll goes to another node.
- Each read carries the newest revision that the client has seen, so it never sees an older state.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeVar
from urllib.parse import urlsplit

from actors.errors import ConfigError, JobdError
from actors.model.notice import Notice
from jobd.api.base.exchange import ApiReply, ClientRequest
from jobd.api.base.local_listeners import LISTENERS_HEADER
from jobd.client.endpoints import Ops
from jobd.client.job_context import worker_token
from jobd.client.local_network import LocalNetwork
from jobd.client.old_node import OldNodes
from jobd.client.operation import Operation, json_body
from jobd.client.troubles import Troubles
from jobd.discovery.choice import GIVEN, Found
from jobd.discovery.places import is_direct, is_url, others_of

T = TypeVar("T")


class Nodes:
    """The places of a cluster's nodes, and the credentials for them. Threads may share it."""

    def __init__(self, locate: Callable[[], Found], troubles: Troubles | None = None) -> None:
        self.troubles = troubles or Troubles()
        self.old = OldNodes(self.troubles)
        self.found = locate()
        self.local = LocalNetwork(self.found)
        self._follows_calls = bool(self.found.token) and self.found.token == worker_token()
        self.reached = False  # whether any node has ever responded
        self._locate = locate
        self._others: tuple[str, ...] | None = None  # None until a node has listed them
        self._has_port = False  # whether a cluster port has responded
        self.roots: dict[str, str] = {}  # of the URLs whose paths have been checked
        self._seen = 0
        self._lock = threading.Lock()
        self._list_places()
        self.current = self.places[0]

    def _list_places(self) -> None:
        places = dict.fromkeys((*self.found.places, *(self._others or ())))
        self.places = [each for each in places if not (self._has_port and is_url(each))]

    @property
    def token(self) -> str:
        """The credential. In a reused worker, each call has its own."""
        return (worker_token() if self._follows_calls else self.found.token) or ""

    @property
    def cluster_port(self) -> str:
        """The address for calls to actors. Raises ConfigError."""
        for place in (self.current, *self.places):
            if not is_url(place):
                return place
        raise ConfigError(
            f"actors need a node's cluster port, and this client knows only {self.current}",
            remedy="Set JOBD_ADDRESS, or log in to a node that has cluster.advertise.",
        )

    def place_for(self, asked: Operation[Any]) -> str:
        """Return the place to which to send an operation. Raises ConfigError."""
        return self.current if isinstance(asked.request, ClientRequest) else self.cluster_port

    def ca_for(self, url: str) -> str:
        """Return the only CA or key to trust at a URL, if any."""
        return self.local.pins.get(url, self.found.ca)

    def root_of(self, url: str, timeout_s: float) -> str:
        """Return a URL without its stray path. The first call may block, and raise JobdError."""
        if url not in self.roots and urlsplit(url).path:
            from jobd.transport.api_root import api_root

            self.roots[url] = api_root(url, self.token, self.found.ca, timeout_s, self.warn_of_http)
        return self.roots.get(url, url)

    def warn_of_http(self, url: str) -> None:
        """Say once that the token is about to travel in plain text."""
        text = f"your token travels unencrypted to {url}"
        remedy = "Set http.public on the node, and use `jobctl invite` and `jobctl login`"
        self.troubles.once("exposure", Notice("unencrypted_token", text, remedy))

    def greeting(self, place: str) -> ClientRequest | None:
        """Return the request with which to begin at a node, if any. `greeted` takes the response.

        HTTP has no handshake. Without a greeting, a client whose first request broke off couldn't
        know that there is a node to wait for.
        """
        request: ClientRequest | None = None
        known = self.found.urls if is_url(place) else self.found.addresses
        if self._others is None and len(known) == 1 and is_direct(place):
            request = Ops.list_nodes().request
        elif is_url(place) and not self.reached:
            request = ClientRequest.raw("GET", "/healthz")
        return request

    def met(self, place: str, answer: Any = None) -> None:
        """Note that a node is there. `answer` is its response to the greeting."""
        with self._lock:
            self.reached = True
            self._has_port |= not is_url(place)
            if answer is not None:
                self._others = ()
                with suppress(JobdError, ValueError, LookupError, TypeError):  # it lists no nodes
                    self._others = tuple(others_of(json_body(answer)["items"], place))
            self._list_places()

    def greeted(self, place: str, greeting: ClientRequest, answer: Any) -> None:
        """Take the response to a greeting."""
        self.met(place, answer)
        if greeting.operation:
            self.old.must_ask(greeting, answer, place)

    def question(self, asked: Operation[Any], answer: Any, place: str) -> Operation[Any] | None:
        """Return the request that tells a node's release, if its first response hasn't."""
        must_ask = self.old.must_ask(asked.request, answer, place)
        return Ops.list_nodes() if must_ask and self.token else None

    def failed(self, place: str) -> None:
        """Switch to the next node, unless another thread has done so already."""
        with self._lock:
            if self.current == place:
                turn = self.places.index(place) + 1 if place in self.places else 0
                if self.found.source != GIVEN:
                    self._look_again()
                self.current = self.places[turn % len(self.places)]

    def _look_again(self) -> None:
        with suppress(JobdError):  # the node is away, and may come back
            found = self._locate()
            if found.source == self.found.source:
                if (found.token or "") != self.token:  # a new cluster, which counts from 1
                    self._seen = 0
                if found.ca != self.found.ca:
                    self.local = LocalNetwork(found)
                self.found = found
                self._has_port &= bool(found.addresses)
                self._list_places()

    def request_of(self, asked: Operation[Any]) -> Any:
        """Return the message to send for the next try of an operation."""
        if asked.writer is not None:
            asked = asked.writer.rest(asked)
        if not (asked.is_read and self._seen):
            return asked.request
        if any(name in ("min_revision", "consistency") for name, _ in asked.request.query):
            return asked.request  # the caller says how fresh it must be
        return asked.with_query(min_revision=self._seen).request

    def answered(self, asked: Operation[T], answer: Any, place: str) -> T:
        """Return the value of a response, and take note of its headers."""
        self.reached = True
        if isinstance(asked.request, ClientRequest):
            answer = ApiReply.of(answer)
            with self._lock:
                self._seen = max(self._seen, int(answer.headers.get("X-JobD-Revision", 0)))
            is_local = place in self.local.pins
            if "X-JobD-Stale" not in answer.headers:
                if not is_local and LISTENERS_HEADER in answer.headers:
                    self.local.learn(answer.headers[LISTENERS_HEADER])
                self.troubles.close(place)
                if answer.status < 400:
                    self.troubles.served()
            elif is_local or asked.awaits_end or (asked.is_read and asked.takes_s):
                text = (
                    f"the node at {place} has no contact with a majority of the voters, so its "
                    "responses may be out of date"
                )
                self.troubles.once(
                    place, Notice("no_majority", text, "bring the other voters back")
                )
                self.failed(place)
        return asked.value_of(answer)

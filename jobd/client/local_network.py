"""Reach the nodes in the client's own subnets directly, instead of through a voter.

1. A client that pins its cluster's CA learns the local listeners from the responses of its usual
   nodes, and keeps them in a file. It learns nothing from a local listener or a cut-off node.
2. It tries only addresses in its own subnets, and trusts only that node's public key there.
3. Transfers and tunnels go there first. A node that would have to relay them rejects them.
4. While no usual node responds, reads and the operations that need no quorum go there too.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from actors import limits
from actors.errors import ActorUnavailable, JobdError, NodeUnreachable, NotFound
from jobd.api.base.exchange import ClientRequest
from jobd.api.base.local_listeners import (
    NO_LISTENERS,
    NO_RELAY_HEADER,
    LocalListener,
    parse_listeners,
)
from jobd.client.operation import Operation
from jobd.discovery.choice import GIVEN, Found
from jobd.discovery.places import host_of
from jobd.system.user_folders import state_folder
from jobd.tls import KEY_PIN

_RECHECK_S: Final = 30.0  # for this long, a client relies on a probe, a rejection or an outage
_USUAL_CONNECT_S: Final = 2.0  # for the first try at a voter, if a local node could stand in
_WITHOUT_QUORUM: Final = ("cancel_job", "pause_gpus", "resume_gpus")
_BULK: Final = (
    *("offer_chunks", "push_chunks", "read_dataset_chunks"),
    *("read_job_chunks", "read_result_chunks", "get_job_file", "get_job_archive", "get_artifact"),
    *("read_folder_chunks", "get_folder_archive", "get_live_file"),
    *("forward_actor", "forward_port", "forward_server", "exec_in_job"),
)


class LocalNetwork:
    """A client's knowledge of one cluster's local listeners. Threads may share it."""

    def __init__(self, found: Found) -> None:
        self.pins: dict[str, str] = {}  # for `pinned_context`, by each URL that was probed
        self._found = found
        self._file = _file_of(found) if found.ca and not found.ca.startswith(KEY_PIN) else None
        self._listed = ""
        if self._file is not None:
            with suppress(OSError, ValueError):
                self._listed = self._file.read_text("ascii")
        self._probing = threading.Lock()
        self._responding: list[str] = []
        self._rejected: set[tuple[str, ...]] = set()  # a URL with the parameters of a request
        self._probed_until_s = self._outage_until_s = 0.0

    def learn(self, listed: str) -> None:
        """Take the list of listeners from an authenticated response."""
        listed = "" if listed == NO_LISTENERS else listed
        if self._file is None or listed == self._listed:
            return
        from actors.system.replace_file import replace_file

        self._listed, self._probed_until_s = listed, 0.0
        with suppress(OSError):  # the next client learns the list again
            self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            replace_file(self._file, listed.encode(), is_shared=True)

    def find(self, node: str) -> tuple[LocalListener, Found]:
        """Return a node's listener, and a client's settings for it. Raises JobdError."""
        named = [each for each in parse_listeners(self._listed) if node in (each.node, each.name)]
        if not named:
            raise NotFound(
                f"this login knows no local listener of a node {node!r}",
                remedy="On that node's machine, run `sudo jobctl --data /var/lib/jobd backup "
                "create DIR --without-files`. `jobd install --local-network` turns the listener "
                "on.",
            )
        for url in self._probe():
            for listener in named:
                if (pin := _nearby([listener]).get(url)) == self.pins[url]:
                    return listener, Found(GIVEN, (url,), self._found.token, pin)
        raise ActorUnavailable(
            f"node {node} can't be reached at {', '.join(named[0].addresses)}",
            maybe_executed=False,
            remedy="Connect to the same local network, and check that its machine is awake.",
        )

    @property
    def is_outage(self) -> bool:
        """Whether none of the usual nodes has responded to a recent call."""
        return time.monotonic() < self._outage_until_s

    def begin_outage(self) -> bool:
        """Note that no usual node responds, and return whether a local node might."""
        if not _nearby(parse_listeners(self._listed)):
            return False
        self._outage_until_s, self._probed_until_s = time.monotonic() + _RECHECK_S, 0.0
        return True

    def connect_s(self, place: str, usual_s: float) -> float:
        """Return the timeout for opening a connection."""
        if self.is_outage:
            return usual_s
        if place in self.pins:
            return limits.LOCAL_CONNECT_S
        return min(usual_s, _USUAL_CONNECT_S) if _nearby(parse_listeners(self._listed)) else usual_s

    def may_serve(self, asked: Operation[Any]) -> bool:
        """Return whether an operation should try the local listeners now."""
        request = asked.request
        if not (self._listed and isinstance(request, ClientRequest)):
            return False
        if request.path.startswith("/backups"):  # each node has its own
            return False
        is_read = asked.is_read or request.method == "GET"
        needs_no_quorum = is_read or request.operation in _WITHOUT_QUORUM
        return request.operation in _BULK or (needs_no_quorum and self.is_outage)

    def route(
        self, asked: Operation[Any], tried: Collection[str]
    ) -> tuple[Operation[Any], str] | None:
        """Return the operation and the URL for a try at a local listener. A probe may block."""
        if not self.may_serve(asked):
            return None
        urls = [url for url in self._probe() if url not in tried]
        for url in urls:
            if self.is_outage and url == urls[-1]:  # no other node is left to ask
                return asked, url
            if (url, *asked.request.params.values()) not in self._rejected:
                return asked.with_headers({NO_RELAY_HEADER: "true"}), url
        return None

    def failed(self, url: str, asked: Operation[Any], error: JobdError) -> None:
        """Avoid a listener until the next probe, either entirely or for this subject."""
        if isinstance(error, ActorUnavailable):
            self._responding = [each for each in self._responding if each != url]
        elif isinstance(error, NodeUnreachable):
            self._rejected.add((url, *asked.request.params.values()))

    def _probe(self) -> list[str]:
        from jobd.transport.local_probe import responding

        with self._probing:
            if time.monotonic() >= self._probed_until_s:
                self._probed_until_s = time.monotonic() + _RECHECK_S
                self.pins |= (nearby := _nearby(parse_listeners(self._listed)))
                self._responding = responding(nearby, limits.LOCAL_CONNECT_S)
                self._rejected.clear()
            return self._responding


def _nearby(listeners: list[LocalListener]) -> dict[str, str]:
    """Return the pinned key for each URL that lies in one of this machine's subnets."""
    from importlib.util import find_spec

    if not (listeners and find_spec("ifaddr") and find_spec("cryptography")):
        return {}  # without those packages, as in jobd-client, everything goes through a voter
    from jobd.system.subnets import is_neighbor, own_interfaces

    interfaces = own_interfaces()
    return {
        f"https://{address}": KEY_PIN + listener.key
        for listener in listeners
        for address in listener.addresses
        if is_neighbor(host_of(address), interfaces) and address.partition(":")[2].isdecimal()
    }


def _file_of(found: Found) -> Path:
    from hashlib import sha256

    name = sha256(repr((found.ca, found.urls)).encode()).hexdigest()[:32]
    return state_folder(os.environ) / "local-listeners" / name

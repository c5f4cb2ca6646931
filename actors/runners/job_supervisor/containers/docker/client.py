"""A container engine client that sends simple requests straight to the engine's socket.

The `docker` package sends everything through `requests`, which accounts for three quarters of its
CPU time. Requests that don't stream need none of that library's features.
"""

from __future__ import annotations

import http.client
import socket
import time
from contextlib import closing, suppress
from typing import Any, Final
from urllib.parse import urlencode

from docker.api.client import APIClient
from requests import ConnectionError as NoConnectionError
from requests import Response
from requests.structures import CaseInsensitiveDict

from actors import limits

_SCHEME: Final = "unix://"
_PLAIN: Final = frozenset(("params", "data", "headers", "timeout"))


class Client(APIClient):  # type: ignore[misc] # the package has no types
    """The client of one thread."""

    def __init__(self, host: str, timeout_s: float) -> None:
        self._path = host.removeprefix(_SCHEME)
        super().__init__(host, version="auto", timeout=timeout_s)
        self.trust_env = False  # a socket has no proxy

    @property
    def _general_configs(self) -> dict[str, Any]:
        """The user's Docker configuration, without its logins.

        JobD never sends them, and the package fails on some that Docker accepts. Unless it finds an
        entry here, it reads them from the file.
        """
        return {"proxies": self._proxies, "auths": {"": {}}}

    @_general_configs.setter
    def _general_configs(self, config: Any) -> None:
        self._proxies = (config.get("proxies") if isinstance(config, dict) else None) or {}

    def request(self, method: str, url: str, **options: Any) -> Response:
        """Send a request; a stream, and what else is special, is left to the package."""
        options.pop("allow_redirects", None)  # the engine never does
        if any(options[name] for name in options.keys() - _PLAIN):
            answer: Response = super().request(method, url, **options)
            return answer
        plain = {name: options[name] for name in options.keys() & _PLAIN}
        return _ask(self._path, method, url.removeprefix(self.base_url), **plain)


class _Connection(http.client.HTTPConnection):
    """HTTP over a unix socket."""

    def __init__(self, path: str, timeout: float | None) -> None:
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        """Connect to the socket."""
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)

    def wait_for_slow_work(self) -> None:
        """Wait beyond the timeout while the engine responds to other requests. Raises OSError.

        Docker may be filling a new volume from the image. It would go on without us, and start the
        container of the next attempt with the half-filled volume. Or it may be listing the changes
        among a million files, which would take as long at every further try.
        """
        deadline_s = time.monotonic() + limits.CONTAINER_CREATION_S
        while time.monotonic() < deadline_s:
            with suppress(TimeoutError):
                self.sock.recv(1, socket.MSG_PEEK)
                return
            _ask(self._path, "GET", "/_ping", timeout=self.timeout)
        raise TimeoutError("the engine has not finished the request")


def _ask(
    socket_path: str,
    method: str,
    path: str,
    *,
    params: dict[str, Any] | None = None,
    data: Any = None,
    headers: dict[str, str] | None = None,
    timeout: float | None = None,
) -> Response:
    """Return the answer to a request, whole. Raises ConnectionError of `requests`.

    Each has a connection of its own: an engine that is about to stop takes no new ones, but would
    still tell on an old one that a container has ended, and not that it has ended it itself.
    """
    given = {name: value for name, value in (params or {}).items() if value is not None}
    query = f"?{urlencode(given, doseq=True)}" if given else ""
    response = Response()
    try:
        with closing(_Connection(socket_path, timeout)) as connection:
            connection.request(method, path + query, data, headers or {})
            if path.endswith(("/containers/create", "/changes")):
                connection.wait_for_slow_work()
            found = connection.getresponse()
            response._content = found.read()
    except (OSError, http.client.HTTPException) as error:
        raise NoConnectionError(error) from None
    response.status_code, response.reason = found.status, found.reason
    response.headers = CaseInsensitiveDict(found.getheaders())
    response.encoding, response.url = "utf-8", path
    return response

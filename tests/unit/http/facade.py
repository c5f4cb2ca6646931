"""The facade on a real port in a thread of its own, and a plain client for it."""

from __future__ import annotations

import asyncio
import http.client
import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

from aiohttp import web

from jobd.node.http import build_app, serve
from tests.unit.memory.thread import NodeThread


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)


class Facade(NodeThread):
    """`ask` sends one request."""

    def __init__(self, *, port: int = 0, **options: Any) -> None:
        super().__init__()
        self._options = options
        self.serve(port)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def serve(self, port: int) -> None:
        app = build_app(self.node.gateway, clock=self.node.clock.now_ms, **self._options)
        self.serve_app(app, port)

    def serve_app(self, app: web.Application, port: int = 0) -> None:
        self._runner, self.port = self.wait(serve(app, "127.0.0.1", port))

    def stop_serving(self) -> None:
        self.wait(self._stop())

    async def _stop(self) -> None:
        """Stop accepting first: asyncio leaks a socket that it accepts as its server closes."""
        for site in self._runner.sites:
            for listener in site._server.sockets:
                self._loop.remove_reader(listener)
        for _ in range(3):  # an accepted socket gets its transport, its protocol and its handler
            await asyncio.sleep(0)
        await self._runner.cleanup()

    def close(self) -> None:
        self.stop_serving()
        super().close()

    def ask(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        headers: dict[str, str] | None = None,
        token: str | None = "",
    ) -> Answer:
        """`token` "" is the facade's own with all scopes, None is none."""
        sent = {"Host": f"127.0.0.1:{self.port}"}
        if token is not None:
            sent["Authorization"] = f"Bearer {token or self.token}"
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
            sent["Content-Type"] = "application/json"
        sent.update(headers or {})
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=15)
        try:
            connection.request(method, path, body, sent)
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read())
        finally:
            connection.close()

    def api(self, method: str, path: str, body: Any = None, **more: Any) -> Answer:
        return self.ask(method, f"/api/v1{path}", body, **more)

    @contextmanager
    def stream(self, path: str, **headers: str) -> Iterator[Iterator[tuple[str, str, Any]]]:
        """Give an iterator of (event, id, data) of a stream."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=15)
        sent = {"Authorization": f"Bearer {self.token}"}
        sent |= {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request("GET", f"/api/v1{path}", headers=sent)
        response = connection.getresponse()
        assert response.status == 200, response.read()
        try:
            yield _frames(response)
        finally:
            connection.close()
            response.close()


def _frames(lines: Any) -> Iterator[tuple[str, str, Any]]:
    fields: dict[str, str] = {}
    for raw in lines:
        line = raw.decode().rstrip("\n")
        if line and not line.startswith(":"):
            name, _, value = line.partition(": ")
            fields[name] = value
        elif not line and "data" in fields:
            yield fields["event"], fields.get("id", ""), json.loads(fields["data"])
            fields = {}


@contextmanager
def facade(**options: Any) -> Iterator[Facade]:
    served = Facade(**options)
    try:
        yield served
    finally:
        served.close()

"""Servers that run `web.py`, and requests to them through a node."""

from __future__ import annotations

import http.client
import json
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from tests.integration.node_process import NodeProcess
from tests.integration.servers import web


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)


class Server(NamedTuple):
    """A server as a client of `node` sees it."""

    node: NodeProcess
    name: str
    token: str = ""

    def define(
        self, *arguments: object, serve: dict[str, Any] | None = None, **spec: Any
    ) -> Server:
        program = {"cmd": sys.executable, "args": ["-IS", web.__file__, *map(str, arguments)]}
        wanted: dict[str, Any] = {
            "name": self.name,
            "type": "command",
            "trigger": {"serve": serve or {}},
        }
        if self.node.has_trigger(self.name):
            wanted["ignore"] = ["replaced_work"]
        self.node.call("POST", "/jobs", wanted | ({} if "shell" in spec else program) | spec)
        return self

    @contextmanager
    def sending(self, method: str, path: str, body: Any = None, **headers: str) -> Iterator[Any]:
        """Give a connection on which a request has been sent."""
        with closing(http.client.HTTPConnection(urlsplit(self.node.url).netloc, timeout=60)) as to:
            headers = {"Authorization": f"Bearer {self.token or self.node.token}", **headers}
            to.request(method, f"/api/v1/servers/{self.name}{path}", body, headers)
            yield to

    def request(self, method: str, path: str, body: Any = None, **headers: str) -> Response:
        with self.sending(method, path, body, **headers) as to, to.getresponse() as response:
            return Response(response.status, response.headers, response.read())

    def warm(self) -> str:
        """Return the id of the job that responds to a request."""
        response = self.request("GET", "/echo")
        assert response.status == 200, response.body
        return response.json["job"]

    def refusal(self, status: int = 503, path: str = "/echo") -> str:
        response = self.request("GET", path)
        assert response.status == status, response.body
        return response.json["detail"]

    @property
    def shown(self) -> dict[str, Any]:
        return self.node.call("GET", f"/servers/{self.name}")

    @property
    def jobs(self) -> list[dict[str, Any]]:
        return self.node.call("GET", f"/jobs?name={self.name}")["items"]

    def delete(self) -> None:
        job_id = self.shown["job"]
        self.node.call("DELETE", f"/triggers/{self.name}")
        if job_id:
            self.node.ended(job_id)

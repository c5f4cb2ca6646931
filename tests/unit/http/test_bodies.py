"""What a route doesn't take is refused before it is read, and nobody fills the log by it."""

from __future__ import annotations

import asyncio
import logging
import socket
from unittest.mock import Mock

import pytest
from aiohttp import StreamReader
from aiohttp.test_utils import make_mocked_request

from actors import limits
from actors.errors import InvalidInput
from jobd.api.table import operations
from jobd.node.http.bodies import Bodies
from jobd.node.http.refusals import REFUSED
from tests.unit.http.facade import Facade
from tests.unit.limits.reaching import states


def begin(served: Facade, start: str, body: bytes = b"") -> socket.socket:
    """Send a request's head, and less of its body than that promises."""
    connection = socket.create_connection(("127.0.0.1", served.port), timeout=20)
    connection.sendall(f"{start}\r\nHost: 127.0.0.1\r\n".encode() + b"\r\n" + body)
    return connection


@pytest.mark.parametrize(
    ("start", "status"),
    [
        ("POST /api/v1/webhooks/no-such-path HTTP/1.1\r\nContent-Length: 1000000", 413),
        ("GET /healthz HTTP/1.1\r\nContent-Length: 1000000", 400),
        ("POST /no/such/route HTTP/1.1\r\nContent-Length: 1000000", 401),
        ("POST /api/v1/jobs HTTP/1.1\r\nContent-Length: 1000000", 401),
    ],
)
def test_the_answer_comes_before_the_body(served: Facade, start: str, status: int) -> None:
    with begin(served, start) as connection:
        assert connection.recv(4_096).split()[1] == str(status).encode()


def test_a_body_of_undeclared_size_is_read_as_far_as_the_route_takes_it(served: Facade) -> None:
    chunks = (b"10000\r\n" + b"x" * 65_536 + b"\r\n") * (limits.WEBHOOK_BYTES // 65_536 + 1)
    path = "POST /api/v1/webhooks/no-such-path HTTP/1.1\r\nTransfer-Encoding: chunked"
    with begin(served, path, chunks) as connection:
        assert connection.recv(4_096).split()[1] == b"413"


@pytest.mark.limits("BODIES_BYTES")
def test_the_bodies_of_all_requests_are_bounded(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "BODIES_BYTES", 1_000)
    for _ in range(3):
        assert served.api("POST", "/events", {"type": "x", "data": {"a": "b" * 900}}).status == 201
        refused = served.api("POST", "/events", {"type": "x", "data": {"a": "b" * 1_000}})
        assert (refused.status, refused.json["type"]) == (429, "urn:jobd:problem:busy")
        assert states("BODIES_BYTES", refused.json["detail"])


def test_a_client_that_hangs_up_is_counted(
    served: Facade, caplog: pytest.LogCaptureFixture
) -> None:
    before = REFUSED["hang_up"]
    for _ in range(3):
        token = f"Authorization: Bearer {served.token}\r\nContent-Type: application/json"
        begin(served, f"POST /api/v1/jobs HTTP/1.1\r\n{token}\r\nContent-Length: 9", b"{").close()
    while REFUSED["hang_up"] < before + 3:  # the suite's own time limit ends it
        served.ask("GET", "/healthz")
    assert not [record for record in caplog.records if record.levelno >= logging.ERROR]


@pytest.mark.parametrize("origin", ["http://[", "null", "", "http://127.0.0.1:1"])
def test_no_origin_is_a_fault_of_the_node(served: Facade, origin: str) -> None:
    before = REFUSED["origin"]
    assert served.api("GET", "/jobs", headers={"Origin": origin}).status == 403
    assert REFUSED["origin"] == before + 1


def test_a_body_is_asked_for_when_it_is_wanted(served: Facade) -> None:
    event = b'{"type": "x"}'
    head = "POST /api/v1/events HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 13"
    with begin(served, head) as connection:
        assert connection.recv(4_096).split()[1] == b"401"
    head += f"\r\nContent-Type: application/json\r\nAuthorization: Bearer {served.token}"
    with begin(served, head) as connection:
        assert connection.recv(4_096) == b"HTTP/1.1 100 Continue\r\n\r\n"
        connection.sendall(event)
        assert connection.recv(4_096).split()[1] == b"201"


@pytest.mark.parametrize("path", ["/api/v1/jobs", "/no/such/route"])
@pytest.mark.parametrize("header", ["Expect: miracles", "Host: \xff", "Content-Type: \xff"])
def test_no_header_is_a_fault_of_the_node(
    served: Facade, path: str, header: str, caplog: pytest.LogCaptureFixture
) -> None:
    with socket.create_connection(("127.0.0.1", served.port), timeout=20) as connection:
        lines = ["Host: 127.0.0.1", f"Authorization: Bearer {served.token}", "Content-Length: 1"]
        name = header.partition(":")[0]
        given = [line for line in lines if not line.startswith(name)] + [header]
        head = "\r\n".join([f"POST {path} HTTP/1.1", *given, "", "x"])
        connection.sendall(head.encode("latin-1"))
        assert connection.recv(4_096).split()[1] in (b"403", b"404", b"415", b"417")
    assert not [record for record in caplog.records if record.levelno >= logging.ERROR]


def test_a_hang_up_after_a_whole_body_is_a_refusal_too() -> None:
    async def read() -> None:
        content = StreamReader(Mock(), 2**16, loop=asyncio.get_running_loop())
        content.feed_data(b"{}")
        content.feed_eof()
        content.set_exception(ConnectionResetError())
        request = make_mocked_request("POST", "/jobs", payload=content)
        await Bodies().read(request, operations()["submit_job"])

    before = REFUSED["hang_up"]
    with pytest.raises(InvalidInput):
        asyncio.run(read())
    assert REFUSED["hang_up"] == before + 1

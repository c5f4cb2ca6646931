"""A token travels in plain text only after `http://`, and only after a warning."""

from __future__ import annotations

import asyncio
import os
import socket
import socketserver
import ssl
import threading
from contextlib import suppress

import pytest

from actors.errors import ActorUnavailable, JobdError
from jobd.cli.base.client import Client as JobctlClient
from jobd.cli.mcp.call import Calls
from jobd.cli.mcp.tools import Wait
from jobd.client import AsyncClient, Client
from jobd.client.endpoints import Ops
from jobd.client.tunnels import open_tunnel
from jobd.discovery.choice import Given, discover
from jobd.transport import http_connection
from jobd.transport.failures import Untrusted, not_connected
from tests.support.jobctl import InProcess

TOKEN, ID = "jobd_canary", "0" * 26
HOST, ADDRESS = "jobs.invalid", "127.0.0.2"


@pytest.fixture
def far(monkeypatch, tmp_path, capfdbinary, caplog):
    """A server with plain HTTP that seems to be on another machine.

    `heard` has each request, and whether the user had been warned when it arrived.
    """

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            request = self.request.recv(65_536)
            printed = os.pread(2, 65_536, 0) + caplog.text.encode()  # stderr is captured
            server.heard.append((request, b"[unencrypted_token]" in printed))
            self.request.sendall(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 2\r\n\r\n{}")

    resolve = socket.getaddrinfo
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda _, *rest, **more: resolve(ADDRESS, *rest, **more)
    )
    monkeypatch.setattr(http_connection, "is_loopback", lambda host: False)
    with socketserver.TCPServer((ADDRESS, 0), Handler) as server:
        server.heard, server.place = [], f"{HOST}:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        monkeypatch.setenv("JOBD_TOKEN", TOKEN)
        monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
        yield server
        server.shutdown()


def blocking():
    with Client() as client:
        client.get_job(ID)


async def awaiting():
    async with AsyncClient() as client:
        await client.get_job(ID)


async def assistant():
    await Calls(Given()).run(Wait(ID).respond)


async def tunnel():
    client = JobctlClient(lambda: discover(Given(), os.environ))
    async with open_tunnel(client.nodes, Ops.exec_in_job(ID)):
        pass


def command():
    JobctlClient(lambda: discover(Given(), os.environ)).call(Ops.get_job(ID))


CLIENTS = pytest.mark.parametrize("client", [blocking, awaiting, assistant, tunnel, command])


def use(client):
    if coroutine := client():
        asyncio.run(coroutine)


@CLIENTS
@pytest.mark.parametrize("path", ["", "/jobd"])
def test_the_warning_precedes_the_token(far, monkeypatch, client, path):
    monkeypatch.setenv("JOBD_URL", f"http://{far.place}{path}")
    with suppress(JobdError):
        use(client)
    assert {was_warned for request, was_warned in far.heard if TOKEN.encode() in request} == {True}


@CLIENTS
def test_a_url_without_a_scheme_sends_no_token_in_plain_text(far, monkeypatch, client):
    monkeypatch.setenv("JOBD_URL", far.place)
    with pytest.raises(JobdError, match="doesn't speak TLS") as failed:
        use(client)
    assert "plain HTTP" in failed.value.remedy and f"http://{far.place}" in failed.value.remedy
    assert far.heard and not any(TOKEN.encode() in request for request, _ in far.heard)


def test_the_same_holds_for_an_option_a_context_and_signing_in(far, capfdbinary):
    jobctl = InProcess(capfdbinary)
    assert "doesn't speak TLS" in jobctl("--url", far.place, "status", code=69).err
    jobctl("context", "add", "far", far.place, "--use", code=0)
    assert "doesn't speak TLS" in jobctl("status", code=69).err
    assert "doesn't speak TLS" in jobctl("login", "--sso", far.place, code=69).err
    assert not any(TOKEN.encode() in request for request, _ in far.heard)


@CLIENTS
def test_no_request_follows_a_failed_check_of_the_listener(far, monkeypatch, client):
    def refuse(place, token):
        raise Untrusted("another process is listening there", maybe_executed=False)

    monkeypatch.setenv("JOBD_URL", f"http://{far.place}")
    monkeypatch.setattr(http_connection, "check_listener", refuse)
    with pytest.raises(JobdError, match="another process"):
        use(client)
    assert not any(TOKEN.encode() in request for request, _ in far.heard)


def test_signing_in_refuses_plain_http(far, capfdbinary):
    for urls in (f"http://{far.place}", f"https://{far.place},http://{far.place}"):
        assert "https:// address" in InProcess(capfdbinary)("login", "--sso", urls, code=64).err
    assert not far.heard


def test_plain_http_is_no_remedy_for_a_refused_connection():
    assert "http://" not in not_connected(f"https://{HOST}", ConnectionRefusedError()).remedy


@pytest.mark.parametrize(("ca", "is_invite"), [("pinned", False), ("", True)])
def test_plain_http_is_no_remedy_for_an_address_that_the_cluster_has_given(ca, is_invite):
    error = ssl.SSLError()
    error.reason = "WRONG_VERSION_NUMBER"
    assert "http://" not in not_connected(f"https://{HOST}", error, ca, is_invite=is_invite).remedy


@pytest.mark.parametrize(
    ("scheme", "token", "there", "is_warned"),
    [
        ("http", TOKEN, "192.0.2.2", True),
        ("https", TOKEN, "192.0.2.2", False),
        ("http", "", "192.0.2.2", False),
        ("http", TOKEN, "192.0.2.1", False),
        ("http", TOKEN, "127.0.0.1", False),
    ],
)
def test_only_a_plain_token_that_leaves_the_machine_gets_a_warning(scheme, token, there, is_warned):
    warned = []
    http_connection.check_path(f"{scheme}://{HOST}", token, ("192.0.2.1", there), warned.append)
    assert bool(warned) == is_warned


def test_a_job_does_not_wait_for_a_node_to_learn_tls(far, monkeypatch):
    monkeypatch.setenv("JOBD_URL", far.place)
    monkeypatch.setattr("jobd.client.retry._OF_JOB", TOKEN)
    with pytest.raises(ActorUnavailable, match="doesn't speak TLS"):
        blocking()


@pytest.mark.parametrize(
    ("url", "scheme"),
    [
        *((url, "http") for url in ("localhost:1", "LOCALHOST", "127.0.0.2:1", "[::1]:1/jobd")),
        *(
            (url, "https")
            for url in ("a.example", "10.0.0.1:1", "[fd00::1]:1", "127.0.0.1.example")
        ),
    ],
)
def test_only_loopback_means_plain_http(url, scheme):
    assert discover(Given(url, TOKEN), {}).places == (f"{scheme}://{url}",)

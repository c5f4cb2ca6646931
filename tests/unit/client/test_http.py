"""The parts of the client that exist only for HTTP: other servers, threads and the fallback."""

from __future__ import annotations

import asyncio
import socket
import ssl
import threading
from contextlib import aclosing

import pytest
from aiohttp import web

from actors import limits
from actors.errors import AskTimeout, ConfigError, InvalidInput, JobdError
from jobd.api.base.failure import NO_ROUTE
from jobd.client import AsyncClient, Client
from jobd.transport.failures import not_connected
from tests.support.waiting import eventually
from tests.unit.client.door import only_http

pytestmark = only_http
SPEC = {"name": "t", "type": "command", "cmd": "true"}


def replace_with(door, **response):
    """Let another application take the node's port, and return the paths that it is asked for."""

    async def respond(request):
        paths.append(request.path)
        return web.Response(**response)

    app, paths = web.Application(), []
    app.router.add_route("*", "/{path:.*}", respond)
    door.stop_serving()
    door.serve_app(app, door.port)
    return paths


@pytest.mark.parametrize(
    ("response", "cause"),
    [
        ({"status": 302, "headers": {"Location": "/login?a=b"}}, "a redirect to /login instead"),
        ({"text": "<html>", "content_type": "text/html"}, "a web page"),
        ({"status": 404, "text": '{"detail": "Not Found"}'}, "other than JobD .* 404"),
        ({"status": 502, "text": "<html>"}, "a proxy responds with status 502"),
    ],
)
def test_the_response_of_another_application_is_no_result(door, response, cause):
    paths = replace_with(door, **response)
    client = Client(f"{door.url}/jobd/", token="t", timeout_s=0.1)
    with client, pytest.raises(JobdError, match=cause):
        client.kv.get("a", "b")
    assert paths and all(path.startswith("/jobd/") for path in paths)


@pytest.mark.parametrize("key", ["../" * 5 + "other", "a//b", "/a", "a/./b", "a/."])
def test_a_proxy_gets_no_name_that_it_would_turn_into_another(door, key):
    replace_with(door)
    with (
        Client(f"{door.url}/jobd", token="t") as client,
        pytest.raises(InvalidInput, match="proxy"),
    ):
        client.kv.put("a", key, b"")


def test_a_proxy_may_respell_headers(door, client):
    replace_with(door, body=b"value", headers={"etag": '"7"'})
    assert client.kv.get("a", "b") == (b"value", 7)


def test_a_change_without_a_key_does_not_use_a_connection_that_was_closed(door, client):
    client.status()
    door.restart()
    assert client.kv.cas("a", "b", None, b"1")


def test_actors_need_a_cluster_port(client):
    for call in (client.ping, client.watch, client.get_actor):
        with pytest.raises(ConfigError, match="cluster port"):
            call("/api")


def test_a_login_whose_cluster_port_is_closed_uses_its_url(door, tmp_path, monkeypatch):
    async def ask():
        async with AsyncClient() as client:
            return await asyncio.gather(client.status(), client.status())

    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("JOBD_CONTEXT", "home")
    (tmp_path / "jobd").mkdir()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        (tmp_path / "jobd" / "config.toml").write_text(
            f'[contexts.home]\nurls = ["{door.url}"]\ntoken = "{door.token}"\n'
            f'addresses = ["127.0.0.1:{closed.getsockname()[1]}"]'
        )
        with Client() as client:
            assert {each.node for each in (client.status(), *asyncio.run(ask()))} == {"n1"}


@pytest.mark.slow
@pytest.mark.limits("CLIENT_HTTP_CALLS", "CLIENT_HTTP_POLLS")
def test_many_waits_take_few_threads_and_delay_no_other_call(door, monkeypatch):
    monkeypatch.setattr(limits, "CLIENT_HTTP_CALLS", 1)
    monkeypatch.setattr(limits, "CLIENT_HTTP_POLLS", 2)

    async def wait():
        async with asyncio.timeout(20), AsyncClient(door.url, token=door.token) as client:
            job = await client.submit(SPEC)
            waits = asyncio.gather(*(client.wait(job) for _ in range(10)))
            calls = asyncio.gather(*(client.status() for _ in range(10)))
            await asyncio.sleep(0)
            assert len(client._http._tries) == 3
            await calls
            with pytest.raises(AskTimeout):
                await client.wait(job, timeout_s=0.05)
            await client.cancel(job)
            assert {each.state for each in await waits} == {"cancelled"}

    asyncio.run(wait())


@pytest.mark.slow
def test_cancelled_calls_leave_no_threads(door):
    async def cancel():
        async with AsyncClient(door.url, token=door.token) as client:
            job, before = await client.submit(SPEC), set(threading.enumerate())
            async with aclosing(client.events("none")) as events:
                calls = [asyncio.ensure_future(each) for each in (client.wait(job), anext(events))]
                await eventually(door.node.has_event_listeners)
                for call in calls:
                    call.cancel()
                await asyncio.wait(calls)
            for thread in set(threading.enumerate()) - before:
                if thread.daemon:
                    thread.join(10)
                    assert not thread.is_alive()

    asyncio.run(cancel())


def test_a_path_is_not_shortened_to_that_of_another_application(door):
    async def respond(request):
        if request.path.startswith("/jobd/"):  # a proxy that doesn't remove its path
            return web.json_response({"type": "not_found", "title": NO_ROUTE}, status=404)
        tokens.append(request.headers.get("Authorization"))
        return web.json_response({})

    app, tokens = web.Application(), []
    app.router.add_route("*", "/{path:.*}", respond)
    door.stop_serving()
    door.serve_app(app, door.port)
    with Client(f"{door.url}/jobd", token="t") as client, pytest.raises(JobdError, match=NO_ROUTE):
        client.status()
    assert not any(tokens)


@pytest.mark.parametrize("ca", ["", "proxy.pem"])
def test_an_untrusted_certificate_has_a_remedy_for_a_proxy(door, ca):
    error = ssl.SSLCertVerificationError()
    error.verify_code, error.verify_message = 18, "self-signed certificate"
    assert "SSL_CERT_FILE" in not_connected(door.url, error, ca).remedy

"""The redirects that a node follows for hooks and for the files of jobs."""

from __future__ import annotations

import asyncio

import pytest

from actors.backends.fetch.downloads import download
from actors.backends.fetch.posts import HttpFetch
from actors.backends.fetch.session import Allowed
from actors.core.security.fetch_port import Outgoing, Received
from actors.core.security.url_policy import parse_networks
from tests.unit.javascript.server import redirect, serving
from tests.unit.limits.reaching import refused, states

LOOPBACK = parse_networks(["127.0.0.1/32"])


@pytest.fixture
def url():
    """A URL to which you append the number of redirects."""
    with serving() as server:
        server.answers.update({f"/{n + 1}": redirect(307, f"/{n}") for n in range(3)})
        yield f"{server.url}/"


@pytest.mark.limits(DOWNLOAD_REDIRECTS=2)
def test_a_download(url) -> None:
    async def read(redirects: int) -> None:
        async for _ in download(Allowed(LOOPBACK, ""), f"{url}{redirects}"):
            pass

    refused("DOWNLOAD_REDIRECTS", lambda: asyncio.run(read(3)))
    asyncio.run(read(2))


@pytest.mark.limits(HOOK_REDIRECTS=2)
def test_a_delivery(url) -> None:
    async def deliver(redirects: int) -> Received:
        received = asyncio.get_running_loop().create_future()
        outgoing = Outgoing(f"{url}{redirects}", {}, {}, b"{}", 30_000)
        HttpFetch(LOOPBACK, version="0").send(outgoing, received.set_result)
        return await received

    status, problem, *_ = asyncio.run(deliver(3))
    assert (status, states("HOOK_REDIRECTS", problem)) == (0, True)
    assert asyncio.run(deliver(2)).status == 200

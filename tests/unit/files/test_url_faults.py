"""The download of a URL, from a server that has outages or breaks connections."""

import asyncio
from contextlib import closing

import pytest

from actors.backends.fetch import downloads
from actors.backends.fetch.session import Allowed
from actors.core.security.url_policy import parse_networks
from actors.errors import InvalidInput
from tests.unit.limits.lowering import lowered


def response(status, body="", *headers, length=None):
    head = [f"HTTP/1.1 {status} X", f"Content-Length: {length or len(body)}", *headers]
    return "\r\n".join([*head, "", body])


def part(start, body):
    return response(206, body, f"Content-Range: bytes {start}-{start + len(body) - 1}/6")


HANG_UP, DOWN, WHOLE = "", response(503), response(200, "abcdef")
BROKEN = response(200, "abc", length=6)
SILENT = response(200, "abc", "Accept-Ranges: bytes", length=6)


@pytest.fixture(autouse=True)
def _without_pauses(monkeypatch):
    monkeypatch.setattr(downloads, "_PAUSE_S", 0)


def fetch(*responses):
    """Return the body from a server that gives these responses in turn, and its requests."""
    requests, has_begun = [], asyncio.Event()

    async def serve(reader, writer):
        text = responses[min(len(requests), len(responses) - 1)]
        with closing(writer):  # even if the client has given up
            requests.append((await reader.readuntil(b"\r\n\r\n")).decode())
            writer.write(text.encode())
            if text in (BROKEN, SILENT):
                await (has_begun.wait() if text == BROKEN else reader.read())

    async def read():
        body, allowed = b"", Allowed(parse_networks(["127.0.0.1/32"]), "")
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server, asyncio.timeout(30):
            url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/file"
            async for piece in downloads.download(allowed, url):
                body += piece
                has_begun.set()
        return body

    return asyncio.run(read()), requests


@pytest.mark.parametrize(
    "then",
    [
        pytest.param([HANG_UP, DOWN, part(3, "def")], id="outage"),
        pytest.param([BROKEN, WHOLE], id="no ranges"),
        pytest.param([part(2, "cd"), part(4, "ef")], id="other ranges"),
    ],
)
def test_a_broken_download_continues_where_it_stopped(then):
    body, requests = fetch(BROKEN, *then)
    assert body == b"abcdef"
    assert "Range: bytes=3-\r\n" in requests[1]


def test_the_digest_decides_if_the_server_has_no_further_bytes():
    assert fetch(BROKEN, response(416, "no such range"))[0] == b"abc"


def test_a_connection_that_falls_silent_is_replaced(monkeypatch):
    monkeypatch.setattr(downloads, "_RECONNECT_S", 0.05)
    assert fetch(SILENT, part(3, "def"))[0] == b"abcdef"


def test_a_download_continues_from_its_own_url_because_signed_redirects_expire():
    old, new = (response(302, "", f"Location: /{name}") for name in ("old", "new"))
    body, requests = fetch(old, BROKEN, new, part(3, "def"))
    assert body == b"abcdef"
    assert [each.split()[1] for each in requests] == ["/file", "/old", "/file", "/new"]


@pytest.mark.parametrize(
    ("responses", "said"),
    [
        ([DOWN], "503"),
        ([HANG_UP], "disconnected"),
        ([BROKEN, response(404)], "404"),
        ([BROKEN, part(4, "ef")], "another range"),
        ([BROKEN, response(206, "def")], "another range"),
    ],
)
def test_a_first_request_and_a_refusal_are_not_repeated(responses, said):
    with pytest.raises(InvalidInput, match=said):
        fetch(*responses, WHOLE)


@pytest.mark.parametrize("then", [DOWN, BROKEN], ids=["down", "no progress"])
def test_a_long_outage_fails_the_download(then):
    with lowered(FILE_SILENT_S=0.2), pytest.raises(InvalidInput, match=r"for 0\.2 s"):
        fetch(BROKEN, then)

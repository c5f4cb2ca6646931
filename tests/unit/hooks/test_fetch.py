"""What a node makes of a receiver's answer, over real sockets."""

from __future__ import annotations

import asyncio
import gzip
import re
from contextlib import closing
from ipaddress import ip_network

import pytest

from actors.backends.fetch.posts import HttpFetch
from actors.core.security.fetch_port import Received
from actors.core.trigger.outgoing import outgoing
from actors.model import keys
from actors.model.event import Event
from actors.model.hook import Delivery, Sending

TOKEN = "s3cret-of-mine"


def answered(
    answer: bytes | None, *, timeout_ms: int = 10_000, hangs_up: bool = False, target: str = "/"
) -> tuple[Received, list[bytes]]:
    """Return what came of a POST to a receiver that says this and no more; and the heads it got."""

    async def ask() -> tuple[Received, list[bytes]]:
        heads: list[bytes] = []

        async def receive(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with closing(writer):  # even if the client has given up
                heads.append(await reader.readuntil(b"\r\n\r\n"))
                writer.write(answer)
                if not hangs_up:
                    await reader.read()

        server = await asyncio.start_server(receive, "127.0.0.1", 0)
        url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}{target}"
        if answer is None:
            server.close()
        fetch = HttpFetch((ip_network("127.0.0.1/32"),), version="0")
        came: asyncio.Future[Received] = asyncio.get_running_loop().create_future()
        sending = Sending(
            url=url,
            headers={"X-Team": "data"},
            secret_headers={"Authorization": "token"},
            timeout_ms=timeout_ms,
        )
        delivery = Delivery(event=Event(1, 0, 0, "x", ""), state="pending", created_ms=0, due_ms=0)
        request = outgoing(
            keys.delivery("h", 1, 0),
            sending,
            delivery,
            open_secret={"token": f"Bearer {TOKEN}"}.__getitem__,
            source="jobd://c",
            now_s=0,
        )
        fetch.send(request, came.set_result)
        received = await came
        await fetch.close()
        server.close()
        return received, heads

    return asyncio.run(ask())


@pytest.mark.slow
def test_a_status_stands_though_the_rest_does_not_come() -> None:
    head = b"HTTP/1.1 %d X\r\nContent-Length: 5\r\n\r\n"
    assert answered(head % 410, hangs_up=True)[0].status == 410
    assert answered(head % 200, timeout_ms=1_000)[0].status == 200


def test_no_status_is_no_answer() -> None:
    assert answered(b"HTTP/1.1 ", timeout_ms=50)[0] == Received(0, "no response within 50 ms")


def test_a_closed_port_is_reported_in_plain_words():
    detail = answered(None)[0].detail
    assert re.fullmatch(r"cannot connect to 127\.0\.0\.1:\d+: connection refused", detail)


def test_what_is_shown_of_an_answer_is_text_without_the_secrets_it_repeats() -> None:
    body = f"no {TOKEN}, data; you sent Bearer {TOKEN}".encode()
    head = b"HTTP/1.1 401 X\r\nContent-Length: %d\r\n\r\n" % len(body)
    received, (request,) = answered(head + body)
    assert received == Received(401, "401 no ***, data; you sent ***")
    assert b"accept-encoding" not in request.lower()  # or it might be compressed


def test_a_signed_url_is_sent_as_written() -> None:
    moved = b"HTTP/1.1 307 X\r\nLocation: /e%3Af?y=%2B\r\nContent-Length: 0\r\n\r\n"
    _, heads = answered(moved, target="/c%3Ad?x=%2F&q={1}")
    assert [head.split()[1] for head in heads[:2]] == [b"/c%3Ad?x=%2F&q=%7B1%7D", b"/e%3Af?y=%2B"]


def test_a_compressed_error_is_shown_as_text_without_secrets() -> None:
    body = gzip.compress(f"no {TOKEN} ".encode() + b"x" * 1_000_000)
    head = b"HTTP/1.1 401 X\r\nContent-Encoding: gzip\r\nContent-Length: %d\r\n\r\n" % len(body)
    assert answered(head + body)[0].detail.startswith("401 no *** xxx")


def test_an_error_that_quotes_the_receiver_shows_no_secret():
    moved = f"HTTP/1.1 307 X\r\nLocation: ftp://a/{TOKEN}\r\nContent-Length: 0\r\n\r\n"
    for answer in (moved, f"not HTTP: {TOKEN}\r\n\r\n"):
        detail = answered(answer.encode())[0].detail
        assert "***" in detail
        assert TOKEN not in detail

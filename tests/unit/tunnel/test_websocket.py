"""A leg whose other side has stopped reading."""

from __future__ import annotations

import asyncio

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from jobd.tunnel.websocket import Address, dial

PING_S = 0.05


@pytest.mark.limits(TUNNEL_PING_S=PING_S)
def test_a_pong_that_waits_for_room_does_not_break_the_sending_of_data():
    async def ping_once(request):
        websocket = web.WebSocketResponse()
        await websocket.prepare(request)
        await websocket.ping()
        await websocket.send_bytes(b"pinged")
        await websocket.receive()
        return websocket

    async def run():
        async with (
            RawTestServer(ping_once) as server,
            dial(Address(f"http://127.0.0.1:{server.port}"), "/", {}, who="", timeout_s=60) as leg,
        ):
            assert await leg.receive() == b"pinged"
            writer = leg._websocket._writer
            writer._limit = 0  # so that the pong happens to be the frame that waits
            writer.protocol.pause_writing()
            pinging = asyncio.create_task(leg.keep_alive())
            sending = asyncio.create_task(leg.send(b"data"))
            await asyncio.sleep(3 * PING_S)
            writer.protocol.resume_writing()
            await asyncio.wait([sending])
            pinging.cancel()
            assert not sending.cancelled() and sending.exception() is None

    asyncio.run(run())

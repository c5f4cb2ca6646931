"""A session's bytes arrive once and in order, wherever its tunnels break."""

import asyncio
import random
import socket
import struct
from contextlib import suppress

import pytest

from actors.errors import InvalidInput
from actors.user import resumable
from actors.user.resumable import Session


class Leaky:
    """One end of a tunnel that delivers so many bytes, in pieces of any size."""

    def __init__(self, rng, limit):
        self.rng, self.left, self.queue, self.other = rng, limit, asyncio.Queue(), None

    async def send(self, data):
        while data:
            size = min(self.rng.randint(1, 40_000), len(data), self.left)
            self.left -= size
            self.other.queue.put_nowait(data[:size])
            if not size:
                self.queue.put_nowait(b"")
                raise ConnectionResetError
            data = data[size:]
            await asyncio.sleep(0)

    async def receive(self):
        return await self.queue.get()


async def attached(session):
    ours, theirs = socket.socketpair()
    await asyncio.get_running_loop().create_connection(lambda: session, sock=theirs)
    return await asyncio.open_connection(sock=ours)


@pytest.mark.parametrize("seed", range(4))
def test_no_byte_is_lost_or_repeated(seed, monkeypatch):
    monkeypatch.setattr(resumable, "_KEPT_BYTES", 60_000)
    monkeypatch.setattr(resumable, "_CONFIRM_BYTES", 30_000)
    rng, tunnels = random.Random(seed), []
    sent = rng.randbytes(3_000_000), rng.randbytes(seed * 1_000_000)

    async def carry(sessions):
        while True:
            tunnels.append(ends := [Leaky(rng, rng.randint(0, 600_000)) for _ in sessions])
            ends[0].other, ends[1].other = ends[1], ends[0]
            await asyncio.gather(*map(Session.carry, sessions, ends), return_exceptions=True)

    async def main():
        sessions = Session(), Session()
        streams = [await attached(each) for each in sessions]
        carrying = asyncio.create_task(carry(sessions))
        for (_, writer), data in zip(streams, sent, strict=True):
            writer.write(data)
        reads = (streams[1 - n][0].readexactly(len(data)) for n, data in enumerate(sent))
        assert tuple(await asyncio.wait_for(asyncio.gather(*reads), 60)) == sent
        assert all(each._kept_bytes < 400_000 for each in sessions)
        carrying.cancel()
        with suppress(asyncio.CancelledError):
            await carrying
        for session, (_, writer) in zip(sessions, streams, strict=True):
            session.close()
            writer.close()

    asyncio.run(main())
    assert len(tunnels) > 5


@pytest.mark.parametrize("header", [(1, 0), (0, 2**31)])
def test_a_malformed_frame_ends_the_tunnel(header):
    async def main():
        end = Leaky(random.Random(0), 100)
        end.other = Leaky(None, 0)
        await Session().carry(end, struct.pack("!QI", *header))

    with pytest.raises(InvalidInput, match="malformed"):
        asyncio.run(main())

"""Loads that use only JobD's public interface, so that an earlier release can run them.

Run: python -m tests.bench.peer.jobd_loads LOAD [ARGUMENT...]. For each count on stdin, it performs
that many operations and prints a `Timing`.
"""

from __future__ import annotations

import asyncio
import subprocess
import sys
import time
from contextlib import AsyncExitStack
from itertools import cycle, islice
from typing import Final

from jobd.client import AsyncClient, Client, Producer
from tests.bench.peer.drive import Timing

_WRITERS: Final = 64


def _jobctl(count: int, *arguments: str) -> None:
    for _ in range(count):
        subprocess.check_output(
            ["jobctl", *arguments], stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT
        )


def _publish(count: int, topic: str, text: str) -> None:
    value = text.encode()
    with Client() as client, Producer(client, topic, batch_size=1000, linger_s=1) as producer:
        for _ in range(count):
            producer.send(value)


def _put(count: int, text: str, *addresses: str) -> None:
    numbers, value = iter(range(count)), text.encode()

    async def write(client: AsyncClient) -> None:
        for number in numbers:
            await client.kv.put("bench", f"k{number}", value)

    async def write_all() -> None:
        async with AsyncExitStack() as stack:
            clients = [await stack.enter_async_context(AsyncClient(at)) for at in addresses]
            await asyncio.gather(*map(write, islice(cycle(clients), _WRITERS)))

    asyncio.run(write_all())


if __name__ == "__main__":
    load = {"jobctl": _jobctl, "publish": _publish, "put": _put}[sys.argv[1]]
    for line in sys.stdin:
        began = time.perf_counter()
        load(int(line), *sys.argv[2:])
        print(*Timing(time.perf_counter() - began), flush=True)

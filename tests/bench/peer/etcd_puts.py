"""Write to etcd through grpcio, as the benchmark writes to JobD through its asyncio client.

Run: python -m tests.bench.peer.etcd_puts ADDRESS CLIENTS SECONDS VALUE. Prints a `Load` as JSON.
"""

from __future__ import annotations

import asyncio
import json
import sys
import time
from itertools import count

import grpc  # type: ignore[import-untyped]

from tests.bench.etcd import KEYS, PUT, Load, put_request


async def _load(address: str, clients: int, seconds: float, value: bytes) -> Load:
    latencies_ms: list[float] = []
    numbers = count()
    async with grpc.aio.insecure_channel(address) as channel:
        put = channel.unary_unary(PUT)
        await channel.channel_ready()
        began, cpu_s = time.perf_counter(), time.process_time()

        async def write() -> None:
            while (sent := time.perf_counter()) < began + seconds:
                await put(put_request(b"k%d" % (next(numbers) % KEYS), value))
                latencies_ms.append((time.perf_counter() - sent) * 1e3)

        await asyncio.gather(*(write() for _ in range(clients)))
        rate = len(latencies_ms) / (time.perf_counter() - began)
        return Load(rate, latencies_ms, time.process_time() - cpu_s)


if __name__ == "__main__":
    address, clients, seconds, value = sys.argv[1:]
    print(json.dumps(asyncio.run(_load(address, int(clients), float(seconds), value.encode()))))

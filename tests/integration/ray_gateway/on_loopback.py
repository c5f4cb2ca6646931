"""`python -S on_loopback.py TIMES`, in an unpacked upload: a gateway whose tasks are threads.

TIMES is a JSON object that replaces constants of the gateway. The program prints its port. Without
site-packages, it also shows that the upload is complete.
"""

from __future__ import annotations

import asyncio
import json
import os
import sys

from actors.runners.ray_gateway import ROOT, attempts, gateway, storage
from actors.runners.ray_gateway.start_permits import StartPermits
from actors.runners.ray_gateway.worker import RayFacts
from actors.runners.ray_gateway.worker.task import Keeper


class Threads:
    version = "0"

    def __init__(self):
        self.port, self.idle = 0, []

    async def run(self, key, ticket, demand, folder):
        if "GPU" in demand:
            await asyncio.Event().wait()
        if demand["CPU"] == 13:
            return {"reason": "lost", "detail": "its Ray node was lost"}
        keeper = self.idle.pop() if self.idle else Keeper()
        asked = "127.0.0.1", self.port, key, ticket, folder, RayFacts("head:6379")
        detail = await asyncio.to_thread(keeper.run, *asked)
        self.idle += [keeper] * (not keeper.has_ended)
        if demand["CPU"] == 12:
            return {"reason": "oom", "detail": "Ray killed it"}
        return {"reason": "lost", "detail": detail}

    async def nodes(self):
        return [{"CPU": 1, "GPU": 1}]


async def main():
    attempts._SETTLE_S = storage.RAY_GATEWAY_FREE_BYTES = 0
    vars(gateway).update(json.loads(sys.argv[1]))
    cluster = Threads()
    serving = gateway.Gateway(cluster, ROOT, StartPermits(ROOT.parent / "permits"))
    server = await asyncio.start_server(serving.serve, "127.0.0.1", 0, ssl=serving.tls)
    cluster.port = server.sockets[0].getsockname()[1]
    os.write(1, b"%d\n" % cluster.port)
    os.write(1, (await serving.run()).encode())


if __name__ == "__main__":
    asyncio.run(main())

"""`python -m actors.runners.ray_gateway PORT`: the gateway, as the entry point of a Ray job."""

from __future__ import annotations

import asyncio
import os
import resource
import signal
import sys
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path

from actors.backends.machine.proc import lineage, name_of
from actors.limits import RAY_SILENT_S
from actors.runners.ray_gateway import ROOT
from actors.runners.ray_gateway.gateway import Gateway
from actors.runners.ray_gateway.ray_cluster import RayCluster
from actors.runners.ray_gateway.start_permits import StartPermits


async def _serve(cluster: RayCluster, port: int) -> None:
    permits = StartPermits(Path(tempfile.gettempdir(), f"jobd.waiting.{port}"))
    gateway = Gateway(cluster, ROOT, permits)
    try:
        # The workers and the JobD nodes reach the head at different addresses.
        server = await asyncio.start_server(
            gateway.serve,
            None,
            port,
            ssl=gateway.tls,
            ssl_handshake_timeout=RAY_SILENT_S,
            backlog=4096,
        )
    except OSError as error:
        why = os.strerror(error.errno) if error.errno else error
        sys.exit(f"The gateway can't listen on port {port}: {why}")
    sys.stdout.write(f"The gateway listens on port {port}.\n")
    why = await gateway.run()
    server.close()
    sys.stdout.write(f"The gateway exits, because {why}.\n")


def _outlive_supervisor() -> None:
    """Live as long as the head's raylet, and not only as long as the supervisor of this Ray job.

    Ray may kill that supervisor when the head lacks memory, and then kills its process group.
    `ray job stop` still finds the gateway among the supervisor's descendants.
    """

    def watch(raylet: int) -> None:
        while name_of(raylet):
            time.sleep(1)
        os.kill(os.getpid(), signal.SIGKILL)

    with suppress(OSError, StopIteration):  # without a raylet above it, it ends with its supervisor
        raylet = next(pid for pid in lineage(os.getpid()) if name_of(pid) == "raylet")
        os.setsid()
        threading.Thread(target=watch, args=(raylet,), daemon=True).start()


def main(port: int) -> None:
    """Serve until the gateway is retired or unused."""
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    _outlive_supervisor()
    asyncio.run(_serve(RayCluster(port), port))


if __name__ == "__main__":
    main(int(sys.argv[1]))

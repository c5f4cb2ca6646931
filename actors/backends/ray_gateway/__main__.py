"""`python -m actors.backends.ray_gateway PORT`: the gateway, as the entry point of a Ray job."""

from __future__ import annotations

import asyncio
import os
import resource
import sys
import tempfile
from pathlib import Path

from actors.backends.ray_gateway import ROOT
from actors.backends.ray_gateway.gateway import Gateway
from actors.backends.ray_gateway.ray_cluster import RayCluster
from actors.backends.ray_gateway.start_permits import StartPermits
from actors.limits import RAY_SILENT_S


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


def main(port: int) -> None:
    """Serve until the gateway is retired or unused."""
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    asyncio.run(_serve(RayCluster(port), port))


if __name__ == "__main__":
    main(int(sys.argv[1]))

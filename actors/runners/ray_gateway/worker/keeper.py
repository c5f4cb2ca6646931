"""The keeper: a process beside a Ray worker process, which runs that worker's attempts in turn.

Invariants
1. A job is stopped with its grace period when the Ray worker process ends, or when the keeper gets
   SIGTERM. It is killed at once when the gateway's connection ends, so that no retry overlaps.
2. The keeper answers its task only when no process and no file of the attempt is left.
"""

from __future__ import annotations

import asyncio
import json
import os
import resource
import signal
import ssl
import sys
from contextlib import suppress
from pathlib import Path

from actors.runners.ray_gateway import CERTIFICATE, ROOT
from actors.runners.ray_gateway.wire import connect, pinning
from actors.runners.ray_gateway.worker import RayFacts
from actors.runners.ray_gateway.worker.attempt import Attempt
from actors.runners.ray_gateway.worker.process import pipe_reader
from actors.system.prctl import SET_CHILD_SUBREAPER, SET_NO_NEW_PRIVS, prctl


async def _run(tls: ssl.SSLContext, request: bytes, leaving: asyncio.Event) -> str:
    """Run one attempt. Return why it was lost, or an empty text."""
    host, port, key, ticket, home, facts = json.loads(request)
    try:
        channel = await connect(host, port, tls)
    except OSError as error:
        return (
            f"its Ray worker can't reach the gateway at {host}:{port} ({error}); "
            "open that port of the head for the workers"
        )
    try:
        channel.limit_unacknowledged_time()
        channel.post("claim", key=key, ticket=ticket)
        message, given = await channel.receive()
        attempt = Attempt(channel, message["launch"], Path(home), RayFacts(*facts))
        await attempt.run(given, leaving)
    except OSError as error:
        return f"the connection between its Ray worker and the gateway broke ({error})"
    finally:
        channel.abort()
    return ""


async def _serve() -> None:
    loop = asyncio.get_running_loop()
    tls = pinning((ROOT / CERTIFICATE).read_text())
    requests = await pipe_reader(sys.stdin.buffer)
    request = await requests.readline()
    while request:
        leaving = asyncio.Event()
        loop.add_signal_handler(signal.SIGTERM, leaving.set)
        running = asyncio.create_task(_run(tls, request, leaving))
        following = asyncio.create_task(requests.readline())  # before the answer, only its end
        await asyncio.wait((running, following), return_when=asyncio.FIRST_COMPLETED)
        leaving.set()
        with suppress(BrokenPipeError):
            os.write(sys.stdout.fileno(), f"{await running}\n".encode(errors="replace"))
        request = await following


def main() -> None:
    """Serve until the Ray worker process closes the pipe."""
    os.chdir("/")
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # a core file would contain secrets
    prctl(SET_CHILD_SUBREAPER, 1)
    prctl(SET_NO_NEW_PRIVS, 1)
    asyncio.run(_serve())


if __name__ == "__main__":
    main()

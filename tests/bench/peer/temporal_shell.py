"""A shell command as a standalone activity, which Temporal recommends for a single job.

Run the worker: python -m tests.bench.peer.temporal_shell. TEMPORAL_ADDRESS names the server.
"""

from __future__ import annotations

import asyncio
import os
import subprocess
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Final

from temporalio import activity
from temporalio.client import Client
from temporalio.worker import Worker

from tests.bench.peer.ledger_jobs import AT_ONCE, WAIT_S, Run

_QUEUE: Final = "shell"


@activity.defn
def shell(command: str) -> None:
    """Run a command."""
    subprocess.run(["/bin/sh", "-c", command], check=True)


def connect() -> Run:
    """Run the SDK's event loop in a thread, for all threads that submit."""
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    client = asyncio.run_coroutine_threadsafe(_client(), loop).result()

    def run(command: str) -> None:
        execution = client.execute_activity(
            shell,
            command,
            id=uuid.uuid4().hex,
            task_queue=_QUEUE,
            start_to_close_timeout=timedelta(seconds=WAIT_S),
        )
        asyncio.run_coroutine_threadsafe(execution, loop).result(WAIT_S)

    return run


async def _client() -> Client:
    return await Client.connect(os.environ["TEMPORAL_ADDRESS"])


async def _work() -> None:
    await Worker(
        await _client(),
        task_queue=_QUEUE,
        activities=[shell],
        activity_executor=ThreadPoolExecutor(AT_ONCE),
        max_concurrent_activities=AT_ONCE,
    ).run()


if __name__ == "__main__":
    asyncio.run(_work())

"""A shell command as a background task of Prefect, which the server pushes to a running worker.

Run the worker: python -m tests.bench.peer.prefect_shell. PREFECT_API_URL names the server. A run
of a deployed flow would wait for a poll, and start a new Python.
"""

from __future__ import annotations

import subprocess
import time

from prefect import task
from prefect.task_worker import serve

from tests.bench.peer.ledger_jobs import AT_ONCE, WAIT_S, Run


@task
def shell(command: str) -> None:
    """Run a command."""
    subprocess.run(["/bin/sh", "-c", command], check=True)


def connect() -> Run:
    """Prefect's library connects at the first call."""

    def run(command: str) -> None:
        future, deadline = shell.delay(command), time.monotonic() + WAIT_S
        while True:
            try:
                return future.result(timeout=WAIT_S)
            except RuntimeError as error:  # the server may not have recorded the submission yet
                if "has no state" not in str(error) or time.monotonic() > deadline:
                    raise
                time.sleep(0.01)

    return run


if __name__ == "__main__":
    serve(shell, limit=AT_ONCE)

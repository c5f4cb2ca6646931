"""A shell command as a job of JobD, through the client library."""

from __future__ import annotations

from jobd.client import Client
from tests.bench.peer.ledger_jobs import WAIT_S, Run


def connect() -> Run:
    """Use the node that JOBD_DATA names."""
    client = Client()

    def run(command: str) -> None:
        spec = {"name": "shell", "type": "command", "cmd": "/bin/sh", "args": ["-c", command]}
        job = client.wait(client.submit(spec), timeout_s=WAIT_S)
        assert job.state == "succeeded", job

    return run

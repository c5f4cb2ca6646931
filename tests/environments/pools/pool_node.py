"""A real node with a pool, the calls with which tests read its jobs, and the faults that hit it."""

from __future__ import annotations

import base64
import ctypes
import json
import os
import signal
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from actors.limits import LIST_ITEMS
from jobd.client import Client
from tests.environments.pools.engine import Engine
from tests.integration.node_process import TERMINAL, NodeProcess, until

POOL = "big"
_SYS_PIDFD_OPEN, _SYS_PIDFD_GETFD = 434, 438
# The first command of every script. It notes each start of an attempt in a shared file.
_SIGN_IN = 'echo "$JOBD_JOB_ID $JOBD_ATTEMPT" >> {shared}/ledger'


class PoolNode(NodeProcess):
    """A node that has the engine as the pool `big`. Start it from within the engine's network.

    `pool` has the pool's settings; the nodes of one cluster must get the same.
    """

    def __init__(self, data: Path, engine: Engine, pool: dict[str, Any], *args: str) -> None:
        config = data.with_suffix(".json")
        config.write_text(json.dumps({"execution": {"pools": {POOL: pool}}}))
        super().__init__(data, "--config", str(config), *args)
        self.engine = engine
        self.pool = pool

    def client(self) -> Client:
        return Client(self.url, token=self.token)

    def put_secret(self, name: str, value: str) -> None:
        raw = {"Content-Type": "application/octet-stream"}
        self.call("PUT", f"/secrets/{name}", value.encode(), raw)

    def run(self, script: str, **keys: Any) -> str:
        """Submit a shell script to the pool, and return the job's id."""
        signed = f"{_SIGN_IN.format(shared=self.engine.shared)}\n{script}"
        return self.submit(**self.engine.spec(signed), placement={"pool": POOL}, **keys)

    def ended(self, job_id: str) -> dict[str, Any]:
        until(lambda: self.call("GET", f"/jobs/{job_id}?wait=20s")["state"] in TERMINAL, 240)
        return self.job(job_id)

    def attempts(self, job_id: str) -> list[dict[str, Any]]:
        return self.call("GET", f"/jobs/{job_id}/attempts")["items"]

    def written(self, job_id: str, stream: str = "stdout", **query: Any) -> bytes:
        """Return the bytes that a job has written to a stream."""
        return b"".join(
            each["text"].encode() if "text" in each else base64.b64decode(each["base64"])
            for each in self.logs(job_id, limit=LIST_ITEMS, **query)
            if each["stream"] == stream
        )

    def await_line(self, job_id: str, line: bytes) -> None:
        until(lambda: self.job(job_id)["attempt"], 180)
        until(lambda: line in self.written(job_id), 180)

    def starts(self) -> list[tuple[str, int]]:
        """Return (job, attempt) for every start of a script."""
        ledger = self.engine.shared / "ledger"
        lines = ledger.read_text().splitlines() if ledger.exists() else []
        return [(job, int(attempt)) for job, attempt in map(str.split, lines)]

    def why(self, job_id: str) -> str:
        """Return the reasons that `jobctl job why` gives for a job that waits."""
        reasons = self.call("GET", f"/jobs/{job_id}/explain")["reasons"]
        return "; ".join(each["message"] for each in reasons)

    def problem(self) -> dict[str, str] | None:
        """Return the pool's problem, as `jobctl pool list` shows it."""
        return self.call("GET", f"/pools/{POOL}")["problem"]

    # -- faults

    def pool_supervisor(self) -> int | None:
        return self.supervisor_pid(self.data / "pools" / POOL)

    def kill_supervisor(self) -> None:
        """Kill the pool's job supervisor, if it runs."""
        if (pid := self.pool_supervisor()) is not None:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def cut_link(self) -> int:
        """Break every TCP connection of the pool's job supervisor, and return their number."""
        count = 0
        for connection in _sockets_of(self.pool_supervisor()):
            with connection, suppress(OSError):
                if connection.family != socket.AF_UNIX:
                    connection.shutdown(socket.SHUT_RDWR)
                    count += 1
        return count

    def end(self) -> None:
        super().end()
        self.kill_supervisor()


def _sockets_of(pid: int | None) -> list[socket.socket]:
    """Return copies of the sockets that another process has open."""
    found, syscall = [], ctypes.CDLL(None).syscall
    if pid is None or (pidfd := syscall(_SYS_PIDFD_OPEN, pid, 0)) < 0:
        return []
    with suppress(OSError), os.fdopen(pidfd) as process:
        for link in Path(f"/proc/{pid}/fd").iterdir():
            fd = syscall(_SYS_PIDFD_GETFD, process.fileno(), int(link.name), 0)
            if fd >= 0:
                try:
                    found.append(socket.socket(fileno=fd))
                except OSError:
                    os.close(fd)
    return found


@contextmanager
def pool_node(data: Path, engine: Engine, *args: str, **settings: Any) -> Iterator[PoolNode]:
    """Run a node, once it can use its pool. `settings` are further keys of the pool."""
    node = PoolNode(data, engine, engine.settings() | settings, *args)
    try:
        node.start()
        for name, value in engine.secrets().items():
            node.put_secret(name, value)
        until(lambda: node.problem() is None, 180)
        yield node
    finally:
        node.end()

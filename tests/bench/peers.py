"""RQ, Celery and Dramatiq over a real redis-server, as peers of a node in the same run.

Their Python packages live in a virtual environment of their own under the user's cache directory,
made at the first use; redis-server is the system's.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from tests.bench.driver import Driver, driver
from tests.bench.environments import interpreter

_PACKAGES = ("rq>=2", "celery[redis]>=5.4", "dramatiq>=2", "redis>=5", "grpcio")
_ROOT = Path(__file__).parents[2]
COMMAND_TASK = "tests.bench.peer.work"
PEERS = ("rq", "celery")
DURABILITY = {
    "default": (),
    "always": ("--appendonly", "yes", "--appendfsync", "always"),
}


def missing() -> str:
    """Return why the peers can't run here; empty when they can."""
    return "" if shutil.which("redis-server") else "no redis-server (apt-get install redis-server)"


class Peer(NamedTuple):
    """A queue with its workers and its Redis."""

    name: str
    python: str
    socket: str
    pids: tuple[int, ...]
    variables: Mapping[str, str]
    client: Driver | None = None

    def environment(self) -> dict[str, str]:
        """The variables of its processes."""
        own = {"PEER_REDIS": self.socket, "PEER_TASK": COMMAND_TASK}
        return {"PATH": os.environ["PATH"], "PYTHONPATH": str(_ROOT), **own, **self.variables}


def peer_python() -> str:
    """Return the interpreter that has the peers' packages."""
    return interpreter("peers", _PACKAGES)


@contextmanager
def redis_server(directory: Path, durability: str) -> Iterator[tuple[str, int]]:
    """Run a Redis of a durability; give its unix socket and its process id."""
    directory.mkdir()
    socket = directory / "redis.sock"
    command = ["redis-server", "--port", "0", "--unixsocket", str(socket), "--dir", str(directory)]
    process = subprocess.Popen([*command, *DURABILITY[durability]], stdout=subprocess.DEVNULL)
    try:
        while not socket.exists():
            assert process.poll() is None, "redis-server ended"
            time.sleep(0.02)
        yield str(socket), process.pid
    finally:
        process.terminate()
        process.wait()


def _worker(python: str, name: str, socket: str, workers: int) -> list[str]:
    if name == "rq":
        pool = [python, "-m", "rq.cli", "worker-pool", "--num-workers", str(workers)]
        return [*pool, "--url", f"unix://{socket}", "--quiet"]
    if name == "dramatiq":
        shape = ["--processes", "2", "--threads", str(workers // 2)]
        return [python, "-m", "dramatiq", "tests.bench.peer.dramatiq_app", *shape]
    app = [python, "-m", "celery", "--quiet", "--app", "tests.bench.peer.celery_app", "worker"]
    calm = ["--without-gossip", "--without-mingle", "--without-heartbeat", "--loglevel", "ERROR"]
    return [*app, "--concurrency", str(workers), "--prefetch-multiplier", "4", *calm]


@contextmanager
def worker(peer: Peer, log: Path, processes: int) -> Iterator[int]:
    """Run a worker for a peer's queue, and yield its process id."""
    command = _worker(peer.python, peer.name, peer.socket, processes)
    with log.open("wb") as file:
        process = subprocess.Popen(
            command, env=peer.environment(), cwd=log.parent, stdout=file, stderr=file
        )
    try:
        yield process.pid
    finally:
        _end(process)


@contextmanager
def peers(
    directory: Path,
    workers: int,
    names: Sequence[str] = PEERS,
    durabilities: Iterable[str] = DURABILITY,
    variables: Mapping[str, str] | None = None,
    options: Sequence[str] = (),
) -> Iterator[dict[str, Peer]]:
    """Run each peer over a Redis of each durability, and its client with these `options`."""
    python = peer_python()
    with ExitStack() as stack:
        found: dict[str, Peer] = {}
        for durability in durabilities:
            for name in names:
                place = directory / f"{name}-{durability}"
                socket, redis = stack.enter_context(redis_server(place, durability))
                peer = Peer(name, python, socket, (redis,), variables or {})
                pid = stack.enter_context(worker(peer, place / "worker.log", workers))
                command = [python, "-m", "tests.bench.peer.drive", name, "", *options]
                pids = (redis, pid)
                client = stack.enter_context(
                    driver(command, peer.environment(), partial(tuple, pids))
                )
                client.run(2 * workers)  # every worker has begun
                peer = peer._replace(pids=pids, client=client)
                found[f"{name}, redis {durability}"] = peer
        yield found


def _end(process: subprocess.Popen[bytes]) -> None:
    """End a worker: at the second signal both of them end at once."""
    process.terminate()
    try:
        process.wait(2)
    except subprocess.TimeoutExpired:
        process.terminate()
        process.wait(10)

"""RQ and Celery over a real redis-server, as peers of a node in the same run.

Their Python packages live in a virtual environment of their own under the user's cache directory,
made at the first use; redis-server is the system's.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.bench.environments import interpreter
from tests.bench.processes import cpu_s, tree

_PACKAGES = ("rq>=2", "celery[redis]>=5.4", "redis>=5")
_ROOT = Path(__file__).parents[2]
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

    def environment(self) -> dict[str, str]:
        """What its processes see."""
        return {"PATH": os.environ["PATH"], "PYTHONPATH": str(_ROOT), "PEER_REDIS": self.socket}

    def run(self, count: int) -> tuple[float, float]:
        """Run jobs to their ends; return (wall, CPU) seconds, the submitters' CPU not counted."""
        command = [self.python, "-m", "tests.bench.peer.drive", self.name, str(count)]
        before = self._cpu_s()
        told = subprocess.check_output(command, env=self.environment(), cwd="/")
        return float(told), self._cpu_s() - before

    def _cpu_s(self) -> float:
        return cpu_s(pid for root in self.pids for pid in tree(root))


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
) -> Iterator[dict[str, Peer]]:
    """Run RQ and Celery over a Redis of each durability; by a name that says which."""
    python = interpreter("peers", _PACKAGES)
    with ExitStack() as stack:
        found: dict[str, Peer] = {}
        for durability in durabilities:
            for name in names:
                place = directory / f"{name}-{durability}"
                socket, redis = stack.enter_context(redis_server(place, durability))
                peer = Peer(name, python, socket, (redis,))
                pid = stack.enter_context(worker(peer, place / "worker.log", workers))
                peer = peer._replace(pids=(redis, pid))
                peer.run(2 * workers)  # every worker has begun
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

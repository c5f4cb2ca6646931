"""One node of a development cluster: a `jobd start` with a data directory and ports of its own."""

from __future__ import annotations

import json
import os
import signal
import time
import urllib.error
import urllib.request
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.model.scopes import SCOPES
from jobd.dev.fork_server import ForkServer, NodeStart
from jobd.system.process_tree import below, holds

_READY_S: Final = 2.0
_WRITE_S: Final = 30.0
_KILL_S: Final = 5.0
_LOOK_S: Final = 0.01
_WITHOUT_PROXY: Final = urllib.request.build_opener(urllib.request.ProxyHandler({}))
_LOCKS: Final = ("run/jobs*.lock", "*/run/jobs*.lock")  # one for each job type


class Ports(msgspec.Struct):
    """Ports of loopback. Other nodes reach it at `front`, which leads to `cluster`."""

    http: int
    cluster: int
    front: int
    metrics: int


class DevNode:
    """`fronts`: where all nodes of the cluster are reached, HOST:PORT, this one's included."""

    def __init__(
        self, name: str, data: Path, ports: Ports, fronts: Sequence[str], fork_server: ForkServer
    ) -> None:
        self.name = name
        self.data = data
        self.ports = ports
        self._fronts = fronts
        self._fork_server = fork_server
        self._pid = 0
        self._process: int | None = None  # its directory of /proc, empty forever once it is gone
        self._frozen = False

    @property
    def log(self) -> Path:
        """What it says."""
        return self.data.with_suffix(".log")

    @property
    def url(self) -> str:
        """Its HTTP API."""
        return f"http://127.0.0.1:{self.ports.http}"

    @property
    def pid(self) -> int | None:
        """Its process, None while none runs."""
        return None if self._has_ended(0) else self._pid

    def _has_ended(self, timeout_s: float) -> bool:
        if self._process is None:
            return True
        until = time.monotonic() + timeout_s
        while _exists(self._process):
            if time.monotonic() >= until:
                return False
            time.sleep(_LOOK_S)
        os.close(self._process)
        self._process = None
        return True

    @property
    def state(self) -> str:
        """running, frozen or stopped."""
        if self.pid is None:
            return "stopped"
        return "frozen" if self._frozen else "running"

    def start(self) -> None:
        """Start it, if it does not run."""
        if self.pid is not None:
            return
        (self.data / "run" / "node.json").unlink(missing_ok=True)
        environment = {
            "JOBD_CFG_CLUSTER__BOOTSTRAP_PEERS": ",".join(self._fronts),
            "JOBD_CFG_CLUSTER__ADVERTISE": f"127.0.0.1:{self.ports.front}",
        }
        self._pid = self._fork_server.start(NodeStart(self._options(), environment, str(self.log)))
        with suppress(FileNotFoundError):  # it has ended already: its log says why
            self._process = os.open(f"/proc/{self._pid}", os.O_PATH | os.O_DIRECTORY)
        self._frozen = False

    def _options(self) -> list[str]:
        options = ["--data", str(self.data), "--name", self.name, "--log-level", "warning"]
        for flag in ("http", "cluster", "metrics"):
            options += [f"--{flag}", f"127.0.0.1:{getattr(self.ports, flag)}"]
        return options

    def is_ready(self) -> bool:
        """Whether it takes work."""
        try:
            with _WITHOUT_PROXY.open(f"{self.url}/readyz", timeout=_READY_S) as answer:
                return bool(answer.status == 200)
        except OSError:
            return False

    def note(self) -> dict[str, Any]:
        """Return what it says of itself once it serves, nothing before."""
        with suppress(OSError, ValueError):
            found = json.loads((self.data / "run" / "node.json").read_text())
            if isinstance(found, dict):
                return found
        return {}

    def token(self) -> str:
        """Return the token that it minted at its first start."""
        return (self.data / "admin.token").read_text().strip()

    def create_token(self, name: str) -> str:
        """Create a token with every scope, which stays valid when this node is removed."""
        request = urllib.request.Request(  # noqa: S310
            f"{self.url}/api/v1/tokens",
            json.dumps({"name": name, "scopes": SCOPES}).encode(),
            {"Authorization": f"Bearer {self.token()}", "Content-Type": "application/json"},
        )
        with _WITHOUT_PROXY.open(request, timeout=_WRITE_S) as answer:
            return str(json.load(answer)["token"])

    def freeze(self) -> None:
        """Stop its process as it stands."""
        self._signal(signal.SIGSTOP)
        self._frozen = True

    def thaw(self) -> None:
        """Let it go on."""
        self._signal(signal.SIGCONT)
        self._frozen = False

    def terminate(self) -> None:
        """Tell it to stop."""
        self._signal(signal.SIGCONT)
        self._signal(signal.SIGTERM)

    def kill(self, *, with_jobs: bool = False) -> None:
        """Kill -9; with its job supervisors and what they run, as when a machine dies."""
        jobs = self._jobs() if with_jobs else []
        self._signal(signal.SIGKILL)
        self._has_ended(_KILL_S)
        for pid in jobs:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def _jobs(self) -> list[int]:
        locks = {str(lock) for pattern in _LOCKS for lock in self.data.glob(pattern)}
        holders = [pid for pid in below(os.getpid()) if pid != self.pid and holds(pid, locks)]
        return [pid for holder in holders for pid in (holder, *below(holder))]

    def _signal(self, number: int) -> None:
        if self.pid is not None:
            with suppress(ProcessLookupError):
                os.kill(self._pid, number)


def _exists(process: int) -> bool:
    """Return whether a process is there, by its directory: another one of its pid is not it."""
    try:
        os.stat("stat", dir_fd=process)
    except OSError:
        return False
    return True

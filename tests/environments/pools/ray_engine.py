"""A real Ray cluster from `scripts/ray`: a head with CPUs, and a worker with two pretended GPUs."""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.request
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec

from actors.core.supervisor.launch import SecretValues
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.pools.ray.locator import Locator
from actors.runners.ray_gateway.wire import connect
from tests.environments.pools.pool_node import POOL, PoolNode
from tests.support.parts import need

SCRIPT = str(Path(__file__).parents[3] / "scripts" / "ray")
DASHBOARD = "http://127.0.0.1:8265"
_WORKER = ("--num-cpus", "2", "--num-gpus", "2")
_SETTLE_S = 60.0  # Ray's list of tasks lags


class Ray:
    """Implements `Engine`."""

    has_two_streams = True

    def __init__(self, cpus: int = 14) -> None:
        self.directory = Path(tempfile.mkdtemp(prefix="ray", dir="/tmp"))  # sockets need it short
        self.shared = self.directory / "shared"
        self._cpus = cpus
        self._ports = itertools.count(7810)
        self._lacks_worker = False

    @property
    def network_pid(self) -> int:
        return int((self.directory / "init.pid").read_text())

    def start(self) -> None:
        need("root", os.geteuid() == 0, "Ray runs in namespaces of its own")
        can_isolate = subprocess.run(["unshare", "--net", "--pid", "--fork", "true"], check=False)
        need("netns", can_isolate.returncode == 0, "Ray runs in namespaces of its own")
        installed = subprocess.run([SCRIPT, "install"], capture_output=True, text=True, check=False)
        need("ray", installed.returncode == 0, installed.stderr[-2000:])
        self.shared.mkdir()
        self.script("start", "--num-cpus", str(self._cpus))
        self._add_worker()

    def stop(self) -> None:
        if (self.directory / "token").exists():
            self.script("stop")
        shutil.rmtree(self.directory, ignore_errors=True)

    def script(self, command: str, *arguments: str) -> str:
        return subprocess.check_output([SCRIPT, command, self.directory, *arguments], text=True)

    def submit(self, *command: str) -> str:
        """Run a command with `ray job submit`, and return its log."""
        return self.script("run", "ray", "job", "submit", "--address", DASHBOARD, "--", *command)

    def settings(self) -> dict[str, Any]:
        gateway = f"127.0.0.1:{next(self._ports)}"
        return {"ray": {"address": DASHBOARD, "token": {"secret": "ray"}, "gateway": gateway}}

    def secrets(self) -> dict[str, str]:
        return {"ray": (self.directory / "token").read_text()}

    def spec(self, script: str) -> dict[str, Any]:
        return {"type": "command", "shell": script}

    def on_worker(self) -> dict[str, Any]:
        if self._lacks_worker:
            self._add_worker()
        return {"resources": {"gpu": 1}}

    def _add_worker(self) -> None:
        self._lacks_worker = False
        self.script("worker", *_WORKER)

    def lose_worker(self, number: int = signal.SIGKILL, *, is_replaced: bool = True) -> None:
        for pid in self.processes("cmdline", b"raylet/raylet\0", b"GPU,2"):
            os.kill(pid, number)
        self._lacks_worker = not is_replaced
        if is_replaced:
            self._add_worker()

    def evict(self) -> None:
        self.lose_worker(signal.SIGTERM)

    def vanish(self) -> None:
        for pid in self.processes("cmdline", b"ray_gateway.worker.keeper"):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def api(self, path: str, body: Any = None) -> Any:
        """Call Ray's dashboard."""
        headers = {"Authorization": f"Bearer {self.secrets()['ray']}"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(DASHBOARD + path, data, headers)
        with urllib.request.urlopen(request, timeout=120) as answer:
            return json.load(answer)

    def processes(self, file: str, *texts: bytes) -> list[int]:
        """Return the cluster's processes whose file in /proc contains all these texts."""
        namespace, found = Path(f"/proc/{self.network_pid}/ns/pid").readlink(), []
        for process in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if (process / "ns/pid").readlink() == namespace:
                    content = (process / file).read_bytes()
                    found += [int(process.name)] * all(text in content for text in texts)
        return found

    def leftovers(self, node: PoolNode) -> list[str]:
        give_up_at = time.monotonic() + _SETTLE_S
        while (left := self._left_in_ray()) and time.monotonic() < give_up_at:
            time.sleep(0.5)
        return left + [f"record {key}" for key in asyncio.run(self._records(node))]

    def _left_in_ray(self) -> list[str]:
        unfinished = "filter_keys=state&filter_predicates=!%3D&filter_values="
        query = f"{unfinished}FINISHED&{unfinished}FAILED"
        tasks = self.api(f"/api/v0/tasks?{query}")["data"]["result"]["result"]
        return [
            *(f"task {task['name']} is {task['state']}" for task in tasks),
            *(f"process {pid}" for pid in self.processes("environ", b"JOBD_ATTEMPT_KEY=")),
            *(f"directory {path}" for path in self.directory.glob("tmp/jobd-*")),
        ]

    def frame(self, node: PoolNode) -> Configure:
        """Return what the node tells its job supervisor about the pool."""
        return Configure(
            cluster=node.call("GET", "/cluster")["cluster"],
            pool=POOL,
            settings=msgspec.convert(node.pool, PoolSettings),
            credentials=SecretValues(self.secrets()),
        )

    async def _records(self, node: PoolNode) -> list[str]:
        """Take the gateway over, and return the attempts that it still has."""
        frame = self.frame(node)
        found = Locator(frame, frame.settings.ray).find()
        channel = await connect("127.0.0.1", found.port, found.tls)
        channel.post("hold", password=found.password, epoch=2**62)
        welcome, _ = await channel.receive()
        channel.abort()
        return welcome["keys"]

"""A gateway in a process of its own, and holders that connect to it as a job supervisor does."""

from __future__ import annotations

import io
import itertools
import json
import os
import subprocess
import sys
import zipfile
from collections import defaultdict
from pathlib import Path
from unittest import mock

import pytest

from actors.core.supervisor.launch import InPool, Launch
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.job_supervisor.pools.ray import pool
from actors.runners.job_supervisor.pools.ray.locator import (
    Found,
    Locator,
    new_identity,
    password_of,
)
from actors.runners.job_supervisor.pools.thread import PoolThread
from actors.runners.job_supervisor.pools.upload import packed
from actors.runners.ray_gateway import CERTIFICATE
from actors.runners.ray_gateway.wire import pinning
from tests.integration.node_process import until
from tests.support.pool_events import About

_VARIABLES = {
    "PYTHONPATH": ".",
    "HF_TOKEN": "x",
    "HF_HOME": "/models",
    "RAY_AUTH_TOKEN": "f00d" * 8,
}
_NUMBERS = itertools.count(1)


class Gateway:
    def __init__(self, directory: Path, python: str = sys.executable, **times: float) -> None:
        identity = new_identity("cluster", "salt")
        zipfile.ZipFile(io.BytesIO(packed(identity))).extractall(directory / "upload")
        self.directory = directory
        self.process = subprocess.Popen(
            [python, "-S", Path(__file__).with_name("on_loopback.py"), json.dumps(times)],
            cwd=directory / "upload",
            env={"PATH": os.environ["PATH"], "TMPDIR": directory, "HOME": directory} | _VARIABLES,
            stdout=subprocess.PIPE,
        )
        port, tls = int(self.process.stdout.readline()), pinning(identity[CERTIFICATE])
        self.found = Found("one", tls, password_of("cluster", "salt"), True, port)
        self.holders: list[Holder] = []

    def hold(self, epoch: int = 0, **found) -> Holder:
        """Connect a holder. `found` replaces what it has learned about the gateway."""
        self.holders.append(Holder(self, epoch or next(_NUMBERS), self.found._replace(**found)))
        return self.holders[-1]

    def close_holders(self) -> None:
        while self.holders:
            self.holders.pop().pool.close()

    def end(self) -> None:
        self.close_holders()
        self.process.kill()
        self.process.communicate()


class Holder:
    """A `RayPool`, and the events that it has reported."""

    def __init__(self, gateway: Gateway, epoch: int, found: Found) -> None:
        self.epoch, self.is_connected, self.problems, self.keys = epoch, False, [], None
        self.waits, self.logs, self.ends = {}, defaultdict(bytes), {}
        self.warnings, self.is_timed = {}, {}
        self._directory = gateway.directory
        settings = PoolSettings(ray=RaySettings(address="http://127.0.0.1"))
        frame = Configure(cluster="cluster", pool="big", settings=settings, epoch=epoch)
        locator = Locator(frame, settings.ray)
        locator.find = lambda: found
        with mock.patch.object(pool, "Locator", lambda *_: locator):
            self.pool = PoolThread(pool.RayPool(frame, self), self)
        until(lambda: self.is_connected or self.problems)

    def attach(self, launch: Launch, key: str = "", **fields) -> str:
        key = key or f"attempt/a/00000/{next(_NUMBERS)}"
        self.spool(key).mkdir(exist_ok=True)
        handover = Handover(key, launch, str(self.spool(key)), 0, True, "one", About(key, self))
        self.pool.attach(handover._replace(**fields))
        return key

    def spool(self, key: str) -> Path:
        return self._directory / f"{self.epoch}.{key.rpartition('/')[2]}"

    def end_of(self, key: str):
        return until(lambda: self.ends.get(key))

    def line_of(self, key: str) -> bytes:
        until(lambda: b"\n" in self.logs[key])
        return self.logs[key].splitlines()[0]

    # -- events

    def connected(self, version, instance=""):
        self.is_connected = True

    def problem(self, problem, detail):
        self.problems.append((problem, detail))

    def listed(self, keys):
        self.keys = keys

    def waiting(self, key, text):
        self.waits[key] = text

    missing = waiting

    def started(self, key, ran_ms, is_timed):
        self.waits.pop(key, None)
        self.is_timed[key] = is_timed

    def wrote(self, key, position, stream, data):
        self.logs[key] += data

    def warned(self, key, notice):
        self.warnings[key] = notice.text

    def ended(self, key, end):
        self.ends[key] = end

    crashed = ended


def shell(script: str, **fields) -> Launch:
    return Launch(argv=("/bin/sh", "-c", script), **{"pool": InPool(), **fields})


@pytest.fixture(scope="module")
def shared_gateway(tmp_path_factory):
    running = Gateway(tmp_path_factory.mktemp("gateway"))
    yield running
    running.end()


@pytest.fixture
def gateway(shared_gateway):
    yield shared_gateway
    shared_gateway.close_holders()


@pytest.fixture
def holder(gateway):
    return gateway.hold()

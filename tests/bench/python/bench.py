"""Start the systems of one part, and compare them in alternating rounds."""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
from contextlib import AbstractContextManager, ExitStack
from functools import cached_property, partial
from pathlib import Path
from statistics import median
from typing import Final
from unittest import mock

from tests.bench.driver import Cost, Driver, driver, record_history
from tests.bench.environments import interpreter
from tests.bench.load import processes_of
from tests.bench.peers import peers
from tests.bench.python.full_node import fill
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, running

_WARM_UP_CALLS: Final = 100
_EVICTION_DELAY_S: Final = 0.5  # after a recording, until the evictions are on the disk


class Bench(ExitStack):
    """The processes and files of a part. All systems get the same `workers` and `variables`."""

    def __init__(self, report: Report, asked: argparse.Namespace) -> None:
        super().__init__()
        self.report, self.asked = report, asked
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(dir=asked.dir)))
        self.project = self._new_folder()
        self.workers = 8
        self.variables: dict[str, str] = {}
        self.node_variables: dict[str, str] = {}

    @cached_property
    def node(self) -> NodeProcess:
        """The part's node."""
        return self.new_node()

    def use_node(self) -> None:
        """Point the clients of this process at the part's node."""
        self.enter_context(mock.patch.dict(os.environ, _access(self.node)))
        for name in ("JOBD_ADDRESS", "JOBD_URL"):
            os.environ.pop(name, None)

    def new_node(self) -> NodeProcess:
        """Start another node."""
        data, slots = self._new_folder() / "n", f"--slots={self.workers}"
        return self.enter_context(running(data, slots, environment=self.node_variables))

    def use_packages(self, name: str, packages: tuple[str, ...]) -> None:
        """Let all systems import the same installation of some packages, with one thread each."""
        (folder,) = Path(interpreter(name, packages)).parents[1].glob("lib/*/site-packages")
        self.variables |= {"PYTHONPATH": str(folder), "OMP_NUM_THREADS": "1"}

    def module(self, code: str) -> str:
        """Write a module into the project, and return its name."""
        name = f"tasks_{len(list(self.project.glob('*.py')))}"
        (self.project / f"{name}.py").write_text(code)
        return name

    def jobd(
        self, task: str, system: str = "jobd", *options: str, node: NodeProcess | None = None
    ) -> Driver:
        """Start a client of JobD, with the arguments of `peer/drive.py`."""
        node = node or self.node
        client = self.enter_context(self._client(node, system, task, *options))
        return client._replace(delay_s=_EVICTION_DELAY_S, record=partial(record_history, node))

    def full_jobd(self, task: str, system: str = "jobd") -> Driver:
        """Like `jobd`, but first fill the retention of the part's node with such jobs."""
        with self._client(self.node, system, task) as client:
            client.run(_WARM_UP_CALLS)
        fill(self.node)
        return self.jobd(task, system)

    def program(self, task: str) -> Driver:
        """Start a program that needs no server."""
        return self.enter_context(driver(_drive("whole", task), self._environment(), tuple))

    def peer(self, name: str, task: str, *options: str) -> Driver:
        """Start Celery or Dramatiq, with a Redis that syncs every write."""
        variables = self._environment() | {"PEER_TASK": task}
        started = peers(self._new_folder(), self.workers, [name], ["always"], variables, options)
        (peer,) = self.enter_context(started).values()
        assert peer.client is not None
        return peer.client

    def compare(
        self, title: str, systems: dict[str, Driver], counts: dict[str, int] | None = None
    ) -> dict[str, Cost]:
        """Report and return the median costs of each system, after a round to warm up."""
        counts = dict.fromkeys(systems, self.asked.calls) | (counts or {})
        for name, each in systems.items():
            each.measure(min(counts[name], _WARM_UP_CALLS))
        rounds = [
            [each.measure(counts[name]) for name, each in systems.items()]
            for _ in range(self.asked.rounds)
        ]
        found = {}
        for name, *costs in zip(systems, *rounds, strict=True):
            cost = found[name] = Cost(*map(median, zip(*costs, strict=True)))
            each_ms = [one.cpu_s * 1e3 for one in costs]
            self.report.add(
                f"{title}: {name}", cost.cpu_s * 1e3, "ms", rounds=each_ms, per_s=1 / cost.wall_s
            )
        return found

    def ratio(self, title: str, ours: float, theirs: float, goal: float | None = None) -> None:
        """Report a ratio. In a very short round, a figure can be zero."""
        self.report.add(title, ours / max(theirs, 1e-9), "x", at_most=goal)

    def _client(self, node: NodeProcess, *arguments: str) -> AbstractContextManager[Driver]:
        environment = self._environment() | _access(node)
        return driver(_drive(*arguments), environment, partial(processes_of, node))

    def _environment(self) -> dict[str, str]:
        paths = (Path(__file__).parents[3], self.project, self.variables.get("PYTHONPATH"))
        own = {"PATH": os.environ["PATH"], "HOME": str(self.directory)}
        return own | self.variables | {"PYTHONPATH": ":".join(map(str, filter(None, paths)))}

    def _new_folder(self) -> Path:
        return Path(tempfile.mkdtemp(prefix="", dir=self.directory))


def _access(node: NodeProcess) -> dict[str, str]:
    return {"JOBD_DATA": str(node.data), "JOBD_TOKEN": node.token}


def _drive(*arguments: str) -> list[str]:
    return [sys.executable, "-m", "tests.bench.peer.drive", *arguments]

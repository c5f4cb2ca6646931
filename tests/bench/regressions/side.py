"""Start the nodes and the clients of one of the two installations."""

from __future__ import annotations

import argparse
import os
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path

from tests.bench.driver import Driver, driver
from tests.bench.load import processes_of
from tests.cluster.cluster import DEFAULTS, Cluster
from tests.cluster.network import Direct
from tests.docs.pages import ROOT
from tests.integration.node_process import NodeProcess


class Side(ExitStack):
    """The processes and files of one installation in a pair."""

    def __init__(self, python: Path, asked: argparse.Namespace) -> None:
        super().__init__()
        self.asked = asked
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="jobd-bench-")))
        self._python = python
        self.nodes: list[NodeProcess] = []
        # Clients import the benchmarks through this link. With the checkout on their path, they
        # would import its JobD too.
        (self.directory / "tests").symlink_to(ROOT / "tests")

    def node(self, environment: Mapping[str, str] | None = None) -> NodeProcess:
        """Start a single node."""
        node = NodeProcess(self.directory / "node", "--slots=8")
        node.environment |= environment or {}
        node.use_python(self._python)
        self.nodes.append(node)
        self.callback(node.end)
        return node.start()

    def cluster(self) -> Cluster:
        """Start three nodes."""
        places = [self.directory / f"n{number}" for number in range(3)]
        cluster = Cluster(places, environment=DEFAULTS, network=Direct())
        for node in cluster.nodes:
            node.use_python(self._python)
        self.nodes += cluster.nodes
        self.callback(cluster.end)
        cluster.start()
        return cluster

    def client(self, module: str, *arguments: str) -> Driver:
        """Start a program of `tests.bench.peer` as a client of the nodes."""
        environment = {
            "PATH": f"{self._python.parent}{os.pathsep}{os.defpath}",
            "HOME": str(self.directory),
            "PYTHONPATH": str(self.directory),
            "JOBD_DATA": str(self.nodes[0].data),
            "JOBD_TOKEN": self.nodes[0].token,
        }
        command = [str(self._python), "-P", "-m", f"tests.bench.peer.{module}", *arguments]
        return self.enter_context(driver(command, environment, self.pids))

    def pids(self) -> set[int]:
        """Return all processes of the nodes."""
        return {pid for node in self.nodes for pid in processes_of(node)}

"""Install and start JobD, Nomad, Temporal and Prefect, each with its state on disk.

Start them only in the namespaces of `namespaces.py`, where the default ports are free,
nothing can call home, and the caller ends all processes.
"""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from jobd.system.process_tree import below
from tests.bench import flows
from tests.bench.driver import Driver, driver, record_history
from tests.bench.environments import interpreter
from tests.bench.peer.ledger_jobs import AT_ONCE, WAIT_S
from tests.bench.python.full_node import fill
from tests.environments.install.mirror import conda_package
from tests.integration.node_process import running, until

_NOMAD_URL: Final = "http://127.0.0.1:4646"
_NOMAD_CONFIG: Final = """
bind_addr = "127.0.0.1"
log_level = "WARN"
disable_update_check = true
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
consul {
  auto_advertise = false
  server_auto_join = false
  client_auto_join = false
}
server {
  enabled = true
  bootstrap_expect = 1
}
client {
  enabled = true
  network_interface = "lo"
  cpu_total_compute = 4000 # some virtual machines don't tell their clock rate
  gc_disk_usage_threshold = 99 # a disk that is rather full would cause more collections
  options = {
    "driver.allowlist" = "raw_exec"
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
  }
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
"""
_TEMPORAL_PORT: Final = 7233
_TEMPORAL_OPTIONS: Final = (
    *("--headless", "--ip=127.0.0.1", f"--port={_TEMPORAL_PORT}", "--db-filename=state.db"),
    # As in the server's own sample for a SQLite file. Every commit is still synced.
    *("--sqlite-pragma=journal_mode=wal", "--sqlite-pragma=synchronous=2"),
)


class Site(ExitStack):
    """The directory, the environment and the processes of one system."""

    def __init__(self, directory: Path) -> None:
        super().__init__()
        directory.mkdir()
        self.directory, self.ledger = directory, directory / "ledger"
        self.environment = flows.environment_of(sys.executable, directory)
        self.environment["TMPDIR"] = str(directory)
        self.log = self.enter_context((directory / "log").open("wb"))

    def start(self, *command: str | Path) -> int:
        """Start a server or a worker, and return its process id."""
        output = {"stdout": self.log, "stderr": self.log}
        return subprocess.Popen(command, cwd=self.directory, env=self.environment, **output).pid

    def client(self, python: str, module: str) -> AbstractContextManager[Driver]:
        """Run a client. Its costs are those of all processes below the benchmark."""
        command = [python, "-m", "tests.bench.peer.ledger_jobs", module, str(self.ledger)]
        return driver(command, self.environment, lambda: below(os.getpid()))


class System(NamedTuple):
    """`install` is cached, and returns the arguments that `start` takes after the site."""

    install: Callable[[], tuple[str, ...]]
    start: Callable[..., AbstractContextManager[Driver]]


@contextmanager
def _jobd(site: Site, *, is_full: bool = False) -> Iterator[Driver]:
    node = site.enter_context(running(site.directory / "n", f"--slots={AT_ONCE}"))
    if is_full:
        command = f"echo 0 >>{site.directory / 'sample'}"
        node.ended(node.submit(name="shell", type="command", cmd="/bin/sh", args=["-c", command]))
        fill(node)
    site.environment |= {"JOBD_DATA": str(node.data), "JOBD_TOKEN": node.token}
    with site.client(sys.executable, "jobd_shell") as client:
        yield client._replace(record=partial(record_history, node))


def _nomad(site: Site, nomad: str) -> AbstractContextManager[Driver]:
    (site.directory / "agent.hcl").write_text(_NOMAD_CONFIG)
    site.environment |= {"NOMAD_ADDR": _NOMAD_URL, "CHECKPOINT_DISABLE": "1"}
    site.start(nomad, "agent", "-config=agent.hcl", f"-data-dir={site.directory / 'state'}")
    until(_nomad_is_ready, WAIT_S)
    return site.client(sys.executable, "nomad_shell")


def _nomad_is_ready() -> bool:
    with suppress(OSError), urllib.request.urlopen(f"{_NOMAD_URL}/v1/nodes", timeout=5) as nodes:
        return any(node["Status"] == "ready" for node in json.load(nodes))
    return False


def _temporal(site: Site, temporal: str, python: str) -> AbstractContextManager[Driver]:
    site.environment["TEMPORAL_ADDRESS"] = f"127.0.0.1:{_TEMPORAL_PORT}"
    site.environment["TEMPORAL_VERSION_CHECK_DISABLED"] = "1"
    site.start(temporal, "server", "start-dev", *_TEMPORAL_OPTIONS)
    until(_temporal_listens, WAIT_S)
    site.start(python, "-m", "tests.bench.peer.temporal_shell")
    return site.client(python, "temporal_shell")


def _temporal_listens() -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", _TEMPORAL_PORT)) == 0


def _prefect(site: Site, python: str) -> AbstractContextManager[Driver]:
    site.environment["PREFECT_LOGGING_LEVEL"] = "WARNING"
    site.enter_context(flows.prefect_server(python, site.environment, site.log.fileno()))
    site.start(python, "-m", "tests.bench.peer.prefect_shell")
    return site.client(python, "prefect_shell")


FULL_JOBD: Final = System(tuple, partial(_jobd, is_full=True))  # its retention
SYSTEMS: Final = {
    "JobD": System(tuple, _jobd),
    "Nomad": System(lambda: (f"{conda_package('nomad', '1.11.3')}/bin/nomad",), _nomad),
    "Temporal": System(
        lambda: (
            f"{conda_package('temporalio-cli', '1.7.0')}/bin/temporal",
            interpreter("temporal", ("temporalio==1.38.0",)),
        ),
        _temporal,
    ),
    "Prefect": System(lambda: (flows.installed("prefect"),), _prefect),
}

"""A voter with one slot, and a PC with two slots and a simulated GPU."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

from tests.bench.load import processes_of
from tests.bench.processes import rss_mib
from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, Refused
from tests.integration.tunnels.forwards import on_machine
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need


class Home(NamedTuple):
    voter: NodeProcess
    pc: NodeProcess
    jobctl: Jobctl
    folder: Path

    @property
    def cpus(self) -> float:
        """Of each node."""
        return self.voter.call("GET", "/nodes")["items"][0]["cpu_milli_total"] / 1000

    def deploy(self, app: str, source: str) -> Path:
        path = self.folder / f"{app}.py"
        path.write_text(source)
        self.jobctl("app", "deploy", app, code=0)
        return path

    def call(self, app: str, function: str, **arguments: Any) -> str:
        path = f"/apps/{app}/functions/{function}"
        return self.voter.call("POST", path, {"kwargs": arguments})["id"]

    def result(self, job_id: str) -> Any:
        job = self.voter.ended(job_id)
        assert job["state"] == "succeeded", job["detail"]
        return self.voter.call("GET", f"/jobs/{job_id}/output")

    def jobs(self, state: str) -> list[dict[str, Any]]:
        return self.voter.call("GET", f"/jobs?state={state}&limit=500")["items"]

    def unfinished(self) -> list[dict[str, Any]]:
        return self.jobs("&state=".join(("scheduled", "waiting", "pending", "running")))

    def latest(self, job_id: str) -> str:
        """Return the retry of a call, or else the call."""
        return self.voter.call("GET", f"/jobs/{job_id}")["retried_by"] or job_id

    def cancel_all(self) -> None:
        while jobs := self.unfinished():
            for job in jobs:
                with suppress(Refused):  # it has just finished
                    self.voter.call("POST", f"/jobs/{job['id']}/cancel", {})
            self.voter.ended(jobs[-1]["id"])


def memory_mib(node: NodeProcess) -> float:
    """Add up the resident memory of a node, its helpers and its jobs, shared pages included."""
    total = 0.0
    for pid in processes_of(node):
        with suppress(OSError, KeyError):  # the process has exited
            total += rss_mib(pid)[0]
    return total


def _gpu_machine(root: Path) -> Machine:
    need("compiler", shutil.which("cc") is not None, "cc")
    for name in ("nvidia", "laptop"):
        (root / name).mkdir()
    machine = Machine(root / "nvidia")
    machine.set(RTX_4090)
    return machine


@contextmanager
def one_node(root: Path, **limits: float) -> Iterator[Home]:
    """The PC is its own voter, and has all three slots."""
    pc = NodeProcess(root / "pc", "--name=pc", "--slots=3", "--stop-jobs")
    pc.environment |= _gpu_machine(root).environment
    try:
        pc.lower(**limits).start()
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(pc.data)}, root / "laptop")
        yield Home(pc, pc, jobctl, root / "laptop")
    finally:
        pc.end()


@contextmanager
def two_nodes(root: Path, **limits: float) -> Iterator[Home]:
    machine = _gpu_machine(root)
    with ExitStack() as stack:
        voter = on_machine(public_node(root / "cloud", "--slots=1", "--stop-jobs"), "cloud")
        stack.callback(voter.end)
        voter.lower(**limits).start()
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(voter.data)}, root / "laptop")
        invite = jobctl("invite", "--node").text.strip()
        pc = NodeProcess(root / "pc", "--slots=2", "--stop-jobs", "--join", invite)
        on_machine(pc, "pc").environment |= machine.environment
        stack.callback(pc.end)
        pc.lower(**limits).start()
        yield Home(voter, pc, jobctl, root / "laptop")

"""Reboots, power cuts and dead job supervisors, and the files that must outlast them."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from actors.backends.machine.boot import boot_id
from actors.core.spec.job_types import JOB_TYPES
from jobd.client import Client
from tests.integration.job_files.conftest import upload
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop
from tests.support.nvml.machine import GPU, RTX_4090, Machine

COSTLY_S = 1
TRAINING = """mkdir -p ck; echo weights >ck/best.pt
trap 'echo saved >ck/last.pt; exit 0' TERM; echo up; sleep 600 & wait"""
_GPU = {"resources": {"gpu": {"memory": "1GiB"}}}


@contextmanager
def gaming_pc(folder: Path, *args: str, environment=None) -> Iterator[NodeProcess]:
    """Run a node with a GPU, whose systemd says that the machine is shutting down."""
    systemctl = folder / "systemctl"
    systemctl.write_text("#!/bin/sh\necho stopping; exit 1")
    systemctl.chmod(0o755)
    machine = Machine(folder)
    machine.set(RTX_4090 | {"uuid": f"{GPU}-{folder.name}"})  # nodes don't share a card
    node = NodeProcess(folder / "pc", "--name=pc", "--slots=12", *args)
    node.environment = machine.environment | {"PATH": f"{folder}:{os.environ['PATH']}"}
    node.environment |= environment or {}
    try:  # a busy engine may need longer than usual to name the files
        yield node.lower(COSTLY_WORK_S=COSTLY_S, LEFT_FILES_SEARCH_S=60).start()
    finally:
        node.end()


def cut_power(node: NodeProcess) -> None:
    """Kill a node with all its processes, and make its files those of an earlier boot."""
    node.end()
    for path in (*node.data.glob("**/spool/.journal.*"), *node.data.glob("work/*/ready")):
        path.write_text(path.read_text().replace(boot_id(), "an earlier boot"))


def shut_down(node: NodeProcess) -> None:
    assert node.stop() == 0
    cut_power(node)


def kill_supervisors(node: NodeProcess) -> None:
    for job_type in JOB_TYPES.values():
        if pid := node.supervisor_pid(node.data / job_type.directory):
            os.kill(pid, signal.SIGKILL)


def variants(node: NodeProcess) -> list[dict]:
    """Return the keys that decide where a job works, and whether that work is costly at once."""
    get, send = {"artifacts": ["ck"]}, {"files": [upload(node, {"t.sh": b"sent"})]}
    return [{}, _GPU, get, _GPU | get, send, _GPU | send]


def start_training(node: NodeProcess, specs: list[dict]) -> dict[str, dict]:
    """Return the specs by job id, once all jobs have run for long enough to be costly."""
    jobs = {node.submit(**spec): spec for spec in specs}
    for job_id in jobs:
        until(lambda job_id=job_id: any(line["text"] == "up\n" for line in node.logs(job_id)))
    time.sleep(COSTLY_S)
    return jobs


def check_download(node: NodeProcess, job_id: str, spec: dict, names: list[str]) -> None:
    """Check that a job was lost, and that the usual commands list and download its files."""
    job = node.ended(job_id)
    assert (job["state"], job["reason"]) == ("failed", "node_lost"), spec
    assert job["detail"].count("machine") <= 1, job["detail"]
    folder = node.data.parent / job_id
    folder.mkdir()
    jobctl, flags = Laptop(node, folder), [] if "artifacts" in spec else ["--folder"]
    jobctl("job", "download", job_id, *flags, code=0)
    assert sorted(path.name for path in folder.glob("ck/*")) == names, spec
    assert (folder / "ck/best.pt").read_text() == "weights\n"
    if not flags:
        assert b"ck/best.pt" in jobctl("job", "files", job_id, code=0).out
        with Client(node.url, token=node.token) as client:
            assert "ck/best.pt" in [file.path for file in client.list_files(job_id)]


def check_date(node: NodeProcess, job_id: str) -> None:
    """Check that a job says until when its files are kept, as the files of costly work."""
    job = node.job(job_id)
    files = [kept for kept in job["kept"] if kept["kind"] in ("artifacts", "folder")]
    assert files and all(kept["until"] and kept["stays_longer"] for kept in files), job

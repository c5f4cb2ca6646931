"""A job's GPU use, from the driver of a worker to jobctl at a voter."""

from __future__ import annotations

import os
import re
import signal
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.tunnels.forwards import on_machine
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import GIB, RTX_4090, Machine


@pytest.mark.limits("GPU_USE_WAIT_S", "USAGE_AFTER_S", "USAGE_SAMPLE_S")
def test_a_voter_shows_the_use_on_a_worker(machine: Machine, tmp_path: Path) -> None:
    machine.set(RTX_4090)
    with ExitStack() as stack:
        cloud = on_machine(public_node(tmp_path / "cloud"), "cloud")
        stack.callback(cloud.end)
        jobctl = Jobctl(cloud.start().data)
        invite = jobctl("invite", "--node").text.strip()
        pc = on_machine(NodeProcess(tmp_path / "pc", "--stop-jobs", "--join", invite), "pc")
        pc.environment |= machine.environment
        stack.callback(pc.end)
        pc.start()
        file = tmp_path / "pid"
        job_id = cloud.submit(shell=f"echo $$ > {file}; exec sleep 600", resources={"gpu": 1})
        pid = int(until(lambda: file.exists() and file.read_text()))
        busy = RTX_4090 | {"busy": 3, "loads": "yes", "load": f"{pid} 3", "temperature": 71}

        def used() -> list[int]:
            return [gpu["used_bytes"] for gpu in cloud.call("GET", f"/jobs/{job_id}/usage")["gpus"]]

        def series() -> dict[str, float]:
            found = cloud.call("GET", f"/jobs/{job_id}/usage")["series"]
            return {each["resource"]: each["values"][-1] for each in found}

        for size in (14 * GIB, 6 * GIB):
            machine.set(busy | {"used": size, "process": f"{pid} {size}"})
            until(lambda size=size: used() == [size])
        until(lambda: "3% load, 6 GiB used, peak 14 GiB" in jobctl("gpu", "list").err)
        until(lambda: [gpu["temperature_c"] for gpu in cloud.call("GET", "/gpus")["items"]] == [71])
        until(lambda: series().get("gpu_memory_bytes") == 6 * GIB)
        cloud.call("POST", f"/jobs/{job_id}/cancel", {})
        until(lambda: used() == [None])
        until(lambda: b"peak 14 GiB" in jobctl("get", job_id).out)
        until(lambda: list(cloud.data.glob("joblogs/large/*/header")))

        os.kill(pc.pid, signal.SIGSTOP)
        stack.callback(os.kill, pc.pid, signal.SIGCONT)
        assert not any(gpu["temperature_c"] for gpu in cloud.call("GET", "/gpus")["items"])
        assert until(series)["gpu_load_percent"] == 3
        assert series()["memory_bytes"] > 0
        assert b"peak 14 GiB" in jobctl("get", job_id).out


@pytest.mark.thorough
def test_jobctl_warns_about_a_job_that_does_not_use_its_gpu(
    machine: Machine, tmp_path: Path
) -> None:
    machine.set(RTX_4090)
    node = NodeProcess(tmp_path / "pc", "--stop-jobs").lower(GPU_UNUSED_S=1, GPU_UNUSED_RUNNING_S=2)
    node.environment |= machine.environment
    try:
        node.start()
        until(lambda: node.call("GET", "/gpus")["items"])
        line = f"until [ -e {tmp_path}/end ]; do sleep 0.1; done"
        with Jobctl(node.data).start("run", "--gpu=1", "--timeout=60s", line) as run:
            assert any(b"warning: the job holds a GPU, but hasn't" in said for said in run.stderr)
            (tmp_path / "end").touch()
            said = " ".join(run.stderr.read().decode().split())
        assert "warning: the job held a GPU, but never used it" in said
        assert "`jobctl node doctor NODE`" in said
        doctor = Jobctl(node.data)("node", "doctor", node.call("GET", "/status")["name"])
        assert re.search(r"RTX 4090 .*, driver \d+\.\d", doctor.both), doctor.both
    finally:
        node.end()

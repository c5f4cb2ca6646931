"""Collecting artifacts may take long, so a job gives up its GPU first."""

from __future__ import annotations

from tests.integration.job_files.conftest import succeeded
from tests.integration.node_process import running
from tests.support.nvml.machine import RTX_4090


def test_the_next_job_gets_the_gpu_while_artifacts_are_collected(tmp_path, machine):
    machine.set(RTX_4090)
    with running(tmp_path / "node", "--slots=2", environment=machine.environment) as node:
        whole = {"gpu": 1}
        # The file takes no space, but minutes to read.
        first = node.submit(shell="truncate -s 200G model", artifacts=["model"], resources=whole)
        succeeded(node, node.submit(cmd="true", resources=whole))
        assert node.job(first)["state"] == "running"

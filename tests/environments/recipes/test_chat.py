"""A chat with llama.cpp interrupts a training once. The GPU's driver is a stand-in."""

from __future__ import annotations

import json
import time

import pytest

from tests.environments.reach.llama import llama_command
from tests.integration.gpu.conftest import machine  # noqa: F401
from tests.integration.node_process import running, until
from tests.integration.servers.servers import Server
from tests.support.nvml.machine import RTX_4090

QUESTION = {"role": "user", "content": "What is the capital of France?"}


@pytest.mark.timeout(1200)
def test_ten_messages_thirty_seconds_apart_load_the_model_once(machine, tmp_path):  # noqa: F811
    machine.set(RTX_4090)
    share = {"gpu": {"memory": "8GiB"}}
    with running(tmp_path / "data", environment=machine.environment) as node:
        server = Server(node, "llm").define(
            shell=llama_command(),
            serve={"ready": "/health"},
            resources=share,
            priority=90,
            preempt=True,
        )
        training = node.submit(shell="exec sleep 3600", resources={"gpu": 1}, checkpoint={})
        until(lambda: node.job(training)["state"] == "running")
        small = node.submit(shell="exec sleep 3600", resources=share, priority=10)

        body = json.dumps({"messages": [QUESTION], "temperature": 0, "max_tokens": 10})
        for pause_s in [0] + 9 * [30]:
            time.sleep(pause_s)
            assert b"Paris" in server.request("POST", "/v1/chat/completions", body).body

        assert len(server.jobs) == 1
        assert len(node.call("GET", f"/jobs/{training}/attempts")["items"]) == 1
        server.delete()
        until(lambda: node.job(training)["state"] == "running")
        assert node.job(small)["state"] == "pending"

"""A server shares a GPU with a training job and with the machine's owner."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from tests.integration.node_process import running, until
from tests.integration.servers.servers import Server
from tests.support.nvml.machine import GIB, RTX_4090, Machine


def test_an_idle_server_gives_way_to_a_training_job_and_to_a_pause(
    machine: Machine, tmp_path: Path
) -> None:
    machine.set(RTX_4090)
    with running(tmp_path / "node", "--name=pc", environment=machine.environment) as node:
        (card,) = until(lambda: node.call("GET", "/gpus")["items"])
        model = Server(node, "model").define(resources={"gpu": {"memory": "8GiB"}})
        first = model.warm()
        assert node.ended(node.submit(shell="true", resources={"gpu": 1}))["state"] == "succeeded"
        ended = node.job(first)
        assert (ended["state"], ended["detail"]) == ("succeeded", "it made room for a waiting job")

        second = model.warm()
        node.call("POST", f"/nodes/{card['node']}/gpus/pause", {})
        ended = node.ended(second)
        assert (ended["state"], ended["reason"]) == ("cancelled", "evicted")
        assert model.refusal() == "the server model is unavailable: the GPUs of node pc are paused"
        node.call("POST", f"/nodes/{card['node']}/gpus/resume")
        assert model.warm()
        model.delete()


@pytest.mark.thorough
def test_a_server_that_computes_after_its_response_keeps_its_gpu(
    machine: Machine, tmp_path: Path
) -> None:
    machine.set(RTX_4090)
    with running(tmp_path / "node", environment=machine.environment) as node:
        until(lambda: node.call("GET", "/gpus")["items"])
        model = Server(node, "model").define(
            serve={"yield_after": "0s"}, resources={"gpu": {"memory": "8GiB"}}
        )
        about = model.request("GET", "/echo").json
        use = {"process": f"{about['pid']} {GIB}", "loads": "yes", "load": f"{about['pid']} 99"}
        machine.set(RTX_4090 | use | {"used": GIB, "busy": 99})
        busy = "is busy with load on its GPU"
        until(lambda: busy in str(node.call("GET", f"/jobs/{about['job']}/explain")))
        job_id = node.submit(shell="true", resources={"gpu": 1})
        time.sleep(2)
        assert busy in str(node.call("GET", f"/jobs/{job_id}/explain"))
        machine.set(RTX_4090)
        assert node.ended(job_id)["state"] == "succeeded"

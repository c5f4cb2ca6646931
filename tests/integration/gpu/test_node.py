"""A node with a GPU: what it says of it, from the driver to its doors."""

from __future__ import annotations

import json
import os
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from actors.backends.machine.proc import sees_all_processes
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import GIB, GPU, RTX_4090, Machine
from tests.support.parts import need


@pytest.fixture
def node(tmp_path: Path, machine: Machine) -> Iterator[NodeProcess]:
    machine.set(RTX_4090 | {"used": 3 * GIB})
    node = NodeProcess(tmp_path / "node")
    node.environment = machine.environment | {
        "JOBD_CFG_EXECUTION__GPU__FOREIGN": "evict",
        "JOBD_CFG_EXECUTION__GPU__FOREIGN_AFTER": "1s",
    }
    try:
        yield node.start()
    finally:
        node.end()


def gauges(node: NodeProcess) -> dict[str, float]:
    """The metrics of its GPUs, by name."""
    port = json.loads((node.data / "run" / "node.json").read_text())["metrics"]
    with urllib.request.urlopen(f"http://{port}/metrics") as answer:
        lines = answer.read().decode().splitlines()
    labels = f'{{gpu="{GPU}",name="NVIDIA GeForce RTX 4090"}}'
    pairs = [line.split(labels) for line in lines if labels in line]
    return {name.removeprefix("jobd_gpu_"): float(value) for name, value in pairs}


def test_a_node_tells_of_its_card_and_of_its_loss(node: NodeProcess, machine: Machine) -> None:
    free = 24 * GIB - GIB // 2 - GIB // 4 - 3 * GIB
    expected = {"reserved_bytes": 0, "used_bytes": 3 * GIB, "free_bytes": free}
    until(lambda: gauges(node) == expected)
    machine.set(RTX_4090 | {"fail": 15})
    (event,) = until(lambda: node.call("GET", "/events?types=jobd:gpu:*")["items"])
    assert event["type"] == "jobd:gpu:lost"
    assert event["data"]["gpu"] == GPU
    assert event["data"]["reason"] == "GPU is lost"


@pytest.mark.quick
def test_a_job_has_its_memory_and_gives_way_to_a_game(
    node: NodeProcess, machine: Machine, tmp_path: Path
) -> None:
    """The driver shows real processes: one of a job, and this test as the game."""
    need(
        "processes", sees_all_processes(), "the processes of the whole machine, not of a container"
    )
    file = tmp_path / "pid"
    wanted = {"gpu": {"memory": "4GiB"}}
    job_id = node.submit(
        shell=f"echo $$ > {file}; exec sleep 60", resources=wanted, idempotent=True
    )
    pid = int(until(lambda: file.exists() and file.read_text()))
    machine.set(RTX_4090 | {"used": 6 * GIB, "process": f"{pid} {6 * GIB}"})
    total = 24 * GIB - GIB // 2 - GIB // 4
    expected = {"reserved_bytes": 4 * GIB, "used_bytes": 6 * GIB, "free_bytes": total - 6 * GIB}
    until(lambda: gauges(node) == expected)

    game = f"{os.getpid()} {9 * GIB}"
    loads = {"loads": "yes", "load": f"{os.getpid()} 60"}
    machine.set(RTX_4090 | loads | {"used": 15 * GIB, "process": [f"{pid} {6 * GIB}", game]})
    until(lambda: node.job(job_id)["state"] == "pending")
    (card,) = node.call("GET", "/gpus")["items"]
    assert (card["state"], card["jobs"]) == ("yielding", [])
    assert [process["pid"] for process in card["foreign"]] == [os.getpid()]


def test_a_job_goes_on_from_its_checkpoint_when_its_card_is_back(
    node: NodeProcess, machine: Machine
) -> None:
    until(lambda: node.call("GET", "/gpus")["items"])
    script = """
        echo "$CUDA_VISIBLE_DEVICES: $(cat "$JOBD_CHECKPOINT/step" || echo fresh)"
        test -e "$JOBD_CHECKPOINT/step" && exit
        sleep 0.1; echo 41 > "$JOBD_CHECKPOINT/step"
        echo saved; sleep 600
    """
    job_id = node.submit(
        name="train",
        type="command",
        shell=script,
        resources={"gpu": {"memory": "16GiB"}},
        checkpoint={"wait": "5m"},
    )
    until(lambda: any(line["text"] == "saved\n" for line in node.logs(job_id)))
    machine.set(RTX_4090 | {"fail": 15})
    until(lambda: node.job(job_id)["state"] == "pending")
    why = node.call("GET", f"/jobs/{job_id}/explain")
    assert why["reasons"][-1]["message"] == "attempt 1 was interrupted (GPU 0 is lost: GPU is lost)"
    machine.set(RTX_4090)
    ended = node.ended(job_id)
    assert ended["state"] == "succeeded", "what its card ended was no attempt of its one"
    said = [line["text"] for line in node.logs(job_id) if line["stream"] == "stdout"]
    assert said == ["0: 41\n"]


def test_a_pause_frees_the_card_with_a_checkpoint_and_outlasts_a_restart(node: NodeProcess) -> None:
    (card,) = until(lambda: node.call("GET", "/gpus")["items"])
    script = """
        test -e "$JOBD_CHECKPOINT/saved" && exit
        trap 'touch "$JOBD_CHECKPOINT/saved"; exit' TERM
        echo ready; sleep 600 & wait
    """
    job_id = node.submit(shell=script, resources={"gpu": 1}, checkpoint={"wait": "5m"})
    until(lambda: node.logs(job_id))
    node.call("POST", f"/nodes/{card['node']}/gpus/pause", {"duration": "3h"})
    until(lambda: node.job(job_id)["state"] == "pending")
    node.stop()
    node.start()
    until(lambda: node.call("GET", "/gpus")["items"])
    assert node.ended(node.submit(shell="true"))["state"] == "succeeded"
    why = node.call("GET", f"/jobs/{job_id}/explain")
    assert why["state"] == "pending"
    assert "GPU 0 is yielding: paused until 20" in json.dumps(why["nodes"])
    node.call("POST", f"/nodes/{card['node']}/gpus/resume")
    assert node.ended(job_id)["state"] == "succeeded"


def test_a_python_job_sees_a_gpu_only_if_it_has_reserved_it(node: NodeProcess) -> None:
    until(lambda: node.call("GET", "/gpus")["items"])
    code = "import os; print(os.environ.get('CUDA_VISIBLE_DEVICES'))"
    for resources, seen in (({"gpu": {"memory": "1GiB"}}, "0\n"), ({}, "None\n")):
        job = node.ended(node.submit(type="python", code=code, resources=resources))
        assert [record["text"] for record in node.logs(job["id"])] == [seen]


def test_a_deploy_is_checked_on_this_node_while_a_training_has_its_gpu(node, tmp_path) -> None:
    training = node.submit(shell="sleep 600", resources={"gpu": {"memory": "16GiB"}})
    until(lambda: node.job(training)["state"] == "running")
    code = "import jobd\napp = jobd.App('shop')\n@app.job(resources={'gpu': 1})\ndef embed(): ..."
    (tmp_path / "shop.py").write_text(code)
    jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, tmp_path)
    assert "embed starts a new process" in jobctl("app", "deploy", "shop", code=0).err
    assert node.call("GET", "/apps/shop")["checked"]
    (check,) = node.call("GET", "/jobs?name=shop-deploy")["items"]
    assert node.job(check["id"])["spec"]["placement"]["node"]
    assert (node.job(training)["state"], node.job(training)["attempt"]) == ("running", 1)

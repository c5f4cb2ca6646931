"""Containers on a machine with GPUs: a real engine, a driver and a hook of NVIDIA's that aren't."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from actors.backends.machine.proc import sees_all_processes
from tests.integration.containers.engines import Engine
from tests.integration.containers.kills import running_job
from tests.integration.node_process import NodeProcess, running, until
from tests.support.nvml.machine import GIB, GPU, RTX_4090, Machine
from tests.support.parts import need

IMAGE = "busybox:test"
OTHER = f"{GPU}-other"


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Machine:
    return Machine(tmp_path_factory.mktemp("nvidia"))


@pytest.fixture(scope="module")
def node(
    engine: Engine, machine: Machine, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[NodeProcess]:
    machine.set(RTX_4090, RTX_4090 | {"uuid": OTHER})
    environment = machine.environment | engine.environment
    data = tmp_path_factory.mktemp("node") / "data"
    with running(data, "--slots=2", environment=environment) as node:
        yield node


def said(node: NodeProcess, job_id: str) -> list[str]:
    job = node.ended(job_id)
    assert job["state"] == "succeeded", job
    return "".join(record["text"] for record in node.logs(job_id)).splitlines()


def test_a_container_gets_the_cards_that_it_asked_for_and_no_others(
    engine: Engine, node: NodeProcess
) -> None:
    script = "echo $NVIDIA_VISIBLE_DEVICES"
    container = {"type": "container", "image": IMAGE, "command": ["sh", "-c", script]}
    wanted = {"gpu": {"uuid": [OTHER]}}
    engine.forget_gpus()
    assert said(node, node.submit(**container, resources=wanted)) == [OTHER]
    assert engine.gpus() == {f"NVIDIA_VISIBLE_DEVICES={OTHER}"}
    everything = {"NVIDIA_VISIBLE_DEVICES": "all"}
    assert said(node, node.submit(**container, environment=everything)) == ["void"]


def test_a_command_sees_its_cards_by_cuda(node: NodeProcess) -> None:
    script = "echo ${CUDA_VISIBLE_DEVICES-all}"
    both = {"gpu": 2}
    assert set(said(node, node.submit(shell=script, resources=both))[0].split(",")) == {"0", "1"}
    assert said(node, node.submit(shell=script)) == ["all"]


def test_what_a_container_uses_is_not_foreign(
    engine: Engine, node: NodeProcess, machine: Machine
) -> None:
    need(
        "processes", sees_all_processes(), "the processes of the whole machine, not of a container"
    )
    wanted = {"gpu": {"memory": "4GiB", "uuid": [GPU]}}
    job_id = running_job(node, resources=wanted)  # Docker lists a container before it exists
    (name,) = [name for name in engine.containers() if job_id in name]
    process = f"{engine.process(name)} {6 * GIB}"
    machine.set(RTX_4090 | {"used": 6 * GIB, "process": process})

    def free_bytes() -> int:
        cards = node.call("GET", "/gpus")["items"]
        (card,) = [each for each in cards if each["uuid"] == GPU]
        assert not card["foreign"]
        free: int = card["free_bytes"]
        return free

    until(lambda: free_bytes() == 24 * GIB - GIB // 2 - GIB // 4 - 6 * GIB)
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"

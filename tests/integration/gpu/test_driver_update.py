"""After an update of NVIDIA's driver, running programs go on, while every new program fails."""

import pytest

from tests.integration.gpu.worker_node import card, output, with_gpu
from tests.integration.node_process import NodeProcess, until
from tests.integration.python.jobs import submit_code
from tests.support.jobctl import Jobctl
from tests.support.nvml.cuda import inits, install_cuda
from tests.support.nvml.machine import GPU, RTX_4090

UPDATED = {"cuInit": 804, "fail__nvmlInitWithFlags": 18, "fail__nvmlInit_v2": 18}
REMEDY = "as after an update: restart the machine"


@pytest.fixture
def node(tmp_path, machine):
    install_cuda(machine)
    yield from with_gpu(NodeProcess(tmp_path / "node"), machine)


def why(node, job):
    return str(node.call("GET", f"/jobs/{job}/explain"))


def events(node, kind):
    return node.call("GET", f"/events?types=jobd:gpu:{kind}")["items"]


@pytest.mark.quick
def test_jobs_wait_until_cuda_works_again(node, machine, tmp_path):
    assert node.ended(node.submit(shell="true", resources={"gpu": 1}))["state"] == "succeeded"
    machine.set(RTX_4090, **UPDATED)
    ran = tmp_path / "ran"
    jobs = [node.submit(shell=f"echo {n} >> {ran}", resources={"gpu": 1}) for n in "ab"]
    until(lambda: ran.exists() or all(REMEDY in why(node, job) for job in jobs))
    assert not ran.exists()
    assert [node.job(job)["state"] for job in jobs] == ["pending", "pending"]
    assert card(node)["state"] == "cordoned" and REMEDY in card(node)["reason"]
    (event,) = until(lambda: events(node, "cordoned"))
    assert REMEDY in event["data"]["reason"]


def test_the_card_comes_back_and_each_job_runs_once_in_its_turn(node, machine, tmp_path):
    machine.set(RTX_4090, **UPDATED)
    ran = tmp_path / "ran"
    jobs = [node.submit(shell=f"echo {n} >> {ran}", resources={"gpu": 1}) for n in "ab"]
    until(lambda: card(node)["state"] == "cordoned")
    jobctl = Jobctl(node.data, tmp_path)
    for line in (["status"], ["gpu", "list"], ["why", jobs[0]]):
        assert "restart the machine" in " ".join(jobctl(*line).text.split()), line
    machine.set(RTX_4090)
    assert [node.ended(job)["state"] for job in jobs] == ["succeeded", "succeeded"]
    assert ran.read_text().split() == ["a", "b"] and len(events(node, "ready")) == 1


@pytest.mark.thorough
def test_an_idle_card_and_warm_calls_cause_no_checks_and_a_queue_shares_them(node, machine):
    def call():
        code = "import os\ndef run(): return os.getpid()"
        return output(node, submit_code(node, code, reuse=True, resources={"gpu": 1}))

    assert inits(machine) == 1
    pause = f"/nodes/{card(node)['node']}/gpus/pause"
    node.call("POST", pause, {})
    queue = [node.submit(cmd="true", resources={"gpu": 1}) for _ in range(10)]
    assert inits(machine) == 1
    node.call("POST", pause.replace("pause", "resume"), {})
    assert {node.ended(job)["state"] for job in queue} == {"succeeded"}
    assert 2 <= inits(machine) <= 5
    before, worker = inits(machine), call()
    assert [call() for _ in range(5)] == [worker] * 5
    assert inits(machine) == before + 1


@pytest.mark.thorough
@pytest.mark.parametrize("knows_its_card", [True, False])
def test_a_node_that_starts_in_that_state_names_the_cause(machine, tmp_path, knows_its_card):
    install_cuda(machine)
    node = NodeProcess(tmp_path / "node")
    node.environment = machine.environment
    try:
        if knows_its_card:
            machine.set(RTX_4090)
            node.start()
            node.ended(node.submit(cmd="true", resources={"gpu": 1}))
            node.stop()
        machine.set(RTX_4090, **UPDATED)
        node.start()
        until(lambda: events(node, "cordoned"), 20)
        assert REMEDY in card(node)["reason"] and (card(node)["uuid"] == GPU) == knows_its_card
        spec = {"name": "train", "cmd": "true", "resources": {"gpu": {"memory": "8GiB"}}}
        job = node.call("POST", "/jobs", spec)
        assert not job.get("warnings")
        assert REMEDY in why(node, job["id"])
        machine.set(RTX_4090)
        assert node.ended(job["id"])["state"] == "succeeded"
        assert [each["uuid"] for each in node.call("GET", "/gpus")["items"]] == [GPU]
    finally:
        node.end()

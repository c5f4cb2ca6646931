"""A real script starts over after an interruption, and everybody hears of it while it runs."""

import os
import signal
from contextlib import ExitStack

import pytest

from tests.integration.access.conftest import public_node
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import NodeProcess, until
from tests.integration.tunnels.forwards import on_machine
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.sampled

CODE = "[started_over]"
TRAINING = """
for epoch in $(seq {first} 15); do echo "epoch $epoch/100"; echo $epoch > saved; done
until test -e {gate}; do sleep 0.1; done
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = NodeProcess(tmp_path_factory.mktemp("restarts") / "data")
    node.environment["JOBD_CFG_HOOKS__ALLOWED_NETWORKS"] = "127.0.0.1/32"
    try:
        yield node.start()
    finally:
        node.end()


def await_last_epoch(node, job, attempt):
    until(lambda: node.job(job)["attempt"] == attempt)
    until(lambda: any("epoch 15" in each["text"] for each in node.logs(job, attempt=attempt)))


def interrupt(node, job, attempt):
    await_last_epoch(node, job, attempt)
    Jobctl(node.data)("job", "hold", job, code=0)
    until(lambda: node.job(job)["state"] != "running")
    Jobctl(node.data)("job", "release", job, code=0)


def codes(node, job):
    return [notice["code"] for notice in node.job(job)["notices"]]


def until_warned(process):
    return next(line for line in map(bytes.decode, process.stderr) if CODE in line)


def test_the_notice_reaches_everybody_at_once_and_only_once(node, tmp_path):
    gate, jobctl = tmp_path / "gate", Jobctl(node.data)
    script = TRAINING.format(first=1, gate=gate)
    with receiving() as receiver:
        jobctl("alert", "add", "phone", receiver.url.replace("http", "json"), code=0)
        running = jobctl.start("run", "--name", "train", "--resumable", script)
        job = until(lambda: node.call("GET", "/jobs?name=train")["items"])[0]["id"]
        interrupt(node, job, 1)
        assert "attempt 2 started over at epoch 1" in until_warned(running)
        waiting = jobctl.start("wait", job)
        assert "had reached epoch 15" in until_warned(waiting)
        for command in (("get", job), ("status",)):
            assert jobctl(*command).both.count(CODE) == 1
        until(lambda: any(b"Job train started over" in came.body for came in receiver.came))

        interrupt(node, job, 2)
        await_last_epoch(node, job, 3)
        gate.touch()
        for process in (running, waiting):
            with process:
                assert CODE not in process.stderr.read().decode()
            assert process.returncode == 0
        assert codes(node, job) == ["started_over"]
        jobctl("alert", "remove", "phone", code=0)


def test_the_best_value_is_that_of_the_attempt_that_has_started_over(node, tmp_path):
    def best_values(job):
        (curve,) = node.call("GET", f"/jobs/{job}/metrics")["series"]
        (row,) = node.call("GET", f"/jobs/compare?job={job}")["items"]
        shown = node.job(job)["metrics"]["val_loss"]
        return curve["best"], row["results"]["val_loss.best"], shown["best"]

    gate = tmp_path / "gate"
    script = TRAINING.format(first=1, gate=gate).replace("/100", "/100 val_loss=$JOBD_ATTEMPT")
    job = node.submit(shell=script, checkpoint={"folder": True})
    interrupt(node, job, 1)
    until(lambda: codes(node, job) == ["started_over"])
    assert best_values(job) == (2, 2, 2)
    gate.touch()
    node.ended(job)
    assert best_values(job) == (2, 2, 2)


@pytest.mark.parametrize(("first", "best"), [(1, 2), (15, 1)])
def test_a_resumed_job_keeps_the_earlier_best_unless_it_starts_over(node, tmp_path, first, best):
    start, gate = tmp_path / "start", tmp_path / "gate"
    script = TRAINING.format(first="$first", gate=gate).replace("/100", "/100 val_loss=$loss")
    start.write_text("first=1 loss=1")
    job = node.submit(shell=f". {start}{script}", checkpoint={"folder": True})
    await_last_epoch(node, job, 1)
    Jobctl(node.data)("cancel", job, code=0)
    node.ended(job)
    start.write_text(f"first={first} loss=2")
    resumed = Jobctl(node.data)("retry", job, "--resume", code=0).text.strip()
    interrupt(node, resumed, 1)
    await_last_epoch(node, resumed, 2)
    until(lambda: first > 1 or codes(node, resumed) == ["started_over"])
    gate.touch()
    node.ended(resumed)
    (row,) = node.call("GET", f"/jobs/compare?job={resumed}")["items"]
    assert row["results"]["val_loss.best"] == best


def test_after_a_crash_only_the_script_that_does_not_resume_gets_the_notice(node, tmp_path):
    gate = tmp_path / "gate"
    resuming, forgetful = (
        node.submit(shell=TRAINING.format(first=first, gate=gate), checkpoint={"folder": True})
        for first in ("$(test -e saved && echo 12 || echo 1)", 1)
    )
    for job in (resuming, forgetful):
        await_last_epoch(node, job, 1)
    supervisor = node.supervisor_pid()
    node.kill()
    os.kill(supervisor, signal.SIGKILL)
    node.start()
    await_last_epoch(node, resuming, 2)
    until(lambda: codes(node, forgetful) == ["started_over"])
    interrupt(node, resuming, 2)
    await_last_epoch(node, resuming, 3)
    gate.touch()
    assert node.ended(resuming)["state"] == "succeeded"
    assert codes(node, resuming) == []


def test_a_worker_compares_its_attempt_with_that_of_another_node(tmp_path):
    with ExitStack() as stack:
        cloud = on_machine(public_node(tmp_path / "cloud"), "cloud")
        stack.callback(cloud.end)
        jobctl = Jobctl(cloud.start().data)
        gate = tmp_path / "gate"
        failing = f"{TRAINING.format(first=1, gate=gate)} rm {gate}; exit 1"
        job = cloud.submit(shell=failing, retry={"max_attempts": 2, "delay": "1ms"})
        await_last_epoch(cloud, job, 1)
        invite = jobctl("invite", "--node").text.strip()
        pc = on_machine(NodeProcess(tmp_path / "pc", "--stop-jobs", "--join", invite), "pc")
        stack.callback(pc.end)
        pc.start()
        jobctl("node", "cordon", "cloud", code=0)
        gate.touch()
        until(lambda: codes(cloud, job) == ["started_over"])
        assert "--resumable" in cloud.job(job)["notices"][0]["remedy"]
        attempts = cloud.call("GET", f"/jobs/{job}/attempts")["items"]
        assert len({attempt["node"] for attempt in attempts}) == 2

"""Steer jobs while they run on a real node."""

import os
from datetime import timedelta

import pytest

from jobd.client import Client
from tests.integration.conftest import SLOTS
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

# It saves on the stop signal, and succeeds if it finds what it saved.
TRAINING = """cd $JOBD_CHECKPOINT; test -e saved && exit
trap 'touch saved; exit 1' TERM; echo up; while :; do sleep 0.05; done"""


@pytest.fixture
def client(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as made:
        yield made


def test_a_held_job_saves_and_continues_after_its_release(node, client):
    job_id = node.submit(
        shell=f"echo ' 20%|##  | 2/10 [00:02<00:08, 1.00it/s]'; {TRAINING}", checkpoint={}
    )
    until(lambda: any("up" in line["text"] for line in node.logs(job_id)))
    assert client.hold(job_id).held
    until(lambda: (job_id, "held") in [(job.id, job.standing) for job in client.queue().items])
    assert node.job(job_id)["sentence"] == "on hold at 20%"
    client.release(job_id)
    ended = node.ended(job_id)
    assert (ended["state"], ended["attempt"]) == ("succeeded", 2)
    until(lambda: node.call("GET", "/audit?operation=hold_job")["items"])


def test_leftover_processes_do_not_hide_the_exit_code(jobctl):
    ran = jobctl("run", "--wait", "--", "sh", "-c", "sleep 99 & exit 3", code=3)
    assert "failed: exit code 3; the job left processes running" in ran.err


@pytest.mark.thorough
def test_jobctl_run_reports_an_interruption_a_hold_and_the_next_attempt(node, client, tmp_path):
    words = ("run", "--name", "told", "--checkpoint", "--", "sh", "-c", TRAINING)
    output = tmp_path / "output"
    with output.open("w") as file, Jobctl(node.data).start(*words, stdout=file, stderr=file) as run:
        try:
            until(lambda: "up\n" in output.read_text())
            (job_id,) = [job.id for job in client.queue().items if job.name == "told"]
            client.hold(job_id)
            until(lambda: f"`jobctl job release {job_id}`" in output.read_text())
            client.release(job_id)
            assert run.wait(60) == 0
        finally:
            run.kill()
    assert output.read_text().count("jobctl: attempt 1 was interrupted: it was put on hold") == 1
    assert output.read_text().count("jobctl: attempt 2 has started on node ") == 1


def test_a_new_timeout_reaches_running_and_later_attempts(node, client):
    longer = node.submit(shell="echo up; sleep 6", timeout="5s")
    until(lambda: node.logs(longer))
    client.update(longer, timeout=timedelta(hours=20))
    shorter = node.submit(shell="echo up; sleep 999", retry={"max_attempts": 2, "delay": "1ms"})
    until(lambda: node.logs(shorter))
    client.update(shorter, timeout="4s")
    assert node.ended(longer)["state"] == "succeeded"
    assert (node.ended(shorter)["reason"], node.job(shorter)["attempt"]) == ("timeout", 2)


def test_an_urgent_job_interrupts_one_task_of_a_fan_out(node):
    job_id = node.submit(shell=TRAINING, checkpoint={}, tasks=SLOTS)
    until(lambda: node.job(job_id)["task_states"] == {"running": SLOTS})
    until(lambda: all(node.logs(job_id, task=task) for task in range(SLOTS)))
    urgent = node.submit(shell="true", priority=95, preempt=True)
    assert node.ended(urgent)["state"] == "succeeded"
    until(lambda: node.job(job_id)["task_states"] == {"running": SLOTS - 1, "succeeded": 1})
    node.call("POST", f"/jobs/{job_id}/cancel")
    node.ended(job_id)


@pytest.mark.thorough
def test_next_says_that_an_interrupted_job_continues_first(node, client):
    whole = {"shell": "exec sleep 999", "resources": {"cpu": len(os.sched_getaffinity(0))}}
    train = node.submit(name="train", checkpoint={}, **whole)
    until(lambda: node.job(train)["state"] == "running")
    urgent = node.submit(priority=95, preempt=True, **whole)
    until(lambda: node.job(urgent)["state"] == "running")
    moved = node.submit(**whole)
    said = Jobctl(node.data)("job", "next", moved, code=0).both
    for job_id in (moved, train, urgent):
        client.cancel(job_id)
        node.ended(job_id)
    assert f"continues first, unless you run `jobctl job hold {train}`" in said


@pytest.mark.thorough
@pytest.mark.parametrize("saves", [True, False])
def test_a_job_that_is_interrupted_without_saving_gets_a_warning(node, client, saves):
    save = "mkdir -p $JOBD_CHECKPOINT/a; date >$JOBD_CHECKPOINT/a/b" if saves else ":"
    job_id = node.submit(shell=f"sleep 0.2; {save}; echo $JOBD_ATTEMPT; sleep 999", checkpoint={})
    for attempt in "123":
        client.release(job_id)
        until(lambda n=attempt: any(line["text"].strip() == n for line in node.logs(job_id)))
        client.hold(job_id)
        until(lambda: node.job(job_id)["state"] == "pending")
    assert (node.job(job_id)["warning"] is None) == saves
    client.cancel(job_id)

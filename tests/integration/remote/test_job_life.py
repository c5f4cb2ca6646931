"""What an actor's job meets on a small node: full slots, drains, pauses, restarts and commands."""

import os
import time

import pytest

import actors
from actors.user import process
from actors.user.keeping.job_place import job_at
from tests.integration.node_process import NodeProcess, until
from tests.integration.remote.workers import job_of, make_worker, run
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine
from tests.support.parts import need


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("life")
    (machine := Machine(folder)).set(RTX_4090)
    started = NodeProcess(folder / "data", "--slots=2")
    started.lower(ACTOR_GPU_WAIT_S=1, GPU_UNUSED_S=1, GPU_UNUSED_RUNNING_S=2)
    (inhibit := folder / "systemd-inhibit").write_text(
        f"#!/bin/sh\ntouch {folder}/awake; cat; rm {folder}/awake\n"
    )
    inhibit.chmod(0o700)
    started.patch("from actors.execution import keep_awake; keep_awake.LINGER_S = 0.1")
    started.environment |= machine.environment | {"JOBD_CFG_NODE__KEEP_AWAKE": "true"}
    started.environment["PATH"] = f"{folder}:{os.environ['PATH']}"
    try:
        yield started.start()
        assert "Traceback" not in started.log()
    finally:
        started.end()


@pytest.fixture(autouse=True)
def _chosen(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    yield
    process.end()


@pytest.fixture
def jobctl(node):
    return Jobctl(node.data)


def started(**options):
    worker = make_worker(**options).remote()
    assert worker.add.remote().get(timeout=60) == 1
    return worker


def problems(node, job_id):
    return [each for each in node.call("GET", "/attention")["items"] if each["id"] == job_id]


def test_actors_leave_the_slots_to_their_functions(node, jobctl, caplog):
    @actors.remote
    def double(number):
        return 2 * number

    workers = [started() for _ in range(3)]
    assert double.remote(2).get(timeout=60) == 4
    assert not [each.notice for each in caplog.records if hasattr(each, "notice")]
    job_id = job_of(node, workers[0])["id"]
    assert "actor" in next(row for row in jobctl("ps").both.splitlines() if job_id in row)
    shown = jobctl("ps", "-o", "wide").both + jobctl("job", "get", job_id).both
    assert "jobd_remote" not in shown and "blueprint" not in shown
    actors.kill(workers[0])
    assert not problems(node, job_id)
    assert "only the program that has created it" in jobctl("retry", job_id).both


def test_an_idle_actor_says_once_that_other_work_waits_for_its_gpu(node, jobctl, caplog):
    worker = started(num_gpus=1)
    job_id = job_of(node, worker)["id"]
    waiting = node.submit(name="train", shell="true", resources={"gpu": 1})
    assert "the actor worker" in jobctl("job", "why", waiting).both
    until(lambda: "[idle_actor]" in caplog.text)
    assert "job train" in jobctl("status").both and problems(node, job_id)
    jobctl("cancel", job_id)
    until(lambda: node.job(waiting)["state"] == "succeeded")
    (line,) = caplog.messages
    assert "job train" in line and "`actors.kill`" in line and "`jobctl cancel " in line
    assert not problems(node, job_id)


def test_a_busy_actor_is_not_called_idle(node):
    worker = started(num_gpus=1)
    time.sleep(1.5)  # it becomes idle first
    blocked = worker.block.remote()
    waiting = node.submit(shell="true", resources={"gpu": 1})
    codes = until(lambda: [each["code"] for each in job_of(node, worker).get("notices", ())])
    assert codes == ["unused_gpu"]
    actors.kill(worker)
    assert blocked.failure()
    until(lambda: node.job(waiting)["state"] == "succeeded")


def test_a_drain_restarts_only_the_actors_that_allow_it(node, jobctl):
    once, again = started(), started(name="again", max_restarts=1)
    name = node.call("GET", "/status")["name"]
    jobctl("node", "drain", name, "--mode=requeue")
    try:
        until(lambda: all(job_of(node, each)["state"] != "running" for each in (once, again)))
    finally:
        jobctl("node", "uncordon", name)
    with pytest.raises(actors.ActorDied, match="interrupted") as died:
        once.add.remote().get(timeout=60)
    assert "jobctl retry" not in died.value.message
    assert again.add.remote().get(timeout=60) == 1


def test_a_drain_leaves_an_actor_its_state_until_the_deadline(node, jobctl):
    worker, name = started(), node.call("GET", "/status")["name"]
    jobctl("node", "drain", name, code=0)
    try:
        assert worker.add.remote().get(timeout=60) == 2
        jobctl("node", "drain", name, "--deadline=1s", "--wait", code=0)
    finally:
        jobctl("node", "uncordon", name)
    with pytest.raises(actors.ActorDied, match="drain"):
        worker.add.remote().get(timeout=60)


def test_an_idle_actor_keeps_its_machine_awake_until_it_ends(node):
    awake = node.data.with_name("awake")
    until(lambda: not awake.exists())
    worker = started()
    time.sleep(2.5)  # an idle machine would have been let go twice
    assert awake.exists()
    actors.kill(worker)
    until(lambda: not awake.exists())


def test_a_detached_actor_returns_after_a_pause_and_a_retry(node, jobctl):
    worker = started(name="kept", lifetime="detached", num_gpus=1, max_restarts=1)
    jobctl("gpu", "pause")
    try:
        until(lambda: job_of(node, worker)["state"] != "running")
    finally:
        jobctl("gpu", "resume")
    assert worker.add.remote().get(timeout=60) == 1
    actors.kill(worker)
    jobctl("retry", job_at(worker._address))
    worker = actors.get_actor("kept")
    assert worker.add.remote().get(timeout=60) == 1
    actors.kill(worker)


@pytest.mark.thorough
def test_an_actor_outlasts_a_restart_of_its_node(node):
    worker = started()
    node.stop()
    node.start()
    assert worker.add.remote().get(timeout=60) == 2


@pytest.mark.thorough
def test_a_teammate_without_host_calls_his_isolated_actor(node, tmp_path):
    need("bubblewrap", "isolated" in node.call("GET", "/nodes")["items"][0]["executors"], "bwrap")
    minted = node.call("POST", "/tokens", {"name": "ann", "scopes": ["read", "run"]})
    program = f"""
        import actors, os

        @actors.remote(num_cpus=0.01)
        class Looker:
            def sees(self, path):
                return os.path.exists(path)

        print(Looker.remote().sees.remote({str(node.data / "run")!r}).get(timeout=60))
    """
    done = run(tmp_path, program, JOBD_URL=node.url, JOBD_TOKEN=minted["token"], JOBD_DATA="")
    assert (done.stdout, done.stderr) == ("False\n", "")


def test_an_abandoned_actor_has_not_failed_and_is_not_restarted(node, tmp_path):
    program = """
        import actors, os, subprocess

        @actors.remote(num_cpus=0.01, max_restarts=3, name="orphan")
        class Orphan:
            def hurry(self):
                from actors import limits
                limits.ACTOR_OWNER_AWAY_S = 0
                subprocess.Popen(["sh", "-c", "while :; do :; done"])

        orphan = Orphan.remote()
        orphan.hurry.remote().get(timeout=60)
        os._exit(0)
    """
    assert run(tmp_path, program).returncode == 0
    (job,) = node.call("GET", "/jobs?name=orphan")["items"]
    job = until(lambda: (found := node.job(job["id"]))["finished_at"] and found)
    assert (job["state"], job["attempt"]) == ("succeeded", 1)
    assert not problems(node, job["id"])

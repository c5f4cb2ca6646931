"""Containers go on when the node, its job supervisor or the engine dies, and are collected."""

from __future__ import annotations

import os
import shutil
import signal
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from unittest import mock

import pytest

from actors.core.supervisor.launch import Container, Launch
from actors.runners.job_supervisor.containers.docker.engine import DockerEngine
from actors.runners.job_supervisor.containers.engine import name_of
from actors.runners.job_supervisor.containers.open_engine import open_engine
from tests.integration.containers.campaign import Campaign
from tests.integration.containers.engines import IMAGE, Engine
from tests.integration.containers.jobs import lines, submit
from tests.integration.containers.kills import (
    is_gone,
    kill_node_and_supervisor,
    kill_supervisor,
    running_job,
)
from tests.integration.containers.variants import variant
from tests.integration.node_process import NodeProcess, running, until

COUNT = "i=0; while [ $i -lt 30 ]; do echo $i; echo e$i >&2; i=$((i+1)); sleep 0.1; done; exit 3"


def conditions(node: NodeProcess) -> list[str]:
    (found,) = node.call("GET", "/nodes")["items"]
    return [condition["type"] for condition in found["conditions"]]


def is_lost(node: NodeProcess, job_id: str) -> bool:
    job = node.ended(job_id)
    assert (job["state"], job["reason"]) == ("failed", "node_lost"), job
    return lines(node, job) == ["up"]


@pytest.mark.parametrize("kill", [variant(kill_supervisor), kill_node_and_supervisor])
def test_a_container_goes_on_when_its_job_supervisor_is_killed(
    engine: Engine, node: NodeProcess, kill: Callable[[NodeProcess], None]
) -> None:
    engine.run("foreign")
    job_id = running_job(node, COUNT)
    kill(node)
    job = node.ended(job_id)
    assert (job["reason"], job["exit_code"], job["attempt"]) == ("exit", 3, 1), job
    assert lines(node, job) == [str(i) for i in range(30)]
    assert lines(node, job, "stderr") == [f"e{i}" for i in range(30)]
    until(lambda: engine.containers() == ["foreign"])
    engine.remove("foreign")


def test_a_container_that_ended_while_nobody_watched_is_collected(
    engine: Engine, node: NodeProcess
) -> None:
    job_id = running_job(node, "echo up; sleep 1; echo '{\"a\": 1}' > $JOBD_OUTPUT; printf last")
    kill_supervisor(node)
    node.kill()
    (name,) = engine.containers()
    until(lambda: engine.exit_code(name) is not None)
    node.start()
    job = node.ended(job_id)
    assert (job["state"], lines(node, job)) == ("succeeded", ["up", "last"])
    assert node.call("GET", f"/jobs/{job_id}/output") == {"a": 1}


@pytest.mark.thorough
def test_a_notice_outlives_the_job_supervisor_that_has_found_it(
    engine: Engine, node: NodeProcess
) -> None:
    job_id = running_job(node, COUNT, artifacts=["/dev/shm/model"])
    until(lambda: lines(node, {"id": job_id}))
    kill_supervisor(node)
    codes = [notice["code"] for notice in node.ended(job_id)["notices"]]
    assert "uncollectable_artifact" in codes
    node.call("DELETE", f"/jobs/{job_id}")  # the other tests expect no kept container
    until(lambda: not engine.containers(), 40)


@pytest.mark.thorough
def test_limits_hold_for_a_container_that_goes_on(node: NodeProcess) -> None:
    job_id = running_job(node, timeout="3s")
    kill_supervisor(node)
    assert node.ended(job_id)["reason"] == "timeout"


def test_output_with_secrets_is_not_kept_and_the_gap_is_marked(
    engine: Engine, node: NodeProcess
) -> None:
    value = b"hunter2-hunter2"
    node.call("PUT", "/secrets/db", value, {"Content-Type": "application/octet-stream"})
    script = "echo up; until [ -e /go ]; do sleep 0.1; done; sleep 2; echo $TOKEN; sleep 1"
    job_id = running_job(node, script, environment={"TOKEN": {"secret": "db"}})
    (name,) = engine.containers()
    assert engine.docker("inspect", "--format", "{{.HostConfig.LogConfig.Type}}", name) == "none"
    kill_supervisor(node)
    until(lambda: "output may be missing here" in str(node.logs(job_id)))
    engine.docker("exec", name, "touch", "/go")  # by now it is read again
    records = node.logs(node.ended(job_id)["id"])
    assert [record["text"] for record in records if record["stream"] == "stdout"] == [
        "up\n",
        "***\n",
    ]


@pytest.mark.thorough
def test_a_cancel_reaches_a_container_whose_job_supervisor_is_dead(node: NodeProcess) -> None:
    job_id = running_job(node, "trap 'echo bye; exit 0' TERM; echo up; while :; do sleep 0.1; done")
    kill_supervisor(node)
    node.call("POST", f"/jobs/{job_id}/cancel")
    job = node.ended(job_id)
    assert (job["state"], lines(node, job)) == ("cancelled", ["up", "bye"])


@pytest.mark.thorough
def test_a_job_is_cancelled_whose_job_supervisor_dies_between_signal_and_end(
    engine: Engine, node: NodeProcess
) -> None:
    dies = "trap 'echo asked; sleep 1; trap - TERM; kill -TERM $$' TERM"
    job_id = running_job(node, f"{dies}; echo up; while :; do sleep 0.1; done")
    (name,) = engine.containers()
    node.call("POST", f"/jobs/{job_id}/cancel")
    until(lambda: "asked" in str(node.logs(job_id)))
    kill_supervisor(node)
    node.kill()
    until(lambda: engine.exit_code(name) == 143)
    node.start()
    assert node.ended(job_id)["state"] == "cancelled"


@pytest.mark.thorough
def test_a_pause_is_noticed(engine: Engine, node: NodeProcess) -> None:
    job_id = running_job(node)
    (name,) = engine.containers()
    engine.docker("pause", name)
    until(lambda: "was paused" in str(node.logs(job_id)))
    engine.docker("unpause", name)
    until(lambda: "has resumed" in str(node.logs(job_id)))
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"
    until(lambda: not engine.containers())


@pytest.mark.thorough
def test_a_container_that_others_remove_is_lost(engine: Engine, node: NodeProcess) -> None:
    job_id = running_job(node)
    (name,) = engine.containers()
    engine.remove(name)
    assert is_lost(node, job_id)
    assert "removed" in node.job(job_id)["detail"]


def test_a_node_on_a_copied_data_directory_leaves_the_containers_of_the_original(
    engine: Engine, node: NodeProcess, tmp_path: Path
) -> None:
    job_id = running_job(node)
    ignored = shutil.ignore_patterns("*.sock", "*.ipc")
    shutil.copytree(node.data, tmp_path / "copy", ignore=ignored)
    with running(tmp_path / "copy", environment=engine.environment) as copy:
        until(lambda: copy.job(job_id)["state"] == "failed")
        assert node.job(job_id)["state"] == "running"
        assert len(engine.containers()) == 1
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"


@pytest.mark.parametrize("number", [signal.SIGKILL, variant(signal.SIGTERM)])
def test_a_container_outlives_an_engine_that_leaves_it_running(
    engine: Engine, node: NodeProcess, number: int
) -> None:
    job_id = running_job(node, COUNT)
    engine.halt(number)
    command = node.submit(cmd="true")
    assert node.ended(command)["state"] == "succeeded"
    waits = submit(node, "echo later")
    until(lambda: conditions(node) == ["engine_away"])
    assert "is not responding" in str(node.call("GET", f"/jobs/{job_id}/explain"))
    engine.start()
    job = node.ended(job_id)
    assert (job["reason"], job["exit_code"]) == ("exit", 3), job
    wrote = [int(line) for line in lines(node, job)]
    assert wrote == sorted(set(wrote))
    assert wrote[-1] == 29
    assert lines(node, node.ended(waits)) == ["later"]
    until(lambda: not engine.containers() and not conditions(node))


def has_die_event(engine: Engine, name: str) -> bool:
    filters = ("--filter=event=die", f"--filter=container={name}")
    return bool(engine.docker("events", "--since=1", f"--until={time.time():.6f}", *filters))


@pytest.mark.thorough
def test_exit_code_255_counts_if_the_engine_saw_the_end(engine: Engine, node: NodeProcess) -> None:
    """An engine says 255 of a container that ended while it was dead itself."""
    runs_on = running_job(node)  # so the engine comes back without a trace of that
    (other,) = engine.containers()
    for is_seen in (False, True):
        job_id = running_job(node, "trap 'exit 255' USR1; echo up; while :; do sleep 0.1; done")
        (name,) = set(engine.containers()) - {other}
        process = Path("/proc", str(engine.process(name)))
        kill_supervisor(node)
        node.kill()
        if not is_seen:
            engine.halt(signal.SIGKILL)
        os.kill(int(process.name), signal.SIGUSR1)
        until(partial(is_gone, process))
        engine.start()
        node.start()
        job = node.ended(job_id)
        # On a busy machine, the news of the end can still reach the engine after its restart.
        is_known = is_seen or (job["reason"] == "exit" and has_die_event(engine, name))
        assert (job["reason"], job["exit_code"]) == (
            ("exit", 255) if is_known else ("node_lost", None)
        )
    node.call("POST", f"/jobs/{runs_on}/cancel")
    assert node.ended(runs_on)["state"] == "cancelled"


def test_a_container_that_its_engine_has_ended_is_lost_or_requeued(
    engine: Engine, node: NodeProcess
) -> None:
    """A checkpoint makes the difference, and the exit code makes none."""
    idles = "echo up; while :; do sleep 0.1; done"
    saves = "cat /checkpoint/step && exit; trap 'echo 7 > /checkpoint/step; exit {}' TERM; " + idles
    as_by_default = "--live-restore=false"
    engine.halt(signal.SIGTERM)
    engine.start(as_by_default)
    watched = running_job(node, f"trap 'exit 0' TERM; {idles}")
    jobs = [submit(node, saves.format(code), checkpoint={}) for code in (0, 1)]
    until(lambda: all(lines(node, {"id": job_id}) for job_id in jobs))
    engine.halt(signal.SIGTERM)
    engine.start(as_by_default)
    assert is_lost(node, watched)
    for job in map(node.ended, jobs):
        assert (job["state"], job["attempt"], lines(node, job)) == ("succeeded", 2, ["7"]), job

    unwatched = running_job(node, f"trap 'exit 0' TERM; {idles}")
    node.kill()
    kill_supervisor(node)
    engine.halt(signal.SIGTERM)
    engine.start()
    node.start()
    assert is_lost(node, unwatched)


@pytest.mark.thorough
def test_a_volume_goes_whose_labels_an_engine_forgot_as_it_stopped(engine: Engine) -> None:
    first, tenth = (f"{name_of(f'attempt/j/0/{n}')}.volume-0" for n in (1, 10))
    for name in (first, tenth):
        engine.docker("volume", "create", name)
    DockerEngine(engine.host, "owner").clear("attempt/j/0/1")
    left = engine.docker("volume", "ls", "--quiet").split()
    assert (first in left, tenth in left) == (False, True)
    engine.docker("volume", "rm", tenth)


@pytest.mark.thorough
def test_a_lost_response_to_the_start_does_not_block_the_output(engine: Engine, tmp_path) -> None:
    """After such an error, the thread inspects the container before it reads any output."""
    key, opened = "attempt/j/0/1", open_engine(engine.host, "owner", tmp_path)
    container = Container(image=IMAGE, command=("sh", "-c", "yes $(seq 99) | head -c 30000000"))
    launch = Launch(argv=(), container=container)
    handle = opened.handle(key, launch, mock.Mock())
    handle.create(launch, opened.find_image(IMAGE), "/jobd/work", bool)
    handle.start()
    until(lambda: not handle.find().is_running)
    opened.clear(key)


@pytest.mark.thorough
@pytest.mark.timeout(400)  # longer than the campaign waits for a job, so that it can name the job
def test_jobs_of_all_kinds_end_once_whatever_is_killed(
    engine: Engine, node: NodeProcess, shared: Path
) -> None:
    """A slice of `scripts/soak --containers 1000`."""
    campaign = Campaign(engine, node, shared, seed=3)
    campaign.run(16, at_once=4, fault_every_s=3)
    assert not campaign.wrong, (campaign.wrong, campaign.faults)
    assert campaign.faults


@pytest.mark.thorough
def test_a_node_with_another_engine_uses_that(tmp_path: Path, engine: Engine) -> None:
    other = tmp_path / "other.sock"
    with running(tmp_path / "data", environment=engine.environment) as node:
        assert node.ended(submit(node, "true"))["state"] == "succeeded"
        node.stop()
        scheme, socket = engine.host.split("://")
        other.symlink_to(socket)
        node.environment |= engine.environment_for(f"{scheme}://{other}")
        before = node.supervisor_pid(node.data / "containers")
        node.start()
        assert node.ended(submit(node, "true"))["state"] == "succeeded"
        assert node.supervisor_pid(node.data / "containers") != before


@pytest.mark.thorough
def test_a_node_in_an_emptied_directory_first_stops_the_old_containers(
    engine: Engine, tmp_path: Path
) -> None:
    with running(tmp_path / "data", environment=engine.environment) as node:
        others = set(engine.containers())
        running_job(node, kill_grace="1s")
        (old,) = set(engine.containers()) - others
        node.stop()
        shutil.rmtree(node.data)
        node.start()
        assert old not in engine.containers() or engine.exit_code(old) is not None
        assert node.ended(submit(node, "true"))["state"] == "succeeded"

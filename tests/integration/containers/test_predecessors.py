"""A new node stops the containers that an earlier node left at its path, and no others."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from actors.backends.disk_users.engine import open_store
from tests.integration.containers.engines import Docker, Engine
from tests.integration.containers.jobs import IMAGE, ended, lines, submit
from tests.integration.containers.kills import (
    kill_supervisor,
    running_job,
)
from tests.integration.node_process import running


@pytest.fixture(scope="module", autouse=True)
def _remove_kept_volumes(engine: Engine):
    yield
    for name in engine.containers():
        engine.remove(name)
    if isinstance(engine, Docker):
        for volume in engine.docker("volume", "ls", "--quiet", "--filter=name=jobd-").split():
            engine.docker("volume", "rm", "--force", volume)


def test_only_a_container_without_a_node_is_stopped(engine: Engine, tmp_path: Path) -> None:
    data, moved = tmp_path / "data", tmp_path / "moved"
    with running(data, environment=engine.environment) as first:
        running_job(first, "echo up; sleep 600")
        (kept,) = engine.containers()
        first.kill()
        first.data = data.rename(moved)
        first.start()
        with running(data, environment=engine.environment) as second:
            running_job(second, "trap 'sleep 1; exit 7' TERM; echo up; sleep 600 & wait")
            (left,) = set(engine.containers()) - {kept}
            kill_supervisor(second)
            second.kill()
        shutil.rmtree(data)
        assert engine.exit_code(left) is None
        with running(data, environment=engine.environment) as third:
            assert ended(third, "true")["state"] == "succeeded"
            (left,) = (name for name in engine.containers() if name.startswith(left))
            assert (engine.exit_code(left), engine.exit_code(kept)) == (7, None)


@pytest.mark.thorough
def test_a_stopped_container_is_no_success_when_its_directory_returns(engine, tmp_path) -> None:
    data = tmp_path / "data"
    with running(data, environment=engine.environment) as old:
        script = "trap 'echo saved; exit 0' TERM; echo up; sleep 600 & wait"
        job_id = running_job(old, script, artifacts=["*"])
        old.kill()
        kill_supervisor(old)
        aside = data.rename(tmp_path / "aside")
        with running(data, environment=engine.environment) as new:
            ended(new, "true")
        shutil.rmtree(data)
        aside.rename(data)
        job = old.start().ended(job_id)
        assert (job["state"], lines(old, job)) == ("failed", ["up", "saved"])
        assert "another node" in str(job)


@pytest.mark.parametrize("suffix", ["", ".folder"])
def test_a_forgotten_attempt_makes_way_and_keeps_its_files(engine, node, suffix):
    """A restored cluster repeats attempt numbers."""
    (member,) = node.call("GET", "/nodes")["items"]
    node.call("POST", f"/nodes/{member['id']}/cordon")
    job_id = submit(node, "ls; touch new; exit 3", artifacts=["new"])
    name, old = f"jobd-{job_id}.00000.0001", "trap 'exit 7' TERM; touch /w/old; sleep 600 & wait"

    def leave(job: str, *options: str) -> str:
        labels = ("-ljobd.owner=gone.1", f"-ljobd.attempt=attempt/{job}/00000/0001")
        return engine.docker("run", "--detach", *labels, *options, IMAGE, "sh", "-c", old)

    unrelated = leave("another")
    left = leave(job_id, f"--name={name}{suffix}", f"-v{name}.volume-work:/w")
    engine.docker("stop", "--time=30", left)
    node.call("POST", f"/nodes/{member['id']}/uncordon")
    job = node.ended(job_id)
    assert (job["exit_code"], lines(node, job)) == (3, [])
    assert (engine.exit_code(left), engine.exit_code(unrelated)) == (7, None)
    named_volumes = open_store(engine.environment["DOCKER_HOST"], node.data).volumes()
    assert job_id not in str(named_volumes)
    for container, files in ((left, "old"), (f"{name}.folder", "new")):
        listing = ("sh", "-c", "cd /w || cd /jobd/work; ls")
        assert engine.docker("run", "--rm", f"--volumes-from={container}", IMAGE, *listing) == files

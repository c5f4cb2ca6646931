"""Shells in containers, through the exec API of the engine."""

from __future__ import annotations

import pytest

from tests.integration.containers.engines import IMAGE
from tests.integration.containers.kills import running_job
from tests.integration.node_process import until
from tests.integration.tunnels.shells import (
    WAIT_S,
    check_hang_up,
    check_pipes,
    check_terminal,
    started,
)

RUN = ("run", "--interactive", f"--image={IMAGE}")


@pytest.fixture(scope="module")
def job(node):
    keys = {"user": "1234", "cwd": "/tmp", "environment": {"A": "b"}}
    job = running_job(node, "echo up; exec sleep 600", **keys)
    yield job
    node.call("POST", f"/jobs/{job}/cancel")
    node.ended(job)


def test_a_command_has_pipes_and_the_surroundings_of_its_container(jobctl, job):
    check_pipes(jobctl, "job", "exec", job)
    ran = jobctl("job", "exec", job, "echo $(id -u) $(pwd) $A $JOBD_JOB_ID", stdin=b"")
    assert ran == (0, f"1234 /tmp b {job}\n".encode(), "")


@pytest.mark.thorough
def test_a_download_from_the_top_of_a_running_container_asks_for_paths(node, jobctl, tmp_path):
    job = running_job(node, "mkdir /out; echo 1 >/out/model; echo up; exec sleep 600")
    download = "job", "download", job, "--folder", "--to", str(tmp_path)
    refused = jobctl(*download)
    assert refused.code and "works in /" in refused.err and "again" not in refused.err, refused
    assert jobctl(*download, "out").code == 0 and (tmp_path / "out/model").read_text() == "1\n"
    node.call("POST", f"/jobs/{job}/cancel")


def test_a_killed_client_hangs_up(jobctl, job):
    check_hang_up(jobctl, job)


@pytest.mark.thorough
def test_a_missing_program_is_named(jobctl, job):
    ran = jobctl("job", "exec", job, "--", "nosuch", stdin=b"")
    assert (ran.code in (126, 127), "nosuch" in ran.err, ran.out) == (True, True, b""), ran


def test_an_interactive_container_ends_with_its_shell(engine, node, jobctl):
    before = set(engine.containers())
    check_terminal(jobctl, *RUN)
    assert jobctl(*RUN, "--", "tr", "a", "b", stdin=b"a") == (0, b"b", "")
    until(lambda: set(engine.containers()) <= before)


@pytest.mark.thorough
def test_a_command_ends_with_its_container(node, jobctl):
    job = running_job(node, "echo up; exec sleep 600")
    with started(jobctl, "job", "exec", job, "echo up; exec sleep 600") as process:
        node.call("POST", f"/jobs/{job}/cancel")
        assert process.wait(WAIT_S) in (137, 255)
        assert b"has ended" in process.stderr.read()


@pytest.mark.thorough
def test_output_that_waits_for_a_slow_reader_outlasts_its_command(jobctl, job):
    fill = "while printf %4096s; do echo >>/dev/shm/blocks; done"
    script = f"echo up; {fill} & sleep 3; kill $!; wait; touch /dev/shm/over"
    with started(jobctl, "job", "exec", job, script) as process:
        count = "until [ -e /dev/shm/over ]; do sleep 0.1; done; sleep 3; wc -l </dev/shm/blocks"
        blocks = int(jobctl("job", "exec", job, count, stdin=b"").out)
        assert len(process.stdout.read()) >= 4096 * blocks
        assert process.wait(WAIT_S) == 0


@pytest.mark.thorough
def test_an_interactive_command_gets_its_grace_period(node, jobctl):
    script = "trap 'sleep 1; echo saved; exit' TERM; echo $JOBD_JOB_ID; sleep 600 & wait"
    with started(jobctl, *RUN, "--", "sh", "-c", script) as process:
        node.call("POST", f"/jobs/{process.line}/cancel")
        assert process.stdout.read() == b"saved\n"
        assert node.ended(process.line)["state"] == "cancelled"


@pytest.mark.thorough
def test_a_program_behind_an_interactive_shell_line_gets_the_grace_period(node, jobctl):
    program = "trap 'sleep 3; echo saved; exit' TERM; echo $JOBD_JOB_ID; sleep 600 & wait"
    with started(jobctl, *RUN, "--", "sh", "-c", 'sh -c "$0"; echo next', program) as process:
        node.call("POST", f"/jobs/{process.line}/cancel")
        assert process.stdout.read() == b"saved\n"
        assert node.ended(process.line)["state"] == "cancelled"


@pytest.mark.thorough
def test_an_interactive_command_is_killed_after_its_grace_period(node, jobctl):
    script = "trap 'echo no' TERM; echo up; while :; do sleep 0.1; done"
    keys = {"type": "container", "image": IMAGE, "command": ["sh", "-c", script]}
    job = node.call(
        "POST", "/jobs", keys | {"name": "deaf", "interactive": True, "kill_grace": "3s"}
    )
    with started(jobctl, "job", "exec", job["id"]) as process:
        node.call("POST", f"/jobs/{job['id']}/cancel")
        assert process.stdout.read() == b"no\n"
        assert node.ended(job["id"])["state"] == "cancelled"

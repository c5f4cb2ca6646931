"""`jobctl job exec` and `run --interactive`, as processes against a real node."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
from pathlib import Path

import pytest

from actors import limits
from actors.errors import JobdError
from jobd.client.endpoints import Ops
from jobd.client.operation import body_of
from jobd.client.tunnels import open_tunnel
from tests.integration.node_process import running, until
from tests.integration.supervisor.node import wait_gone
from tests.integration.tunnels.forwards import client_of
from tests.integration.tunnels.shells import (
    WAIT_S,
    check_pipes,
    check_terminal,
    screen,
    started,
)
from tests.support.jobctl import Laptop

SLEEP = "echo $$; exec sleep 600"
RUN = ("run", "--interactive")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running(tmp_path_factory.mktemp("shells") / "data", "--slots=8") as made:
        yield made
        for job in made.call("GET", "/jobs?state=running")["items"]:
            made.call("POST", f"/jobs/{job['id']}/cancel")
            made.ended(job["id"])
        assert "Traceback" not in made.log()


def sleeping(node, **spec):
    job = node.submit(**(spec or {"shell": SLEEP}))
    until(lambda: node.logs(job))
    return job


@pytest.fixture(scope="module")
def job(node):
    return sleeping(node)


def newest(node):
    return node.call("GET", "/jobs?limit=1")["items"][0]["id"]


def test_a_terminal_is_passed_through(jobctl, job):
    check_terminal(jobctl, "job", "exec", job)


def test_a_signal_to_jobctl_restores_the_terminal(jobctl, job):
    with screen(jobctl, "job", "exec", job, "echo up; sleep 600") as shown:
        shown.expect("up")
        shown.process.terminate()
        assert shown.exit_code() == -signal.SIGTERM


@pytest.mark.thorough
def test_ctrl_c_without_a_terminal_ends_the_command_even_if_its_output_is_stuck(node, jobctl, job):
    with started(jobctl, "job", "exec", job, "echo $$; exec yes") as process:
        process.send_signal(signal.SIGINT)
        assert process.wait(WAIT_S) == 130
        wait_gone(int(process.line))
    assert node.job(job)["state"] == "running"


def test_a_closed_pipe_ends_the_command_quietly(jobctl, job):
    with started(jobctl, "job", "exec", job, "echo $$; exec yes") as process:
        process.stdout.close()
        assert (process.wait(WAIT_S), process.stderr.read()) == (128 + signal.SIGPIPE, b"")
        wait_gone(int(process.line))


def test_a_closed_pipe_cancels_an_interactive_job(jobctl):
    with started(jobctl, *RUN, "yes") as process:
        process.stdout.close()
        assert process.wait(WAIT_S) == 130
        assert b"cancelled: nothing reads its output" in process.stderr.read()


def test_arguments_arrive_unchanged_in_the_chosen_task(node, jobctl):
    job = node.submit(shell=SLEEP, tasks=2)
    until(lambda: node.job(job)["task_states"] == {"running": 2})
    words = ("", "a b&c=%41+", "ü\n", "--", "-it")
    script = 'printf "%s|" $JOBD_TASK_INDEX "$@"'
    ran = jobctl("job", "exec", job, "--task=1", "--", "sh", "-c", script, "sh", *words, stdin=b"")
    assert ran == (0, "|".join(("1", *words, "")).encode(), "")
    node.call("POST", f"/jobs/{job}/cancel")


def test_a_python_job_shares_its_surroundings(node, jobctl):
    look = "id; pwd; echo $A $JOBD_JOB_ID; cat /proc/self/cgroup; grep locks /proc/self/limits"
    code = f"import os, time\nos.system('{{ {look}; }} > seen; echo up')\ntime.sleep(600)"
    job = sleeping(node, type="python", code=code, environment={"A": "b"})
    script = f"{{ {look}; }} | diff seen - && {SLEEP}"
    with started(jobctl, "job", "exec", job, script) as process:
        pid = int(process.line)
        node.call("POST", f"/jobs/{job}/cancel")
        assert process.wait(WAIT_S) == 128 + signal.SIGTERM
        assert process.stderr.read() == b"jobctl: the job has ended\n"
        wait_gone(pid)


def test_a_revoked_token_loses_its_shell(node, job, tmp_path):
    token = node.call("POST", "/tokens", {"name": "brief", "scopes": ["read", "run", "host"]})
    with started(
        Laptop(node, tmp_path), f"--token={token['token']}", "job", "exec", job, SLEEP
    ) as process:
        node.call("DELETE", f"/tokens/{token['id']}")
        assert process.wait(WAIT_S) == 255
        assert b"no longer valid" in process.stderr.read()
        wait_gone(int(process.line))


@pytest.mark.parametrize("grant", [{"scopes": ["read"]}, {"only": ["trigger/mine"]}])
def test_a_shell_needs_the_scope_run(node, job, grant, tmp_path):
    server = {"name": "mine", "type": "command", "cmd": "true", "trigger": {"serve": {}}}
    node.call("POST", "/jobs", server)
    token = node.call("POST", "/tokens", {"name": next(iter(grant)), **grant})["token"]
    ran = Laptop(node, tmp_path)(f"--token={token}", "job", "exec", job, "--", "true", stdin=b"")
    assert (ran.code, ran.out) == (77, b"")
    assert "run" in ran.err


def test_a_command_that_cannot_start_is_explained(jobctl, job):
    code, _, err = jobctl("job", "exec", job, "--", "nosuch", stdin=b"")
    assert (code, "'nosuch' was not found" in err) == (126, True)


@pytest.mark.thorough
@pytest.mark.limits("SHELL_COMMAND_BYTES")
def test_the_longest_command_fits_into_a_request(jobctl, job):
    size = limits.SHELL_COMMAND_BYTES - len("command=true&command=")
    assert jobctl("job", "exec", job, "--", "true", "x" * size, stdin=b"") == (0, b"", "")
    code, _, err = jobctl("job", "exec", job, "--", "true", "x" * (size + 1), stdin=b"")
    assert (code, "(SHELL_COMMAND_BYTES)" in err, "sh < script.sh" in err) == (64, True, True)


@pytest.mark.parametrize(
    "query", [{"command": "a\0"}, {"terminal": "\0"}, {"terminal": ""}, {"rows": 2**16}]
)
def test_the_route_rejects_bad_parameters(node, job, query):
    with pytest.raises(JobdError, match=next(iter(query))) as raised:
        asyncio.run(open_tunnel(client_of(node).nodes, Ops.exec_in_job(job, **query)).__aenter__())
    assert raised.value.status == 400


def test_an_interactive_job_reads_piped_input_and_ends_with_its_command(node, jobctl):
    check_pipes(jobctl, *RUN)
    job = node.job(newest(node))
    assert (job["state"], job["reason"], job["exit_code"]) == ("failed", "exit", 3)
    assert node.logs(job["id"]) == []


@pytest.mark.thorough
def test_a_retried_interactive_job_is_awaited_and_gets_a_terminal(node, jobctl, job):
    first = node.submit(cmd="tty", interactive=True)
    node.call("POST", f"/jobs/{first}/cancel")
    node.ended(first)
    path = f"/nodes/{node.job(job)['node']}"
    node.call("POST", f"{path}/cordon")
    try:
        again = node.call("POST", f"/jobs/{first}/retry")["id"]
        with screen(jobctl, "job", "exec", again) as shown:
            shown.expect("is queued")
            node.call("POST", f"{path}/uncordon")
            shown.expect("/dev/pts/")
            assert shown.exit_code() == 0
    finally:
        node.call("POST", f"{path}/uncordon")
    assert node.ended(again)["state"] == "succeeded"


@pytest.mark.thorough
def test_a_terminal_with_redirected_output_gets_a_warning(jobctl, job):
    keys, device = os.openpty()
    with jobctl.start("job", "exec", job, "echo a", stdin=device) as process:
        out, err = process.communicate(timeout=WAIT_S)
    os.close(keys)
    os.close(device)
    assert (out, b"< /dev/null" in err) == (b"a\r\n", True)
    assert "[redirected_terminal]" in err.decode()
    with jobctl.start("job", "exec", job, "echo a", stdin=subprocess.DEVNULL) as process:
        assert process.communicate(timeout=WAIT_S) == (b"a\n", b"")


def test_an_interactive_script_has_its_arguments_and_leaves_its_files(node, tmp_path: Path):
    (tmp_path / "ask.py").write_text("import sys\nopen('out', 'w').write(input() + sys.argv[1])")
    command = (*RUN, "--get=out", "-t", "python", "ask.py", "b")
    Laptop(node, tmp_path)(*command, stdin=b"a\n", code=0)
    assert (tmp_path / "out").read_text() == "ab"


@pytest.mark.parametrize(
    ("args", "code", "says"),
    [
        (("--", "nosuch"), 1, "'nosuch' was not found"),
        (("--timeout=1s", "--", "sleep", "600"), 124, "timeout"),
    ],
)
def test_an_interactive_job_that_fails_is_reported_like_any_other(jobctl, args, code, says):
    ran = jobctl(*RUN, *args, stdin=b"")
    assert (ran.code, says in ran.err) == (code, True), ran


def test_ctrl_c_without_a_terminal_cancels_an_interactive_job(node, jobctl):
    with started(jobctl, *RUN, SLEEP) as process:
        process.send_signal(signal.SIGINT)
        assert process.wait(WAIT_S) == 130
    assert node.job(newest(node))["state"] == "cancelled"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("drain", "code", "text"),
    [
        ({"mode": "requeue"}, 130, b"its shell was interrupted"),
        ({"deadline": "1ms"}, 70, b"interrupted by a drain"),
    ],
)
def test_an_interactive_job_ends_when_its_node_is_drained(node, jobctl, drain, code, text):
    with started(jobctl, *RUN, SLEEP) as process:
        path = f"/nodes/{node.job(newest(node))['node']}"
        node.call("POST", f"{path}/drain", drain)
        try:
            assert process.wait(WAIT_S) == code
        finally:
            node.call("POST", f"{path}/uncordon")
        assert text in process.stderr.read()


@pytest.mark.thorough
def test_a_lost_node_or_supervisor_means_exit_code_255(node, jobctl):
    with started(jobctl, *RUN, SLEEP) as process:
        job = newest(node)
        node.kill()
        assert process.wait(WAIT_S) == 255
        assert f"If job {job} is still running, you have 60 s".encode() in process.stderr.read()
        wait_gone(int(process.line))
    node.start()
    with started(jobctl, "job", "exec", job, SLEEP) as process:
        os.kill(node.supervisor_pid(), signal.SIGKILL)
        assert process.wait(WAIT_S) == 255
        assert b"exit code is unknown" in process.stderr.read()
        wait_gone(int(process.line))


def test_job_create_can_be_interactive_too(jobctl):
    check_pipes(jobctl, "job", "create", "piped", "--interactive")


def live_file(client, job, **query):
    return client.call(Ops.get_live_file(job, **query).reading(body_of))


def test_live_files_are_current_whatever_their_names(node, tmp_path):
    job = sleeping(node, shell=SLEEP, cwd=str(tmp_path))
    names = ["-n", ".hidden", "a 'b' $HOME [1]*", "two\nlines", "ü"]
    (tmp_path / "out").mkdir()
    (tmp_path / "latest").symlink_to("out")
    (tmp_path / "lost").symlink_to("nowhere")
    os.mkfifo(tmp_path / "pipe")
    client = client_of(node)
    for name in names:
        for data in (b"", b"\r\n\0\xff"):
            (tmp_path / "out" / name).write_bytes(data)
            assert live_file(client, job, path=f"out/{name}") == data
    for folder, expected in {
        "": [("latest", "folder", 0), ("lost", "link", 0), ("out", "folder", 0)],
        "latest": [(f"latest/{name}", "file", 4) for name in names],
    }.items():
        entries = client.call(Ops.list_live_folder(job, path=folder))["entries"]
        assert [(each["path"], each["type"], each["size_bytes"]) for each in entries] == expected
    for path in ("out", "pipe", "\0", f"../{tmp_path.name}/out/-n", f"{tmp_path}/out/-n"):
        with pytest.raises(JobdError, match="has no file"):
            live_file(client, job, path=path)


@pytest.mark.limits("LIVE_FILE_BYTES", "LIVE_LISTING_BYTES")
def test_live_files_and_listings_are_bounded(node, tmp_path):
    job = sleeping(node, shell=SLEEP, cwd=str(tmp_path))
    (tmp_path / "model").write_bytes(bytes(limits.LIVE_FILE_BYTES + 1))
    for n in range(limits.LIVE_LISTING_BYTES // 250):
        (tmp_path / f"{n:0250}").touch()
    client = client_of(node)
    assert client.call(Ops.list_live_folder(job))["truncated"]
    assert live_file(client, job, path="model", head=3) == bytes(3)
    with pytest.raises(JobdError, match="LIVE_FILE_BYTES"):
        live_file(client, job, path="model")

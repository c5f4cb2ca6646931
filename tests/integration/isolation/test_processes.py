"""An isolated job starts, stops and can be reached like any other."""

from __future__ import annotations

import shutil
import socket
import subprocess
import sys

import pytest

from actors.backends import bubblewrap
from actors.backends.machine.connection_user import may_be_isolated
from actors.backends.machine.proc import name_of
from actors.runners.job_supervisor.commands.cgroup import Cgroups
from actors.runners.job_supervisor.process_tree import descendants_of, kill_all
from tests.integration.isolation.conftest import need_isolation, new_node
from tests.integration.job_files.conftest import kept_files
from tests.integration.node_process import until
from tests.integration.python.jobs import log_of, output_of, run_code, submit_code
from tests.integration.tunnels import shells
from tests.support.jobctl import Laptop
from tests.support.parts import need

_SAVES = """
import os, signal, sys, time
def save(*_):
    time.sleep(0.3)
    print("saved")
    sys.exit(0)
signal.signal(signal.SIGTERM, save)
print("ready")
time.sleep(600)
"""


def started(node, job_id, text="ready"):
    until(lambda: node.job(job_id)["attempt"] and text in log_of(node, job_id))
    return job_id


def cancelled(node, job_id):
    node.call("POST", f"/jobs/{job_id}/cancel")
    return node.ended(job_id)


@pytest.mark.parametrize("keys", [{}, {"checkpoint": {}}], ids=["plain", "checkpoint"])
@pytest.mark.parametrize("line", ['exec {} -c "$CODE"', '{} -c "$CODE"; echo next'])
def test_a_stop_lets_the_program_save(node, keys, line):
    spec = {"shell": line.format(sys.executable), "environment": {"CODE": _SAVES}} | keys
    job = cancelled(node, started(node, node.submit(isolated=True, kill_grace="10m", **spec)))
    assert log_of(node, job["id"]).startswith("ready\nsaved\n")
    assert "next" not in log_of(node, job["id"])


def test_a_program_that_ignores_the_stop_is_killed_and_named(node):
    line = "trap '' TERM; echo ready; exec sleep 600"
    job = cancelled(node, started(node, node.submit(shell=line, isolated=True, kill_grace="200ms")))
    assert "were killed: sleep\n" in log_of(node, job["id"])


def test_a_background_program_may_finish_but_a_daemon_is_stopped_at_once(node):
    job = node.ended(node.submit(shell="(sleep 0.3; echo late) &", isolated=True))
    assert (job["detail"] or "", log_of(node, job["id"])) == ("", "late\n")
    line = "setsid sh -c 'sleep 3; echo late >~/late' >/dev/null 2>&1 & sleep 0.2"
    job = node.ended(node.submit(shell=line, isolated=True, kill_grace="10m"))
    assert job["detail"].startswith("the job left processes running, which were stopped: sh")
    assert not (node.data / "isolated/home/late").exists()


def test_the_cpu_time_of_the_job_is_counted(node):
    code = "import time\ndef run():\n    while time.process_time() < 0.3: pass"
    job = run_code(node, code, isolated=True)
    (attempt,) = node.call("GET", f"/jobs/{job['id']}/attempts")["items"]
    assert attempt["cpu_ms"] >= 300


def test_exec_sees_the_jobs_processes_and_files_and_nothing_else(node, tmp_path):
    line = "echo mine >/tmp/note; echo ready; exec sleep 600"
    job_id, jobctl = started(node, node.submit(shell=line, isolated=True)), Laptop(node, tmp_path)
    inside = f"cat /tmp/note /proc/2/comm; ! cat {node.data}/admin.token 2>/dev/null"
    assert jobctl("job", "exec", job_id, inside, stdin=b"") == (0, b"mine\nsleep\n", "")
    shells.check_pipes(jobctl, "job", "exec", job_id)
    shells.check_terminal(jobctl, "job", "exec", job_id)
    waits = "trap 'rm /tmp/note; exit' HUP; echo on; sleep 600 & wait"
    with shells.started(jobctl, "job", "exec", job_id, waits):
        gone = "while [ -e /tmp/note ]; do sleep 0.05; done"
    assert jobctl("job", "exec", job_id, gone, stdin=b"").code == 0
    cancelled(node, job_id)


def test_an_interactive_job_gets_its_clients_terminal(node, tmp_path):
    shells.check_terminal(Laptop(node, tmp_path), "run", "--isolated", "--interactive")


def test_a_forward_reaches_the_jobs_port(node, tmp_path):
    code = """
        import socket
        with socket.create_server(("127.0.0.1", 0)) as server:
            print("ready", server.getsockname()[1])
            while True:
                server.accept()[0].sendall(b"hello")
    """
    job_id = started(node, submit_code(node, code, isolated=True))
    port = log_of(node, job_id).split()[1]
    with socket.create_server(("127.0.0.1", 0)) as free:
        local = free.getsockname()[1]

    def greeting():
        with socket.socket() as connection:
            return connection.connect_ex(("127.0.0.1", local)) == 0 and connection.recv(5)

    with Laptop(node, tmp_path).start("job", "forward", job_id, f"{local}:{port}") as forward:
        try:
            assert until(greeting) == b"hello"
        finally:
            forward.terminate()
    cancelled(node, job_id)


def test_a_worker_is_reused_but_never_shared_with_jobs_that_are_not_isolated(node):
    code = "calls = []\ndef run(x):\n    calls.append(x)\n    return calls"
    order = [(True, 1), (False, 2), (True, 3), (False, 4)]
    outputs = [output_of(node, code, reuse=True, isolated=i, input={"x": x}) for i, x in order]
    assert outputs == [[1], [2], [1, 3], [2, 4]]


def test_a_worker_that_leaves_a_daemon_gets_no_further_call(node):
    code = """
        import os
        calls = []
        def run():
            calls.append(os.system("setsid sleep 600 >/dev/null 2>&1 &"))
            return len(calls)
    """
    assert [output_of(node, code, reuse=True, isolated=True) for _ in range(2)] == [1, 1]


def test_a_failed_call_in_a_worker_keeps_its_files(node):
    code = "def run():\n    open('model.pt', 'w').close()\n    raise ValueError('no')"
    job = run_code(node, code, reuse=True, isolated=True)
    assert job["detail"].endswith("no; the job was isolated")
    assert "model.pt" in kept_files(node, job["id"])


def test_a_job_outlives_its_nodes_death(node, shared):
    line = f"echo ready; until [ -e {shared}/go ]; do sleep 0.05; done; echo 1 >$JOBD_OUTPUT"
    job_id = started(node, node.submit(shell=line, isolated=True))
    node.kill()
    (shared / "go").touch()
    job = node.start().ended(job_id)
    assert (job["state"], job["attempt"]) == ("succeeded", 1)
    assert node.call("GET", f"/jobs/{job_id}/output") == 1


@pytest.mark.parametrize("is_isolated", [False, True])
def test_a_port_without_keys_tells_isolated_programs_from_its_users_others(is_isolated):
    need_isolation()
    walls = [
        "bwrap",
        *bubblewrap.NEW_NAMESPACES,
        *bubblewrap.View(bubblewrap.system_paths()).options(),
    ]
    with socket.create_server(("127.0.0.1", 0)) as server:
        code = f"import socket; socket.create_connection({server.getsockname()}).recv(1)"
        with subprocess.Popen([*(walls if is_isolated else ()), sys.executable, "-c", code]):
            connection, remote = server.accept()
            with connection:
                assert may_be_isolated(remote, server.getsockname()) == is_isolated


def test_a_new_node_at_the_same_path_kills_a_job_that_its_predecessor_has_left(tmp_path):
    node = new_node(tmp_path, prefix=(), has_keys=False)
    try:
        line = "trap '' TERM; echo ready; exec sleep 600"
        started(node, node.start().submit(shell=line, isolated=True))
        supervisor = node.supervisor_pid()
        job = descendants_of(supervisor)
        node.kill()
        kill_all([supervisor])
        shutil.rmtree(node.data)
        node.start()
        until(lambda: not any(map(name_of, job)))
    finally:
        node.end()


def test_limits_apply_to_the_job_and_its_shells(tmp_path):
    need("cgroup", Cgroups().has_memory_controller, "this user can't limit memory")
    node = new_node(tmp_path, prefix=(), has_keys=False)
    keys = {"isolated": True, "resources": {"memory": "64MiB"}, "limits": {"nofile": 64}}
    try:
        job_id = started(node, node.start().submit(shell="echo ready; exec sleep 600", **keys))
        ran = Laptop(node, tmp_path)("job", "exec", job_id, "ulimit -Hn", stdin=b"")
        assert ran.out == b"64\n", ran
        cancelled(node, job_id)
        assert run_code(node, "b'x' * 2**28", **keys)["reason"] == "oom"
    finally:
        node.end()

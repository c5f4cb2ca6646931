"""A Python job is forked from a server, and is a command in every other respect."""

from __future__ import annotations

import os
import pwd
import signal
import socket
import tempfile
import zipfile
from pathlib import Path
from textwrap import dedent

import pytest

from actors.runners.job_supervisor.commands.cgroup import Cgroups
from tests.integration.node_process import running, until
from tests.integration.python.jobs import log_of, output_of, run_code, submit_code
from tests.support.parts import need

_WAITS = """
    import os, time
    def run(gate):
        print(os.getpid(), os.getppid())
        while not os.path.exists(gate):
            time.sleep(0.01)
        print("done")
        return 7
"""


def _pids(node, job_id):
    """Return the process of a job that runs `_WAITS`, and its fork server."""
    return map(int, until(lambda: log_of(node, job_id)).split())


def _is_running(pid):
    return Path(f"/proc/{pid}/cwd").exists()


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("parameters", "keys", "received"),
    [
        ("a, b=2", {"input": {"a": 1}}, {"a": 1, "b": 2}),
        ("a", {"input": {"a": 1}}, {"a": 1}),
        ("a", {"input": [1, 2]}, {"a": [1, 2]}),
        ("a", {"input": None}, {"a": None}),
        ("event", {"input": {"a": 1}}, {"event": {"a": 1}}),
        ("a=1", {"input": {}}, {"a": 1}),
        ("", {}, {}),
    ],
)
def test_the_input_becomes_the_arguments(node, parameters, keys, received):
    assert output_of(node, f"async def run({parameters}): return locals()", **keys) == received


def test_a_script_gets_its_arguments_and_input_and_sets_its_exit_code(node):
    code = "import sys; print(__name__, sys.argv, sys.stdin.read()); sys.exit(3)"
    job = run_code(node, code, module="a.py", args=["-x"], input=5, stdin="input")
    assert (job["reason"], job["exit_code"], job["command"]) == ("exit", 3, "a.py -x")
    assert log_of(node, job["id"]) == "__main__ ['a.py', '-x'] 5\n"


def test_a_script_can_spawn_workers(node):
    code = """
        import multiprocessing
        def double(n): return 2 * n
        if __name__ == "__main__":
            with multiprocessing.get_context("spawn").Pool(1) as pool:
                print(pool.map(double, [21]))
    """
    assert log_of(node, run_code(node, code, timeout="50s")["id"]) == "[42]\n"


def test_jobs_share_a_server_but_each_runs_the_module_with_its_own_state(node):
    code = """
        import os, random
        JOB = os.environ["JOBD_JOB_ID"]
        print("loading")
        def run():
            os.count = getattr(os, "count", 0) + 1
            files = len(os.listdir("/proc/self/fd")) - 1
            is_leader = os.getsid(0) == os.getpid()
            return [os.getppid(), os.count, files, is_leader], JOB, random.random()
    """
    first, second = output_of(node, code), output_of(node, code)
    assert first[0] == second[0] and first[0][1:] == [1, 3, True]
    assert first[2] != second[2]
    assert [log_of(node, each[1]) for each in (first, second)] == ["loading\n"] * 2


def test_an_exception_fails_the_attempt_with_its_traceback_and_without_secrets(node):
    node.call("PUT", "/secrets/key", b"sesame-sesame", {"Content-Type": "application/octet-stream"})
    code = "import os\ndef run():\n    raise ValueError(os.environ['KEY'])\n"
    job = run_code(node, code, environment={"KEY": {"secret": "key"}})
    assert (job["state"], job["reason"], job["detail"]) == ("failed", "exit", "ValueError: ***")
    assert log_of(node, job["id"]).splitlines() == [
        "Traceback (most recent call last):",
        '  File "main.py", line 3, in run',
        "    raise ValueError(os.environ['KEY'])",
        "ValueError: ***",
    ]


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("keys", "reason", "detail"),
    [
        ({"code": "def run(:"}, "exit", "SyntaxError: invalid syntax"),
        ({"code": "import missing"}, "exit", "No module named 'missing'; set `project`"),
        ({"code": "pass", "function": "f"}, "exit", "main.py has no function 'f'"),
        ({"code": "def run(): return {1: 2}"}, "output", "the result has the key 1"),
        ({"code": "import os; os.abort()"}, "signal", "SIGABRT"),
        ({"code": "import time; time.sleep(60)", "timeout": "100ms"}, "timeout", ""),
        ({"code": "pass", "cwd": "/missing"}, "spawn", "'/missing' can't be entered"),
        ({"code": "pass", "environment": {"PYTHONHOME": "/missing"}}, "spawn", "at startup"),
        ({"code": "pass", "user": "no-such-user"}, "spawn", "there is no user"),
    ],
)
def test_each_failure_has_its_reason(node, keys, reason, detail):
    job = run_code(node, **keys)
    assert (job["state"], job["reason"]) == ("failed", reason)
    assert detail in (job["detail"] or "")


def test_a_job_ends_as_a_python_program_does(node, tmp_path):
    (tmp_path / "job.py").write_text(
        dedent("""
            import atexit, threading, time
            FILE = open("left-open", "w")
            def run():
                atexit.register(FILE.write, "at exit")
                threading.Thread(target=lambda: (time.sleep(0.05), FILE.write("thread, "))).start()
        """)
    )
    job_id = node.submit(type="python", module="job.py", function="run", cwd=str(tmp_path))
    assert node.ended(job_id)["state"] == "succeeded"
    assert (tmp_path / "left-open").read_text() == "thread, at exit"


def test_the_modules_of_a_job_take_precedence_and_are_never_cached(node, tmp_path):
    code = "import colorsys\ndef run(): return colorsys.VALUE"
    for value in (1, 22):
        (tmp_path / "colorsys.py").write_text(f"VALUE = {value}")
        assert output_of(node, code, cwd=str(tmp_path)) == value


def test_limits_and_the_umask_apply_to_one_job_only(node):
    code = """
        import os, resource
        def run(): return resource.getrlimit(resource.RLIMIT_NOFILE)[1], os.umask(0)
    """
    assert output_of(node, code, limits={"nofile": 50}, umask="027") == [50, 0o027]
    files, umask = output_of(node, code)
    assert files > 50 and umask == 0o022


def test_a_job_that_exceeds_its_memory_is_killed(node):
    need("cgroup", Cgroups().mode != "none", "no cgroup is writable here")
    job = run_code(node, "data = b'x' * 2**28", resources={"memory": "32MiB"})
    assert job["reason"] == "oom"


def test_a_job_and_its_server_run_as_the_job_s_user():
    need("root", os.geteuid() == 0, "only root becomes another user")
    code = "import os\ndef run(): return os.getuid(), os.stat(f'/proc/{os.getppid()}').st_uid"
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)
        with running(Path(folder) / "data") as node:
            detail = run_code(node, code, user="nobody")["detail"]
            if "can't enter the folder" in detail:  # as with the interpreters of pyenv and uv
                pytest.skip(detail)
            assert output_of(node, code, user="nobody") == [pwd.getpwnam("nobody").pw_uid] * 2
            failed = run_code(node, "raise KeyError(1)", user="nobody")
            assert failed["detail"] == "KeyError: 1"


def test_cancelling_ends_the_job_and_its_daemons(node):
    code = """
        import signal, subprocess, sys, time
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("cleaned up"))
        print(subprocess.Popen(["sleep", "600"], env={}, start_new_session=True).pid)
        time.sleep(600)
    """
    job_id = submit_code(node, code)
    daemon = int(until(lambda: log_of(node, job_id)))
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"
    assert "cleaned up" in log_of(node, job_id) and not _is_running(daemon)


def test_a_job_survives_the_death_of_its_server_and_of_its_node(node, tmp_path):
    job_id = submit_code(node, _WAITS, input=str(tmp_path / "gate"))
    pid, server = _pids(node, job_id)
    os.kill(server, signal.SIGKILL)
    assert output_of(node, _WAITS, input="/") == 7
    node.kill()
    node.start()
    assert _is_running(pid)
    (tmp_path / "gate").touch()
    assert node.ended(job_id)["state"] == "succeeded"
    assert log_of(node, job_id) == f"{pid} {server}\ndone\n"


def test_a_job_that_was_sent_to_a_dying_server_runs_once_under_the_next(node):
    server = int(log_of(node, run_code(node, _WAITS, input="/")["id"]).split()[1])
    os.kill(server, signal.SIGSTOP)
    kept, cancelled = (submit_code(node, _WAITS, input=gate) for gate in ("/", "/missing"))
    output_of(node, "def run(): return 1")  # so the job supervisor has the two before it
    node.call("POST", f"/jobs/{cancelled}/cancel")
    os.kill(server, signal.SIGKILL)
    assert [node.ended(each)["state"] for each in (kept, cancelled)] == ["succeeded", "cancelled"]
    assert log_of(node, kept).count("done") == 1


def test_the_next_job_supervisor_kills_the_jobs_of_a_dead_one(node):
    job_id = submit_code(node, _WAITS, input="/missing")
    pid, server = _pids(node, job_id)
    os.kill(node.supervisor_pid(node.data / "python"), signal.SIGKILL)
    assert node.ended(job_id)["reason"] == "node_lost"
    until(lambda: not _is_running(pid) and not _is_running(server))


def test_dependencies_are_installed_once_and_imported_by_the_server(node, index):
    code = """
        # /// script
        # dependencies = ["greeting"]
        # ///
        import importlib.util, os, greeting, jobd
        def run():
            from jobd.client import Client
            with open(".gitignore", "w") as file:
                file.write("*.tmp")
            Client().upload(".")
            return greeting.IMPORTED_BY == os.getppid(), bool(importlib.util.find_spec("pytest"))
    """
    together = [submit_code(node, code, environment=index) for _ in range(2)]
    for job_id in together:
        assert node.ended(job_id)["state"] == "succeeded", log_of(node, job_id)
        assert node.call("GET", f"/jobs/{job_id}/output") == [True, False]
    assert "+ greeting==1.0" in log_of(node, together[0])
    assert "greeting" not in log_of(node, run_code(node, code, environment=index)["id"])
    assert len(list(node.data.glob("python/environments/*/*/ready"))) == 1


def test_a_library_that_starts_threads_is_imported_by_each_job(node, index):
    code = "from pool import POOL\ndef run(): return POOL.submit(abs, -1).result(30)"
    assert output_of(node, code, dependencies=["greeting"], environment=index) == 1


def test_a_failed_installation_has_its_own_reason_and_the_message_of_uv(node, index):
    job = run_code(node, "pass", dependencies=["no-such-package"], environment=index)
    assert (job["state"], job["reason"]) == ("failed", "install")
    assert job["detail"].startswith("uv failed: ") and "no-such-package" in job["detail"]


def test_a_missing_python_has_a_remedy(node):
    job = run_code(node, "pass", python="3.99", environment={"UV_PYTHON_DOWNLOADS": "never"})
    assert job["reason"] == "install" and "install it on the node" in job["detail"]


def test_packages_that_need_a_newer_python_have_a_remedy(node, tmp_path):
    with zipfile.ZipFile(tmp_path / "new-1-py3-none-any.whl", "w") as wheel:
        about = "Metadata-Version: 2.1\nName: new\nVersion: 1\nRequires-Python: >=3.99\n"
        wheel.writestr("new-1.dist-info/METADATA", about)
    offline = {"UV_FIND_LINKS": str(tmp_path), "UV_OFFLINE": "1"}
    job = run_code(node, "pass", dependencies=["new"], environment=offline)
    assert job["detail"].startswith("set the job's `python`"), job["detail"]


def test_an_installation_is_outside_the_timeout_and_ends_when_its_job_is_cancelled(node):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}/simple"
        environment = {"UV_DEFAULT_INDEX": url, "UV_NO_CONFIG": "1"}
        job_id = submit_code(
            node, "pass", dependencies=["a"], environment=environment, timeout="1ms"
        )
        silent.settimeout(60)
        connection, _ = silent.accept()
        with connection:
            node.call("POST", f"/jobs/{job_id}/cancel")
            assert node.ended(job_id)["state"] == "cancelled"
            connection.settimeout(20)
            while connection.recv(4096):  # until uv is gone
                pass


def test_an_installation_survives_the_loss_of_the_files_of_its_first_job(node, index, tmp_path):
    def submit(folder):
        keys = {"dependencies": ["early"], "environment": index | {"JOBD_HASHES": "hashes"}}
        return submit_code(node, "import early", cwd=str(folder), **keys)

    (tmp_path / "second").mkdir()
    (tmp_path / "second/hashes").touch()
    os.mkfifo(tmp_path / "hashes")
    first = submit(tmp_path)
    with (tmp_path / "hashes").open("w") as hashes:  # the installer is reading it
        second = submit(tmp_path / "second")
        until(lambda: "another attempt" in str(node.logs(second)))
        node.call("POST", f"/jobs/{first}/cancel")
        node.ended(first)
        hashes.write("--damaged")
    assert node.ended(second)["state"] == "succeeded"

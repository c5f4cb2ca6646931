"""Calls with `reuse` share a worker, but each is still a job of its own."""

from __future__ import annotations

import copy
import os
import signal
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

import jobd
from actors.runners.job_supervisor.commands.cgroup import Cgroups
from jobd.client import Client
from tests.integration.isolation.conftest import need_isolation
from tests.integration.job_files.conftest import kept_files, upload, work_directories
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.integration.python import workflows
from tests.integration.python.jobs import log_of, submit_code
from tests.support.parts import need

pytestmark = pytest.mark.sampled

_EVALUATES = """
import asyncio, concurrent.futures, ctypes, multiprocessing, os, subprocess, threading, time
def run(text): return eval(text)
CHATTER = '''
def chatter(write=print):
    while True:
        write("chatter")
        time.sleep(0.005)
def on_cue(write): GO.wait(); chatter(write)
def in_thread(text): threading.Thread(target=print, args=[text], daemon=True).start()
def raw(text): os.write(2, text.encode())
def natively(text): ctypes.CDLL(None).write(1, text.encode(), len(text))
def reveal(*texts): GO.wait(); natively(' '.join(texts))
'''
exec(compile(CHATTER, "/site-packages/library.py", "exec"))
def leave(thread): thread.daemon = True; thread.start()
async def leave_task(): globals().update(task=asyncio.create_task(asyncio.sleep(60)))
async def loop_id(): return id(asyncio.get_running_loop())
FORKSERVER, KEPT = multiprocessing.get_context("forkserver"), []  # the default of Python 3.14
def job_id_in_pool():
    with FORKSERVER.Pool(1) as pool: return pool.apply(os.getenv, ["JOBD_JOB_ID"])
POOL = concurrent.futures.ThreadPoolExecutor(1)
GO = threading.Event()
LATE = threading.Thread(target=reveal, args=[os.environ.get("KEY"), os.environ["JOBD_TOKEN"]])
if "BEAT" in os.environ: leave(threading.Thread(target=chatter))
"""


class _Calls:
    """Evaluates expressions in the workers of one test."""

    def __init__(self, node, test):
        self.node, self.keys = node, {"reuse": True, "environment": {"TEST": test}}

    def submit(self, text, **keys):
        return submit_code(self.node, _EVALUATES, input={"text": text}, **self.keys | keys)

    def job(self, text, **keys):
        return self.node.ended(self.submit(text, **keys))

    def value(self, text="os.getpid()", **keys):
        job = self.job(text, **keys)
        assert job["state"] == "succeeded", (job, log_of(self.node, job["id"]))
        return self.node.call("GET", f"/jobs/{job['id']}/output")

    def log(self, text, **keys):
        return log_of(self.node, self.job(text, **keys)["id"])


@pytest.fixture
def calls(node, request):
    return _Calls(node, request.node.name)


@pytest.fixture
def client(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as made:
        yield made


def test_each_call_has_its_own_log_files_usage_and_outcome(calls):
    pid = calls.value()
    assert calls.log("print(1), os.system('echo 2')") == "1\n2\n"
    assert calls.job("object()")["reason"] == "output"
    writer = calls.job("open('left', 'w').close(), os.chdir('/')")
    assert calls.node.call("GET", f"/jobs/{writer['id']}/folders")["items"]
    assert calls.value("os.listdir()") == ["main.py"]
    assert calls.value("loop_id()") == calls.value("loop_id()")
    jobs = [calls.job(text)["id"] for text in ("sum(range(10**7))", "0")]
    long, short = (calls.node.call("GET", f"/jobs/{each}/attempts")["items"][0] for each in jobs)
    assert short["cpu_ms"] < long["cpu_ms"]
    assert calls.value() == pid != calls.value(reuse=False)
    assert "new process, because it uses artifacts" in calls.log(
        "open('out', 'w').close()", artifacts=["out"]
    )


@pytest.mark.parametrize("size", [0, 4030, 4031, 4096, 100_000])
def test_an_output_of_any_size_is_that_of_its_own_call(calls, size):
    pid = calls.value()
    assert calls.value(f"'x' * {size}") == "x" * size
    assert calls.value() == pid


def test_only_a_large_output_needs_a_file(calls):
    calls.value("KEPT.append(os.open(os.environ['JOBD_OUTPUT'], os.O_CREAT | os.O_RDWR))")
    assert calls.value("os.fstat(KEPT[-1]).st_size") == 0
    calls.value("KEPT.append(os.open(os.environ['JOBD_OUTPUT'], os.O_CREAT)) or 'x' * 5000")
    assert calls.value("os.fstat(KEPT[-1]).st_size") == 5002


@pytest.mark.parametrize(
    "deed",
    [
        "os.system('printf \"jobd-note own\\\\n1\" >$JOBD_OUTPUT')",
        "os.system('sleep 0.1 &')",
        "leave(threading.Timer(60, print))",
    ],
)
def test_the_result_is_the_output_whatever_else_the_call_has_done(calls, deed):
    job = calls.job(f"[{deed}, 7][1]")
    assert calls.node.call("GET", f"/jobs/{job['id']}/output") == 7
    assert "own" not in (job["detail"] or "")


@pytest.mark.parametrize("padding", [0, 5000])
def test_an_output_with_a_secret_is_rejected(calls, client, padding):
    client.secrets.put("returned", b"a-long-value")
    calls.keys["environment"] = {"KEY": {"secret": "returned"}}
    for name in ("KEY", "JOBD_TOKEN"):
        job = calls.job(f"os.environ['{name}'] + ' ' * {padding}")
        assert job["state"] == "failed" and "the value of a secret" in job["detail"]


@pytest.mark.slow
def test_the_limit_on_outputs_applies_to_a_small_output(tmp_path):
    node = NodeProcess(tmp_path / "n").lower(OUTPUT_BYTES=100)
    try:
        calls = _Calls(node.start(), "")
        assert calls.value("'x' * 98") == "x" * 98
        assert "larger than 100 bytes" in calls.job("'x' * 99")["detail"]
    finally:
        node.end()


@pytest.mark.thorough
@pytest.mark.timeout(300)
def test_a_log_arrives_while_its_call_runs_however_earlier_workers_have_ended(calls):
    """The pipes of a new worker get the numbers of those that were closed."""
    for end in ("os._exit(1)", "os.close(1)", "leave_task()", "os.system('sleep 0.1 &')"):
        pid = calls.value()
        os.kill(pid, signal.SIGKILL)
        until(lambda pid=pid: not Path(f"/proc/{pid}").exists())
        for _ in range(2):  # each write is more than a pipe holds
            log = calls.log("os.write(1, b'a\\n' * 40_000), os.write(2, b'b\\n' * 40_000)")
            assert log.startswith("a\n")
        calls.job(end)


@pytest.mark.thorough
def test_native_code_finds_each_calls_variables_in_the_same_memory(calls):
    text = "ctypes.CDLL(None).getenv(b'JOBD_JOB_ID'), os.system('echo $JOBD_JOB_ID')"
    addresses = set()
    for _ in range(3):
        job_id = calls.job(text)["id"]
        assert log_of(calls.node, job_id) == f"{job_id}\n"
        addresses.add(calls.node.call("GET", f"/jobs/{job_id}/output")[0])
        calls.value("os.environ.pop('JOBD_JOB_ID')")
    assert len(addresses) == 1


@pytest.mark.thorough
def test_a_variable_that_native_code_removes_is_back_for_the_next_call(calls):
    pid = calls.value("os.unsetenv('JOBD_URL') or os.getpid()")
    assert calls.value("os.system('printenv JOBD_URL') or os.getpid()") == pid


@pytest.mark.thorough
def test_a_call_that_replaces_os_environ_doesnt_mislead_the_next(calls):
    pid = calls.value("setattr(os, 'environ', os.environ.copy()) or os.getpid()")
    assert calls.value("-os.getpid()") == -pid


def test_calls_with_another_submitter_variable_or_secret_revision_get_another_worker(calls, client):
    secret, pids = {"KEY": {"secret": "reused"}}, []
    calls.keys["environment"] = secret
    for value in ("first-value", "second-value", "second-value"):
        client.secrets.put("reused", value.encode())
        pids.append(calls.value())
        assert calls.value("os.environ.pop('KEY')[:3], os.getpid()") == [value[:3], pids[-1]]
    assert calls.log("print(os.environ['KEY'])") == "***\n"
    pids += calls.value(environment=secret | {"A": "1"}), calls.value(setup="os:getpid")
    calls.node = copy.copy(calls.node)
    made = calls.node.call("POST", "/tokens", {"name": "other", "scopes": ["admin"]})
    calls.node.token = made["token"]
    assert len({*pids, calls.value()}) == 6


def test_threads_cost_no_worker_and_stay_out_of_other_logs(calls):
    pid = calls.value()
    for write in ("print", "in_thread", "raw"):
        assert "is dropped" in calls.log(f"leave(threading.Thread(target=on_cue, args=[{write}]))")
    assert calls.log("leave(threading.Thread(target=GO.wait, name='tqdm_monitor'))") == ""
    assert calls.log("GO.set()") == ""  # not earlier: a write that is under way can't be dropped
    for n in range(2):
        assert calls.log(f"POOL.submit(print, {n}).result(), time.sleep(0.05)") == f"{n}\n"
    assert calls.value() == pid


def test_native_output_between_calls_ends_the_worker_but_that_of_an_import_does_not(calls):
    beating, pid = calls.value(environment={"BEAT": "1"}), calls.value()
    calls.job("leave(threading.Thread(target=chatter, args=[natively]))")
    until(lambda: not Path(f"/proc/{pid}").exists(), 20)
    assert calls.log("time.sleep(0.05)") == ""
    assert calls.value(environment={"BEAT": "1"}) == beating


def test_native_output_during_a_later_call_has_no_secret_and_no_valid_token(calls, client):
    client.secrets.put("native", b"a-long-value")
    calls.keys["environment"] = {"KEY": {"secret": "native"}}
    calls.value("leave(LATE)")
    reader = copy.copy(calls.node)
    secret, reader.token = calls.log("GO.set(), LATE.join()").split()
    assert secret == "***"
    with pytest.raises(Refused, match="401"):
        reader.call("GET", "/jobs")


@pytest.mark.parametrize(
    "thread",
    [
        "Thread(target=lambda: chatter(lambda text: os.write(1, text.encode())))",
        "Timer(60, lambda: os.write(1, b'late'))",
    ],
)
def test_the_own_code_of_a_call_never_runs_during_a_later_call(calls, thread):
    pid, log = calls.value(), calls.log(f"leave(threading.{thread})")
    assert calls.log("time.sleep(0.05)") == ""
    assert calls.value() != pid
    assert "start them in `setup`" in log


@pytest.mark.thorough
def test_the_idle_threads_of_openmp_sleep_unless_the_job_says_otherwise(calls):
    policy = "os.environ.get('OMP_WAIT_POLICY')"
    assert calls.value(policy) == "PASSIVE"
    assert calls.value(policy, environment={"OMP_WAIT_POLICY": "ACTIVE"}) == "ACTIVE"


@pytest.mark.thorough
def test_the_helper_processes_of_python_and_of_libraries_cost_no_worker(calls, tmp_path):
    pid = calls.value()
    assert calls.log("KEPT.append(FORKSERVER.RLock())") == ""  # as tqdm does
    for _ in range(2):
        assert calls.value("job_id_in_pool() == os.environ['JOBD_JOB_ID']")
    helper = tmp_path / "site-packages/compile_worker"
    helper.parent.mkdir()
    helper.write_text("read line")
    assert calls.log(f"KEPT.append(subprocess.Popen(['sh', '{helper}'], stdin=-1))") == ""
    assert calls.value() == pid
    assert "left processes running" in calls.log("KEPT.append(FORKSERVER.Pool(1))")
    assert calls.value() != pid


def test_a_worker_is_replaced_after_leftovers_crashes_and_timeouts(calls):
    pids, note = [calls.value()], "JobD: the worker exits, because the call"
    slow_print = "bool(POOL.submit(lambda: time.sleep(0.4) or print(1)))"
    for text, keys, reason, lines in [
        (slow_print, {}, "exit", ["1", f"{note} left threads running"]),
        ("os.system('(sleep 0.2; echo 1) &')", {}, "exit", ["1", f"{note} left processes running"]),
        ("leave_task()", {}, "exit", [f"{note} left asyncio tasks running"]),
        ("os.kill(os.getpid(), 9)", {}, "signal", []),
        ("time.sleep(60)", {"timeout": "100ms"}, "timeout", []),
    ]:
        job = calls.job(text, **keys)
        log = sorted(log_of(calls.node, job["id"]).splitlines())
        assert (job["reason"], [line.partition(" (")[0] for line in log]) == (reason, lines)
        pids.append(calls.value())
    assert len(set(pids)) == len(pids)


def test_a_call_that_a_dying_worker_never_read_goes_to_another(calls):
    pid, folder = calls.value("os.getpid(), os.getcwd()")
    os.kill(pid, signal.SIGSTOP)
    until(lambda: ") T" in Path(f"/proc/{pid}/stat").read_text())
    job_id = calls.submit("1")
    until(lambda: list(calls.node.data.glob(f"python/spool/{job_id}*/input.json")))
    os.kill(pid, signal.SIGKILL)
    assert calls.node.ended(job_id)["state"] == "succeeded"
    until(lambda: not Path(folder).exists())


def test_a_memory_limit_applies_to_the_worker(calls):
    need("cgroup", Cgroups().mode != "none", "no cgroup is writable here")
    calls.keys["resources"] = {"memory": "100Mi"}
    assert calls.value() == calls.value()
    assert calls.job("len(b'x' * 2**28)")["reason"] == "oom"


def test_kept_clients_use_the_token_of_the_current_call(node):
    code = """
        import functools, os
        from jobd.client import AsyncClient, Client
        client, awaited = Client(), functools.cache(AsyncClient)
        async def run():
            client.get_job(own := os.environ["JOBD_JOB_ID"])
            await awaited().get_job(own)
            print(os.getpid(), own in client.token)
    """
    jobs = [node.ended(submit_code(node, code, reuse=True)) for _ in range(3)]
    (log,) = {log_of(node, job["id"]) for job in jobs}
    assert log.endswith(" True\n")


@pytest.mark.thorough
@pytest.mark.parametrize("reuse", [False, True])
def test_a_project_is_unpacked_and_set_up_once_for_each_process(client, tmp_path, reuse):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/__init__.py").write_text("SEEN = []\ndef start(): SEEN.append('setup')")
    for name in "ab":
        code = f"import shop\nshop.SEEN.append('{name}')\ndef run(): return shop.SEEN"
        (tmp_path / f"shop/{name}.py").write_text(code)
    spec = {"name": "a", "type": "python", "function": "run", "reuse": reuse, "setup": "shop:start"}
    spec["environment"] = {"JOBD_PROJECT": "=="}
    spec["files"] = [{"source": str(tmp_path / "shop"), "target": "shop"}]

    def seen(name):
        return client.output(client.submit(spec | {"module": f"shop/{name}.py"}, wait=True))

    assert seen("a") == seen("a") == ["setup", "a"]
    assert seen("b") == (["setup", "a", "b"] if reuse else ["setup", "b"])
    (tmp_path / "shop/new.py").touch()
    assert seen("b") == ["setup", "b"]
    for _ in range(2):
        job = client.submit(spec | {"module": "shop/a.py", "setup": "shop:typo"}, wait=True)
        assert "no attribute 'typo'" in job.detail


def test_durable_functions_their_children_and_maps_run_in_workers(client):
    parent = workflows.pids_of_children.options(client=client)
    first, second = (parent.submit().result(60) for _ in range(2))
    assert len({*first, *second}) == 1
    assert first[0] in workflows.pid_of_worker.options(client=client).map(range(3))


@pytest.mark.parametrize("reuse", [False, True])
def test_a_change_to_a_sent_file_fails_and_no_later_call_sees_it(calls, node, reuse):
    calls.keys |= {"reuse": reuse, "retry": {"max_attempts": 3}}
    calls.keys["files"] = [upload(node, dict.fromkeys(["data/a", "data/b", "data/c"], b"old"))]

    def failure(text, **keys):
        job = calls.job(text, **keys)
        assert (job["reason"], job["attempt"]) == ("discarded_changes", 1), job
        assert "ignore: [discarded_changes]" in job["detail"]
        assert calls.value("open('data/a').read() + open('data/b').read()") == "oldold"
        return job

    append = "open('data/a', 'a').write('new')"
    changed = failure(f"{append}, os.chdir('/')")
    assert "copy of 'data/a';" in changed["detail"]
    assert kept_files(node, changed["id"], "path=data/a") == {"data/a": b"oldnew"}
    assert "copy of 'data/b';" in failure("os.system('sed -i s/o/O/ data/b')")["detail"]
    failure(append, artifacts=["data/b"])
    assert calls.job(f"{append} / 0", retry={"max_attempts": 1})["reason"] == "exit"
    assert calls.value("os.system('touch data/a; sed -i s/x/y/ data/b'), os.listdir()")[1] == [
        "data"
    ]
    assert calls.value(append, artifacts=["data"]) == 3
    assert calls.value(append, ignore=["discarded_changes"]) == 3
    assert "copy of 'data/a', 'data/b'" in calls.log("os.rename('data', '.moved')")
    assert calls.value("open('data/a').read()") == "old"


@pytest.mark.thorough
@pytest.mark.parametrize("mode", ["delete", "wal"])
def test_a_call_may_read_a_sent_database_but_not_write_to_it(calls, node, tmp_path, mode):
    with closing(sqlite3.connect(tmp_path / "shop.db")) as database:
        database.executescript(f"pragma journal_mode={mode}; create table t (a)")
    calls.keys["files"] = [upload(node, {"shop.db": (tmp_path / "shop.db").read_bytes()})]
    connect = "__import__('sqlite3').connect('shop.db', isolation_level=None)"
    execute = f"(KEPT or KEPT.append({connect}) or KEPT)[0].execute"
    count = f"{execute}('select count(*) from t').fetchone()[0], os.getpid()"
    insert = f"{execute}('insert into t values (1)') and 0"
    rows, pid = calls.value(count)
    assert calls.value(count) == [rows, pid]
    assert calls.job(insert)["reason"] == "discarded_changes"
    assert calls.value(count)[0] == rows == 0


@pytest.mark.parametrize("isolated", [False, True])
def test_the_files_that_a_call_leaves_in_its_worker_outlive_the_worker(calls, node, isolated):
    if isolated:
        need_isolation()
    calls.keys |= {"files": [upload(node, {"out/sent": b"old"})], "isolated": isolated}
    first = calls.job("os.system('mkdir out/new; echo 1 >out/new/1.pdf; echo 2 >_state')")
    second = calls.job("os.system('cat out/new/1.pdf _state >out/new/2.pdf')")
    idle = calls.job("0")
    crash = calls.job("os.system('echo 3 >out/3.pdf'), os.abort()")
    assert kept_files(node, first["id"]) == {"out/new/1.pdf": b"1\n", "_state": b"2\n"}
    assert kept_files(node, second["id"]) == {"out/new/2.pdf": b"1\n2\n"}
    assert kept_files(node, crash["id"], "path=out/3.pdf") == {"out/3.pdf": b"3\n"}
    assert not node.call("GET", f"/jobs/{idle['id']}/folders")["items"]


@pytest.mark.parametrize("reuse", [False, True])
def test_a_call_keeps_the_files_that_it_writes_in_its_own_package(calls, node, reuse):
    calls.keys |= {"module": "shop/tasks.py", "reuse": reuse}
    if reuse:
        calls.keys["files"] = [upload(node, {"shop/sent": b"old"})]
    idle = calls.job("0")
    job = calls.job("open('shop/new', 'w').write('new')")
    assert kept_files(node, job["id"]) == {"shop/new": b"new"}
    assert not node.call("GET", f"/jobs/{idle['id']}/folders")["items"]


@pytest.mark.thorough
def test_a_file_that_calls_append_to_outlives_the_folder_of_its_first_call(calls, node):
    append = "open('_log', 'a').write('a')"
    first = calls.job(append)["id"]
    node.call("DELETE", f"/jobs/{first}")
    until(lambda: not work_directories(node, first))
    assert kept_files(node, calls.job(append)["id"]) == {"_log": b"aa"}


@pytest.mark.thorough
def test_a_map_that_changes_a_sent_file_fails(client, tmp_path):
    (notes := tmp_path / "notes").touch()
    files = [{"source": str(notes), "target": "notes"}]
    with pytest.raises(jobd.JobFailed, match="copy of 'notes'"):
        list(workflows.append.options(client=client, files=files).map("abc"))


def test_a_worker_does_not_outlive_the_variables_of_its_node(tmp_path):
    with running(tmp_path / "data", environment={"TZ": "UTC"}) as node:
        calls = _Calls(node, "restart")
        # Otherwise the new port alone would replace the worker.
        calls.keys["environment"] |= {"JOBD_URL": node.url, "JOBD_TOKEN": "none"}
        assert calls.value("os.environ['TZ']") == "UTC"
        node.kill()
        node.environment["TZ"] = "JST-9"
        node.start()
        assert calls.value("time.tzname[0]") == "JST"


def test_commands_and_calls_get_the_variables_that_their_node_names(tmp_path):
    setting = "JOBD_CFG_EXECUTION__INHERIT_ENV"
    machine = {"HF_HOME": "/models", "HF_TOKEN": "t", setting: "HF_HOME,LD_LIBRARY_PATH=/cuda,A=1"}
    with running(tmp_path / "data", environment=machine) as node:
        line = 'test "$HF_HOME $LD_LIBRARY_PATH $A $HF_TOKEN" = "/models /cuda 2 "'
        assert node.ended(node.submit(shell=line, environment={"A": "2"}))["state"] == "succeeded"
        calls = _Calls(node, "variables")
        calls.keys["environment"] |= {"JOBD_URL": node.url, "JOBD_TOKEN": "none"}
        # The dynamic loader reads only the environment with which a process starts.
        assert "LD_LIBRARY_PATH=/cuda" in calls.value("open('/proc/self/environ').read()")
        node.kill()
        node.environment[setting] = "A=1"
        node.start()
        assert calls.value("'HF_HOME' in os.environ") is False

"""Functions with `reuse` on a real node, whose worker holds a GPU between calls."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from actors.backends.machine.proc import name_of
from actors.runners.job_supervisor.process_tree import descendants_of
from tests.integration.gpu.worker_node import card, is_gone, output, with_gpu
from tests.integration.isolation.conftest import new_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.python.jobs import submit_code
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import GIB, RTX_4090, Machine

# The process stays for a while after it was asked to exit, as one with a large model does.
_CODE = """
import atexit, os, time
atexit.register(time.sleep, 1)
def run(old=0, until=""):
    while until and not os.path.exists(until): time.sleep(0.01)
    return {"pid": os.getpid(), "old_is_gone": not os.path.exists(f"/proc/{old}")}
"""
_APP = """
import os, jobd
app = jobd.App("shop", resources={"gpu": 1}, reuse=True)
@app.job
def embed(): return os.getpid()
import shop.more
"""
_MORE = "import os\nfrom shop.tasks import app\n@app.job\ndef rank(): return os.getpid()\n"

# An isolated process doesn't know the pid that the driver reports, so it takes a unique name.
# This one has to be killed, because it never exits.
_ISOLATED = """
import atexit, os, pathlib, time
atexit.register(time.sleep, 90)
pathlib.Path("/proc/self/comm").write_text(name := os.urandom(6).hex())
def run(): return [name, os.environ["CUDA_VISIBLE_DEVICES"]]
"""


@pytest.fixture
def node(tmp_path: Path, machine: Machine) -> Iterator[NodeProcess]:
    yield from with_gpu(NodeProcess(tmp_path / "node"), machine)


@pytest.fixture
def isolating(tmp_path: Path, machine: Machine) -> Iterator[NodeProcess]:
    yield from with_gpu(new_node(tmp_path), machine)


def submit(node, code=_CODE, **arguments):
    return submit_code(node, code, input=arguments, reuse=True, resources={"gpu": 1})


def call(node, code=_CODE, **arguments):
    return output(node, submit(node, code, **arguments))


def use(machine, pid, gib=20):
    used = {"used": gib * GIB, "busy": 99, "graphics": f"{pid} {gib * GIB}", "load": f"{pid} 99"}
    machine.set(RTX_4090 | used)


def test_calls_share_a_worker_until_another_tenant_needs_the_gpu(node, machine, tmp_path):
    pid = call(node)["pid"]
    assert {output(node, each)["pid"] for each in [submit(node) for _ in range(5)]} == {pid}
    jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, tmp_path)
    assert b"(idle worker) 23.2 GiB" in jobctl("gpu", "list", code=0).out

    changed = call(node, f"{_CODE}# with the same settings", old=pid)
    assert changed["old_is_gone"]
    job = node.submit(shell=f"test ! -e /proc/{changed['pid']}", resources={"gpu": 1})
    assert node.ended(job)["state"] == "succeeded"

    pid = call(node)["pid"]
    node.call("POST", f"/nodes/{card(node)['node']}/gpus/pause", {})
    until(lambda: is_gone(pid))


@pytest.mark.thorough
def test_a_worker_is_no_game_before_or_after_a_crash_of_its_node(node, machine, tmp_path):
    pid = call(node)["pid"]
    use(machine, pid)
    until(lambda: (card(node)["jobs"][0]["use"] or {}).get("used_bytes") == 20 * GIB)
    running = submit(node, until=str(tmp_path / "go"))
    until(lambda: node.call("GET", f"/jobs/{running}")["state"] == "running")
    until(lambda: (card(node)["jobs"][0]["use"] or {}).get("used_bytes") == 20 * GIB)
    node.kill()
    node.start()
    until(lambda: [each for each in node.call("GET", "/gpus")["items"] if each["used_bytes"]])
    (tmp_path / "go").touch()
    assert output(node, running)["pid"] == pid
    assert (card(node)["state"], card(node)["foreign"]) == ("ok", [])
    assert not node.call("GET", "/events?types=jobd:gpu:*")["items"]
    pid = call(node)["pid"]
    node.kill()
    until(lambda: is_gone(pid))


@pytest.mark.thorough
def test_an_apps_functions_share_a_worker_until_the_next_deploy(node, tmp_path):
    (package := tmp_path / "shop").mkdir()
    for name, code in {"__init__": "", "tasks": _APP, "more": _MORE}.items():
        (package / f"{name}.py").write_text(code)
    jobctl = Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, tmp_path)
    assert "reuse=True" not in jobctl("app", "deploy", "shop.tasks:app", code=0).err
    deployed = (node.submit(type="python", deployed=f"shop/{each}") for each in ("embed", "rank"))
    (pid,) = {output(node, each) for each in deployed}
    (package / "more.py").write_text(f"{_MORE}# the next version\n")
    jobctl("app", "deploy", "shop.tasks:app", code=0)
    until(lambda: is_gone(pid))


@pytest.mark.thorough
def test_a_call_can_be_cancelled_while_the_worker_that_it_replaces_exits(node):
    pid = call(node, _CODE.replace("sleep, 1", "sleep, 4"))["pid"]
    waiting = submit(node)
    until(lambda: node.job(waiting)["state"] == "running")
    node.call("POST", f"/jobs/{waiting}/cancel", {})
    assert node.ended(waiting)["state"] == "cancelled"
    assert call(node, old=pid)["old_is_gone"]


def test_a_worker_outlives_an_exception_unless_that_may_have_damaged_it(node):
    code = "import os\ndef run(line=''):\n    exec(line)\n    return os.getpid()"
    pid = call(node, code)
    for line, is_kept in ("int('a')", True), ("raise RuntimeError('CUDA error: assert')", False):
        assert node.ended(submit(node, code, line=line))["state"] == "failed"
        assert (call(node, code) == pid) is is_kept


@pytest.mark.thorough
def test_an_idempotent_call_repeats_after_a_sigterm_to_all_processes(node, tmp_path):
    keys = {"reuse": True, "resources": {"gpu": 1}, "idempotent": True}
    code = (
        "import os, time\ndef run(mark):\n"
        "    if not os.path.exists(mark): os.mkdir(mark); time.sleep(90)"
    )
    job = submit_code(node, code, input={"mark": str(tmp_path / "began")}, **keys)
    until((tmp_path / "began").exists)
    supervisor = node.supervisor_pid(node.data / "python")
    for pid in (supervisor, *descendants_of(supervisor)):
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
    node.stop()
    node.start()
    ended = node.ended(job)
    assert (ended["state"], ended["attempt"]) == ("succeeded", 2)


def isolated_worker(node):
    """Make an isolated call, and return the pid of its worker outside the sandbox."""
    job = submit_code(node, _ISOLATED, reuse=True, isolated=True, resources={"gpu": 1})
    name, gpus = output(node, job)
    assert gpus == "0"
    pids = (int(each.name) for each in Path("/proc").glob("[0-9]*"))
    (pid,) = (each for each in pids if name_of(each) == name)
    return pid


def test_an_isolated_worker_keeps_its_gpu_and_gives_way_like_any_other(isolating, machine):
    node = isolating
    pid = isolated_worker(node)
    use(machine, pid)
    until(lambda: (card(node)["jobs"][0]["use"] or {}).get("used_bytes") == 20 * GIB)
    assert isolated_worker(node) == pid
    assert (card(node)["state"], card(node)["foreign"]) == ("ok", [])
    machine.set(RTX_4090)
    job = node.submit(shell=f"test ! -e /proc/{pid}", resources={"gpu": 1})
    assert node.ended(job)["state"] == "succeeded"

    pid = isolated_worker(node)
    node.kill()
    until(lambda: is_gone(pid))
    node.start()
    pid = isolated_worker(node)
    assert not node.call("GET", "/events?types=jobd:gpu:*")["items"]
    node.call("POST", f"/nodes/{card(node)['node']}/gpus/pause", {})
    until(lambda: is_gone(pid))

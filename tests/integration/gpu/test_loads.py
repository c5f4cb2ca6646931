"""Count how often a deployed app loads its model, on a real node."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from actors.limits import GPU_WORKER_WARM_UP_S
from tests.integration.gpu.worker_node import card, is_gone, output, with_gpu
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import Machine

_APP = """
import functools, os, time, jobd
app = jobd.App("shop", deployed=True, {app})

@functools.cache
def model():
    with open({loads!r}, "a") as file:
        print(os.getpid(), file=file)
    time.sleep({load_s})

@app.job(reuse=True, {keys})
def embed(text: str = "") -> int:
    model()
    return os.getpid()

@app.job
def plain(): return embed.submit("a").result()

@app.job
def mapped(): return list(embed.map("abc"))

@app.job(durable=True)
def durable(): return embed.submit("a").result()

@app.job(durable=True)
def nested(): return [each.submit().result() for each in (plain, mapped, durable)]
"""
_WHOLE_GPU = "resources={'gpu': 1}"
_SHARE = "resources={'gpu': {'memory': '2GiB'}}"


class Shop:
    def __init__(self, node: NodeProcess, folder: Path) -> None:
        self.node, self.folder = node, folder
        self.variables = os.environ | {"JOBD_DATA": str(node.data)}
        self.jobctl = Jobctl(self.variables, folder)
        self._loads = folder.with_name("loads")
        folder.mkdir()

    def deploy(self, keys=_WHOLE_GPU, *, module="tasks", app="", load_s=0, more=""):
        code = _APP.format(app=app, keys=keys, loads=str(self._loads), load_s=load_s)
        self.write(f"{module.replace('.', '/')}.py", code + more)
        return self.jobctl("app", "deploy", f"{module}:app", code=0).err

    def write(self, name, text):
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def submit(self, function="embed"):
        return self.node.submit(type="python", deployed=f"shop/{function}")

    def call(self, function="embed"):
        job = self.submit(function)
        output(self.node, job)
        return job

    def log_of_call(self, function="embed"):
        self.node.ended(job := self.submit(function))
        printed = self.jobctl("job", "logs", job, code=0)
        return printed.out.decode() + printed.err

    def starts(self, function):
        functions = self.node.call("GET", "/apps/shop/status")["functions"]
        (status,) = (item for item in functions if item["name"] == function)
        return status["worker_starts"], status["worker_reason"]

    @property
    def loads(self):
        return len(self._loads.read_text().split())


@pytest.fixture
def shop(tmp_path: Path, machine: Machine) -> Iterator[Shop]:
    unstarted = NodeProcess(tmp_path / "node")
    unstarted.environment["JOBD_CFG_NODE__SLOTS"] = "8"
    for node in with_gpu(unstarted, machine):
        yield Shop(node, tmp_path / "code")


_PACKAGE = {"store/__init__.py": "", "store/words.py": "", "store/cases.json": "[]"}
_PROJECT = {"pyproject.toml": "[project]\nname = 'store'\nversion = '1'\n", "words.py": ""}


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("files", "settings"),
    [
        ({}, {}),
        (
            {"words.py": "", "a.txt": "a"},
            {"more": "import words", "app": "files=['a.txt', 'words.py']"},
        ),
        (_PACKAGE, {"module": "store.tasks", "more": "import store.words"}),
        (_PROJECT, {"app": "project=True, files=['words.py']"}),
    ],
    ids=["module", "files", "package", "project"],
)
def test_all_ways_to_call_a_function_share_its_worker(shop, files, settings):
    for name, text in files.items():
        shop.write(name, text)
    shop.deploy(**settings)
    for function in ("embed", "durable", "embed", "mapped", "plain", "nested"):
        shop.call(function)
    site = f"from {settings.get('module', 'tasks')} import embed; list(embed.map('ab'))"
    subprocess.run([sys.executable, "-c", site], cwd=shop.folder, env=shop.variables, check=True)
    shop.call()
    assert shop.loads == 1
    assert shop.starts("embed") == (1, None)


@pytest.mark.thorough
def test_each_reload_is_explained_and_counted(shop):
    more = (
        f"@app.job(reuse=True, {_WHOLE_GPU}, environment={{'A': '1'}}, idle='1s')\n"
        "def rank(): return os.getpid()"
    )
    said = shop.deploy(more=more)
    assert "embed and rank can't share a GPU worker" in said
    assert "these settings: environment." in said
    node = shop.node
    assert "new worker" not in shop.log_of_call()

    rank = shop.call("rank")
    until(lambda: is_gone(output(node, rank)))
    assert "it had no call for 1s; set `idle`" in shop.log_of_call("rank")
    assert f"job {rank} needed its GPU, and differs in these settings: env" in shop.log_of_call()
    assert "new worker" not in shop.log_of_call()

    pid = output(node, shop.call())
    node.call("POST", f"/nodes/{card(node)['node']}/gpus/pause", {})
    until(lambda: is_gone(pid))
    waiting = shop.submit()
    assert b"paused until" in shop.jobctl("app", "get", "shop", code=0).out
    shop.jobctl("gpu", "resume", code=0)
    output(node, waiting)
    assert "because GPU 0 was yielding: paused" in str(node.logs(waiting))

    shop.deploy(more="# the next version")
    assert "version 2 of its app was deployed" in shop.log_of_call()
    until(lambda: shop.starts("embed")[0] == 4)
    node.kill()
    node.start()
    assert "its node was stopped or restarted" in shop.log_of_call()
    until(lambda: shop.starts("embed")[0] == shop.loads == 5)
    shown = shop.jobctl("app", "get", "shop", code=0).out.decode()
    assert re.search(r"embed +5 +the last worker ended, because its node was stopped", shown)

    node.call("DELETE", "/apps/shop")
    shop.deploy()
    assert shop.starts("embed") == (0, None)


@pytest.mark.thorough
def test_a_rollback_is_not_explained_by_the_earlier_end_of_its_code(shop):
    for more in ("", "# the next version"):
        shop.deploy(module="store.tasks", app="files=['store']", more=more)
        pid = output(shop.node, shop.call())
    shop.jobctl("app", "rollback", "shop", code=0)
    until(lambda: is_gone(pid))
    assert "version 3 of its app was deployed" in shop.log_of_call()


_LOADERS = """
@app.job(reuse=True, resources={'gpu': 1})
def download(): os.mkdir("models")
@app.job(reuse=True, resources={'gpu': 1})
def read(): os.listdir("models")
@app.job(reuse=True, resources={'gpu': 1})
def spawn(): os.spawnlp(os.P_NOWAIT, "sleep", "sleep", "0.5")
"""


@pytest.mark.thorough
def test_a_load_that_does_not_outlast_its_call_gets_a_remedy(shop):
    shop.deploy(f"{_WHOLE_GPU}, timeout='1s'", load_s=60, more=_LOADERS)
    assert "choose a `timeout`" in shop.node.ended(shop.submit())["detail"]
    log = shop.log_of_call("download")
    assert "timed out; a function's first call in a worker also" in log
    assert "won't find models; to keep files between calls" in log
    assert "the worker removed models after an earlier call" in shop.log_of_call("read")
    shop.call("spawn")
    assert "because a call left processes running" in shop.log_of_call("download")
    in_used_worker = shop.node.ended(shop.submit())
    assert "choose a `timeout`" in in_used_worker["detail"]


@pytest.mark.thorough
def test_a_backlog_of_short_calls_does_not_fill_the_gpu_with_workers(shop):
    shop.deploy(_SHARE, load_s=3)
    calls = [shop.submit() for _ in range(12)]
    shop.node.call("POST", f"/jobs/{calls.pop(2)}/cancel", {})
    for call in calls:
        output(shop.node, call)
    assert shop.loads <= 2


@pytest.mark.thorough
def test_a_call_does_not_wait_for_the_first_call_that_awaits_it(shop):
    shop.deploy(_SHARE, more=f"@app.job(reuse=True, {_SHARE})\ndef outer(): return plain()")
    began = time.monotonic()
    shop.call("outer")
    assert time.monotonic() - began < GPU_WORKER_WARM_UP_S


@pytest.mark.thorough
def test_a_worker_with_a_long_idle_time_keeps_its_job_supervisor(tmp_path, machine):
    unstarted = NodeProcess(tmp_path / "node")
    unstarted.lower(SUPERVISOR_IDLE_S=1)
    with contextmanager(with_gpu)(unstarted, machine) as node:
        shop = Shop(node, tmp_path / "code")
        shop.deploy(f"{_WHOLE_GPU}, idle='1h'")
        shop.call()
        time.sleep(3)
        shop.call()
        assert shop.loads == 1


_STEPPED_CLOCK = """
import os, time
real_ns = time.time_ns
time.time_ns = lambda: real_ns() + os.path.getsize({file!r}) * 10**9
time.time = lambda: time.time_ns() / 10**9
"""


@pytest.mark.thorough
def test_a_worker_outlasts_the_steps_of_a_clock(tmp_path, machine):
    (gained := tmp_path / "gained").touch()
    unstarted = NodeProcess(tmp_path / "node").patch(_STEPPED_CLOCK.format(file=str(gained)))
    with contextmanager(with_gpu)(unstarted, machine) as node:
        shop = Shop(node, tmp_path / "code")
        shop.deploy()
        for gained_s in (0, 3, 6, 9):
            os.truncate(gained, gained_s)
            shop.call()
        assert shop.loads == 1

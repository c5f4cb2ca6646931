"""`jobd-client` with old and new Pythons, in a program that uses gevent and in one with actors."""

import os
import subprocess

import pytest

from actors.folders.uv_program import find_uv
from jobd.release.build import CHECKOUT
from jobd.release.client_wheel import build_client_wheel
from tests.environments.install.mirror import conda_python
from tests.integration.node_process import running

pytestmark = pytest.mark.timeout(600)

_TASKS = "import time, jobd\n@jobd.job\ndef nap(s): time.sleep(s); return s"
_WARM = """
from gevent import monkey; monkey.patch_all()
import asyncio, jobd
@jobd.server(dependencies=["gevent"])
class Warm:
    def echo(self, value): return asyncio.run(asyncio.sleep(0, value))
"""
_SITE = """
from gevent import monkey; monkey.patch_all()
import gevent, tasks
waiting = gevent.spawn(tasks.nap.submit(2).result)
turns = 0
while not waiting.ready():
    gevent.sleep(0.01)
    turns += 1
assert waiting.get() == 2 and turns > 30, turns

import asyncio, actors, warm
from jobd.client import Client, Consumer, Producer
@actors.remote
class Echo:
    def echo(self, value): return value
with Client() as client:
    assert warm.Warm.deploy().echo(1) == 1
    client.connect_actors()
    echo = Echo.options(name="echo").remote()
    assert client.get_actor("echo").echo.remote(2).get() == 2
    assert Echo.options(num_cpus=1).remote().echo.remote(2).get() == 2
    client.streams.create("t", partitions=1)
    with Producer(client, "t") as producer:
        producer.send(3)
    with Consumer(client, "t", "a", start_from="earliest") as a:
        with Consumer(client, "t", "b", start_from="earliest") as b:
            assert next(iter(a)).data == next(iter(b)).data == 3
            assert asyncio.run(asyncio.sleep(0.1, 4)) == 4
"""
_ACTORS = """
import asyncio, sys, actors

@actors.remote
class Counter:
    total = 0
    def add(self, amount):
        self.total += amount
        return self.total

@actors.remote
class Echo:
    async def echo(self, value): return await asyncio.sleep(0, value)

@actors.remote(dependencies=["six"])
class Far:
    def report(self, other):
        import six
        return sys.version_info[:2], other.add.remote(1).get()
    def add(self, amount): return -amount

@actors.remote(dependencies=["six"])
def through(far, other):
    import six
    return far.report.remote(other).get()

@actors.remote
def version(): return sys.version_info[:2]

counter, own = Counter.remote(), sys.version_info[:2]
assert Echo.remote().echo.remote(counter.add.remote(1)).get() == 1
assert version.remote().get() == own
far = Far.remote()
assert far.report.remote(counter).get() == (own, 2)
other = Far.options(python="3.14").remote()
assert other.report.remote(far).get() == ((3, 14), -1)
assert far.report.remote(other).get() == (own, -1)
assert through.remote(other, far).get() == ((3, 14), -1)
"""


class Site:
    """A folder with a virtual environment that has `jobd-client`."""

    def __init__(self, folder, version, *options):
        self.folder, self.environment = folder, folder / "venv"
        programs = conda_python(version) / "bin"
        path = f"{os.environ['PATH']}:{programs}"
        self.of_node = {"PATH": path, "UV_PYTHON_DOWNLOADS": "never"}
        create = [programs / "python3", "-m", "venv", "--without-pip", self.environment]
        subprocess.run(create, check=True)
        self.wheel = build_client_wheel(CHECKOUT, folder)
        self.install(*options, self.wheel)

    def install(self, *arguments):
        command = [find_uv(), "pip", "install", "--python", self.environment]
        subprocess.run([*command, "--only-binary", ":all:", *arguments], check=True)

    def run(self, node, program):
        (self.folder / "main.py").write_text(program)
        return subprocess.run(
            [self.environment / "bin/python", "main.py"],
            cwd=self.folder,
            env=os.environ | {"JOBD_DATA": str(node.data), "PYTHONPATH": ""},
            capture_output=True,
            text=True,
            timeout=180,
        )


def test_the_client_is_small_and_lets_other_greenlets_run(tmp_path):
    site = Site(tmp_path, "3.11", "--resolution", "lowest")
    (packages,) = site.environment.glob("lib/*/site-packages")
    assert len(list(packages.glob("*.dist-info"))) <= 12
    assert sum(each.stat().st_size for each in packages.rglob("*")) < 40e6
    site.install("gevent", "uvloop", f"{site.wheel}[servers]")
    (tmp_path / "tasks.py").write_text(_TASKS)
    (tmp_path / "warm.py").write_text(_WARM)
    with running(tmp_path / "data", environment=site.of_node) as node:
        done = site.run(node, _SITE)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(("version", "resolution"), [("3.11", "lowest"), ("3.15", "highest")])
def test_actors_and_functions_work_across_pythons(tmp_path, version, resolution):
    site = Site(tmp_path, version, "--resolution", resolution)
    with running(tmp_path / "data", "--slots=4", environment=site.of_node) as node:
        said = site.run(node, _ACTORS).stderr
        assert "WHEEL[servers]" in said, said
        assert [job["name"] for job in node.call("GET", "/jobs")["items"]] == ["version"]
        site.install(f"{site.wheel}[servers]")
        done = site.run(node, _ACTORS)
    assert done.returncode == 0 and "Traceback" not in done.stderr, done.stderr

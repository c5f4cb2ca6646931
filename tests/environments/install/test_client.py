"""`jobd-client` with its oldest Python and dependencies, in a program that uses gevent."""

import os
import subprocess

from actors.folders.uv_program import find_uv
from jobd.release.build import CHECKOUT
from jobd.release.client_wheel import build_client_wheel
from tests.environments.install.mirror import conda_python
from tests.integration.node_process import running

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
    client.streams.create("t", partitions=1)
    with Producer(client, "t") as producer:
        producer.send(3)
    with Consumer(client, "t", "a", start_from="earliest") as a:
        with Consumer(client, "t", "b", start_from="earliest") as b:
            assert next(iter(a)).data == next(iter(b)).data == 3
            assert asyncio.run(asyncio.sleep(0.1, 4)) == 4
"""


def test_the_client_is_small_and_lets_other_greenlets_run(tmp_path):
    environment = tmp_path / "venv"
    python = conda_python("3.11") / "bin/python3"
    subprocess.run([python, "-m", "venv", "--without-pip", environment], check=True)
    install = [find_uv(), "pip", "install", "--python", environment, "--only-binary", ":all:"]
    wheel = build_client_wheel(CHECKOUT, tmp_path)
    subprocess.run([*install, "--resolution", "lowest", wheel], check=True)
    (packages,) = environment.glob("lib/*/site-packages")
    assert len(list(packages.glob("*.dist-info"))) <= 12
    assert sum(each.stat().st_size for each in packages.rglob("*")) < 40e6
    subprocess.run([*install, "gevent", "uvloop", f"{wheel}[servers]"], check=True)
    (tmp_path / "tasks.py").write_text(_TASKS)
    (tmp_path / "warm.py").write_text(_WARM)
    with running(tmp_path / "data") as node:
        variables = os.environ | {"JOBD_DATA": str(node.data), "PYTHONPATH": ""}
        command = [environment / "bin/python", "-c", _SITE]
        subprocess.run(command, cwd=tmp_path, env=variables, check=True, timeout=120)

"""`jobd-client` with the lowest versions of its dependencies, in a program that uses gevent."""

import os
import subprocess
import sys

from actors.folders.uv_program import find_uv
from jobd.release.build import CHECKOUT
from jobd.release.client_wheel import build_client_wheel
from tests.integration.node_process import running

_TASKS = "import time, jobd\n@jobd.job\ndef nap(s): time.sleep(s); return s"
_SITE = """
from gevent import monkey; monkey.patch_all()
import gevent, tasks
waiting = gevent.spawn(tasks.nap.submit(2).result)
turns = 0
while not waiting.ready():
    gevent.sleep(0.01)
    turns += 1
assert waiting.get() == 2 and turns > 30, turns
"""


def test_the_client_is_small_and_lets_other_greenlets_run(tmp_path):
    environment = tmp_path / "venv"
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", environment], check=True)
    install = [find_uv(), "pip", "install", "--python", environment, "--only-binary", ":all:"]
    wheel = build_client_wheel(CHECKOUT, tmp_path)
    subprocess.run([*install, "--resolution", "lowest", wheel], check=True)
    (packages,) = environment.glob("lib/*/site-packages")
    assert len(list(packages.glob("*.dist-info"))) <= 12
    assert sum(each.stat().st_size for each in packages.rglob("*")) < 40e6
    subprocess.run([*install, "gevent"], check=True)
    (tmp_path / "tasks.py").write_text(_TASKS)
    with running(tmp_path / "data") as node:
        variables = os.environ | {"JOBD_DATA": str(node.data), "PYTHONPATH": ""}
        command = [environment / "bin/python", "-c", _SITE]
        subprocess.run(command, cwd=tmp_path, env=variables, check=True)

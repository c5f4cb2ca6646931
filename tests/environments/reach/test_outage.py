"""The home connection is down, and the PC still obeys its owner."""

from __future__ import annotations

import json
import os
import subprocess
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

import pytest

from tests.integration.node_process import until
from tests.integration.service.three_machines import set_up
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import GIB, RTX_4090, Machine

pytestmark = pytest.mark.timeout(400)

TRAIN = """
import os, pathlib, signal, sys, time
saved = pathlib.Path(os.environ["JOBD_CHECKPOINT"], "step")
if saved.exists():
    print("resumed")
    sys.exit()
signal.signal(signal.SIGTERM, lambda *_: saved.touch() or sys.exit(1))
pathlib.Path(sys.argv[1]).write_text(str(os.getpid()))
time.sleep(600)
"""
EVICTS = {
    "JOBD_CFG_EXECUTION__GPU__FOREIGN": "evict",
    "JOBD_CFG_EXECUTION__GPU__FOREIGN_AFTER": "1s",
}


@contextmanager
def outage(inside):
    link = (*inside["router"], "ip", "link", "set", "wan")
    subprocess.run([*link, "down"], check=True)
    try:
        yield
    finally:
        subprocess.run([*link, "up"], check=True)


def start(home, name, **more):
    """Start a training on the PC, and return the folder of its process."""
    file = home.pc.home / name
    spec = {"name": name, "type": "command", "cmd": "python", "args": ["-c", TRAIN, str(file)]}
    spec |= {"checkpoint": {"wait": "1h"}, **more}
    home.laptop.run("jobctl", "job", "create", "-f", "-", given=json.dumps(spec))
    return Path("/proc", until(lambda: file.exists() and file.read_text()))


def test_the_owner_gets_the_gpu_back_without_the_cloud_machine(inside, tmp_path):
    driver = Machine(tmp_path)
    driver.set(RTX_4090)
    with set_up(inside, tmp_path, **driver.environment, **EVICTS) as home, ExitStack() as cleanup:
        pc, laptop = home.pc, home.laptop
        on_pc, on_laptop = partial(Jobctl.on(pc), "--data", pc.data), Jobctl.on(laptop)
        training = start(home, "train", resources={"gpu": {"memory": "8GiB"}})
        queued = {"name": "queued", "type": "command", "cmd": "true", "placement": {"node": "x"}}
        laptop.run("jobctl", "job", "create", "-f", "-", given=json.dumps(queued))
        other = start(home, "other", placement={"node": "pc"})
        used = f"{training.name} {6 * GIB}"
        driver.set(RTX_4090 | {"used": 6 * GIB, "process": used})

        def restart(node):
            node.kill()
            node.wait()
            command = node.args[node.args.index("--clear-groups") + 1 :]
            log = cleanup.enter_context((pc.home / "node.log").open("a"))
            node = cleanup.enter_context(pc.start(*command, stderr=log))
            cleanup.callback(node.kill)
            until(lambda: "RTX 4090" in on_pc("gpu", "list").both, 60)
            return node

        with outage(inside):
            until(lambda: "cut off" in on_pc("gpu", "resume").both)
            game = {"used": 15 * GIB, "process": [used, f"{os.getpid()} {9 * GIB}"], "busy": 90}
            driver.set(RTX_4090 | game | {"loads": "yes", "load": f"{os.getpid()} 60"})
            until(lambda: not training.exists())
            driver.set(RTX_4090)
            assert "cut off" in on_pc("gpu", "pause").both
            until(lambda: "still stopping" not in on_pc("gpu", "pause").both)
            assert on_pc("job", "list").both.count("its attempt has ended") == 1
            assert on_pc("job", "list", "-o", "json").both.count("ended_locally") == 1

            node = restart(home.nodes["pc"])
            assert "paused" in on_pc("gpu", "list").both
            assert other.exists()
            cancel = ("jobctl", "--data", pc.data, "job", "cancel", "queued", "other")
            with pc.start(*cancel, stderr=subprocess.PIPE) as waiting:
                try:
                    assert any("is stopping on this node" in line for line in waiting.stderr)
                finally:
                    waiting.kill()
            until(lambda: not other.exists())
            restart(node)

        def state(name):
            return json.loads(laptop.run("jobctl", "job", "get", name, "-o", "json"))["state"]

        until(lambda: (state("other"), state("train")) == ("cancelled", "pending"), 90)
        assert "paused" in on_laptop("gpu", "list").both
        laptop.run("jobctl", "gpu", "resume")
        until(lambda: state("train") == "succeeded", 60)
        assert "resumed" in on_laptop("job", "logs", "train").both

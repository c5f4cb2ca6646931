"""The cloud machine is destroyed during a training, and restored under its name at a new address.

After the set-up, no command runs on the PC.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack

import pytest

from tests.integration.node_process import until
from tests.integration.service.machine import Machine
from tests.integration.service.three_machines import CLOUD, networks
from tests.support.jobctl import Jobctl
from tests.support.parts import need

pytestmark = pytest.mark.timeout(400)

NAME, NEW_ADDRESS = "cloud.test", "198.51.100.9"
# It saves only when it is stopped, and fails if another attempt has its checkpoint.
TRAIN = """
import fcntl, os, pathlib, signal, sys, time
folder = pathlib.Path(os.environ["JOBD_CHECKPOINT"])
fcntl.flock(os.open(folder, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
saved = folder / "epoch"
epoch = int(saved.read_text()) if saved.exists() else 0
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("epoch", epoch, "of", open("data/sample").read(), flush=True)
signal.sigwait([signal.SIGTERM])
time.sleep(float(sys.argv[1]))
saved.write_text(str(epoch + 1))
sys.exit(1)
"""


class Owner:
    """The three machines, which find the cloud machine by its name."""

    def __init__(self, stack, folder):
        self._stack, self._folder = stack, folder
        self._inside = stack.enter_context(networks(at_home=True))
        self._point_name_to(CLOUD)
        self.cloud, self.pc, self.laptop = map(self._machine, ("cloud", "pc", "laptop"))
        installed = self.cloud.run("jobd", "install", "--public", NAME)
        self._voter = stack.enter_context(ExitStack())
        self._voter.enter_context(self.cloud.running(installed))
        invite = ("jobctl", "--data", self.cloud.data, "invite")
        join = ("--join", self.cloud.run(*invite, "--node").strip(), "--local-network")
        stack.enter_context(self.pc.running(self.pc.run("jobd", "install", *join)))
        self.jobctl = Jobctl.on(self.laptop)
        self.jobctl("login", self.cloud.run(*invite, "owner", "--scope", "admin").strip(), code=0)
        self._key = self.jobctl("backup", "key", code=0).text.strip()
        self.laptop.environment["JOBD_RECOVERY_KEY"] = self._key

    def _machine(self, name, network=None, **environment):
        bind = f'{shutil.which("mount")} --bind {self._folder}/hosts /etc/hosts && exec "$@"'
        prefix = (*self._inside[network or name], "/bin/sh", "-c", bind, "-")  # has its own mounts
        return Machine(self._folder / name, prefix, **environment)

    def _point_name_to(self, address):
        (self._folder / "hosts").write_text(f"127.0.0.1 localhost\n{address} {NAME}\n")

    def push(self, name):
        (self.laptop.home / name).mkdir()
        (self.laptop.home / name / "sample").write_text(name)
        self.jobctl("dataset", "push", name, name, "--node", "pc", code=0)

    def train(self, name, dataset, saving_s=0):
        spec = {
            "name": name,
            "type": "command",
            "cmd": sys.executable,
            "args": ["-c", TRAIN, str(saving_s)],
            "files": [{"dataset": dataset, "target": "data"}],
            "checkpoint": {},
            "kill_grace": "1m",
            "retry": {"max_attempts": 5, "delay": "0s"},
        }
        (self.laptop.home / "job.json").write_text(json.dumps(spec))
        self.jobctl("apply", "-f", "job.json", code=0)
        self.wait_for_log(name, f"epoch 0 of {dataset}")
        return self.job(name)["id"]

    def job(self, name):
        return json.loads(self.jobctl("job", "get", name, "-o", "json", code=0).text)

    def wait_for_log(self, job, text):
        until(lambda: text in self.jobctl("job", "logs", job).text, 90)

    def interrupt(self):
        self.jobctl("node", "drain", "pc", "--mode", "requeue", "--wait", code=0)
        self.jobctl("node", "uncordon", "pc", code=0)

    def destroy_cloud(self):
        self._address("delete", CLOUD)  # first, so that the PC isn't told
        self._voter.close()
        shutil.rmtree(self.cloud.home)

    def restore(self, backup):
        self._address("add", NEW_ADDRESS)
        self._point_name_to(NEW_ADDRESS)
        new = self._machine("new", "cloud", JOBD_RECOVERY_KEY=self._key)
        flags = ("--public", NAME, "--no-hold", "--restore", self.laptop.home / backup)
        self._stack.enter_context(new.running(new.run("jobd", "install", *flags)))
        until(lambda: re.search(r"\bpc .*lost", self.jobctl("node", "list").text))

    def _address(self, verb, address):
        change = ("ip", "address", verb, f"{address}/24", "dev", "wan")
        subprocess.run([*self._inside["cloud"], *change], check=True)


@pytest.fixture
def owner(tmp_path):
    need("netns", os.geteuid() == 0, "root")
    with ExitStack() as stack:
        yield Owner(stack, tmp_path)


def test_a_training_outlives_the_cloud_machine(owner):
    owner.push("photos")
    owner.train("train", "photos")
    owner.destroy_cloud()

    owner.restore(owner.jobctl("backup", "create", "backups", "--from", "pc", code=0).text.strip())
    owner.jobctl("cluster", "adopt", "pc", code=0)

    owner.wait_for_log("train", "epoch 0 of photos")
    job = owner.job("train")
    assert (job["state"], job["attempt"]) == ("running", 1)
    owner.interrupt()
    owner.wait_for_log("train", "epoch 1 of photos")


def test_work_that_is_newer_than_the_backup_is_stopped_and_kept(owner):
    owner.push("photos")
    owner.train("train", "photos")
    backup = owner.jobctl("backup", "create", "backups", code=0).text.strip()
    owner.interrupt()
    owner.wait_for_log("train", "epoch 1 of photos")
    owner.push("videos")
    unknown = owner.train("unknown", "videos", saving_s=35)  # outlasts a sweep of the checkpoints
    owner.destroy_cloud()

    owner.restore(backup)
    owner.jobctl("cluster", "adopt", "pc", code=0)

    owner.wait_for_log("train", "epoch 2 of photos")
    assert owner.job("train")["attempt"] == 3
    assert "epoch 1" in owner.jobctl("job", "logs", "train", "--attempt", "2", code=0).text
    owner.train("again", "videos")
    checkpoint = owner.pc.data / f"work/{unknown}.00000.0000/checkpoint"
    owner.jobctl("node", "prune", "pc", code=0)
    assert (checkpoint / "epoch").read_text() == "1"
    assert unknown in owner.jobctl("node", "disk", "pc", "-o", "json", code=0).text
    owner.jobctl("node", "prune", "pc", "--checkpoint", unknown, code=0)
    assert not checkpoint.exists()

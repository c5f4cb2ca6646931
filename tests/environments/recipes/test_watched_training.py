"""A laptop watches an unchanged `Trainer` script on a PC behind NAT, and keeps its curve."""

from __future__ import annotations

import json
import os
import re
import shutil
import sqlite3
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from tests.environments.recipes.training import set_up_recipe, training_python
from tests.integration.containers.engines import running_engine
from tests.integration.node_process import until
from tests.integration.service.three_machines import networks, set_up
from tests.support.jobctl import Jobctl
from tests.support.parts import need

TEXT = "JobD runs jobs.\n" * 400


@pytest.fixture
def inside():
    need("netns", os.geteuid() == 0, "root")
    with networks() as prefixes:
        yield prefixes


@pytest.fixture
def home(inside, tmp_path):
    with running_engine("docker") as engine:
        roots = {"JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS": ",".join(python_folders())}
        with set_up(inside, tmp_path, DOCKER_HOST=engine.host, **roots) as machines:
            yield machines


def python_folders():
    """Return the folders that turn an empty image into one with Transformers."""
    python = Path(training_python())
    return [str(python.parents[1]), str(python.resolve().parents[1]), "/lib", "/lib64"]


def submit(laptop, name, **keys):
    folder = laptop.home / name
    spec = set_up_recipe(folder, TEXT)
    shutil.copy(Path(__file__).with_name("tiny_training.py"), folder)
    (folder / "slow").touch()
    spec |= {
        "name": name,
        "type": name,
        "files": ["."],
        "environment": {"HF_HUB_OFFLINE": "1", "HF_HOME": "models", "USER": "owner"},
        "placement": {"node": "pc"},
    }
    (folder / "train.yaml").write_text(json.dumps(spec | keys))
    laptop.run("jobctl", "job", "create", "-f", folder / "train.yaml")


def switch_off(home, inside):
    """Let the PC copy its logs, and then make it vanish without closing its connections."""
    with closing(sqlite3.connect(home.pc.data / "copies" / "outbox.sqlite")) as outbox:
        until(lambda: not outbox.execute("SELECT * FROM original").fetchall())
    subprocess.run([*inside["pc"], "ip", "link", "set", "wan", "down"], check=True)
    home.nodes["pc"].kill()


@pytest.mark.timeout(1200)
def test_the_curve_is_live_and_outlasts_the_worker(home, inside):
    jobctl = Jobctl.on(home.laptop)

    def losses(name):
        series = json.loads(jobctl("job", "metrics", name, "-o", "json", code=0).text)["series"]
        return [p["value"] for each in series if each["name"] == "loss" for p in each["points"]]

    def is_training(name):
        job = json.loads(jobctl("job", "get", name, "-o", "json", code=0).text)
        assert not job["finished_at"], (job, jobctl("logs", name, code=0).text)
        return "loss" in job["metrics"]

    python = training_python()
    volumes = [f"{folder}:{folder}:ro" for folder in python_folders()]
    command = [python, "tiny_training.py", "."]
    job_types = {
        "container": {"image": "busybox:test", "volumes": volumes, "command": command},
        "command": {"cmd": command[0], "args": command[1:]},
    }
    printed = {}
    for name, keys in job_types.items():
        submit(home.laptop, name, **keys)
        until(lambda name=name: is_training(name), 600)
        assert re.search(rf"{name} .* \d+%, \w+ left", jobctl("ps", code=0).text)
        assert losses(name)
        jobctl("job", "exec", name, "--", "/bin/rm", "slow", code=0)
        jobctl("job", "wait", name, code=0)
        log = jobctl("logs", name, code=0).text
        printed[name] = [*map(float, re.findall(r"'loss': '?([\d.]+)", log))]
        assert printed[name][-1] < printed[name][0]

    switch_off(home, inside)
    assert {name: losses(name) for name in printed} == printed

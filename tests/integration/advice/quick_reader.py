"""A reader at the in-memory node, for the remedies that need no running job."""

from __future__ import annotations

import re
import shlex
import subprocess
from pathlib import Path

import pytest
import yaml

from actors.model.codec import SCHEMA
from tests.integration.advice.notice_steps import done, editing
from tests.integration.advice.reader import Reader, Screen
from tests.unit.memory.topics import topics_of
from tests.unit.rules import scenes
from tests.unit.rules.work import set_level

APPLY, SUBMIT = "jobctl apply -f job.yaml", "jobctl job create -f job.yaml"
JOB = "name: a\ncmd: 'true'\n"
CONTAINER = "name: a\ntype: container\nimage: alpine\n"
SAVED = f"{JOB}trigger: manual\n"
STEP = "jobs: {s: {cmd: 'true'}}\n"
ABOUT = "[project]\nname = 'app'\nversion = '1'\n"
PROJECT = "jobctl run -d --project . -- true"
# The in-memory node has no GPU and no pool.
ELSEWHERE = "ignore: [no_fitting_node]\n"


class QuickReader(Reader):
    """A reader whose jobctl runs in the test's process. Only `&&` may follow that command."""

    def __init__(self, jobctl):
        self.folder, self._jobctl = Path.cwd(), jobctl

    def type(self, line):
        status, text = 0, ""
        for part in line.split(" && "):
            if part.startswith("jobctl "):
                detached = part.replace("jobctl run ", "jobctl run -d ")  # no job ever starts
                ran = self._jobctl(*shlex.split(detached)[1:])
                status, text = ran.code, text + ran.both
            else:
                status = subprocess.call(["sh", "-c", part])
            if status:
                break
        return Screen(line, status, text)


@pytest.fixture
def reader(served, jobctl, tmp_path, monkeypatch):
    set_level(served, SCHEMA)
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("UV_OFFLINE", "1")
    monkeypatch.setenv("UV_PYTHON_DOWNLOADS", "never")
    return QuickReader(jobctl)


@pytest.fixture
def desk(reader, served, jobctl, monkeypatch):
    desk = scenes.Desk(served, jobctl, monkeypatch, {})
    with desk.stack:
        yield desk


@pytest.fixture
def spec(reader):
    return lambda text: reader.write({"job.yaml": text})


@pytest.fixture
def orders(desk):
    """A topic with one record."""
    desk.stack.enter_context(topics_of(desk.served, Path("../topics").absolute()))
    desk.served.api("PUT", "/streams/orders", {})
    desk.served.api("POST", "/streams/orders/records", {"records": [{"data": 1}]})


def line_of(scene, desk):
    return f"jobctl {scene(desk)[0]}"


def newest(desk):
    return desk.served.api("GET", "/jobs").json["items"][0]["id"]


def spec_of_newest(desk):
    return yaml.safe_load(desk.jobctl("get", newest(desk), "--spec", code=0).text)


def fail_newest(desk):
    desk.served.do(desk.node.run, job_id := newest(desk), code=1)
    return job_id


def cancelling(desk, step):
    """Cancel the job that has just started, before a step."""

    def both(reader, screen):
        assert "cancel" in screen.text, screen
        done(reader, f"jobctl cancel {newest(desk)}")
        return step(reader, screen)

    return both


def suggested(wrong):
    """Replace a word with the one that the warning suggests."""

    def step(reader, screen):
        meant = re.search(r"did you mean (\S+)\?", screen.text)[1]
        return editing(meant, wrong)(reader, screen)

    return step

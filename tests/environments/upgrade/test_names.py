"""The jobs and sweeps of 0.7.0 keep the rule for names, on its node and after the upgrade."""

from __future__ import annotations

import json

import pytest

from actors.model.codec import SCHEMA
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess, until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(900)  # the test may have to install the release first
TRAIN = ("run", "--wait", "--resumable", "--send", ".", "--set", "artifacts=[model]", "-o", "name")
SWEEP = ("run", "--name", "ft", "--sweep", "n=3,0")


def test_names_mean_the_same_before_and_after_the_upgrade(tmp_path, request):
    release, node = checkout_of("0.7.0"), NodeProcess(tmp_path / "data")
    installation = Installation(tmp_path / "python", release)
    node.use_python(installation.python)
    request.addfinalizer(node.end)
    node.start()
    old = Jobctl(node.data, tmp_path, [release / ".venv/bin/jobctl"])
    new = Jobctl(node.data, tmp_path / "birds")

    def train(project, script):
        old.folder = tmp_path / project
        old.folder.mkdir(exist_ok=True)
        (old.folder / "train.sh").write_text(script)
        return old(*TRAIN, "sh", "train.sh").text.strip()

    def check_names():
        assert new("get", "train", "-o", "name", code=0).text.strip() == typo
        assert f"{good} kept" in new("job", "keep", "train", code=0).err
        assert good.removeprefix("job/") in new("job", "download", "train", code=66).err
        new("wait", "ft", code=3)
        assert len(json.loads(new("job", "compare", "ft", "-o", "json").out)["items"]) == 2
        new(*SWEEP, "--label", "sweep=own", "--wait", "exit {n}", code=3)

    good = train("birds", "echo birds > model")
    typo = train("birds", "ehco")
    train("dogs", "echo dogs > model")
    old(*SWEEP, "exit {n}", code=0)
    check_names()
    # The node has no overview, so a terminal gets its newest jobs, with or without a filter.
    for flags in ("", "--name ft"):
        listed = on_terminal(node, f"ps --limit 1 {flags}", 120)
        assert " ft " in listed.text and "continue with --cursor" in listed.err
    node.stop()
    installation.install(ROOT)
    node.start()
    until(lambda: node.call("GET", "/cluster")["level"] == SCHEMA)
    check_names()

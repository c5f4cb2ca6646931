"""The jobs and sweeps of 0.7.0 keep the rule for names after the upgrade."""

from __future__ import annotations

import json

import pytest

from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(900)  # the test may have to install the release first
TRAIN = ("run", "--wait", "--resumable", "--send", ".", "--set", "artifacts=[model]", "-o", "name")
SWEEP = ("run", "--name", "ft", "--sweep", "n=3,0")


def test_names_find_the_jobs_and_sweeps_of_an_earlier_release(tmp_path, request):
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

    good = train("birds", "echo birds > model")
    typo = train("birds", "ehco")
    train("dogs", "echo dogs > model")
    old(*SWEEP, "exit {n}", code=0)
    installation.upgrade(node)
    assert new("get", "train", "-o", "name", code=0).text.strip() == typo
    assert f"{good} kept" in new("job", "keep", "train", code=0).err
    assert good.removeprefix("job/") in new("job", "download", "train", code=66).err
    new("wait", "ft", code=3)
    assert len(json.loads(new("job", "compare", "ft", "-o", "json").out)["items"]) == 2

"""A week under JobD differs from a week in a shell only as the reference says.

`JOBD_TEST_SEEDS=0+100` plays 100 weeks. `JOBD_TEST_RELEASE=0.6.0` uses that release.
"""

from __future__ import annotations

import os
import re

import pytest

from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess
from tests.integration.week import workspace_week
from tests.integration.week.week import Difference, Week
from tests.support.jobctl import InProcess, Laptop
from tests.support.seeds import chosen_seeds

_RELEASE = os.environ.get("JOBD_TEST_RELEASE")
_RICH_SEEDS = (0, 44)  # each of these weeks shows every intended difference
_SEEDS = chosen_seeds() or _RICH_SEEDS


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    home = tmp_path_factory.mktemp("pc")
    node = NodeProcess(home / "data")
    node.environment["HOME"] = str(home)
    if _RELEASE:
        node.use_python(checkout_of(_RELEASE) / ".venv/bin/python")
    try:
        yield node.start()
    finally:
        node.end()


@pytest.fixture
def jobctl(node, tmp_path, monkeypatch, capfdbinary):
    (folder := tmp_path / "laptop").mkdir()
    if _RELEASE:
        return Laptop(node, folder, [checkout_of(_RELEASE) / ".venv/bin/jobctl"])
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(folder)
    return InProcess(capfdbinary)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", _SEEDS)
@pytest.mark.timeout(600)
def test_a_week_goes_as_in_a_shell(seed, node, jobctl, tmp_path, request):
    week = Week(seed, tmp_path, node, jobctl)
    try:
        week.play()
    finally:
        differences = sorted(difference.name for difference in week.differences)
        report = [*week.diary, f"findings: {week.findings}", f"differences: {differences}"]
        request.node.add_report_section("call", "diary", "\n".join(report))
    assert not week.findings
    if seed in _RICH_SEEDS:
        assert week.differences == set(Difference)


def _differences(page, heading):
    section = (ROOT / "docs" / page).read_text("utf-8").partition(heading)[2].partition("\n## ")[0]
    return re.findall(r"^\| (.+?) \|", section, re.MULTILINE)[1:]


def test_the_guide_lists_the_differences_that_a_week_allows():
    in_workspace = _differences("guides/projects.md", "## Differences from a shell")
    assert in_workspace == [difference.value for difference in workspace_week.Difference]
    in_fresh_folders = _differences("reference/job-runtime.md", "## Fresh folders")
    assert in_fresh_folders == [difference.value for difference in Difference]

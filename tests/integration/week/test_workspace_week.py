"""A week in a workspace differs from a week in a shell in only three ways.

`JOBD_TEST_SEEDS=0+100` plays 100 weeks.
"""

from __future__ import annotations

import re

import pytest

from actors.core.text import named_paths
from jobd.files import sizes
from tests.docs.pages import ROOT
from tests.integration.week.workspace_week import Difference, WorkspaceWeek
from tests.support.seeds import chosen_seeds

_RICH_SEED = 19  # this week shows every difference, and queues runs behind each interruption


@pytest.mark.parametrize("seed", chosen_seeds() or [_RICH_SEED])
@pytest.mark.timeout(600)
def test_a_week_in_a_workspace_goes_as_in_a_shell(
    seed, nodes, jobctl, tmp_path, request, monkeypatch
):
    monkeypatch.setattr(named_paths, "NAMED_PATHS", 100)
    monkeypatch.setattr(sizes, "_NAMED", 100)
    week = WorkspaceWeek(seed, tmp_path, nodes, jobctl)
    try:
        week.play()
    finally:
        request.node.add_report_section("call", "diary", "\n".join(week.diary))
    if seed == _RICH_SEED:
        assert week.differences == set(Difference)


def test_the_guide_lists_the_three_differences():
    guide = (ROOT / "docs/guides/projects.md").read_text("utf-8")
    section = guide.partition("## Differences from a shell")[2].partition("\n## ")[0]
    _, *rows = re.findall(r"^\| (.+?) \|", section, re.MULTILINE)
    assert rows == [difference.value for difference in Difference]

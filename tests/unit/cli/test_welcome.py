"""A node's welcome follows its log level, so the demo can begin with its own words."""

from __future__ import annotations

import sys

import pytest

from jobd.node.welcome import welcome


@pytest.mark.parametrize(("level", "is_shown"), [("INFO", True), ("WARNING", False)])
def test_a_quiet_node_prints_no_welcome(level, is_shown, caplog, capsys, monkeypatch, tmp_path):
    caplog.set_level(level)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    welcome(tmp_path)
    assert ("JobD is ready" in capsys.readouterr().err) == is_shown

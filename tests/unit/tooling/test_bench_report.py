"""A benchmark's report rejects impossible figures."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from tests.bench.report import Report


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "signed"), [(-0.99, False), (math.nan, False), (math.inf, False), (-math.inf, True)]
)
def test_an_impossible_figure_is_an_error(tmp_path: Path, value: float, signed: bool) -> None:
    with pytest.raises(ValueError, match="'pause' can't be"):
        Report("test", tmp_path).add("pause", value, "s", at_most=6, signed=signed)


def test_a_difference_may_be_negative(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    Report("test", tmp_path).add("growth", -1.5, "MiB", at_most=8, signed=True)
    assert "-1.50 MiB      goal <= 8: reached" in capsys.readouterr().out

"""The reader notices advice that doesn't work."""

from __future__ import annotations

import pytest

from tests.integration.advice.reader import Reader, command

WARNING = "echo 'jobctl: warning: it is late [late]'"


@pytest.mark.parametrize(
    ("advice", "problem"),
    [("true", None), ("false", "exit code 1"), ("sh warn", r"\[late\]"), ("", "no advice")],
)
def test_only_a_quiet_success_ends_a_problem(tmp_path, advice, problem):
    reader, line = Reader(tmp_path / "no-node", tmp_path), f"echo 'Run `{advice}`.'; false"
    reader.write({"warn": WARNING})
    if problem is None:
        reader.follow(line, command(""))
    else:
        with pytest.raises(AssertionError, match=problem):
            reader.follow(line, command(""))

"""A property draws the same inputs in every process, unless a campaign gives it a seed."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

PROPERTY = """
import application
from hypothesis import strategies as st
from tests.support import properties

@properties.examples({count})
@properties.given(st.tuples(*[st.integers()] * 10))
def test(numbers):
    print(numbers)

test()
"""


def drawn(folder, count, application="", **variables):
    """Return the inputs of a property in a new process that has loaded an application."""
    folder.mkdir()
    (folder / "application.py").write_text(application)
    program = PROPERTY.format(count=count)
    variables["PYTHONPATH"] = str(Path(__file__).parents[3])
    variables["LD_LIBRARY_PATH"] = os.environ.get("LD_LIBRARY_PATH", "")
    command = [sys.executable, "-c", program]
    return subprocess.check_output(command, cwd=folder, env=variables).splitlines()


def test_the_inputs_depend_neither_on_ci_nor_on_the_loaded_modules(tmp_path):
    inputs = drawn(tmp_path / "plain", 30)
    assert len(inputs) == 30
    assert drawn(tmp_path / "ci", 30, "LIMIT = 123456", CI="true") == inputs


def test_a_campaign_draws_fifty_times_as_many_inputs_from_its_seed(tmp_path):
    first, again, other = (
        drawn(tmp_path / str(run), 1, JOBD_TEST_SEED=seed) for run, seed in enumerate("112")
    )
    assert len(first) == 50
    assert first == again != other

"""The programs that build on their earlier runs, in a workspace.

These tests have their own module: until `test_programs.py` ends, its last judge keeps the process
in a network without a route, where no program can be installed.
"""

import pytest

from tests.environments.programs.judge import judging
from tests.environments.programs.table import REMEMBERING


@pytest.mark.parametrize("program", REMEMBERING, ids=lambda program: program.name)
@pytest.mark.timeout(1800)
def test_three_runs_in_a_workspace_end_as_in_the_shell_without_a_warning(program, engine, tmp_path):
    with judging(program, engine, tmp_path) as judge:
        judge.check_workspace()

"""The quick rows of the stage `programs`."""

from __future__ import annotations

import pytest

from tests.environments.programs.judge import judging
from tests.environments.programs.table import QUICK
from tests.integration.containers.variants import RUNS_ALL
from tests.integration.isolation.conftest import need_isolation

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    "program", QUICK if RUNS_ALL else QUICK[:1], ids=lambda program: program.name
)
def test_an_interrupted_job_ends_with_the_files_that_the_shell_has(program, engine, tmp_path):
    need_isolation()
    with judging(program, engine, tmp_path) as judge:
        for job_type in ("command", "isolated", "container"):
            judge.check(job_type, interrupted=True)

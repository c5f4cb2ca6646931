"""Each program of the table runs as a command, isolated and in a container, also interrupted."""

from __future__ import annotations

import pytest

from tests.environments.programs.judge import judging
from tests.environments.programs.table import PROGRAMS


def _case(program):
    failure = program.known_failure
    mark = pytest.mark.xfail(bool(failure), reason=failure, raises=AssertionError)
    return pytest.param(program, id=program.name, marks=mark)


@pytest.fixture(scope="module", params=[_case(each) for each in PROGRAMS])
def judge(request, engine, tmp_path_factory):
    with judging(request.param, engine, tmp_path_factory.mktemp(request.param.name)) as ready:
        yield ready


@pytest.mark.parametrize("interrupted", [False, True], ids=["undisturbed", "interrupted"])
@pytest.mark.parametrize("job_type", ["command", "isolated", "container"])
@pytest.mark.timeout(1800)
def test_a_job_ends_with_the_files_that_the_shell_has(judge, job_type, interrupted):
    judge.check(job_type, interrupted=interrupted)


@pytest.mark.parametrize("job_type", ["command", "isolated", "container"])
@pytest.mark.timeout(1800)
def test_a_second_run_ends_as_in_the_shell_and_three_runs_get_no_warning(judge, job_type, request):
    second = judge.run_three_times(job_type)
    if failure := request.node.callspec.params["judge"].known_second_failure:
        request.applymarker(pytest.mark.xfail(reason=failure, raises=AssertionError))
    judge.check_second_run(second)

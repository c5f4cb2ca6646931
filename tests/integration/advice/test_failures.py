"""The advice after a common failure ends the problem, if you follow it as it is printed."""

from __future__ import annotations

import pytest

from tests.integration.advice import failures
from tests.integration.advice.failures import FILES, RUN
from tests.integration.advice.reader import Reader, edit
from tests.integration.node_process import running, until

pytestmark = pytest.mark.slow

CASES = [
    *failures.missing_files(),
    *failures.missing_programs(),
    *failures.missing_packages(),
    *failures.interruptions(),
    *failures.missing_artifacts(),
    *failures.refusals(),
    *failures.no_fitting_node(),
]


@pytest.fixture(scope="module", autouse=True)
def dataset(node, tmp_path_factory):
    reader = Reader(node.data, tmp_path_factory.mktemp("dataset"))
    reader.write(FILES)
    assert not reader.type("jobctl dataset push words data").status


@pytest.mark.sampled
@pytest.mark.parametrize("case", CASES, ids=str)
def test_the_advice_works(reader, case):
    case.check(reader)


@pytest.mark.sampled
@pytest.mark.parametrize("way", ["--project .", "--workspace ."])
def test_a_project_gets_a_package_from_the_file_that_is_named(reader, way):
    reader.write(FILES | {"requirements.txt": "pip\n"})
    step = edit("add it to requirements.txt.", "pip\n", "greeting\n", "requirements.txt")
    reader.follow(f"jobctl run {way} -- python3 greet.py", step)


def test_no_package_is_recommended_for_a_module_of_node(reader):
    reader.write({"read.js": "import fs from 'fs'"})
    screen = reader.type("jobctl run -t js read.js")
    assert screen.status and "npm install" not in screen.text, screen


def test_a_job_that_has_crashed_on_a_full_disk_continues_as_advised(small_disk, tmp_path):
    filler, no_engine = small_disk / "filler", {"DOCKER_HOST": f"unix://{tmp_path}/absent.sock"}
    script = f"test -e model || {{ echo 1 > model && cat /dev/zero > {filler} || exit 7; }}"

    def free_space(reader, screen):
        assert "exit code 7" in screen.text and "Free some space" in screen.text, screen
        filler.unlink()
        until(lambda: not reader.type("jobctl run -d true").status)
        return screen

    with running(small_disk / "data", environment=no_engine) as node:
        line = f"jobctl run --resumable --get model '{script}'"
        Reader(node.data, tmp_path).follow(line, free_space, RUN)

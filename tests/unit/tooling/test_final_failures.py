"""CI retries only the exit code 1, which a violated invariant must therefore not have."""

import subprocess
import sys

import pytest

from tests.docs.pages import ROOT
from tests.support.final_failures import EXIT_CODE


@pytest.mark.slow
@pytest.mark.parametrize(
    ("folder", "line", "code"),
    [
        ("cluster", "assert False", 1),
        ("cluster", "need(False, 'once', 'started twice')", EXIT_CODE),
        ("sim", "assert False", EXIT_CODE),
    ],
)
def test_the_exit_code_says_whether_a_failure_is_final(tmp_path, folder, line, code):
    test = tmp_path / "tests" / folder / "test_failing.py"
    test.parent.mkdir(parents=True)
    test.write_text(f"from tests.sim.violation import need\ndef test_it(): {line}")
    plugins = ["--disable-plugin-autoload", "-p", "xdist", "-p", "tests.support.final_failures"]
    # Without a folder of its own, pytest would delete the files of all earlier runs.
    places = [f"--rootdir={tmp_path}", f"--basetemp={tmp_path}/tmp"]
    command = [sys.executable, "-m", "pytest", *plugins, "-n1", *places, test]
    ran = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert (ran.returncode, "1 failed" in ran.stdout) == (code, True), ran.stdout

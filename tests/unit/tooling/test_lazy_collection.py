"""A parallel stage imports each file once, and loses neither a test nor a failure."""

import os
import re
import subprocess
import sys

import pytest

from tests.docs.pages import ROOT

pytestmark = pytest.mark.slow

HEAD = """
import pytest
with open("imported", "a") as log:
    print(__name__, file=log)
"""
SHARED = """
import pytest

@pytest.fixture(scope="package")
def shared():
    yield []
    raise OSError("in a teardown")
"""
PASSES = "def test_passes(): pass\n"
SLOW = "@pytest.mark.slow\ndef test_slow(): assert False\n"


def stage(folder, modules, *options):
    """Run a quick stage. Return its status, its output, and the modules that it imported."""
    (folder / "pytest.ini").write_text("[pytest]\n")
    for name, code in modules.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(HEAD + code if "test_" in name else code)
    plugins = ["--disable-plugin-autoload", "-p", "xdist", "-p", "tests.support.lazy_collection"]
    plugins += ["-p", "tests.support.quick_stage", "-p", "tests.support.costliest_files"]
    command = [
        sys.executable,
        "-m",
        "pytest",
        *plugins,
        "--basetemp=tmp",
        "-m",
        "not slow",
        *options,
    ]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    return ran.returncode, ran.stdout, sorted((folder / "imported").read_text().split())


def test_each_wanted_file_is_imported_once_and_reports_its_outcomes(tmp_path):
    modules = {
        "test_mixed.py": PASSES + SLOW + "def test_fails(): assert 1 + 1 == 3\n",
        "test_broken.py": "1 / 0\n",
        "test_slow.py": "pytestmark = pytest.mark.slow\n" + PASSES,
        "test_plain.py": PASSES,
    }
    status, output, imported = stage(tmp_path, modules, "-n2")
    assert (status, imported) == (1, ["test_broken", "test_mixed", "test_plain"])
    assert "1 failed, 2 passed, 1 error" in output
    assert "FAILED test_mixed.py::test_fails - assert (1 + 1) == 3" in output
    assert "3 of 3 files, 2 tests passed" in output
    assert " s  test_plain.py\n" in output.partition("costliest files")[2]


def test_a_test_of_the_whole_system_is_slow_unless_it_has_the_mark_quick(tmp_path):
    modules = {
        "tests/integration/test_story.py": PASSES + "@pytest.mark.quick\ndef test_story(): pass\n",
        "tests/integration/test_rest.py": PASSES,
        "tests/integration/costly/conftest.py": HEAD,
        "tests/integration/costly/test_more.py": PASSES,
        "tests/unit/test_cheap.py": "",
    }
    _, output, imported = stage(tmp_path, modules, "-v")
    assert imported == ["test_cheap", "test_story"]
    assert "test_story PASSED" in output and "1 passed" in output
    _, output, imported = stage(tmp_path, modules, "-v", "-m", "slow")
    assert output.count("test_passes PASSED") == 3 and imported.count("test_cheap") == 1


def test_the_slow_tests_are_divided_between_ci_and_the_stage_thorough(tmp_path):
    cases = "@pytest.mark.parametrize('n', range(5))\ndef test_case(n): pass\n"
    modules = {
        "tests/integration/test_sampled.py": "pytestmark = pytest.mark.sampled\n" + PASSES + cases,
        "tests/integration/test_thorough.py": "@pytest.mark.thorough\ndef test_long(): pass\n",
        "tests/unit/test_cheap.py": "@pytest.mark.sampled\n" + cases,
    }

    def passed(marks):
        return re.findall(r"::test_(\S+) PASSED", stage(tmp_path, modules, "-v", "-m", marks)[1])

    assert passed("not slow") == [f"case[{n}]" for n in range(5)]
    assert passed("slow and not thorough") == ["passes", "case[0]", "case[3]"]
    assert passed("slow and thorough") == ["case[1]", "case[2]", "case[4]", "long"]


def test_a_slow_test_that_the_slow_stage_would_overlook_is_an_error(tmp_path):
    modules = {"test_hidden.py": "@getattr(pytest.mark, 'sl' + 'ow')\n" + PASSES}
    assert stage(tmp_path, modules)[0] == pytest.ExitCode.USAGE_ERROR


def test_files_share_a_fixture_which_ends_although_the_last_file_runs_nothing(tmp_path):
    modules = {
        "a/__init__.py": "",
        "a/conftest.py": SHARED,
        "a/test_1.py": "def test_first(shared): shared.append(1)\n",
        "a/test_2.py": "def test_second(shared): assert shared == [1]\n",
        "a/test_3.py": SLOW,
        "b/test_4.py": PASSES,
    }
    _, output, _ = stage(tmp_path, modules, "-n1")
    assert "3 passed, 1 error" in output and "in a teardown" in output


def test_a_stage_that_runs_nothing_fails(tmp_path):
    assert stage(tmp_path, {"test_slow.py": SLOW}, "-n1")[0] == 5

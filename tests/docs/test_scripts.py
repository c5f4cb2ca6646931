"""The scripts say what is missing, run every test there is, and keep the shares that docs name."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.bench.tiny_runs import TINY_RUNS
from tests.docs.pages import ROOT

TOOLS = ("basename", "bash", "cat", "dirname", "env", "grep", "rm", "sed", "sha256sum")


@pytest.mark.parametrize(
    ("system", "python", "cure"),
    [
        ("Linux", "", "needs Python 3.8 or later; found: none."),
        ("Linux", "3.6.8", "needs Python 3.8 or later; found: Python 3.6.8."),
        ("Darwin", "3.9.6", "docker compose --file scripts/compose.yaml up --build --wait"),
        ("MINGW64_NT-10.0", "", "wsl --install"),
    ],
)
def test_a_machine_that_lacks_something_is_told_the_cure(
    tmp_path: Path, system: str, python: str, cure: str
) -> None:
    tools = tmp_path / "bin"
    tools.mkdir()
    for tool in TOOLS:
        (tools / tool).symlink_to(shutil.which(tool) or tool)
    programs = {"uname": f"echo {system}"}
    if python:
        programs["python3"] = f"[[ $1 == -V ]] && echo Python {python}"
    for name, code in programs.items():
        (tools / name).write_text(f"#!{tools}/bash\n{code}\n", "utf-8")
        (tools / name).chmod(0o755)
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    done = subprocess.run(
        [tmp_path / "scripts" / "run", "--http=127.0.0.1:0"],
        env={"PATH": str(tools)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 1, done.stdout
    assert cure in done.stderr
    assert not (tmp_path / ".venv").exists()


@pytest.mark.skipif(not shutil.which("shasum"), reason="Perl has shasum")
def test_the_setup_needs_no_sha256sum(tmp_path: Path) -> None:
    for tool in ("basename", "bash", "cat", "dirname", "shasum"):
        (tmp_path / tool).symlink_to(shutil.which(tool) or tool)
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    for name in (".python-version", "actors", "pyproject.toml"):
        (tmp_path / name).symlink_to(ROOT / name)
    (tmp_path / ".venv/bin").mkdir(parents=True)
    (tmp_path / ".venv/bin/python").touch(0o755)
    sources = ".python-version pyproject.toml actors/*/*/libraries/package-lock.json"
    sources += " scripts/locks/requirements.lock"
    stamp = f"(sha256sum {sources}; pwd) >.venv/.installed-requirements.lock"
    subprocess.run(["sh", "-c", stamp], cwd=tmp_path, check=True)
    subprocess.run([tmp_path / "scripts" / "setup"], env={"PATH": str(tmp_path)}, check=True)


def test_a_clone_keeps_its_line_ends_where_git_prefers_those_of_windows(tmp_path: Path) -> None:
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    script = Path(shutil.copy(ROOT / "scripts" / "install", tmp_path))
    git = ["git", "-C", str(tmp_path), "-c", "core.autocrlf=true"]
    subprocess.run([*git, "init", "--quiet"], check=True)
    subprocess.run([*git, "add", "."], check=True)
    script.unlink()
    subprocess.run([*git, "checkout", "--quiet", "--", script.name], check=True)
    assert b"\r" not in script.read_bytes()


def listed_in_test_script(pattern: str) -> list[str]:
    found = re.search(pattern, (ROOT / "scripts" / "test").read_text("utf-8"), re.MULTILINE)
    assert found
    return re.findall(r"[\w/]+", found[1])


def test_every_folder_of_tests_belongs_to_one_stage() -> None:
    own = listed_in_test_script(r"^release_stages=\((.+)\)$")
    staged = listed_in_test_script(r"^folders=\(tests/(.+)\)$")
    staged += [f"environments/{stage}" for stage in ("ui", "upgrade", *own)]
    for path in (ROOT / "tests").rglob("test_*.py"):
        folders = [f for f in ("bench", *staged) if path.is_relative_to(ROOT / "tests" / f)]
        assert len(folders) == 1, f"exactly one stage must run {path}"


def test_ci_gives_every_stage_the_share_that_docs_name() -> None:
    text = (ROOT / ".ci" / "run").read_text("utf-8")
    shares = {name: int(s) for name, s in re.findall(r"^[ (]*stage (\w+) (\d+) ", text, re.M)}
    page = (ROOT / "docs" / "internals" / "development.md").read_text("utf-8")
    rows = re.findall(r"^\| (\w+) \| ([\d.]+) min \|", page, re.MULTILINE)
    assert shares == {name: int(float(minutes) * 60) for name, minutes in rows}
    stages = listed_in_test_script(r"^stages=\((.+)\)$")
    assert shares.keys() == {"install", "static", *stages}
    assert shares.pop("static") <= shares["quick"]
    assert shares.pop("sim") <= shares["slow"] + shares["upgrade"] + shares["ui"]
    assert shares.pop("python") + shares.pop("lowest") <= shares["upgrade"]
    assert sum(shares.values()) <= 55 * 60


def test_every_benchmark_has_a_tiny_run() -> None:
    names = {path.stem.removeprefix("bench_") for path in ROOT.glob("tests/bench/bench_*.py")}
    assert names == TINY_RUNS.keys()


@pytest.mark.slow
def test_the_release_tests_resume_with_the_stages_that_have_not_passed(tmp_path: Path) -> None:
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    (tmp_path / ".venv/bin").mkdir(parents=True)
    stage = 'echo "$@" >>ran; [[ $JOBD_TEST_ENGINE != podman || -e repaired ]]'
    programs = {"scripts/setup": "", "scripts/test-elsewhere": stage}
    for name, code in (programs | {".venv/bin/python": stage, ".venv/bin/git": ""}).items():
        (tmp_path / name).write_text(f"#!/usr/bin/env bash\n{code}\n")
        (tmp_path / name).chmod(0o755)

    def release() -> tuple[int, set[str]]:
        (tmp_path / "ran").write_text("")
        status = subprocess.run([tmp_path / "scripts/test", "release"], check=False).returncode
        return status, set(re.findall("install|containers|bench", (tmp_path / "ran").read_text()))

    assert release() == (1, {"install", "containers", "bench"})
    (tmp_path / "repaired").touch()
    assert release() == (0, {"containers"})
    assert release() == (0, {"install", "containers", "bench"})


RUNS_PYTEST = f'#!/bin/sh\nexec "{sys.executable}" -m pytest "$@"\n'
FLAKY = """
from pathlib import Path
import pytest

@pytest.mark.parametrize("name", ["a b", "c"])
def test_second_time(name):
    been = Path(__file__).with_name(name)
    first = not been.exists()
    been.touch()
    assert not first

def test_steady():
    pass
"""


def suite(tmp_path: Path, tests: str) -> tuple[int, str, list[str]]:
    """Run these tests as a stage of CI; return its status, its output and the flaky tests."""
    for folder in (".ci", "scripts", "stage"):
        (tmp_path / folder).mkdir()
    shutil.copy(ROOT / ".ci" / "suite", tmp_path / ".ci")
    (tmp_path / "scripts" / "test").write_text(RUNS_PYTEST, "utf-8")
    (tmp_path / "scripts" / "test").chmod(0o755)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)  # what pytest is told in there
    (tmp_path / "stage" / "test_it.py").write_text(tests, "utf-8")
    ran = subprocess.run(
        [tmp_path / ".ci" / "suite", "stage", tmp_path / "flaky"],
        capture_output=True,
        text=True,
        check=False,
    )
    flaky = tmp_path / "flaky"
    return ran.returncode, ran.stdout, flaky.read_text().splitlines() if flaky.exists() else []


@pytest.mark.slow
def test_ci_runs_a_failed_test_once_more_and_names_it(tmp_path: Path) -> None:
    status, output, flaky = suite(tmp_path, FLAKY)
    assert (status, flaky) == (
        0,
        [f"stage/test_it.py::test_second_time[{name}]" for name in ("a b", "c")],
    )
    assert "2 failed, 1 passed" in output
    assert "2 passed" in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tests", "expected"),
    [("def test_never():\n    assert False\n", 1), ("1 / 0\n", 2), ("", 5)],
    ids=["fails twice", "can't be collected", "holds no test"],
)
def test_ci_fails_where_a_second_run_does_not_help(
    tmp_path: Path, tests: str, expected: int
) -> None:
    status, _, flaky = suite(tmp_path, tests)
    assert (status, flaky) == (expected, [])

"""The installer uses one version of Python, and finds it behind links and shims."""

import sys
from pathlib import Path

import pytest

from jobd.release.build import CHECKOUT
from jobd.release.installer import interpreter
from jobd.release.installer.interpreter import PYTHON, find_python


def test_the_version_is_that_of_the_checkout():
    assert (CHECKOUT / ".python-version").read_text().strip() == PYTHON


@pytest.fixture
def only_python(tmp_path, monkeypatch):
    """Return the path of the only Python that the installer can find."""
    monkeypatch.setattr(sys, "_base_executable", str(tmp_path / "python3"))
    monkeypatch.setattr(interpreter, "_SYSTEM_PATH", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path))
    return tmp_path / "python3"


def write_script(path, line):
    path.write_text(f"#!/bin/sh\n{line}")
    path.chmod(0o755)


@pytest.mark.parametrize(
    ("target", "chosen"), [(f"python{PYTHON}", f"python{PYTHON}"), ("other", "python3")]
)
def test_a_python_is_named_with_its_version(only_python, target, chosen):
    for name in (f"python{PYTHON}", "other"):
        write_script(only_python.with_name(name), 'echo "$0"')
    only_python.symlink_to(target)
    assert find_python(is_shared=False) == only_python.with_name(chosen)


@pytest.mark.slow
def test_a_shim_is_replaced_because_it_may_choose_another_version_in_another_folder(only_python):
    write_script(only_python, f'exec "{sys.executable}" "$@"')
    assert find_python(is_shared=False).resolve() == Path(sys.executable).resolve()


@pytest.mark.slow
@pytest.mark.parametrize("minor", [13, 15])
def test_other_versions_are_passed_over(only_python, minor):
    pretend = f"import sys; sys.version_info = (3, {minor}); exec(sys.argv[-1])"
    write_script(only_python, f'exec "{sys.executable}" -c "{pretend}" "$@"')
    assert find_python(is_shared=False) is None


@pytest.mark.slow
@pytest.mark.parametrize(("platform", "fits"), [("win-arm64", False), ("win-amd64", True)])
def test_windows_needs_a_python_for_x86_64(monkeypatch, platform, fits):
    monkeypatch.setenv("_PYTHON_HOST_PLATFORM", platform)
    monkeypatch.setenv("PATH", "")
    assert (find_python(is_shared=False) is not None) == fits

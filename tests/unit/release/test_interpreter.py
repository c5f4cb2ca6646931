"""An environment stays with its version of Python when the system's `python3` moves on."""

import sys

import pytest

from jobd.release.installer.interpreter import find_python


@pytest.mark.parametrize(("target", "chosen"), [("python3.13", "python3.13"), ("other", "python3")])
def test_a_python_is_named_with_its_version(tmp_path, monkeypatch, target, chosen):
    for name in ("python3.13", "other"):
        (tmp_path / name).write_text("#!/bin/sh\necho 3.13")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "python3").symlink_to(target)
    monkeypatch.setattr(sys, "_base_executable", str(tmp_path / "python3"))
    assert find_python(is_shared=False) == tmp_path / chosen


@pytest.mark.slow
@pytest.mark.parametrize(("platform", "fits"), [("win-arm64", False), ("win-amd64", True)])
def test_windows_needs_a_python_for_x86_64(monkeypatch, platform, fits):
    monkeypatch.setenv("_PYTHON_HOST_PLATFORM", platform)
    monkeypatch.setenv("PATH", "")
    assert (find_python(is_shared=False) is not None) == fits

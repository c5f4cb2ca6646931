"""Every node has uv, so Python jobs can install their dependencies."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from actors.runners.python import install
from actors.runners.python.environments.uv import UvError, uv_program
from tests.docs.pages import ROOT


def test_the_lock_of_a_plain_installation_has_uv():
    assert re.search(r"^uv==", (ROOT / "scripts/locks/requirements.lock").read_text(), re.MULTILINE)


def test_a_service_finds_uv_without_a_path(monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert Path(uv_program()) == Path(sys.prefix, "bin", "uv")


@pytest.mark.slow
def test_an_environment_keeps_its_python_when_the_system_gets_another(tmp_path, monkeypatch):
    (default := tmp_path / "python3").symlink_to(Path(sys.executable).resolve())
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.startswith(("UV_", "VIRTUAL_ENV", "CONDA_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("UV_PYTHON_PREFERENCE", "only-system")
    monkeypatch.setenv("UV_OFFLINE", "1")
    monkeypatch.setenv("UV_CACHE_DIR", str(tmp_path / "cache"))
    monkeypatch.setattr(install, "resolve", lambda *_: None)  # it needs an index
    monkeypatch.setattr(install, "sync_file_system", lambda _: None)
    install._build(tmp_path / "env", ">=3", [])
    default.unlink()
    default.symlink_to("/bin/false")
    subprocess.run([tmp_path / "env/bin/python", "-c", "import msgspec"], check=True)


def test_a_failed_build_is_summed_up_by_its_package_and_its_last_error(tmp_path):
    said = (
        "Failed to build `box2d-py==2.3.8` cause: The build backend returned an error cause: Call "
        "to `build_wheel` failed (exit status: 1) [stdout] " + "copying a.py " * 50 + "[stderr] "
        "error: command 'swig' failed: No such file or directory hint: Build failures usually"
    )
    (tmp_path / "lib/python3.13/site-packages").mkdir(parents=True)
    assert UvError(said).reason(tmp_path).partition("uv failed: ")[2] == (
        "Failed to build `box2d-py==2.3.8`: error: command 'swig' failed: No such file or "
        "directory (with Python 3.13)"
    )

"""The variables that jobs inherit from their node."""

from __future__ import annotations

from pathlib import Path

from actors.runners.job_supervisor.environment import base_environment


def test_jobs_under_wsl_find_the_programs_of_the_gpu_driver(monkeypatch):
    monkeypatch.setattr(Path, "exists", lambda path: False)
    assert base_environment({"PATH": "/usr/bin"})["PATH"] == "/usr/bin"
    monkeypatch.setattr(Path, "exists", lambda path: path == Path("/dev/dxg"))
    of_supervisor = base_environment({"PATH": "/usr/bin"})
    assert of_supervisor["PATH"] == "/usr/bin:/usr/lib/wsl/lib"
    assert base_environment(of_supervisor) == of_supervisor

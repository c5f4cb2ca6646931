"""A long `requirements.txt` runs, and one that is too long is named."""

from __future__ import annotations

import pytest

from actors import limits


@pytest.fixture
def pin(tmp_path, monkeypatch):
    def write(count):
        pins = (f"some-package-{number}==1.20.3\n" for number in range(count))
        (tmp_path / "requirements.txt").write_text("".join(pins))

    (tmp_path / "job.yaml").write_text("{name: a, type: command, cmd: python, project: .}")
    monkeypatch.chdir(tmp_path)
    return write


@pytest.mark.parametrize("count", [650, limits.PYTHON_DEPENDENCIES])
def test_a_long_list_runs(jobctl, pin, count):
    pin(count)
    jobctl("validate", "-f", "job.yaml", code=0)
    jobctl("run", "-d", "-f", "job.yaml", code=0)


@pytest.mark.parametrize("command", [("run", "-d"), ("plan",), ("validate",)])
def test_a_list_beyond_the_limit_is_named(jobctl, pin, command):
    pin(limits.PYTHON_DEPENDENCIES + 1)
    assert "requirements.txt" in jobctl(*command, "-f", "job.yaml", code=78).err

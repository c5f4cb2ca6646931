"""A deploy that can't find its app or its packages says how to go on."""

from __future__ import annotations

import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import jobd
from actors.errors import InvalidInput
from jobd.cli.jobs.app import _python, _repair
from jobd.deploy_command import deploy
from tests.support.jobctl import MODULE, Jobctl


def without_jobd(environment: Path) -> Path:
    (python := environment / "bin/python").parent.mkdir(parents=True)
    python.write_text("#!/bin/sh\nexit 1")
    python.chmod(0o755)
    return python


@pytest.mark.slow
@pytest.mark.parametrize("line", ["import no_such_package", "from json import no_such_name"])
def test_a_failed_import_names_the_environment_that_was_passed_over(tmp_path, line):
    without_jobd(tmp_path / ".venv")
    (tmp_path / "pics.py").write_text(line)
    variables = {"PATH": "", "HOME": str(tmp_path), "JOBD_DATA": str(tmp_path / "data")}
    said = Jobctl(variables, tmp_path, MODULE)("app", "deploy", "pics", code=1).err
    assert line.split()[-1] in said
    assert ".venv/bin/python can't import JobD" in said
    assert f"uv pip install --python .venv/bin/python {Path(__file__).parents[3]}\n" in said


def test_the_python_on_the_path_needs_jobd_only_in_an_active_environment(tmp_path, monkeypatch):
    python = without_jobd(tmp_path / "conda")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(python.parent))
    for name in ("VIRTUAL_ENV", "CONDA_PREFIX"):
        monkeypatch.delenv(name, raising=False)
    assert _python() == (sys.executable, None)
    monkeypatch.setenv("CONDA_PREFIX", str(tmp_path / "conda"))
    assert _python() == (sys.executable, python)


def test_an_installed_release_supplies_the_wheel(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    without_jobd(Path("env")).with_name("pip").touch()
    release = SimpleNamespace(archive=Path("/my jobd/release.zip"), version="1.2.3")
    monkeypatch.setattr("jobd.release.installed.own_release", lambda: release)
    assert _repair(Path("env/bin/python")).splitlines()[1:] == [
        "  env/bin/python -m zipfile -e '/my jobd/release.zip' env/jobd-1.2.3",
        "  env/bin/python -m pip install env/jobd-1.2.3/*.whl",
    ]


@pytest.mark.parametrize("target", ["lone_class:Embedder", "lone_class"])
def test_a_warm_class_without_an_app_is_told_how_to_deploy(tmp_path, monkeypatch, target):
    (tmp_path / "lone_class.py").write_text("import jobd\n@jobd.server\nclass Embedder: ...")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    with pytest.raises(InvalidInput, match="Embedder is a warm class") as refused:
        deploy(target, prune=False, now=False)
    del sys.modules["lone_class"]
    assert "`Embedder.deploy(check=True)`" in refused.value.remedy


def test_a_handle_explains_a_direct_call_and_a_delay_without_a_unit():
    embed = jobd.get_function("shop", "embed")
    with pytest.raises(TypeError, match=r"embed\.submit"):
        embed("text")
    with pytest.raises(InvalidInput, match='delay="2s"'):
        embed.options(delay=2)

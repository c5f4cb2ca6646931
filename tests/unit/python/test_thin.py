"""A command's environment finds the installed packages before the project's own modules."""

import shutil
import subprocess
import sys

import pytest

from actors.core.python.variables import LOCAL_PROJECTS, PROJECT_FOLDER
from actors.runners.python.environments import thin


@pytest.mark.slow
@pytest.mark.parametrize("python", [sys.executable, "python3.15"], ids=["own", "3.15"])
def test_a_projects_module_hides_no_installed_package(tmp_path, monkeypatch, python):
    if shutil.which(python) is None:
        pytest.skip(f"{python} is not installed")
    cached, project = tmp_path / "cached", tmp_path / "project"
    subprocess.run([python, "-m", "venv", "--without-pip", cached], check=True)
    (packages,) = cached.glob("lib/*/site-packages")
    (project / "src").mkdir(parents=True)
    (project / "src/tqdm.py").write_text("origin = 'project'")
    (packages / "tqdm.py").write_text("origin = 'installed'")
    (packages / "hook.pth").write_text("import sys; sys.hooked = True\n")
    monkeypatch.setenv(LOCAL_PROJECTS, '[["."]]')
    monkeypatch.setenv(PROJECT_FOLDER, str(project))
    thin.main(tmp_path / "thin", cached)
    code = "import site, sys, tqdm; print(tqdm.origin, sys.hooked, site.PREFIXES[-1])"
    ran = subprocess.run(
        [tmp_path / "thin/bin/python", "-W", "error", "-c", code],
        capture_output=True,
        text=True,
        env={},
    )
    assert (ran.stdout, ran.stderr) == (f"installed True {cached}\n", "")

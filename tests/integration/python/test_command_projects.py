"""Any command runs in its project's environment, which a node builds once."""

from __future__ import annotations

import json
import os
import pwd
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import pytest

from actors.folders.uv_program import find_uv
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import running, until
from tests.integration.python.conftest import write_wheel
from tests.support.jobctl import Jobctl
from tests.support.parts import need

pytestmark = pytest.mark.shares_node

_LOADER = """
import os, site, sys
assert any(os.path.exists(f"{each}/nvidia/cu13/lib") for each in site.getsitepackages())
print(open(f"{sys.prefix}/lib/libmkl.so").read(), open(f"{sys.prefix}/include/mkl.h").read())
"""
_SETUP = """\
from setuptools import setup
setup(name="shop", version="2", package_dir={"": "src"}, packages=["shop"], install_requires=%r,
      extras_require={"more": ["three"]}, entry_points={"console_scripts": ["fit=shop:main"]})
"""
_SHOP = """\
import importlib.metadata, one
def main():
    print(%r, importlib.metadata.version("shop"), open("configs/a.txt").read())
"""


def _native_files(name):
    data = f"{name}-1.0.data/data"
    return "nvidia/cu13/lib/libcudart.so", f"{data}/lib/libmkl.so", f"{data}/include/mkl.h"


@pytest.fixture(scope="module")
def wheels(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wheels")
    for name in ("one", "two", "three"):
        write_wheel(folder, name, "")
    write_wheel(folder, "windows", "", tag="py3-none-win_amd64")
    write_wheel(folder, "native", "", files=dict.fromkeys(_native_files("native"), "cached"))
    return folder


class Project:
    """A folder whose jobs get our wheels, and pip and setuptools from the usual index."""

    def __init__(self, node, folder, wheels):
        self.folder, self.jobctl = folder, Jobctl(node.data, folder)
        own = {"UV_FIND_LINKS": wheels, "UV_CONSTRAINT": wheels.parent / "ours.txt"}
        own["UV_CONSTRAINT"].write_text(
            "".join(f"{each.name.split('-')[0]} @ {each.as_uri()}\n" for each in wheels.iterdir())
        )
        self.variables = REACH | own | {"UV_PYTHON_DOWNLOADS": "never"}
        self.flags = [f"--env={name}={value}" for name, value in self.variables.items()]

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def run(self, line, code=0):
        return self.jobctl("run", "--project", ".", *self.flags, *shlex.split(line), code=code)


@pytest.fixture
def project(node, tmp_path, wheels):
    (tmp_path / "project").mkdir()
    return Project(node, tmp_path / "project", wheels)


def test_a_training_is_edited_and_resumed_with_a_new_requirement(project):
    project.write(
        {
            "requirements.txt": "one",
            "train.sh": "python src/train.py",
            "src/model.py": "NAME = 'first'",
            "src/train.py": "import one, model, src.model\nprint(model.NAME, file=open('w', 'a'))",
        }
    )
    first = project.run("--name edited --resumable --get w -- sh train.sh")
    assert "+ one==1.0" in first.err
    project.write({"src/model.py": "NAME = 'second'"})
    assert "one==" not in project.jobctl("run", "--resume", "edited", "--project=.", code=0).err

    project.write({"requirements.txt": "one\nwindows", "src/model.py": "import two\nNAME = 3"})
    failed = project.jobctl("run", "--resume", "edited", "--project=.")
    reason = next(line for line in failed.err.splitlines() if "uv failed" in line)
    assert "windows" in reason and "(with Python 3." in reason

    project.write({"requirements.txt": "one\ntwo"})
    project.jobctl("run", "--resume", "edited", "--send", ".", code=0)
    assert (project.folder / "w").read_text().split() == ["first", "second", "3"]


def test_a_package_is_built_once_and_follows_its_edits(project):
    project.write({"setup.py": _SETUP % ["one"], "configs/a.txt": "a"})
    project.write({"src/shop/__init__.py": _SHOP % "first"})
    assert project.run("fit").text == "first 2 a\n"
    project.write({"src/shop/__init__.py": _SHOP % "second"})
    again = project.run("'fit; uv run fit; ls'")
    assert again.text.split("\n")[:5] == [*["second 2 a"] * 2, "configs", "setup.py", "src"]
    assert "Buil" not in again.err and "Installed" not in again.err
    project.run("--extra more -- python -c 'import three'")


@pytest.mark.thorough
def test_a_package_follows_its_version_and_never_runs_an_outdated_extension(project):
    setup = "import setuptools, shop\nsetuptools.setup(name='shop', version=shop.__version__)"
    show = "-- python -c 'import importlib.metadata as m; print(m.version(\"shop\"))'"
    project.write({"setup.py": "import sys; sys.path.append('.')\n" + setup})
    for version in ("1.0", "2.0"):
        project.write({"shop/__init__.py": f"__version__ = '{version}'", "requirements.txt": ""})
        assert project.run(show).text == f"{version}\n"
    project.write({"setup.py": "raise SystemExit('no compiler')"})
    assert "[project_not_built]" in project.run("true").err
    project.write({"shop/fast.so": ""})
    assert "uv failed" in project.jobctl("run", "--project=.", *project.flags, "true").err


@pytest.mark.thorough
def test_a_download_warns_if_make_would_overlook_an_edit(project):
    project.write({"Makefile": "", "f.py": "1", "g.py": ""})
    job = project.jobctl("run", "-d", "--send", ".", "--get", "m", "touch m", code=0).text.strip()
    project.jobctl("wait", job, code=0)
    project.write({"f.py": "2"})
    said = project.jobctl("job", "download", job, code=0).err
    assert "run: touch f.py [make_may_skip_edits]\n" in said


def test_pip_in_a_job_changes_no_other_job(project, wheels):
    project.write({"requirements.txt": "one"})
    (two,) = wheels.glob("two-*")
    script = f"pip install -q --no-index one {two} && pip uninstall -qy one; python -c 'import two'"
    project.run(shlex.quote(script))
    failed = project.run("-- python -c 'import one; import two'", code=1)
    assert "No module named 'two'" in failed.err and "add it to requirements.txt" in failed.err
    warned = project.run('"echo UserWarning: no NumPy: No module named numpy; false"', code=1)
    assert "add it" not in warned.err


@pytest.mark.thorough
def test_native_libraries_are_where_their_loaders_search(project):
    project.write({"requirements.txt": "native", "load.py": _LOADER})
    assert project.run("-- python load.py").text == "cached cached\n"
    write_wheel(project.folder, "rival", "", files=dict.fromkeys(_native_files("rival"), "own"))
    for pip in ("pip install", "uv pip install --link-mode copy"):
        script = f"{pip} -q --no-index rival-*.whl && python load.py"
        assert project.run(shlex.quote(script)).text == "own own\n"
    assert project.run("-- python load.py").text == "cached cached\n"


@pytest.mark.thorough
def test_a_locked_project_gets_its_development_tools_and_uv_run_installs_nothing(project):
    about = "[project]\nname = 'a'\nversion = '1'\nrequires-python = '>=3.11'\n"
    project.write({"pyproject.toml": f"{about}dependencies = ['one']\n"})
    variables = os.environ | {"UV_FIND_LINKS": str(project.variables["UV_FIND_LINKS"])}
    command = [find_uv(), "add", "--no-index", "--no-sync", "--no-config", "--dev", "two"]
    subprocess.run(command, cwd=project.folder, env=variables, check=True)
    project.jobctl = Jobctl(variables | project.jobctl._environment, project.folder)
    ran = project.run("\"uv run python -c 'import one, two'; test ! -e .venv\"")
    assert ran.err.count("+ one==") == 1


@pytest.mark.thorough
def test_a_dependency_may_import_another_while_it_builds(project, tmp_path):
    project.write({"../late/setup.py": "import one, setuptools\nsetuptools.setup(name='late')"})
    with tarfile.open(archive := tmp_path / "late-0.0.0.tar.gz", "w:gz") as source:
        source.add(tmp_path / "late", "late-0.0.0")
    project.write({"requirements.txt": f"one\nlate @ {archive.as_uri()}"})
    assert "late" in project.run("pip list").text


@pytest.mark.thorough
def test_a_shell_in_the_job_has_the_environment_and_keeps_it_from_the_cleaner(node, project):
    project.write({"requirements.txt": "one"})
    job = project.run("-d sleep 600").text.strip()
    until(lambda: project.jobctl("exec", job, "--", "python", "-c", "import one").code == 0)
    marks = list(node.data.glob("python/environments/*/*/ready"))
    assert any(subprocess.run(["flock", "-n", e, "true"], check=False).returncode for e in marks)
    project.jobctl("cancel", job, code=0)


def test_a_step_and_a_schedule_have_their_project(project):
    job = {"type": "command", "cmd": "./check.py", "project": "."}
    job["environment"] = {name: str(value) for name, value in project.variables.items()}
    project.write(
        {
            "requirements.txt": "one",
            "check.py": "#!/usr/bin/env python\nimport one",
            "jobs/p.json": json.dumps(
                {"name": "p", "defaults": job | {"project": ".."}, "jobs": {"a": {}}}
            ),
            "s.json": json.dumps(job | {"name": "s", "trigger": {"cron": "0 0 29 2 *"}}),
        }
    )
    (project.folder / "check.py").chmod(0o755)
    project.jobctl("apply", "-f", "jobs/p.json", "-f", "s.json", code=0)
    project.jobctl("pipeline", "trigger", "p", "--wait", code=0)
    project.jobctl("schedule", "fire", "s", "--wait", code=0)


def test_a_command_without_its_project_is_told_the_line_that_works(project):
    project.write({"requirements.txt": "one"})
    failed = project.jobctl("run", *project.flags, "--send", ".", "python3 -c 'import one'", code=1)
    program, *words = shlex.split(failed.err.splitlines()[-1])
    assert (program, "--send" in words) == ("jobctl", False)
    project.jobctl(*words, code=0)


@pytest.mark.thorough
@pytest.mark.parametrize("line", ["python3 t.py", "-t python t.py"])
def test_a_missing_system_library_is_blamed_on_the_node(project, line):
    project.write({"t.py": "import ctypes; ctypes.CDLL('libabsent.so.1')"})
    failed = project.jobctl("run", "--send", ".", *line.split(), code=1)
    remedy = "install the system package with libabsent.so.1 on the job's node"
    assert failed.err.count(remedy) == 1
    if line.startswith("-t"):  # as a function's caller gets it
        (newest,) = json.loads(project.jobctl("job", "list", "--limit=1", "-o", "json").out)[
            "items"
        ]
        assert remedy in newest["detail"]


@pytest.mark.thorough
def test_a_python_job_finds_the_programs_of_its_environment_last(project):
    code = "import os, sys; print(os.environ['PATH'].endswith(f':{sys.prefix}/bin'))"
    project.write({"requirements.txt": "one", "t.py": code})
    assert project.run("-t python t.py").text == "True\n"


@pytest.mark.thorough
def test_a_command_may_have_a_python_that_is_too_old_for_jobd(project):
    found = [*Path("~/.pyenv/versions").expanduser().glob("3.9*/bin/python3.9")]
    if not (python := next(iter(found), shutil.which("python3.9"))):
        pytest.skip("this machine has no Python 3.9")
    project.write({"setup.py": _SETUP % ["one"], ".python-version": "3.9", "configs/a.txt": "a"})
    project.write({"src/shop/__init__.py": _SHOP % "old"})
    ran = project.run(f"-e PATH={Path(python).parent}:/usr/bin:/bin 'fit; python -V; pip -V'")
    assert ran.text.startswith("old 2 a\nPython 3.9.") and ran.text.endswith("(python 3.9)\n")


def test_another_user_has_an_environment_of_their_own(wheels):
    need("root", os.geteuid() == 0, "only root runs a job as another user")
    probe = ["env", sys.executable, "-Ic", "import jobd"]
    if subprocess.run(probe, user="nobody", check=False).returncode:
        pytest.skip("another user can't run this installation")
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)
        (own := Path(folder, "project")).mkdir()
        with running(Path(folder, "data")) as node:
            (readable := Path(shutil.copytree(wheels, f"{folder}/wheels"))).chmod(0o755)
            project = Project(node, own, readable)
            project.write({"requirements.txt": "one"})
            ran = project.run("--user nobody -- python -c 'import one; print(one.__file__)'")
    assert f"/environments/{pwd.getpwnam('nobody').pw_uid}/" in ran.text

"""A project's later jobs keep its versions and downloads, but never a wrong or partial build."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from jobd.client import Client
from tests.integration.node_process import running
from tests.integration.python.conftest import write_wheel
from tests.integration.python.project_kinds import (
    dynamic_package,
    package,
    publish,
    write_all_indexes,
)
from tests.integration.python.uv_project import UvProject
from tests.support.package_indexes import serving_indexes

_OWN_PYTHON = f"3.{sys.version_info.minor}"
_MINT = {"FLAVOR": "mint"}


@pytest.fixture
def project(node, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    write_all_indexes(root := tmp_path / "indexes")
    with serving_indexes(root) as url:
        yield UvProject(tmp_path / "app", root, url, node)


def _with_list(project, lines, environment=None, **keys):
    project.write({"requirements.txt": lines})
    return project.in_job(environment, **keys)


def _unpacked_at(project, name):
    """Return the time at which uv unpacked the download from which a job gets a package."""
    code = (
        f"import os, {name}; s = os.stat({name}.__file__); print('{{\"at\": %d}}' % s.st_mtime_ns)"
    )
    return project.in_job(args=["-c", code])


def test_a_new_requirement_changes_only_the_versions_that_no_longer_fit(project):
    _with_list(project, "cv\nlib", checkpoint={"folder": True})
    publish(project.root, "cv", "3")
    project.write({"requirements.txt": "cv\nlib\ncapped"})
    packages = project.resumed()
    assert (packages["cv"], packages["tqdm"]) == ("2 pypi", "1 pypi")
    assert "have changed: tqdm from 2 to 1\n" in project.log
    assert _with_list(project, "cv>2") == {"cv": "3 pypi"}


def test_projects_do_not_get_each_others_earlier_versions(project):
    _with_list(project, "cv")
    publish(project.root, "cv", "3")
    project.write({"../other/requirements.txt": "cv\ntqdm"})
    assert project.in_job(project="../other")["cv"] == "3 pypi"
    assert _with_list(project, "cv\ntqdm")["cv"] == "2 pypi"
    _with_list(project, "cv\nlib")
    project.write({"../new/requirements.txt": "cv\nlib"})
    assert project.in_job(project="../new")["cv"] == "3 pypi"


@pytest.mark.thorough
def test_an_earlier_version_does_not_hide_the_build_of_a_new_index(project):
    _with_list(project, "torch")
    index = {"UV_INDEX": f"{project.url}/cu128", "UV_INDEX_STRATEGY": "unsafe-best-match"}
    assert project.in_job(index)["torch"] == "2.8.0+cu128 cu128"


@pytest.mark.thorough
def test_an_expired_environment_takes_only_its_own_downloads_with_it(project):
    project.write({"requirements.txt": "cv\nheadless\nnative"})
    unpacked = _unpacked_at(project, "cv")
    (folder,) = project.node.data.glob("python/environments/*")
    for mark in folder.glob("*/ready"):
        os.utime(mark, (1, 1))
    _with_list(project, "cv\ntqdm")
    assert len(list(folder.glob("*/ready"))) == 1
    assert not list(folder.glob("cache/archive-*/*/headless"))
    assert set(_with_list(project, "cv\nnative\nheadless\ntqdm")) > {"headless", "native"}
    assert _unpacked_at(project, "cv") == unpacked


@pytest.mark.thorough
def test_other_compiler_variables_get_another_build_but_the_same_downloads(project, tmp_path):
    project.variables |= {"UV_CACHE_DIR": str(tmp_path / "blank"), "CMAKE_ARGS": "cuda"}
    assert _with_list(project, "native\ncv")["native"] == "built ['cuda']"
    unpacked = _unpacked_at(project, "cv")
    project.in_job({"MAX_JOBS": "2"})
    assert "Installed" not in project.log
    assert project.in_job({"CMAKE_ARGS": "rocm"})["native"] == "built ['rocm']"
    del project.variables["CMAKE_ARGS"]
    assert project.in_job()["native"] == "built []"
    assert _unpacked_at(project, "cv") == unpacked


def test_a_build_gets_the_variables_of_its_job_as_in_a_shell(project):
    project.variables["FLAVOR"] = "mint"
    built = _with_list(project, "native")
    assert built == project.in_shell("pip install --no-cache native")
    assert built == project.in_job() and "Installed" not in project.log
    del project.variables["FLAVOR"]
    assert project.in_job()["native"] == "built []"


@pytest.mark.thorough
@pytest.mark.parametrize("source", ["project", "git"])
def test_so_does_the_build_of_a_project_or_a_repository(project, tmp_path, source):
    files = package("app", [])
    if source == "git":
        (repository := tmp_path / "repository").mkdir()
        for name, text in files.items():
            (repository / name).write_text(text)
        git = ("git", "-C", repository, "-c", "user.name=a", "-c", "user.email=a@example.org")
        for words in ("init -q", "add .", "commit -qm first"):
            subprocess.run([*git, *words.split()], check=True)
        files = {"requirements.txt": ""}
    project.write(files)
    keys = {"dependencies": [f"app @ git+file://{repository}"]} if source == "git" else {}
    for flavor in ("mint", "lime"):
        assert project.in_job({"FLAVOR": flavor}, **keys)["app"] == f"built ['{flavor}']"


@pytest.mark.thorough
def test_jobs_with_other_variables_share_an_environment_of_wheels(project):
    _with_list(project, "cv", {"CMAKE_ARGS": "cuda", "LR": "1"})
    for variables in ({"LR": "2"}, {}):
        project.in_job(variables)
        assert "Installed" not in project.log


@pytest.mark.thorough
def test_jobs_that_start_together_get_their_own_builds(project):
    backend = "import os, time; time.sleep(1); assert os.getenv('FLAVOR') != 'bad'\n"
    (file := project.root / "native-1.0/backend.py").write_text(backend + file.read_text())
    shutil.make_archive(
        f"{project.root}/pypi/native/native-1.0", "gztar", project.root, "native-1.0"
    )
    code = "import native; print(open(native.__file__).read())"
    spec = {"name": "a", "type": "python", "code": code, "dependencies": ["native"]}
    spec["resources"] = {"cpu": 0.1}
    with Client() as client:
        bad, *jobs = client.submit_many(
            spec | {"environment": project.variables | {"FLAVOR": flavor}}
            for flavor in ("bad", "mint", "lime")
        )
    assert project.node.ended(bad.id)["state"] == "failed"
    for job, flavor in zip(jobs, ("mint", "lime"), strict=True):
        assert project.node.ended(job.id)["state"] == "succeeded"
        assert f"built ['{flavor}']" in str(project.node.logs(job.id))


@pytest.mark.thorough
def test_a_child_gets_the_build_of_its_parent(project):
    program = f"""
import jobd

@jobd.job(project=True, resources={{"cpu": 0.1}})
def child():
    import native
    return open(native.__file__).read()

@jobd.job(project=True, resources={{"cpu": 0.1}}, environment={project.variables | _MINT})
def parent():
    return child.submit().result()

if __name__ == "__main__":
    print(parent.submit().result())
"""
    project.write({"requirements.txt": "native", "main.py": program})
    assert os.environ["JOBD_DATA"] == str(project.node.data)
    printed = subprocess.check_output([sys.executable, "main.py"], cwd=project.folder, text=True)
    assert "built ['mint']" in printed


def test_builds_get_the_variables_of_their_node_but_no_secret(project, tmp_path, monkeypatch):
    data = tmp_path / "data"
    (config := tmp_path / "node.yaml").write_text("execution: {inherit_env: [FLAVOR=mint]}")
    monkeypatch.setenv("JOBD_DATA", str(data))
    project.write(package("app", ["native"]))
    with running(data, "--config", str(config)) as project.node:
        project.node.call(
            "PUT", "/secrets/flags", b"hidden", {"Content-Type": "application/octet-stream"}
        )
        built = project.in_job({"CMAKE_ARGS": {"secret": "flags"}})
    assert built == dict.fromkeys(("app", "native"), "built ['mint']")


@pytest.mark.thorough
def test_a_line_can_have_the_build_options_of_pip(project):
    built = _with_list(project, 'native -C args="-a -b"')
    assert built == {"native": "built [{'args': '-a -b'}]"}


@pytest.mark.thorough
@pytest.mark.parametrize("files", [package, dynamic_package])
def test_each_job_is_told_of_a_conflict_and_gets_the_listed_version(project, files):
    project.write(files("app", ["cv<2"]))
    for _ in range(2):
        assert _with_list(project, "cv==2")["cv"] == "2 pypi"
        assert "[requirements_conflict]" in project.log
    assert "No solution" not in project.log


@pytest.mark.thorough
def test_a_dependency_that_was_unavailable_is_installed_later(project):
    project.write(dynamic_package("app", ["late"]))
    assert "late" not in _with_list(project, "cv")
    assert "[dependencies_skipped]" in project.log
    publish(project.root, "late", "1")
    assert "late" in project.in_job()
    assert "[dependencies_skipped]" not in project.log


@pytest.mark.thorough
def test_a_pip_that_was_unavailable_is_installed_on_first_use(project):
    _with_list(project, "cv")
    (folder := project.root / "pypi/pip").mkdir()
    write_wheel(
        folder, "pip", 'import os, sys; print(\'{"prefix": "%s"}\' % sys.prefix); os._exit(0)'
    )
    found = project.in_job({"HOME": str(project.root)}, cmd="pip", args=["-V"])
    assert Path(found["prefix"]).is_relative_to(project.node.data)
    assert "pip couldn't be installed" in project.log


@pytest.mark.thorough
def test_a_new_job_gets_the_python_of_the_local_environment(project, caplog):
    found = [*Path("~/.pyenv/versions").expanduser().glob("3.9*/bin/python3.9")]
    if not (python := next(iter(found), shutil.which("python3.9"))):
        pytest.skip("this machine has no Python 3.9")
    project.variables["PATH"] = f"{Path(python).parent}:/usr/bin:/bin"
    _with_list(project, "cv", checkpoint={"folder": True})
    project.write({".venv/.gitignore": "*", ".venv/pyvenv.cfg": "version = 3.9.1"})
    project.resumed()
    assert project.python == _OWN_PYTHON and "keeps its Python" in caplog.text
    assert "[resume_keeps_python]" in caplog.text
    project.in_job(checkpoint={"folder": True})
    assert project.python == "3.9"
    shutil.rmtree(project.folder / ".venv")
    project.resumed()
    assert project.python == "3.9"


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["command", "python"])
def test_each_job_is_told_of_a_python_that_the_node_cannot_get(project, kind):
    project.write({".venv/.gitignore": "*", ".venv/pyvenv.cfg": "version_info = 3.99.0"})
    for _ in range(2):
        assert _with_list(project, "cv", type=kind) == {"cv": "2 pypi"}
        assert f"uses Python 3.99, but the job gets {_OWN_PYTHON}." in project.log
        assert "[other_python_version]" in project.log


@pytest.mark.thorough
def test_a_job_is_told_that_uv_ignores_the_settings_of_its_project(project):
    project.write({"uv.toml": "index-strategy = 'unsafe-best-match'"})
    _with_list(project, "cv", {"UV_NO_CONFIG": "1", "UV_DEFAULT_INDEX": f"{project.url}/pypi"})
    assert "[uv_settings_ignored]" in project.log


def test_the_programs_of_packages_survive_a_move_of_the_data_directory(
    project, tmp_path, monkeypatch
):
    script = {"cv-3.data/scripts/show": "#!python\nimport cv; print('{\"ran\": 1}')"}
    write_wheel(project.root / "pypi/cv", "cv", "", version="3", files=script)
    (data := tmp_path / "data").mkdir()
    for name in "first", "second":
        data = data.rename(tmp_path / name)
        monkeypatch.setenv("JOBD_DATA", str(data))
        with running(data) as project.node:
            assert _with_list(project, "cv", cmd="show") == {"ran": 1}
    assert "Installed" not in project.log

"""A client passes on a project's settings and its Python, and names all that it leaves out."""

from __future__ import annotations

import tomllib

import pytest

from actors.core.python.install_settings import toml_text
from actors.errors import InvalidInput
from jobd.files.projects.listed_packages import Packages
from jobd.files.projects.project import with_project
from jobd.files.projects.project_python import python_of
from jobd.files.projects.project_warnings import warn_of_own_index

_ABOUT = "[project]\nname = 'app'\nversion = '1'\ndependencies = ['lib']\n"
_WORKSPACE = {"../pyproject.toml": "[tool.uv.workspace]\nmembers = ['*']"}


@pytest.fixture
def job_of(tmp_path):
    """Return a function that makes a job, with the installer's files in place of their digest."""

    def send(_label, folder):
        return "\n".join(file.read_text() for file in folder.iterdir())

    def make(files, **keys):
        for name, text in ({"pyproject.toml": _ABOUT} | files).items():
            (file := tmp_path / "app" / name).parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        return with_project({"type": "command", "project": "app"} | keys, tmp_path, send)

    return make


@pytest.mark.parametrize(
    ("tables", "warning"),
    [
        ("[tool.uv]\nindex-url = 'https://me:hush@example.com'", "login for example.com"),
        ("[tool.uv]\nfind-links = ['https://example.com?t=hush']", "may contain a token"),
        ("[tool.uv]\nextra-build-variables.lib.HF_TOKEN = 'hush'", "don't get HF_TOKEN"),
        ("[tool.uv]\nextra-build-variables.lib.PGPASSWORD = 'hush'", "don't get PGPASSWORD"),
        ("[tool.uv]\nextra-build-variables.lib.GITHUB_PAT = 'hush'", "don't get GITHUB_PAT"),
        ("[tool.uv]\nextra-build-variables.lib.api_key = 'hush'", "don't get api_key"),
        ("[tool.uv]\nconstraint-dependencies = ['a @ https://b/a.whl?token=hush']", "a token"),
        ("[tool.uv]\nhttps-proxy = 'http://me:hush@example.com'", "settings of uv: https-proxy"),
        (
            "[tool.uv]\nsources.lib.index = 'a'\nindex = [{name = 'a', url = 'https://hush@b'}]",
            "login for b",
        ),
        ("[tool.uv]\nfind-links = ['wheels']", "it is a local folder"),
        ("[tool.uv.pip]\ntarget = 'hush'", "settings of uv: target"),
        ("[[tool.poetry.source]]\nname = 'cuda'\nurl = 'https://example.com'", "index cuda"),
    ],
)
def test_a_setting_that_is_left_out_is_named(job_of, caplog, tables, warning):
    job = job_of({"pyproject.toml": _ABOUT + tables})
    assert warning in caplog.text
    assert "hush" not in f"{job}{caplog.text}"


def test_a_project_without_settings_keeps_the_environment_of_earlier_releases(job_of, caplog):
    job = job_of({"pyproject.toml": _ABOUT + "[tool.uv]\npackage = false"})
    assert set(job["environment"]) == {"JOBD_LOCAL_PROJECTS", "JOBD_REQUIREMENTS"}
    assert not caplog.text


@pytest.mark.parametrize("setting", ["sources = 1", "pip = 1", "sources.lib.path = 'gone'"])
def test_a_wrong_setting_is_refused(job_of, setting):
    with pytest.raises(InvalidInput):
        job_of({"pyproject.toml": f"{_ABOUT}[tool.uv]\n{setting}"})


def test_the_effects_of_a_jobs_index_are_named(job_of, caplog):
    index = {"UV_INDEX": "https://example.com"}
    job_of({}, environment=index | {"UV_INDEX_STRATEGY": "first-index"})
    assert not caplog.text
    job_of({}, environment=index)
    assert "hides its newer versions" in caplog.text
    warn_of_own_index(Packages((), is_locked=True), index)
    assert "run `uv lock`" in caplog.text


@pytest.mark.parametrize(
    ("files", "required", "local", "warning"),
    [
        ({".python-version": "# old\ncpython@3.12.4"}, "3.12", "3.12.4", ""),
        ({".python-version": "3.13t"}, "3.13", "3.13", "not 3.13t"),
        ({".python-version": "pypy3.10"}, None, None, "doesn't follow pypy3.10"),
        (_WORKSPACE | {"../.python-version": "3.12"}, "3.12", "3.12", ""),
        (_WORKSPACE | {"../.venv/pyvenv.cfg": "version_info = 3.10"}, None, "3.10", ""),
        ({"../.python-version": "3.12"}, None, None, ""),
        ({".python-version": "3.12", ".venv/pyvenv.cfg": "version = 3.10.1"}, "3.12", "3.12", ""),
    ],
)
def test_python_comes_from_a_pin_or_an_environment(job_of, caplog, files, required, local, warning):
    job = job_of(files)
    assert (job.get("python"), job["environment"].get("JOBD_PROJECT_PYTHON")) == (required, local)
    assert warning in caplog.text if warning else not caplog.text
    assert "JOBD_PROJECT_PYTHON" not in job_of(files, python="3.9")["environment"]


@pytest.mark.parametrize(
    ("files", "local"),
    [
        pytest.param((".git/HEAD",), "3.12", id="the repository's pin"),
        pytest.param((), "", id="no repository"),
        pytest.param((".git/HEAD", "a/.git/HEAD"), "", id="a nearer repository"),
        pytest.param((".git/HEAD", "a/b/pyproject.toml"), "", id="a project of its own"),
        pytest.param((".git/HEAD", "a/pyproject.toml"), "", id="a part of another project"),
        pytest.param((".git/HEAD", "pyproject.toml"), "3.12", id="a part of the pinned project"),
    ],
)
def test_a_subfolder_prefers_the_python_of_its_repository(tmp_path, monkeypatch, files, local):
    for name in ("VIRTUAL_ENV", "CONDA_PREFIX"):
        monkeypatch.delenv(name, raising=False)
    for name in (*files, "a/b/requirements.txt"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / ".python-version").write_text("3.12")
    assert python_of(tmp_path / "a/b", None) == (None, local)


@pytest.mark.parametrize(
    ("variables", "files", "local"),
    [
        ({"CONDA_PREFIX": "conda", "CONDA_DEFAULT_ENV": "birds"}, {}, "3.10"),
        ({"CONDA_PREFIX": "conda", "CONDA_DEFAULT_ENV": "base"}, {}, None),
        ({"CONDA_PREFIX": "conda", "VIRTUAL_ENV": "active"}, {}, "3.13"),
        ({"VIRTUAL_ENV": "active"}, {".venv/pyvenv.cfg": "version = 3.12.1"}, "3.12"),
        ({"VIRTUAL_ENV": "deleted"}, {}, None),
    ],
)
def test_an_activated_environment_chooses_the_python_of_a_project_without_one(
    job_of, monkeypatch, tmp_path_factory, variables, files, local
):
    place = tmp_path_factory.mktemp("environments")
    (place / "conda/conda-meta").mkdir(parents=True)
    for package in ("python-dateutil-2.9.0-py_0", "python-3.10.14-hd12c33a_0_cpython"):
        (place / f"conda/conda-meta/{package}.json").touch()
    (place / "active").mkdir()
    (place / "active/pyvenv.cfg").write_text("version = 3.13.1")
    for name, value in variables.items():
        monkeypatch.setenv(name, value if name == "CONDA_DEFAULT_ENV" else str(place / value))
    job = job_of(files)
    assert (job.get("python"), job["environment"].get("JOBD_PROJECT_PYTHON")) == (None, local)


def test_settings_arrive_unchanged():
    table = {"a.b": [{"c": 'é"\\\n😀', "d": True}, {}], "e": {"f": [1]}}
    assert tomllib.loads(toml_text(table)) == table

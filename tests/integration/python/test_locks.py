"""A job gets the packages that uv or pip would install for its project."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys

import pytest
import yaml

from actors.errors import InvalidInput
from actors.folders.uv_program import find_uv
from jobd import Call
from jobd.cli.specs.module_files import with_module_files
from jobd.client import Client
from jobd.files.projects.locked_packages import locked_packages
from tests.integration.python.conftest import write_wheel
from tests.integration.python.lock_shapes import SHAPES, Shape, write_indexes
from tests.support.jobctl import MODULE
from tests.support.package_indexes import serving_indexes

_REPORT = """
from importlib.metadata import distributions
def packages():
    found = (each for each in distributions() if each.read_text("INSTALLER"))
    files = {each.name: each.locate_file(each.name + "/__init__.py") for each in found}
    return {name: file.read_text()[2:] for name, file in files.items()}
"""
_CUDA = {"torch": "2.8.0+cu128 cu128", "triton": "3.4.0 pypi", "tqdm": "2 pypi"}


class Project:
    """A folder, with indexes of its own."""

    def __init__(self, folder, root, url, node):
        self.folder, self.root, self.url, self.node = folder, root, url, node
        self.keys = {}
        # If uv falls back to PyPI, its request fails at our server.
        self.variables = {
            "HTTPS_PROXY": url,
            "UV_HTTP_RETRIES": "0",
            "UV_PYTHON_DOWNLOADS": "never",
        }

    def write(self, files, encoding="utf-8"):
        for name, text in files.items():
            (file := self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text.replace("URL", self.url).replace("ROOT", str(self.root)), encoding)

    def run(self, *command):
        variables = os.environ | self.variables | {"JOBD_DATA": str(self.node.data)}
        cwd = self.folder / self.keys.get("project", ".")
        return subprocess.check_output(command, cwd=cwd, env=variables, text=True)

    def lock(self, shape):
        self.keys = shape.keys
        self.variables |= shape.keys.get("environment", {})
        self.write(shape.all_files())
        self.run(find_uv(), "lock")

    def installed(self, environment=None, **keys):
        """Return the version and the index of each package of a job, or the job's error."""
        spec = {"name": "a", "type": "python", "code": _REPORT, "function": "packages"}
        spec |= self.keys | keys | {"environment": self.variables | (environment or {})}
        spec["project"] = str(self.folder / spec.get("project", "."))
        with Client() as client:
            job = self.node.ended(client.submit(spec).id)
        return Call(job["id"]).result() if job["state"] == "succeeded" else job["detail"]


@pytest.fixture
def project(node, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("UV_CACHE_DIR", str(tmp_path / "cache"))
    monkeypatch.setenv("UV_PYTHON", sys.executable)
    write_indexes(root := tmp_path / "indexes")
    with serving_indexes(root) as url:
        yield Project(tmp_path / "app", root, url, node)


@pytest.mark.sampled
@pytest.mark.parametrize("name", SHAPES)
def test_a_job_has_the_packages_of_uv_sync(project, name, caplog):
    project.lock(shape := SHAPES[name])
    choices = [
        f"--{kind}={each}" for kind in ("extra", "group") for each in shape.keys.get(f"{kind}s", ())
    ]
    project.run(find_uv(), "sync", "--locked", "--no-dev", *choices)
    synced = project.run(project.folder / ".venv/bin/python", "-Ic", _REPORT + "print(packages())")
    assert project.installed() == yaml.safe_load(synced) != {}
    assert "other builds" not in caplog.text


def test_added_dependencies_fit_the_locked_packages(project):
    project.lock(SHAPES["CUDA everywhere"])
    added = {"vision": "1 pypi", "cv": "2 pypi"}
    assert project.installed(dependencies=["vision", "cv", "triton"]) == _CUDA | added
    assert "unsatisfiable" in project.installed(dependencies=["capped"])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "added"), [("wheel by URL", "vision"), ("Git", "built"), ("CPU elsewhere", "vision")]
)
def test_an_added_dependency_replaces_no_locked_file(project, name, added):
    project.lock(SHAPES[name])
    assert project.installed().items() <= project.installed(dependencies=[added]).items()


@pytest.mark.thorough
def test_overrides_apply_to_added_dependencies_unless_those_name_the_package(project):
    project.lock(SHAPES["both overrides"])
    assert set(project.installed(dependencies=["plugin"])) == {
        "plugin",
        "capped",
        "augment",
        "tqdm",
    }
    assert project.installed(dependencies=["CV<2"])["cv"] == "1 pypi"


@pytest.mark.thorough
def test_added_dependencies_use_a_default_index_that_the_lock_does_not(project):
    project.lock(Shape([]))
    assert project.installed(dependencies=["cv"]) == {"cv": "2 pypi"}


@pytest.mark.thorough
def test_a_mirror_of_the_job_or_the_node_supplies_the_locked_files(project):
    project.lock(SHAPES["removing override"])
    shutil.move(project.root / "pypi", project.root / "mirror")
    expected = {"augment": "1 pypi", "headless": "1 pypi"}
    assert project.installed({"UV_DEFAULT_INDEX": f"{project.url}/mirror"}) == expected
    project.write({"node.toml": "[[index]]\nurl = 'URL/mirror'"})
    assert project.installed({"UV_CONFIG_FILE": f"{project.folder}/node.toml"}) == expected


@pytest.mark.thorough
def test_a_jobs_index_supplies_other_builds_only_without_hashes(project):
    project.lock(Shape(["triton"]))
    index = {"UV_INDEX": f"{project.url}/cu128"}
    assert project.installed(index) == {"triton": "3.4.0 pypi"}
    assert project.installed(index | {"JOBD_HASHES": ""}) == {"triton": "3.4.0 cu128"}


def test_a_changed_file_is_installed_only_without_hashes(project):
    project.lock(Shape(["cv"]))
    write_wheel(project.root / "pypi/cv", "cv", "# changed", version="2")
    assert "Hash mismatch" in project.installed()
    assert project.installed({"JOBD_HASHES": ""}) == {"cv": "changed"}


@pytest.mark.thorough
def test_a_client_downloads_no_file_to_find_its_hash(project, capfd):
    write_wheel(
        project.root / "flat", "scatter", "", ["tqdm"], version="1", tag="py3-none-win_amd64"
    )
    project.lock(SHAPES["find-links"])
    capfd.readouterr()
    assert project.installed()["scatter"] == "1 flat"
    requests = capfd.readouterr().err
    assert "GET /flat/scatter" in requests and "win_amd64" not in requests


@pytest.mark.thorough
def test_no_other_build_replaces_a_missing_file(project):
    project.lock(SHAPES["CPU elsewhere, unchecked"])
    shutil.rmtree(project.root / "pypi/torch")
    assert "404" in project.installed()


@pytest.mark.thorough
def test_a_node_that_ignores_the_lock_still_gets_pins_and_indexes(project):
    project.lock(SHAPES["CPU everywhere"])
    assert project.installed({"JOBD_PYLOCK": ""}) == {"torch": "2.8.0+cpu cpu", "tqdm": "2 pypi"}


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("lines", "encoding", "expected"),
    [
        ("--extra-index-url URL/cpu\ntorch", "utf-8", {"torch": "2.8.0+cpu cpu", "tqdm": "2 pypi"}),
        ("-f URL/flat/\nscatter", "utf-8", {"scatter": "1 flat", "tqdm": "2 pypi"}),
        ("-c pins.txt\naugment", "utf-8", {"augment": "1 pypi", "cv": "1 pypi"}),
        ("-c URL/pins.txt\naugment", "utf-8", {"augment": "1 pypi", "cv": "1 pypi"}),
        ("--prefer-binary\n--only-binary :all:\ncv==1", "utf-8", {"cv": "1 pypi"}),
        ("URL/pypi/cv/cv-1-py3-none-any.whl", "utf-8", {"cv": "1 pypi"}),
        ("cv \\\r\n ==1\r\n", "utf-16", {"cv": "1 pypi"}),
    ],
)
def test_requirements_mean_the_same_as_for_pip(project, lines, encoding, expected):
    project.write({"requirements.txt": f"-i URL/pypi\n{lines}", "pins.txt": "cv<2\ntqdm"}, encoding)
    shutil.copy(project.folder / "pins.txt", project.root)
    assert project.installed() == expected


@pytest.mark.thorough
def test_requirements_can_ask_for_prereleases_and_an_unnamed_repository(project):
    write_wheel(project.root / "pypi/cv", "cv", "# 3a1 pypi", version="3a1")
    lines = "-i URL/pypi\n--pre\ncv\n-e git+file://ROOT/built-1.0"
    project.write({"requirements.txt": lines})
    assert project.installed() == {"cv": "3a1 pypi", "built": "1.0 source"}


@pytest.mark.thorough
def test_hashes_choose_between_the_builds_of_several_indexes(project):
    lines = ["-i URL/pypi", "--extra-index-url URL/cpu", "--extra-index-url URL/cu128"]
    expected = {"triton": "3.4.0 pypi", "cv": "1 cu128", "tqdm": "1 cpu"}
    for name, build in expected.items():
        version, index = build.split()
        (wheel,) = (project.root / index / name).glob(f"*-{version}-*.whl")
        digest = hashlib.sha256(wheel.read_bytes()).hexdigest()
        lines.append(f"{name}=={version} --hash=sha256:{digest}")
    project.write({"requirements.txt": "\n".join(lines)})
    assert project.installed() == expected
    project.write({"requirements.txt": "\n".join(lines).replace(digest, "1" * 64)})
    assert "Hash mismatch" in project.installed()


@pytest.mark.sampled
@pytest.mark.parametrize("shape", ["CUDA everywhere", "both overrides"])
def test_a_script_gets_the_files_of_its_lock(project, shape):
    table = SHAPES[shape].all_files()["pyproject.toml"].splitlines()[3:]
    block = "".join(f"# {line}\n" for line in ("/// script", *table, "///"))
    project.write({"a.py": block + _REPORT, "b.py": block + _REPORT + "print(packages())"})
    project.run(find_uv(), "lock", "--script", "a.py")
    expected = yaml.safe_load(project.run(find_uv(), "run", "--script", "b.py"))
    job = {"name": "a", "type": "python", "module": "a.py", "function": "packages"}
    spec = with_module_files(job | {"environment": project.variables}, project.folder)
    with Client() as client:
        assert Call(client.submit(spec)).result(60) == expected
    submit = f"jobd.job(environment={project.variables})(a.packages).submit().result(60)"
    printed = project.run(sys.executable, "-c", f"import a, jobd; print({submit})")
    assert yaml.safe_load(printed) == expected


@pytest.mark.thorough
def test_a_wrong_choice_is_explained(project):
    project.lock(SHAPES["no extra"])
    for keys in {"extras": ["gpu"]}, {"extras": ["cpu", "cu128"]}, {"groups": ["a b"]}:
        with pytest.raises(InvalidInput, match="Compare the job's extras and groups"):
            project.installed(**keys)


@pytest.mark.thorough
def test_every_client_chooses_extras_and_groups(project):
    shape = SHAPES["no extra"]
    project.lock(Shape([], shape.settings + "\n[dependency-groups]\ndev = ['cv']"))
    functions = """import jobd
@jobd.job(project=True, extras=["cu128"])
def child():
    import torch, triton
@jobd.job(project=True, extras=["cu128"], groups=["dev"])
def parent():
    import cv
    child.submit().result()
    try:
        child.options(extras=["cpu"]).submit()
    except Exception as error:
        return str(error)
if __name__ == "__main__":
    print(parent.submit().result())
"""
    spec = "{name: a, type: python, module: a.py, project: ., extras: [cu128], groups: [dev]}"
    project.write({"a.py": "import cv, triton", "b.py": functions, "job.yaml": spec})
    project.run(*MODULE, "run", "-tpython", "--project=.", "--extra=cu128", "--group=dev", "a.py")
    project.run(*MODULE, "job", "create", "-f", "job.yaml", "--follow")
    assert "without --extra=cpu" in project.run(sys.executable, "b.py")


@pytest.mark.thorough
def test_only_the_job_restricts_the_version_of_python(project):
    project.lock(SHAPES["find-links"])
    packages = locked_packages(project.folder / "uv.lock", project.folder / "pyproject.toml")
    assert "scatter" in packages.pylock and "requires-python" not in packages.pylock

"""A project becomes pins and files. The real uv writes and reads the lock files."""

from __future__ import annotations

import subprocess
import threading
import tomllib
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler

import pytest

from actors.core.python.local_projects import LocalProject, projects_in
from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidInput, InvalidSpec
from actors.folders.uv_program import find_uv
from jobd.cli.base.failure import Failure
from jobd.cli.specs.module_files import with_module_files
from jobd.files.projects import project
from jobd.files.projects.declared_packages import listed_packages
from jobd.files.projects.listed_packages import Packages
from jobd.files.sources import Source, prepare
from tests.docs.pages import ROOT
from tests.integration.python.conftest import write_wheel


def with_project(job, start):
    """Replace a job's project. Its lock, or else its hashes, stand in for the digest of a set."""
    return project.with_project(job, start, lambda _, folder: max(folder.iterdir()).read_text())


@pytest.fixture
def write(tmp_path):
    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)

    return write


@pytest.fixture
def offline(tmp_path, monkeypatch):
    """Let uv find only a few local packages, and return the variables for that."""
    (wheels := tmp_path / "wheels").mkdir()
    for name, requires in {"one": ["two"], "two": [], "tool": [], "jobd_cluster": ["tool"]}.items():
        write_wheel(wheels, name, "", requires)
    variables = {"UV_FIND_LINKS": str(wheels), "UV_OFFLINE": "1", "UV_PYTHON_DOWNLOADS": "never"}
    for name, value in (variables | {"UV_CACHE_DIR": str(tmp_path / "cache")}).items():
        monkeypatch.setenv(name, value)
    return variables


def _project(name, *needs):
    about = f"name = '{name}'\nversion = '1'\nrequires-python = '>=3.11'"
    return f"[project]\n{about}\ndependencies = {list(needs)}\n"


def test_a_folder_without_a_list_of_packages_is_told_to_create_it(tmp_path):
    with pytest.raises(InvalidInput, match=r"that you import in requirements\.txt"):
        project.nearest_project(tmp_path / "manage.py")


@pytest.mark.slow
def test_a_workspace_member_brings_its_siblings_but_neither_jobd_nor_tools(
    tmp_path, write, offline
):
    rest = "[tool.uv.sources]\nlib.workspace = true\n[dependency-groups]\ndev = ['tool']"
    write(
        {
            "pyproject.toml": "[tool.uv.workspace]\nmembers = ['app', 'lib']",
            "app/pyproject.toml": _project("app", "lib", "jobd-cluster") + rest,
            "lib/pyproject.toml": _project("lib", "one"),
            "lib/src/lib/__init__.py": "",
        }
    )
    subprocess.run([find_uv(), "lock"], cwd=tmp_path, check=True)
    job = with_project({"project": "app", "environment": offline}, tmp_path)
    assert (job["dependencies"], job["python"]) == (["one==1.0", "two==1.0"], ">=3.11")
    assert [each["source"] for each in job["files"][:2]] == [
        f"{tmp_path}/lib/src",
        f"{tmp_path}/app",
    ]
    locked = tomllib.loads(job["files"][2]["set"])["packages"]
    assert [each["name"] for each in locked] == ["one", "two"]
    with pytest.raises(InvalidInput, match="wheels is local"):  # PyPI may have the same names
        with_project({"project": "app"}, tmp_path)


@pytest.mark.slow
def test_a_script_gets_the_pins_of_its_lock_file_while_that_matches(
    tmp_path, write, offline, caplog
):
    script = "# /// script\n# requires-python = '>=3.11'\n# dependencies = ['one']\n# ///\n"
    write({"a.py": script})
    subprocess.run([find_uv(), "lock", "--script", "a.py"], cwd=tmp_path, check=True)
    job = {"type": "python", "module": "a.py"}
    assert with_module_files(job, tmp_path)["dependencies"] == ["one==1.0", "two==1.0"]
    other = job | {"dependencies": ["two>1"]}
    with pytest.raises(Failure, match="has other dependencies"):
        with_module_files(other, tmp_path)
    ignoring = other | {"ignore": ["lock_not_used"]}
    assert with_module_files(ignoring, tmp_path)["dependencies"] == ["two>1"]
    with_module_files(job | {"cwd": "/srv"}, tmp_path)
    assert "[builds_not_locked]" in caplog.text
    write({"a.py": script.replace("one", "tool")})
    with pytest.raises(Failure, match=r"doesn't match a\.py.*uv lock --script=a\.py"):
        with_module_files(job, tmp_path)


@pytest.mark.slow
def test_a_job_gets_the_indexes_of_its_lock_file(tmp_path, write, offline, monkeypatch):
    for index, name in ("private", "one"), ("public", "two"):
        (tmp_path / index / name).mkdir(parents=True)
        write_wheel(tmp_path / index / name, name, "")

    def variables(tables):
        write({"pyproject.toml": _project("app", "one", "two") + tables})
        subprocess.run([find_uv(), "lock"], cwd=tmp_path, check=True)
        return with_project({"project": "."}, tmp_path)["environment"]

    with HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as web:
        threading.Thread(target=web.serve_forever, args=(0.01,)).start()
        url = f"http://127.0.0.1:{web.server_port}"
        monkeypatch.delenv("UV_OFFLINE")
        monkeypatch.delenv("UV_FIND_LINKS")
        monkeypatch.setenv("UV_DEFAULT_INDEX", f"{url}/public")
        try:
            found = variables(f"[[tool.uv.index]]\nname = 'ours'\nurl = '{url}/private/'")
            assert found["UV_INDEX"] == f"ours={url}/private"
            assert found["UV_DEFAULT_INDEX"] == f"{url}/public"
            monkeypatch.setenv("UV_INDEX", f"{url}/private")
            found = variables("")
            assert {found["UV_INDEX"], found["UV_DEFAULT_INDEX"]} == {
                f"{url}/private",
                f"{url}/public",
            }
        finally:
            web.shutdown()


def test_requirements_are_read_with_their_includes_and_indexes(tmp_path, write):
    write(
        {
            "requirements.txt": "-r more/base.txt\n-e .\none==1 \\\n  --hash=sha256:00  # why\n",
            "more/base.txt": "--extra-index-url=https://example.com/a\ntwo\n-r ../requirements.txt",
            ".python-version": "3.12.4\n",
        }
    )
    job = with_project({"project": ".", "dependencies": ["own"]}, tmp_path)
    assert (job["dependencies"], job["python"]) == (["two", "one==1", "own"], "3.12")
    assert job["environment"]["UV_INDEX"] == "https://example.com/a"
    code, hashes = job["files"]
    assert code == {"source": str(tmp_path), "target": "."}
    assert hashes["set"].split() == ["one==1", "--hash=sha256:00"]
    own = with_project({"project": ".", "environment": {"UV_INDEX_URL": "mirror"}}, tmp_path)
    assert "UV_INDEX" not in own["environment"]


@pytest.mark.parametrize(
    "line",
    [
        "JobD_Client[deploy]>=0.5 --hash=sha256:00",
        "jobd-cluster @ file:///gone/jobd_cluster-0.4.0-py3-none-any.whl",
        "./vendor/jobd_cluster-0.4.0-py3-none-any.whl",
        "vendor/jobd_client-0.5.0-py3-none-any.whl[deploy] ; python_version > '3'",
        "jobd_cluster-0.4.0.tar.gz",
        "https://example.com/jobd_client-0.5.0-py3-none-any.whl#sha256=00",
        "-e git+https://example.com/a.git@v1#egg=jobd_cluster",
        "-e ./checkout",
    ],
)
def test_the_line_of_jobd_is_skipped(tmp_path, write, line):
    write({"requirements.txt": line, "checkout/pyproject.toml": _project("jobd-cluster", "one")})
    assert listed_packages(tmp_path / "requirements.txt") == Packages((), has_jobd=True)


@pytest.mark.parametrize("line", ["numpy=1.2", "numpy==", "numpy~=1", "numpy; os", "jobd==1"])
@pytest.mark.parametrize("name", ["requirements.txt", "base.txt"])
def test_a_bad_requirement_is_reported_with_its_file(tmp_path, write, name, line):
    write({"requirements.txt": "-r base.txt"} | {name: f"one==1\ntwo[a]>=1,<3\n{line}"})
    with pytest.raises(InvalidInput, match=f"{name}: .(numpy|jobd)"):
        with_project({"project": "."}, tmp_path)


def test_a_local_folder_brings_what_it_and_its_extras_require(tmp_path, write, caplog):
    extras = "optional-dependencies = {all = ['App[tr_ain]'], Tr-ain = ['torch'], dev = ['ruff']}"
    write(
        {
            "requirements.txt": "-e .[all]\nlibs/old[gpu]\n./lib\none==1",
            "pyproject.toml": _project("app", "one", "two", "lib", "jobd-client") + extras,
            "lib/pyproject.toml": _project("lib"),
            "libs/old/setup.py": "",
        }
    )
    packages = listed_packages(tmp_path / "requirements.txt")
    assert packages.folders == (tmp_path, tmp_path / "libs/old", tmp_path / "lib")
    assert (packages.requirements, packages.other_lines.split()) == (("one==1",), ["two", "torch"])
    with_project({"project": "."}, tmp_path)
    assert f"may lack dependencies of {tmp_path}/libs/old/setup.py" in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "cause"),
    [
        ({"setup.py": ""}, "has neither"),
        ({"pyproject.toml": "[tool.ruff]"}, "has no uv.lock"),
        ({"pyproject.toml": _project("a"), "uv.lock": "<<<<"}, "can't be used"),
        ({"requirements.txt": "./a.whl"}, "can't install `./a.whl`"),
        ({"requirements.txt": "-e gone[a]"}, "can't install `gone"),
        ({"requirements.txt": "-r gone.txt"}, "gone.txt can't be read"),
        ({"requirements.txt": "-i https://me:word@example.com"}, "index example.com is local or"),
    ],
)
def test_a_project_that_cannot_travel_is_refused(tmp_path, write, offline, files, cause):
    write(files)
    with pytest.raises(InvalidInput, match=cause):
        with_project({"project": "."}, tmp_path)


@pytest.mark.slow
def test_settings_that_a_job_does_not_get_are_named(tmp_path, write, offline, caplog):
    tables = """optional-dependencies = {old = ['one'], new = ['two']}
[tool.uv]
conflicts = [[{extra = 'old'}, {extra = 'new'}]]
keyring-provider = 'disabled'"""
    write({"pyproject.toml": _project("app") + tables})
    subprocess.run([find_uv(), "lock"], cwd=tmp_path, check=True)
    job = {"project": ".", "environment": offline}
    assert with_project(job | {"extras": ["new"]}, tmp_path)["dependencies"] == ["two==1.0"]
    assert "keyring-provider" in caplog.text and "extras" not in caplog.text
    with_project(job, tmp_path)
    assert "none of the project's extras new, old" in caplog.text


def test_extras_need_a_locked_project(tmp_path, write):
    write({"requirements.txt": "one"})
    for extras, cause in (["a"], "need a uv.lock"), ("a", "must be a list"):
        with pytest.raises(InvalidInput, match=cause):
            with_project({"project": ".", "extras": extras}, tmp_path)
    with pytest.raises(InvalidSpec, match="needs `project`"):
        job_from_mapping({"name": "a", "type": "python", "code": "1", "extras": ["a"]}, now_ms=0)


def test_links_from_src_into_the_project_are_sent_as_copies(tmp_path, write):
    names = "pyproject.toml", "src/shop/a.py", "shared/common.py", "shared/a.log", "../outside.py"
    write({f"app/{name}": "" for name in names} | {"app/shared/.gitignore": "*.log\n.gitignore"})
    source = Source("src", src := tmp_path / "app/src", "")
    links = {"b.py": "a.py", "c.py": "../../shared/common.py", "all": "../../shared"}
    for name, target in links.items():
        (src / "shop" / name).symlink_to(target)
    entries = prepare(source).packed.entries
    assert {each.path: each.kind for each in entries if each.kind != "directory"} == {
        "shop/a.py": "file",
        "shop/b.py": "link",
        "shop/c.py": "file",
        "shop/all/common.py": "file",
    }
    for target in "../../outside.py", "..", "../missing.py", "../shared/a.log":
        (src / "bad").symlink_to(target)
        with pytest.raises(InvalidInput, match="the link 'bad'"):
            prepare(source)
        (src / "bad").unlink()


def test_a_project_that_no_client_has_replaced_is_an_unsent_path():
    spec = job_from_mapping(
        {"name": "a", "type": "python", "module": "a.py", "project": "app"}, now_ms=0
    )
    assert [(each.source, each.set) for each in spec.files] == [("app", "")]


def command(start, **keys):
    job = with_project({"type": "command", "cmd": "make", "project": "."} | keys, start)
    return job, projects_in(job["environment"]["JOBD_LOCAL_PROJECTS"])


def test_a_command_gets_its_folder_once_and_as_it_is(tmp_path, write):
    write({"requirements.txt": "one==1", "src/train.py": "", "configs/a.yaml": ""})
    job, projects = command(tmp_path, files=["./", "configs"])
    assert job["files"] == [{"source": ".", "target": "."}, "configs"]
    assert (job["dependencies"], projects) == (["one==1"], [LocalProject(".", extras=[])])


@pytest.mark.parametrize("line", ["../lib", "-e file://{}", "my-lib @ file://{}"])
def test_a_library_beside_the_project_is_sent_in_every_spelling(tmp_path, write, line):
    write({"app/requirements.txt": line.format(tmp_path / "lib"), "lib/setup.py": ""})
    job, (library, _) = command(tmp_path / "app")
    assert job["files"][1] == {"source": str(tmp_path / "lib"), "target": library.path}
    assert (job["dependencies"], library.is_package, library.declared_in) == ([], True, "setup.py")
    assert with_project({"project": "app"}, tmp_path)["files"][0]["source"] == str(tmp_path / "lib")


def test_a_frozen_path_that_this_machine_lacks_gets_a_warning(tmp_path, write, caplog):
    write({"requirements.txt": (line := "six @ file:///gone/six_17/work")})
    assert command(tmp_path)[0]["dependencies"] == [line]
    assert "takes six from /gone/six_17/work" in caplog.text


@pytest.mark.parametrize("name", ["requirements/base.txt", "pkg/deps.txt", "pkg/more.in"])
def test_only_a_change_of_its_lists_renames_the_packages_of_a_setup_py(tmp_path, write, name):
    write({"setup.py": "open(HERE / 'pkg' / 'deps.txt')", "pkg/deps.txt": "-r more.in"})
    first = command(tmp_path)[1]
    write({"train.py": "print()", "pkg/notes.txt": ""})
    assert command(tmp_path)[1] == first
    write({name: "two"})
    assert command(tmp_path)[1] != first


@pytest.mark.parametrize(
    ("rest", "folder", "is_package"),
    [
        ("", "data", False),
        ("", "src/my_app", True),
        ("scripts = {fit = 'a:b'}", "data", True),
        ("[build-system]", "data", True),
        ("[build-system]\n[tool.uv]\npackage = false", "my_app", False),
    ],
)
def test_a_folder_of_scripts_is_not_built(tmp_path, write, rest, folder, is_package):
    write({"pyproject.toml": _project("my-app", "one") + rest, f"{folder}/a.py": ""})
    job, (own,) = command(tmp_path)
    assert (own.is_package, job["files"][-1]["set"]) == (is_package, "one")


@pytest.mark.parametrize("name", ["environment.yml", "Dockerfile"])
def test_another_kind_of_project_is_pointed_to_its_recipe(tmp_path, write, name):
    write({name: ""})
    with pytest.raises(InvalidInput) as refusal:
        command(tmp_path)
    title = refusal.value.remedy.split('"')[1]
    assert f"## {title}\n" in (ROOT / "docs/recipes/build-image.md").read_text()


def test_poetrys_own_list_for_scripts_is_refused_with_the_way_out(tmp_path, write):
    write({"pyproject.toml": "[build-system]\n[tool.poetry]\npackage-mode = false"})
    with pytest.raises(InvalidInput, match="poetry export"):
        command(tmp_path)
    write({"requirements.txt": "one"})
    assert command(tmp_path)[1] == [LocalProject(".", extras=[])]

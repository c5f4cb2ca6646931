"""Kinds of project, each with the command by which uv installs its packages in a shell.

The indexes are those of `lock_shapes.py`. `URL` stands for their server, and `ROOT` for its folder.
"""

from __future__ import annotations

import shutil
from typing import NamedTuple

from tests.integration.python.conftest import write_wheel
from tests.integration.python.lock_shapes import about, write_indexes

# A build backend without dependencies. The module that it builds describes the build.
_BACKEND = """\
import importlib.util, os, pathlib, zipfile
def build_wheel(folder, config_settings=None, metadata_directory=None):
    name, *requires = pathlib.Path("needs.txt").read_text().splitlines()
    facts = [os.getenv(variable) for variable in ("CMAKE_ARGS", "FLAVOR")]
    facts += [config_settings or None, importlib.util.find_spec("cv") and "with cv"]
    fields = ["Metadata-Version: 2.1", f"Name: {name}", "Version: 1.0"]
    fields += [f"Requires-Dist: {requirement}" for requirement in requires]
    with zipfile.ZipFile(f"{folder}/{name}-1.0-py3-none-any.whl", "w") as wheel:
        wheel.writestr(f"{name}/__init__.py", f"# built {[fact for fact in facts if fact]}")
        wheel.writestr(f"{name}-1.0.dist-info/METADATA", "\\n".join(fields))
        wheel.writestr(f"{name}-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true")
        wheel.writestr(f"{name}-1.0.dist-info/RECORD", "")
    return f"{name}-1.0-py3-none-any.whl"
build_editable = build_wheel
"""
_SYSTEM = "[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']\n"


def package(name, needs, tables="", folder="."):
    """Return the files of a project that can be built."""
    return {
        f"{folder}/pyproject.toml": _SYSTEM + about(name, needs) + tables,
        f"{folder}/backend.py": _BACKEND,
        f"{folder}/needs.txt": "\n".join((name, *needs)),
    }


def dynamic_package(name, needs, folder="."):
    """Return the files of a project whose dependencies only a build can list, as with setup.py."""
    return package(name, needs, folder=folder) | {
        f"{folder}/pyproject.toml": _SYSTEM + "# needs.txt"
    }


def publish(root, name, version, requires=()):
    (folder := root / "pypi" / name).mkdir(exist_ok=True)
    write_wheel(folder, name, f"# {version} pypi", requires, version=version)


def write_all_indexes(root):
    write_indexes(root)
    publish(root, "lib", "1", ["headless; extra == 'fast'"])
    publish(root, "lib", "2", ["headless; extra == 'fast'", "tqdm"])
    publish(root, "either", "1.0")
    for name in "native", "either":
        (root / f"{name}-1.0").mkdir()
        for path, text in package(name, [], folder=f"{name}-1.0").items():
            (root / path).write_text(text)
        shutil.make_archive(f"{root}/pypi/{name}/{name}-1.0", "gztar", root, f"{name}-1.0")


class Kind(NamedTuple):
    """A project's files, and uv's arguments. Only `sync` leaves a lock for the job."""

    files: dict
    shell: str = "pip install -r requirements.txt"
    keys: dict = {}
    variables: dict = {}
    has_default_index: bool = False  # the job's own would replace the indexes of requirements.txt


def listed(lines, files=None, **rest):
    return Kind({"requirements.txt": lines} | (files or {}), **rest)


def declared(needs, settings, files=None, shell="pip install -r pyproject.toml", **rest):
    text = f"{about('app', needs)}[tool.uv]\n{settings}"
    return Kind({"pyproject.toml": text} | (files or {}), shell, **rest)


def _index(name, setting=""):
    return f"\n[[tool.uv.index]]\nname = '{name}'\nurl = 'URL/{name}'\n{setting}\n"


_CPU = _index("cpu", "explicit = true")
_FROM_CPU = "sources.torch.index = 'cpu'" + _CPU
_BY_EXTRA = (
    "conflicts = [[{extra = 'cpu'}, {extra = 'gpu'}]]\n"
    "sources.torch = [{index = 'cpu', extra = 'cpu'}, {index = 'cu128', extra = 'gpu'}]"
    f"{_CPU}{_index('cu128', 'explicit = true')}"
    "[project.optional-dependencies]\ncpu = ['torch']\ngpu = ['torch']"
)
_MORE = "[project.optional-dependencies]\nmore = ['cv<2']"
_WORKSPACE = (
    "[tool.uv]\nworkspace.members = ['parts/*']\nconstraint-dependencies = ['tqdm<2']\n"
    f"sources.core.workspace = true\n{_FROM_CPU}"
)
_BUILD = (
    "extra-build-dependencies.native = ['cv']\nextra-build-variables.native.FLAVOR = 'mint'\n"
    "config-settings-package.native.cuda = 'on'"
)
_CUDA = {"CMAKE_ARGS": "-DCUDA=on"}

KINDS = {
    "plain list": listed("torch\nlib[fast]"),
    "own bounds and extras": listed("lib\n-e .", package("app", ["lib[fast]<2"])),
    "bounds from a build": listed("lib\n-e .", dynamic_package("app", ["lib[fast]<2"])),
    "line for another platform": listed("cv; os_name == 'nt'\n-e .", package("app", ["cv"])),
    "extra of a local library": listed(
        "-e .\n-e ./parts/core",
        package("app", ["core[more]"]) | package("core", [], _MORE, "parts/core"),
    ),
    "build that needs a local library": listed(
        "-e .\n-e ./parts/core",
        dynamic_package("app", ["core", "cv"]) | package("core", ["cv<2"], "", "parts/core"),
    ),
    "index with priority": declared(["torch"], _index("cu128")),
    "index of one package": declared(["torch"], _FROM_CPU),
    "index of a listed package": listed(
        "torch\n-e .", package("app", ["torch"], f"[tool.uv]\n{_FROM_CPU}")
    ),
    "index of an extra": declared(
        [], _BY_EXTRA, shell="pip install -r pyproject.toml --extra gpu", keys={"extras": ["gpu"]}
    ),
    "index with a password": declared(
        ["secret"],
        _index("private"),
        variables={"UV_INDEX_PRIVATE_USERNAME": "me", "UV_INDEX_PRIVATE_PASSWORD": "word"},
    ),
    "index of the job": listed("torch", variables={"UV_INDEX": "URL/cu128"}),
    "strategy": listed(
        "-i URL/pypi\n--extra-index-url URL/cu128\ntorch",
        {"uv.toml": "index-strategy = 'first-index'"},
        has_default_index=True,
    ),
    "source in Git": declared(["built"], "sources.built.git = 'file://ROOT/built-1.0'"),
    "source beside the project": declared(
        ["lib"], "sources.lib.path = '../beside'", package("lib", ["cv"], "", "../beside")
    ),
    "workspace member": Kind(
        {"pyproject.toml": _WORKSPACE}
        | package("app", ["core"], "", "parts/a")
        | package("core", ["torch"], "", "parts/b"),
        "pip install -e .",
        {"project": "parts/a"},
    ),
    "override": declared(["capped"], "override-dependencies = ['tqdm>=2']"),
    "constraint": declared(["augment"], "constraint-dependencies = ['cv<2']"),
    "exclusion": declared(["augment"], "exclude-dependencies = ['cv']"),
    "metadata": declared(["augment"], "dependency-metadata = [{name = 'augment', version = '1'}]"),
    "uv.toml": listed("scatter", {"uv.toml": "find-links = ['URL/flat/']\nprerelease = 'allow'"}),
    "uv.toml first": declared(
        ["torch", "cv"], "resolution = 'lowest'", {"uv.toml": "prerelease = 'allow'"}
    ),
    "table for pip": listed("cv", {"pyproject.toml": "[tool.uv.pip]\nresolution = 'lowest'"}),
    "build settings": declared(["native"], _BUILD),
    "build settings with a lock": declared(["native"], _BUILD, shell="sync"),
    "no wheel with a lock": declared(["either"], "no-binary-package = ['either']", shell="sync"),
    "no isolation with a lock": declared(
        ["native", "cv"], "no-build-isolation-package = ['native']", shell="sync"
    ),
    "compiler variables": listed("native\n-e .", package("app", []), variables=_CUDA),
}

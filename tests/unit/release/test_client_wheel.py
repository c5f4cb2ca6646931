"""The wheel of `jobd-client`, unpacked beside only the packages that it declares."""

from __future__ import annotations

import subprocess
import sys
import zipfile
from importlib.metadata import PathDistribution, files

import pytest
from packaging.requirements import Requirement

import jobd
from actors.core.python.distributions import own_metadata
from jobd.release.build import CHECKOUT
from jobd.release.client_wheel import build_client_wheel

pytestmark = pytest.mark.slow

_IMPORT_ALL = """
import importlib, pkgutil, actors, jobd
own = [f"jobd.{name}" for name in ("client", "files", "functions", "testing", "transport")]
for name in *own, "actors.sent_code", "actors.user":
    for each in pkgutil.walk_packages(importlib.import_module(name).__path__, f"{name}."):
        importlib.import_module(each.name)
actors.user.cluster.installed_cluster()
print(jobd.__version__)
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    with zipfile.ZipFile(build_client_wheel(CHECKOUT, tmp_path_factory.mktemp("dist"))) as wheel:
        wheel.extractall(folder)
    declared = map(Requirement, PathDistribution(next(folder.glob("*.dist-info"))).requires)
    for name in (each.name for each in declared if not each.marker):
        for file in files(name):
            top = file.parts[0]
            if top not in ("..", "__pycache__") and not (folder / top).exists():
                (folder / top).symlink_to(file.dist.locate_file(top))
    return folder


def run(site, code):
    command = [sys.executable, "-SEsc", code]
    return subprocess.run(command, cwd=site, capture_output=True, text=True, check=False)


def test_the_client_needs_only_what_it_declares(site):
    done = run(site, _IMPORT_ALL)
    assert (done.stdout, done.stderr) == (f"{jobd.__version__}\n", "")
    assert not [each for each in (site / "jobd/ui").iterdir() if each.name in ("static", "web")]


@pytest.mark.thorough
def test_a_missing_extra_is_named(site):
    code = (
        "from jobd.files.choosing.ignore_files import *; read_ignore_file(Path('jobd/py.typed'), 0)"
    )
    assert "ConfigError: sending a project or a folder needs dulwich" in run(site, code).stderr


@pytest.mark.thorough
def test_a_client_without_the_packages_of_a_node_skips_local_listeners(site):
    assert (
        run(site, "import jobd.client.local_network as m; print(m._nearby([1]))").stdout == "{}\n"
    )


@pytest.mark.thorough
def test_both_wheels_get_a_warning_but_the_names_that_a_node_supplies_do_not(site, tmp_path):
    for package in "jobd", "actors":
        (tmp_path / package).symlink_to(site / package)
    for name, text in own_metadata("1").items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert not run(tmp_path, "import jobd").stderr
    for about in tmp_path.glob("*.dist-info"):
        (about / "RECORD").touch()
    assert "pip uninstall jobd-client jobd-cluster" in run(tmp_path, "import jobd").stderr

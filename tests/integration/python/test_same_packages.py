"""Each kind of project gives a job the same packages and builds as uv installs in a shell."""

from __future__ import annotations

import pytest

from tests.integration.python.project_kinds import KINDS, write_all_indexes
from tests.integration.python.uv_project import UvProject
from tests.support.package_indexes import serving_indexes

pytestmark = pytest.mark.shares_node


@pytest.fixture(scope="module")
def indexes(tmp_path_factory):
    write_all_indexes(root := tmp_path_factory.mktemp("indexes"))
    with serving_indexes(root) as url:
        yield root, url


@pytest.fixture
def project(node, indexes, tmp_path, monkeypatch):
    project = UvProject(tmp_path / "app", *indexes, node)
    own = {"JOBD_DATA": str(node.data), "UV_CACHE_DIR": str(tmp_path / "cache")}
    for name, value in (project.variables | own).items():
        monkeypatch.setenv(name, value)
    return project


def _in_shell(project, kind):
    project.write(kind.files)
    project.variables |= {name: project.filled(value) for name, value in kind.variables.items()}
    if kind.has_default_index:
        del project.variables["UV_DEFAULT_INDEX"]
    packages = project.in_shell(kind.shell, kind.keys.get("project", "."))
    assert packages
    return packages


@pytest.mark.sampled
@pytest.mark.parametrize("name", KINDS)
def test_a_command_has_the_packages_of_a_shell(project, name):
    expected = _in_shell(project, KINDS[name])
    assert project.in_job(**KINDS[name].keys) == expected, project.log


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["index of an extra", "override", "build settings with a lock"])
def test_a_python_job_has_the_packages_of_a_shell(project, name):
    expected = _in_shell(project, KINDS[name])
    assert project.in_job(type="python", **KINDS[name].keys) == expected, project.log

"""A build gets the job's variables that its files name, and no others."""

from __future__ import annotations

import json
import os

import pytest

from actors.backends.python import READY
from actors.backends.python.environments.choice import Needs, environment_of
from actors.backends.python.environments.named_variables import named_in, record_names
from actors.core.python.local_projects import LocalProject, projects_text
from actors.core.python.variables import LOCAL_PROJECTS

UNFIT = ("JOBD_JOB_ID", "CUDA_VISIBLE_DEVICES", "PYTHONPATH", "HF_TOKEN", "HIDDEN")


def write(top, files):
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)


def chosen(tmp_path, projects=(), **variables):
    variables[LOCAL_PROJECTS] = projects_text(projects)
    needs = Needs(["native"], "", variables, str(tmp_path), is_command=True, secrets=["HIDDEN"])
    return environment_of(needs, tmp_path / "environments")


def test_only_build_files_count(tmp_path):
    files = {"setup.py": "flag('A_1'); B_1", "CMakeLists.txt": "$ENV{C_1}", "train.py": "'LR'"}
    write(tmp_path, files)
    os.mkfifo(tmp_path / "build.rs")
    (tmp_path / "pyproject.toml").symlink_to("train.py")
    assert named_in([tmp_path]) == {"A_1", "C_1"}


@pytest.mark.parametrize("is_package", [True, False])
def test_a_project_that_is_built_gets_its_variables(tmp_path, is_package):
    write(tmp_path, {"setup.py": repr(("FLAVOR", *UNFIT))})
    own = [LocalProject(".", is_package)]
    plain = chosen(tmp_path, own)
    assert chosen(tmp_path, own, LR="1", **dict.fromkeys(UNFIT, "1")) == plain
    mint = chosen(tmp_path, own, FLAVOR="mint")
    assert (mint.path != plain.path) == ("FLAVOR" in mint.variables) == is_package


def test_an_installation_records_the_names_of_its_own_sources(tmp_path):
    first = chosen(tmp_path, FLAVOR="mint")
    git = {"vcs_info": {"commit_id": "1234567890"}, "subdirectory": "inner"}
    installed = {
        "native-1.0.dist-info/RECORD": "",
        "b-1.dist-info/direct_url.json": json.dumps(git),
    }
    write(first.path / "lib/python3/site-packages", installed)
    cached = {
        "sdists-v1/pypi/native/1.0/a/src/setup.py": "'FLAVOR'",
        "sdists-v1/pypi/native/1.0/a/settings/native-1.0-py3-none-any.whl": "",
        "sdists-v1/pypi/native/1.0/a/src/vendored/src/setup.py": "'LR'",
        "sdists-v1/pypi/native/1.0/a/src/vendored/native-1.0-py3-none-any.whl": "",
        "sdists-v1/pypi/unbuilt/1.0/a/src/setup.py": "'LR'",
        "sdists-v1/pypi/native/1.0.1/a/src/setup.py": "'LR'",
        "sdists-v1/pypi/native/1.0.1/a/native-1.0.1-py3-none-any.whl": "",
        "git-v1/checkouts/a/1234567/inner/setup.py": "'COLOR'",
        "git-v1/checkouts/a/7654321/inner/setup.py": "'LR'",
    }
    write(tmp_path / "cache", cached)
    record_names(first.path, tmp_path / "cache")
    (first.path / READY).touch()
    os.utime(first.path / READY, (1, 1))
    assert chosen(tmp_path, LR="1") == first
    assert (first.path / READY).stat().st_mtime == 1
    variant = chosen(tmp_path, FLAVOR="mint", COLOR="red", LR="1")
    assert variant.path != first.path
    assert variant.variables.keys() & {"FLAVOR", "COLOR", "LR"} == {"FLAVOR", "COLOR"}
    assert (first.path / READY).stat().st_mtime > 1  # or its record would expire

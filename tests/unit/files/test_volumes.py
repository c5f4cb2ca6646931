"""The volumes of commands: what a spec may ask for, and where the node creates them."""

from __future__ import annotations

import os
import pwd

import pytest

from actors.backends.job_folders.home_volumes import HomeVolumes
from actors.core.files.layout import leaving_room
from actors.core.files.listing import FileEntry
from actors.core.pipeline_spec.defaults import with_valid_defaults
from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidInput, InvalidSpec
from tests.support.parts import need


def spec_with(**keys):
    written = {"name": "a", "type": "command", "cmd": "true", "volumes": ["cifar:data"]} | keys
    return job_from_mapping(written, now_ms=0)


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ({"volumes": ["./a:data"]}, "a command can use its node's absolute paths"),
        ({"volumes": ["a:/data"]}, "inside the working directory"),
        ({"volumes": ["a:b/../.."]}, "inside the working directory"),
        ({"volumes": ["a:./"]}, "inside the working directory"),
        ({"volumes": ["a:data:ro"]}, "without options"),
        ({"volumes": [{"source": "a"}]}, "target is missing"),
        ({"volumes": ["a:data", "b:./data/raw"]}, "overlaps"),
        ({"files": [{"dataset": "data"}]}, "overlaps"),
        ({"files": [{"secret": "key", "target": "data/key"}]}, "overlaps"),
        ({"artifacts": ["data/*.pt"]}, "can't be collected"),
        ({"cwd": "/srv"}, "can't be combined with cwd"),
        ({"placement": {"pool": "ray"}}, "does not support volumes"),
    ],
)
def test_a_volume_that_cannot_work_is_refused(keys, problem):
    with pytest.raises(InvalidSpec) as refused:
        spec_with(**keys)
    assert problem in refused.value.problems[0].message


@pytest.mark.parametrize(
    ("volume", "job_type"),
    [("a:/a", "container"), ("${inputs.a}", "container"), ("a:a", "command")],
)
def test_the_default_volumes_of_a_pipeline_reach_the_steps_that_can_have_them(volume, job_type):
    steps = {"a": {"type": "command"}, "b": {"type": "container"}}
    pipeline = with_valid_defaults({"defaults": {"volumes": [volume]}, "jobs": steps})
    assert [step["type"] for step in pipeline["jobs"].values() if "volumes" in step] == [job_type]


def test_a_dataset_replaces_a_folder_with_only_a_placeholder():
    spec = spec_with(volumes=[], files=[{"dataset": "cats", "target": "data"}])
    entries = [FileEntry("data", "directory"), FileEntry("data/.gitkeep"), FileEntry("data.py")]
    assert leaving_room(entries, spec) == [FileEntry("data.py")]


def test_the_node_follows_no_link_of_an_isolated_job(tmp_path):
    (tmp_path / "isolated/home").mkdir(parents=True)
    (tmp_path / "isolated/home/.cache").symlink_to(tmp_path)
    with pytest.raises(InvalidInput, match="a real folder"):
        HomeVolumes(tmp_path, isolates_all=True).create(spec_with())
    assert not (tmp_path / "jobd-volume-cifar").exists()


@pytest.mark.slow
def test_the_volume_of_another_user_belongs_to_that_user(tmp_path, monkeypatch):
    need("root", os.geteuid() == 0, "only root gives files away")
    user = pwd.struct_passwd(("ada", "", 4321, 4321, "", str(tmp_path), ""))
    monkeypatch.setattr(pwd, "getpwnam", {"ada": user}.__getitem__)
    paths = HomeVolumes(tmp_path, isolates_all=False).create(spec_with(user="ada"))
    assert paths == {"data": str(tmp_path / ".cache/jobd-volume-cifar")}
    assert [path.stat().st_uid for path in tmp_path.rglob("*")] == [4321, 4321]

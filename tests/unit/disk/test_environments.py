"""A prune never takes the environment of a job that is running, starting or installing."""

import asyncio
import fcntl
import os

import pytest

from actors.backends.disk_users.environments import Environments
from actors.errors import Conflict
from actors.model.spec import JobSpec


@pytest.fixture
def root(tmp_path):
    for name in ("a", "cache", "interpreters"):
        (tmp_path / "0" / name).mkdir(parents=True)
    for name in ("a/ready", "a.lock"):
        (tmp_path / "0" / name).touch()
    return tmp_path


def listed(root, running=dict):
    return {item.name: item for item in asyncio.run(Environments(root, running).items())}


def python_job(**keys):
    return lambda: {"7": JobSpec(name="j", type="python", **keys)}


def delete(root, item):
    asyncio.run(Environments(root, dict).delete(item, 0))


@pytest.mark.slow
def test_unused_environments_and_the_cache_are_deleted(root):
    for item in listed(root).values():
        delete(root, item)
    assert [each.name for each in root.glob("0/*") if each.is_dir()] == ["interpreters"]


@pytest.mark.slow
@pytest.mark.parametrize(("lock", "name"), [("a/ready", "a"), ("a.lock", "a"), ("a.lock", "cache")])
def test_the_locks_of_interpreters_and_installers_are_respected(root, lock, name):
    item = listed(root)[f"0/{name}"]
    with (root / "0" / lock).open() as file:
        fcntl.flock(file, fcntl.LOCK_SH)
        assert listed(root)[item.name].kept_for
        with pytest.raises(Conflict):
            delete(root, item)


@pytest.mark.slow
def test_a_job_that_is_starting_keeps_its_environment(root):
    os.utime(root / "0/a/ready", (1, 1))
    item = listed(root)["0/a"]
    os.utime(root / "0/a/ready")
    with pytest.raises(Conflict):
        delete(root, item)
    assert listed(root, python_job())["0/a"].kept_for == "job 7, perhaps"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "is_forced", "folder"),
    [
        ({}, False, "0"),
        ({"isolated": True}, False, "isolated"),
        ({}, True, "isolated"),
        ({"confined": True}, True, "confined"),
    ],
)
def test_a_job_keeps_no_environment_that_it_cannot_have(root, keys, is_forced, folder):
    for scope in ("isolated", "confined"):
        (root / scope / "a").mkdir(parents=True)
        (root / scope / "a/ready").touch()
    items = asyncio.run(Environments(root, python_job(**keys), is_forced).items())
    assert [item.name for item in items if item.kept_for] == [f"{folder}/a"]


@pytest.mark.slow
def test_a_download_goes_with_the_last_environment_that_uses_it(root):
    for folder in (
        "a/lib/python3/site-packages/big-1",
        "cache/archive-v0/x/big-1",
        "cache/archive-v0/y/big-2",
    ):
        (root / f"0/{folder}.dist-info").mkdir(parents=True)
    (root / "0/a/pyvenv.cfg").touch()
    delete(root, listed(root)["0/cache"])
    assert [wheel.name for wheel in root.glob("0/cache/archive-v0/*")] == ["x"]
    delete(root, listed(root)["0/a"])
    assert not listed(root)

"""The Git commits of a run."""

from __future__ import annotations

import msgspec
import pytest

from actors.core.job.origin.commits import commit_of, pin_commit
from actors.core.store.txn import Txn
from actors.errors import TooLarge
from actors.limits import GIT_COMMITS_BYTES
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.job_files import FileSource, without_origins
from actors.model.level import Level
from tests.unit.pipelines.world import JOB, World

APP = FileSource(git="git@example.com:app.git")


def started():
    world = World({"a": JOB, "b": JOB}, files=[{"git": APP.git}])
    world.go_on()
    return world


def test_the_first_commit_wins_and_a_rerun_keeps_it():
    world = started()
    first, second = (pin_commit(world.state, world.step(n).job, APP, n * 40, 0) for n in "ab")
    assert first.checks == second.checks != ()
    world.commit(first)
    assert pin_commit(world.state, world.step("b").job, APP, "b" * 40, 0) is None
    world.end_job("a")
    world.end_job("b", "failed")
    world.go_on()
    world.run_again()
    assert commit_of(world.state, world.step("b").job, APP) == "a" * 40


@pytest.mark.limits("GIT_COMMITS_BYTES")
def test_the_commits_of_a_run_are_bounded():
    world, source = started(), FileSource(git="h:" + "a" * GIT_COMMITS_BYTES)
    with pytest.raises(TooLarge, match="GIT_COMMITS_BYTES"):
        pin_commit(world.state, world.step("a").job, source, "a" * 40, 0)


def test_files_of_0_3_0_open_and_keep_their_cache_keys():
    old = b'[["d","","","","",null,"","","","",false]]'
    files = msgspec.json.decode(old, type=tuple[FileSource, ...])
    assert msgspec.json.encode(without_origins(files)) == old


@pytest.mark.parametrize(
    ("asked", "is_kept"),
    [
        ({}, True),
        ({"latest": True, "commits": {f"{APP.git}#HEAD": "a" * 40}}, True),
        ({"latest": True, "commits": {f"{APP.git}#HEAD": "b" * 40}}, False),
        ({"latest": True}, False),
    ],
)
def test_a_sub_run_keeps_its_steps_only_with_the_same_commit(asked, is_kept):
    world = World({"inner": {"pipeline": "child"}})
    world.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    world.define("child", {"a": JOB, "b": JOB}, files=[{"git": APP.git}])
    world.go_on()
    outer, world.run_id = world.run_id, world.step("inner").run
    world.go_on()
    world.commit(pin_commit(world.state, world.step("a").job, APP, "a" * 40, 0))
    world.end_job("a")
    world.end_job("b", "failed")
    world.go_on()
    world.run_id = outer
    world.go_on()
    world.run_again(**asked)
    world.run_id = world.step("inner").run
    world.go_on()
    assert bool(world.step("a").reused) == is_kept

"""A server's word is not enough to have a directory copied and removed."""

from __future__ import annotations

import fcntl
import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from jobd.api.gateway import StagedBackup
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade

ORIGIN = {
    "version": "1", "cluster": "c", "node": "n", "engine": "sqlite",
    "applied_index": 7, "revision": 7, "digest": "", "made_ms": 1,
}  # fmt: skip


def stage(path: Path) -> Path:
    """Leave what a node stages."""
    path.mkdir(parents=True)
    (path / "origin.json").write_text(json.dumps(ORIGIN))
    (path / "state.sqlite").write_text("state")
    return path


@pytest.fixture
def data(tmp_path: Path) -> Iterator[Path]:
    """Return the data directory of a node that lives, with a staged backup."""
    data = tmp_path / "data"
    stage(data / "backups" / "7")
    (data / "run").mkdir()
    (data / "run" / "node.json").write_text(json.dumps({"pid": os.getpid()}))
    (data / "node.json").write_text('{"id": "n"}')
    with (data / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        lock.write(f"{os.getpid()}\n")
        lock.flush()
        yield data


def answer(served: Facade, path: Path | str) -> None:
    async def staged(*, without_files: bool) -> StagedBackup:
        return StagedBackup(str(path), 7)

    served.node.gateway.stage_backup = staged  # type: ignore[method-assign]


def test_a_staged_copy_is_taken_and_removed(
    served: Facade, jobctl: InProcess, data: Path, tmp_path: Path
) -> None:
    answer(served, data / "backups" / "7")
    ran = jobctl("backup", "create", str(tmp_path / "to"))
    assert (ran.code, ran.text.strip()) == (0, str(tmp_path / "to" / "jobd-7"))
    assert (tmp_path / "to" / "jobd-7" / "state.sqlite").read_text() == "state"
    assert not any((data / "backups").iterdir())


@pytest.mark.parametrize(
    "named",
    [
        ".", "data", "data/backups", "data/backups/7/..", "data/log", "data/backups/8",
        "data/backups/link", "data/link/7", "other/backups/7", "none", "", "a\0b",
    ],
)  # fmt: skip
def test_any_other_place_is_left_alone(
    served: Facade, jobctl: InProcess, data: Path, tmp_path: Path, named: str
) -> None:
    stage(tmp_path / "other" / "backups" / "7")  # where no node lives
    (tmp_path / "other" / "node.json").write_text('{"id": "n"}')
    stage(data / "log")
    stage(data / "backups" / "8")  # not what its origin says
    (data / "backups" / "link").symlink_to(tmp_path / "other" / "backups" / "7")
    (data / "link").symlink_to(tmp_path / "other" / "backups")
    before = sorted(tmp_path.rglob("*"))
    answer(served, f"{tmp_path}/{named}" if named else "")
    ran = jobctl("backup", "create", str(tmp_path / "to"), code=76)
    assert "was not staged by a local node" in ran.err
    assert sorted(tmp_path.rglob("*")) == before

"""The directories of attempts: an interrupted fill starts again, and any tree can be deleted."""

from __future__ import annotations

import os

import pytest

from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.listing import FileEntry, digest_of
from actors.errors import Cancelled, ReadOnly
from jobd.dev.parent import _remove_leftover
from tests.support.small_disk import shrink_disk

OPEN = "attempt/a/00000/0001"
DEEP = 1100  # beyond Python's recursion limit, and the longest path
ENTRIES = [FileEntry("a"), FileEntry("d/b", size_bytes=1, chunks=(digest_of(b"x"),))]


def test_an_attempt_is_ready_only_once_all_of_its_files_are_there(tmp_path):
    def cancel(_):
        raise Cancelled("stop")

    directories = WorkDirectories(tmp_path / "work")
    with pytest.raises(Cancelled):
        directories.fill(OPEN, ENTRIES, None, cancel)
    assert directories.stage(OPEN) == "new"
    directories.fill(OPEN, ENTRIES, None, lambda _: b"x")
    assert directories.stage(OPEN) == "ready"
    assert (directories.path(OPEN) / "files/d/b").read_bytes() == b"x"


def dig(top, outside, levels=DEEP):
    """Make a chain of folders, of which the first two are locked and have a link."""
    folder = os.open(top, os.O_RDONLY)
    for depth in range(levels):
        os.mkdir("deep", dir_fd=folder)
        inner = os.open("deep", os.O_RDONLY, dir_fd=folder)
        if depth < 2:
            os.symlink(outside, "link", dir_fd=folder)
            os.fchmod(folder, 0o500 if depth else 0)
        os.close(folder)
        folder = inner
    os.close(folder)


@pytest.mark.parametrize("levels", [3, pytest.param(DEEP, marks=pytest.mark.slow)])
def test_a_deep_or_locked_tree_is_deleted_without_following_links(tmp_path, levels):
    (outside := tmp_path / "outside").mkdir()
    (outside / "kept").touch()
    directories = WorkDirectories(tmp_path / "work")
    directories.fill(OPEN, [], None, lambda _: b"")
    dig(directories.path(OPEN) / "files", outside, levels)
    directories.discard(OPEN)
    left = {str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*")}
    assert left == {"outside", "outside/kept", "work", "work/.trash"}


@pytest.mark.slow
def test_a_development_cluster_deletes_a_deep_tree_too(tmp_path):
    (tree := tmp_path / "dev/n1").mkdir(parents=True)
    (tmp_path / "dev/dev.json").touch()
    dig(tree, tmp_path)
    _remove_leftover(tmp_path / "dev")
    assert not list(tmp_path.iterdir())


def test_a_fill_stops_when_others_use_up_the_room(tmp_path, monkeypatch):
    piece = bytes(2**20)
    seen = shrink_disk(monkeypatch, tmp_path, 20 * len(piece))

    def read(_):
        with (tmp_path / "other").open("ab") as other:
            other.write(piece)
        return piece

    entries = [FileEntry("a", "file", 15 * len(piece), (digest_of(piece),) * 15)]
    with pytest.raises(ReadOnly, match="min_free"):
        WorkDirectories(tmp_path / "work").fill(OPEN, entries, None, read)
    assert max(seen) < 19 * len(piece)

"""The update of a workspace survives crashes and a job's links, and collecting skips old files."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from itertools import count

import pytest

from actors.backends.job_folders import sent_files
from actors.backends.job_folders.contents import FolderContents
from actors.backends.job_folders.folder_update import FolderUpdate
from actors.backends.job_folders.kept import KeptDirectories
from actors.backends.job_folders.shared import JobDirectories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.kept import Selection, workspace_folder
from actors.core.files.layout import lay_out
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.sending import Sending
from actors.core.files.workspace_update import LocalChanges, Visit
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec

FOLDER = workspace_folder("0" * 26)


class Crash(Exception):
    pass


def crash(*_):
    raise Crash


def go_on(*_):
    pass


@pytest.fixture(autouse=True)
def without_syncs(monkeypatch):
    monkeypatch.setattr(sent_files, "sync_file_system", go_on)
    monkeypatch.setattr(os, "fsync", go_on)
    monkeypatch.setattr(time, "sleep", go_on)


class Workspace:
    def __init__(self, root):
        self.work = WorkDirectories(root)
        self.store, self.top = JobDirectories(self.work, None), self.work.path(FOLDER) / "files"
        self._jobs = count()

    def send(self, files, check=go_on, **changes):
        """Return the codes of the update's notices."""
        chunks, job_id = {digest_of(data): data for data in files.values()}, str(next(self._jobs))
        entries = [FileEntry(p, "file", len(d), (digest_of(d),)) for p, d in sorted(files.items())]
        visit = Visit(str(self.top), False)
        laid_out, spec = lay_out([(FileSource(), entries)]), JobSpec(name="j", type="command")
        sending = Sending(
            job_id, spec, laid_out, is_mounted=False, visit=visit, changes=LocalChanges(**changes)
        )
        self.store.send(FOLDER, sending, chunks.get, go_on, check)
        return [notice.code for notice in self.store.notices(FOLDER, job_id)]

    def contents(self, pattern="**/*"):
        files = (path for path in self.top.glob(pattern) if path.is_file())
        return {str(path.relative_to(self.top)): path.read_bytes() for path in files}


@pytest.fixture
def it(tmp_path):
    return Workspace(tmp_path / "work")


@pytest.mark.slow
@pytest.mark.parametrize("is_next_older", [False, True])
def test_any_run_completes_an_update_that_has_crashed(tmp_path, is_next_older):
    old = {"code": b"1", "config": b"1", "gone": b"1", "shape/a": b"1"}
    new = {"code": b"22", "config": b"22", "added/a": b"22", "shape": b"22"}
    for steps in count():
        it, left = Workspace(tmp_path / str(steps)), iter(range(steps))
        it.send(old)
        (it.top / "config").write_bytes(b"job")

        def crash_later(left=left):
            if next(left, None) is None:
                raise Crash

        has_crashed = True
        with suppress(Crash):
            it.send(new, crash_later, gone=frozenset({"gone", "shape/a"}))
            has_crashed = False
        wanted = old if is_next_older else new
        it.send(wanted, gone=frozenset({*old, *new} - {*wanted, "shape"}))
        found = it.contents()
        aside = [found.pop(path) for path in list(found) if path.startswith(".jobd-replaced")]
        assert found == wanted | ({} if aside else {"config": b"job"}), steps
        assert aside == [b"job"] or (is_next_older and not aside), steps
        if not has_crashed:
            return


def test_a_file_that_a_crashed_update_has_moved_in_still_counts_as_sent(it, monkeypatch):
    it.send({"a": b"1"})
    with monkeypatch.context() as patch, pytest.raises(Crash):
        patch.setattr(FolderUpdate, "_notices", crash)
        it.send({"a": b"22", "b": b"22"})
    assert it.send({"a": b"333"}, gone=frozenset({"b"})) == []
    assert it.contents() == {"a": b"333"}


def test_a_file_that_a_crashed_update_has_deleted_is_sent_again(it, monkeypatch):
    it.send({"a": b"1"})
    with monkeypatch.context() as patch, pytest.raises(Crash):
        patch.setattr(FolderUpdate, "_notices", crash)
        it.send({}, gone=frozenset({"a"}))
    assert it.send({"a": b"1"}) == [] and it.contents() == {"a": b"1"}


def test_an_edit_never_follows_the_links_of_a_job(it, tmp_path):
    (outside := tmp_path / "outside").mkdir()
    it.send({"src/a": b"1", "b": b"1"})
    (it.top / "src").rename(outside / "src")
    (it.top / "src").symlink_to(outside / "src")
    (it.top / ".jobd-replaced").symlink_to(outside)
    assert it.send({"src/a": b"22", "b": b"1"}) == ["workspace_files_replaced"]
    assert [path.name for path in outside.rglob("*")] == ["src", "a"]
    assert ((outside / "src/a").read_bytes(), (it.top / "src/a").read_bytes()) == (b"1", b"22")


def test_a_file_that_a_job_has_deleted_is_reported_once_and_returns_with_an_edit(it):
    it.send({"a": b"1"})
    (it.top / "a").unlink()
    assert (it.send({"a": b"1"}), it.send({"a": b"1"})) == (["workspace_files_missing"], [])
    assert not it.contents()
    it.send({"a": b"2"})
    assert it.contents() == {"a": b"2"}


def test_a_download_from_elsewhere_arrives_but_never_replaces_a_result(it):
    it.send({"model": b"1"}, downloads=frozenset({"model"}))
    assert it.contents() == {"model": b"1"}
    (it.top / "model").write_bytes(b"job")
    it.send({"model": b"2"}, downloads=frozenset({"model"}))
    assert it.contents() == {"model": b"job"}


def test_a_run_for_later_gets_its_own_versions_but_deletes_no_file_that_you_have_added(it):
    tonight, meanwhile = {"code": b"1", "dropped": b"1"}, {"code": b"22", "added": b"22"}
    it.send(meanwhile, gone=frozenset({"dropped"}))
    it.send(tonight)
    assert it.contents() == tonight | {"added": b"22"}
    it.send(meanwhile, gone=frozenset({"dropped"}))
    assert it.contents() == meanwhile


def test_no_cleaner_lists_a_workspace(it):
    it.send({"a": b"1"})
    assert KeptDirectories(it.work, None).folders() == []


def test_an_unchanged_artifact_is_read_again_only_if_its_chunks_are_gone(it):
    it.send({})
    for name in ("old", "changed"):
        (it.top / name).write_text(name)
        os.utime(it.top / name, (0, 0))

    def read(*, has_chunks):
        stored, contents = {}, FolderContents(it.work, None)
        everything = Selection(FOLDER, (".",))
        packed = contents.pack_changes(everything, lambda _: has_chunks, stored.__setitem__, go_on)
        assert packed.summary.files == 2
        return sorted(stored.values())

    read(has_chunks=True)
    (it.top / "changed").write_text("new")
    assert read(has_chunks=True) == [b"new"]
    assert read(has_chunks=False) == [b"new", b"old"]

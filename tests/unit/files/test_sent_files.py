"""A resume's files enter the job folder, even if the node dies or the disk fills at any step."""

import os
import time
from itertools import count

import pytest
from msgspec.structs import replace

from actors.backends.job_folders import sent_files
from actors.backends.job_folders.contents import FolderContents
from actors.backends.job_folders.shared import JobDirectories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.kept import Selection, job_folder
from actors.core.files.layout import lay_out
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.sending import Sending
from actors.core.files.workspace_update import LocalChanges
from actors.errors import Conflict
from actors.model import keys
from actors.model.job_files import Artifacts, FileSource
from actors.model.spec import JobSpec
from tests.unit.files.disk_faults import go_on, is_cut_short

FOLDER, ATTEMPT = job_folder("a", 0), keys.attempt("a", 0, 1)


@pytest.fixture(autouse=True)
def without_syncs(monkeypatch):
    monkeypatch.setattr(sent_files, "sync_file_system", go_on)
    monkeypatch.setattr(os, "fsync", go_on)
    monkeypatch.setattr(time, "sleep", go_on)


class Folder:
    def __init__(self, root):
        self.work = WorkDirectories(root)
        self.store, self.contents = JobDirectories(self.work, None), FolderContents(self.work, None)
        self.top = self.work.path(FOLDER) / "files"

    def send(self, files, changes=LocalChanges()):  # noqa: B008
        """Return the codes of the update's notices."""
        chunks = {digest_of(data): data for data in files.values()}
        entries = [FileEntry(p, "file", len(d), (digest_of(d),)) for p, d in sorted(files.items())]
        sources = (FileSource(set=str(files)),)
        spec = JobSpec(name="j", type="command", files=sources, artifacts=Artifacts(("out",)))
        sending = Sending(
            job_id := digest_of(str(files).encode()),
            spec,
            lay_out([(FileSource(), entries)]),
            is_mounted=False,
            changes=changes and replace(changes, sets=changes.sets or frozenset({str(files)})),
        )
        if not self.store.has_received(FOLDER, sending.sources):
            self.store.send(FOLDER, sending, chunks.get, go_on, go_on)
        return [notice.code for notice in self.store.notices(FOLDER, job_id)]

    def carry(self):
        own = Selection(ATTEMPT, ("m",), is_artifacts=True)
        self.store.carry(FOLDER, lambda top: self.contents.copy_written(own, top, go_on), go_on)

    def files(self):
        found = (each for each in self.top.rglob("*") if each.is_file())
        return {str(each.relative_to(self.top)): each.read_bytes() for each in found}

    def written(self):
        return {each.path for each in self.contents.written(Selection(FOLDER, (".",)), go_on)}


def write(top, files):
    for path, data in files.items():
        (top / path).parent.mkdir(parents=True, exist_ok=True)
        (top / path).write_bytes(data)


FIRST = dict.fromkeys(("same", "code", "best", "gone/a", "was/folder", "was_file", "notes"), b"1")
SECOND = {"same": b"1"} | dict.fromkeys(("code", "best", "new/a", "was", "was_file/a"), b"22")
WRITTEN = dict.fromkeys(("best", "notes", "ckpt/1"), b"job")


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["kill", "full disk"])
@pytest.mark.parametrize("then", [SECOND, FIRST], ids=["repeated", "reverted"])
def test_a_resume_survives_a_fault_at_each_step(tmp_path, fault, then):
    for steps in count():
        (folder := Folder(tmp_path / str(steps))).send(FIRST)
        write(folder.top, WRITTEN)
        unchanged = (folder.top / "same").stat()
        if not is_cut_short(lambda f=folder: f.send(SECOND), steps, fault):
            break
        assert all(path in WRITTEN or path.endswith("/best") for path in folder.written()), steps
        folder.send(then)
        found = folder.files()
        aside = {p.split("/", 2)[2]: found.pop(p) for p in list(found) if p.startswith(".jobd-")}
        # If the first resume has dropped `notes`, sending that file again is an edit too.
        assert aside.items() <= WRITTEN.items() and ("best" in aside or then is FIRST), steps
        assert found == then | WRITTEN | {path: then[path] for path in aside}, steps
        assert (folder.top / "same").stat().st_mtime_ns == unchanged.st_mtime_ns
    assert steps > 10


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["kill", "full disk"])
def test_keeping_survives_a_fault_at_each_step(tmp_path, fault):
    new = {"m/best": b"new", "m/sub/last": b"new"}
    for steps in count():
        folder, spool = Folder(tmp_path / str(steps)), tmp_path / f"spool{steps}"
        write(folder.top, {"m/best": b"old", "m/early": b"old"})
        write(spool, new | {"log": b"log"})

        def keep(folder=folder, spool=spool):
            folder.work.take(ATTEMPT, str(spool))
            folder.carry()

        if not is_cut_short(keep, steps, fault):
            break
        assert folder.files()["m/best"] in (b"old", b"new")
        keep()
        assert folder.files() == new | {"m/early": b"old"}
        assert (folder.work.path(ATTEMPT) / "files/log").read_bytes() == b"log"
    assert steps > 10


def test_nothing_is_written_or_deleted_through_a_link_of_the_job(tmp_path):
    (folder := Folder(tmp_path / "work")).send({"data/a": b"1"})
    (folder.top / "data").rename(outside := tmp_path / "outside")
    (folder.top / "data").symlink_to(outside)
    assert folder.send({"data/b": b"2"}) == ["workspace_files_replaced"]
    assert (folder.top / "data/b").read_bytes() == b"2"
    assert [each.name for each in outside.iterdir()] == ["a"]


def test_a_written_file_that_comes_back_unchanged_is_not_named_and_stays_the_jobs(tmp_path):
    (folder := Folder(tmp_path)).send({})
    write(folder.top, {"model": b"job"})
    assert folder.send({"model": b"job"}) == folder.send({}) == []
    assert folder.files() == {"model": b"job"}


@pytest.mark.parametrize(
    ("changes", "kept", "codes"),
    [
        (LocalChanges(), b"yours", ["workspace_files_replaced"]),
        (LocalChanges(downloads=frozenset({"config"})), b"job", []),
        (None, b"yours", ["workspace_files_replaced"]),
    ],
    ids=["an edit", "a download", "an edit without a list"],
)
def test_a_file_that_the_job_has_written_meets(tmp_path, changes, kept, codes):
    (folder := Folder(tmp_path)).send({"config": b"1"})
    write(folder.top, {"config": b"job"})
    assert folder.send({"config": b"yours"}, changes) == codes
    assert folder.files()["config"] == kept and b"job" in folder.files().values()


@pytest.mark.parametrize("path", ["out/w", "never_sent"])
def test_a_file_that_may_be_an_old_download_stops_a_resume_without_a_list(tmp_path, path):
    (folder := Folder(tmp_path)).send(first := {"code": b"1", "out/w": b"1"}, None)
    write(folder.top, {path: b"job"})
    with pytest.raises(Conflict, match=f"another version of {path} than"):
        folder.send(first | {"code": b"2", path: b"yours"}, None)
    assert folder.files() == first | {path: b"job"}
    assert not folder.send(same := first | {"code": b"2", path: b"job"}, None)
    assert folder.files() == same


def test_an_inherited_list_says_nothing_about_other_files(tmp_path):
    (folder := Folder(tmp_path)).send(first := {"code": b"1"})
    write(folder.top, {"out/w": b"job"})
    with pytest.raises(Conflict, match="another version of out/w than"):
        folder.send(first | {"out/w": b"old"}, LocalChanges(sets=frozenset({str(first)})))


def test_an_image_s_file_returns_only_where_a_sent_file_has_left(tmp_path):
    paths = ("dropped", "written", "written_and_deleted")
    (folder := Folder(tmp_path)).send(dict.fromkeys(paths, b"1"))
    write(folder.top, dict.fromkeys(paths[1:], b"job"))
    hidden = dict.fromkeys(paths, sent_files.Stamp(1, 0, "image").unplaced())
    directory, image = folder.top.parent, sent_files.ImageFiles("id", "/app", hidden)
    sent_files.commit(directory, replace(sent_files.read_sent(directory), image=image))
    folder.send({}, LocalChanges(gone=frozenset({"written_and_deleted"})))
    assert sent_files.read_sent(directory).image.files.keys() == {"written"}

"""A job folder arrives exactly as it left, or not at all."""

import os
import subprocess

import pytest

from actors.backends.job_folders.arrival import ArrivingFolder, drop_arrivals
from actors.backends.job_folders.departure import Departure, Snapshot, stamps_of
from actors.backends.job_folders.paths import FolderPaths
from actors.backends.job_folders.secret_files import write_secret_files
from actors.backends.job_folders.sent_files import note_sent, read_sent
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.kept import Selection, job_folder
from actors.core.files.saved_state import MANIFEST, EarlierCopy, Recipient
from actors.core.files.settling import Cut
from actors.errors import ReadOnly
from actors.folders.packing import FileChanged
from actors.folders.walking import walk
from actors.model.ids import make_id
from tests.support.small_disk import shrink_disk

JOB = make_id(1, 1)
FOLDER = job_folder(JOB, 0)


@pytest.fixture
def disks(tmp_path):
    for name in "ab":
        (tmp_path / name).mkdir()
    return [WorkDirectories(tmp_path / name / "work") for name in "ab"]


def write(disk, script):
    (top := disk.create(FOLDER) / "files").mkdir(exist_ok=True)
    subprocess.run(["sh", "-ec", script], cwd=top, check=True)
    return top


def receive(source, target, datasets=(), is_aside=False):
    sent = Departure(source, None, Selection(FOLDER, datasets, move="m", is_aside=is_aside), bool)
    files = {entry.path: entry for entry in sent.packed.entries}
    manifest = b"".join(sent.read(each, bool) for each in files.pop(MANIFEST).chunks)
    arrival = ArrivingFolder(target, FOLDER, Recipient(False, None))
    wanted = arrival.begin(manifest, list(files.values()), bool)
    arrival.write(((each, sent.read(each, bool)) for each in wanted), bool)
    arrival.complete(bool)
    return arrival


def move(source, target, datasets=(), keeps_old=False):
    (arrival := receive(source, target, datasets)).install(keeps_old)
    arrival.discard()
    return target.path(FOLDER) / "files"


def facts(top):
    return {e.path: (e.stat.st_mode, e.stat.st_mtime_ns, e.stat.st_nlink) for e in walk(top)}


@pytest.mark.slow
def test_times_modes_links_and_names_survive(disks):
    old = write(
        disks[0],
        r"""mkdir step-9 step-10 empty; seq 400000 > step-10/w; cp step-10/w step-9
        ln step-9/w best
        touch -d 2020-01-01 step-9; chmod 400 best; chmod 500 step-10; mkfifo pipe
        ln -s "$PWD/step-10" LATEST; ln -s /usr/bin/env python; touch "$(printf 'caf\351')" """,
    )
    write(disks[1], "touch stale")
    new = move(*disks)
    assert facts(new) == facts(old)
    assert (new / "LATEST").readlink() == new / "step-10"
    assert str((new / "python").readlink()) == "/usr/bin/env"
    assert {(new / e).read_text() for e in ("best", "LATEST/w")} == {(old / "best").read_text()}


def test_an_absolute_link_moves_between_folders_that_have_been_renamed(disks):
    for disk in disks:
        top = write(disk, 'echo "$PWD" > model; ln -s "$PWD/model" last')
        note_sent(top.parent, bool)
        FolderPaths(disk).retire(FOLDER)
        assert not top.exists()
    move(*disks)
    FolderPaths(disks[1]).restore(FOLDER)
    assert (top / "last").read_text() == f"{disks[0].running_path(FOLDER)}/files\n"


def test_secrets_and_datasets_stay_but_not_what_the_job_wrote_there(disks):
    old = write(disks[0], "mkdir texts; touch train.py texts/a texts/b")
    note_sent(old.parent, bool)
    write_secret_files(old.parent, {".env": "secret"})
    write(disks[0], "echo cleaned > texts/b")
    new = move(*disks, ("texts",))
    assert set(facts(new)) == set(read_sent(new.parent).files) == {"train.py", "texts", "texts/b"}


def test_a_checkpoint_in_the_released_layout_moves(disks, tmp_path):
    for name in "ab":
        (old := tmp_path / name / "checkpoints" / JOB / "0").mkdir(parents=True)
        (old / name).touch()
    move(*disks)
    assert set(facts(disks[1].checkpoint(FOLDER))) == {"a"}


def test_an_abandoned_state_is_set_aside(disks):
    write(disks[0], "touch step-1")
    write(disks[1], "touch step-900")
    assert any(move(*disks, keeps_old=True).parent.glob("abandoned-*/files/step-900"))


def test_earlier_states_travel_back_and_forth_beside_the_newest(disks):
    older, newest = write(disks[0], "touch step-900"), write(disks[1], "touch step-1")
    receive(*disks).set_aside()
    for source, target in (disks[::-1], disks):
        receive(source, target, is_aside=True).set_aside()
        (aside,) = target.path(FOLDER).glob("abandoned-*/files")
        assert facts(aside) == facts(older)
    assert set(facts(newest)) == {"step-1"}


@pytest.mark.slow
def test_neither_a_crash_nor_a_full_disk_touches_the_older_copy(disks, tmp_path, monkeypatch):
    (write(disks[0], "") / "weights").write_bytes(os.urandom(3_000_000))
    older = write(disks[1], "touch older")
    receive(*disks)
    drop_arrivals(disks[1])
    disks[1].empty_trash(bool)
    assert not any((tmp_path / "b").rglob("weights"))
    shrink_disk(monkeypatch, tmp_path / "b", 2_000_000)
    with pytest.raises(ReadOnly, match="the files need another"):
        move(*disks)
    assert set(facts(older)) == {"older"}


def test_a_running_job_cannot_swap_a_link_into_its_copy(disks, tmp_path, monkeypatch):
    (tmp_path / "keys").mkdir()
    (tmp_path / "keys/key").write_text("private")
    top, scandir, stored = write(disks[0], "mkdir inner"), os.scandir, []

    def swapping(folder):
        """Show a folder to the listing of its parent, and a link from then on."""
        line = "mkdir inner" if folder == str(top) else f"ln -s {tmp_path}/keys inner"
        write(disks[0], f"rm -r inner; {line}")
        return scandir(folder)

    monkeypatch.setattr(os, "scandir", swapping)
    snapshot = Snapshot(Cut({"files/inner/key": (7, 0)}), None, lambda _, data: stored.append(data))
    with pytest.raises(FileChanged):
        Departure(disks[0], None, Selection(FOLDER, ()), bool, snapshot)
    assert b"private" not in stored


@pytest.mark.parametrize(
    ("only_adds", "expected"),
    [(False, {"db": "1", "last": "2", "new": "2"}), (True, {"db": "1", "last": "1", "new": "2"})],
)
def test_a_partial_copy_has_the_previous_version_of_a_busy_file(disks, only_adds, expected):
    chunks, earlier = {}, None
    for script, held in [
        ("mkdir old; for f in db last old/w; do printf 1 > $f; done", set()),
        ("rm -r old; mkdir half; for f in db last new half/w; do printf 2 > $f; done", {"half/w"}),
    ]:
        write(disks[0], script)
        held = frozenset(f"files/{path}" for path in (held and {*held, "db"}))
        stamps = stamps_of(disks[0], None, FOLDER, bool)
        cut = Cut({e: its for e, its in stamps.items() if e not in held}, held, only_adds)
        snapshot = Snapshot(cut, earlier, chunks.__setitem__)
        entries = Departure(disks[0], None, Selection(FOLDER, ()), bool, snapshot).packed.entries
        earlier = EarlierCopy(entries, chunks.__getitem__)
    files = {entry.path: entry for entry in entries}
    arrival = ArrivingFolder(disks[1], FOLDER, Recipient(False, None))
    arrival.begin(chunks[files.pop(MANIFEST).chunks[0]], list(files.values()), bool)
    arrival.write(chunks.items(), bool)
    arrival.install(False)
    top = disks[1].path(FOLDER) / "files"
    assert {e.name: e.read_text() for e in top.iterdir() if e.is_file()} == expected
    assert (top / "old/w").exists() == only_adds and not (top / "half").exists()


def test_a_partial_copy_has_only_the_start_of_a_log(disks):
    write(disks[0], "seq 3 > jobs.log")
    chunks, cut = {}, Cut({"files/jobs.log": (2, 0)}, lengths=(("files/jobs.log", 2),))
    snapshot = Snapshot(cut, None, chunks.__setitem__)
    entries = Departure(disks[0], None, Selection(FOLDER, ()), bool, snapshot).packed.entries
    files = {entry.path: entry for entry in entries}
    arrival = ArrivingFolder(disks[1], FOLDER, Recipient(False, None))
    arrival.begin(chunks[files.pop(MANIFEST).chunks[0]], list(files.values()), bool)
    arrival.write(chunks.items(), bool)
    arrival.install(False)
    assert (disks[1].path(FOLDER) / "files/jobs.log").read_text() == "1\n"


def test_a_busy_file_that_no_copy_has_is_sent_again(disks):
    note_sent(write(disks[0], "touch queue.db train.py gone").parent, bool)
    write(disks[0], "echo row > queue.db; rm gone")
    taken = dict.fromkeys(("files/train.py", "sent"), (0, 0))
    chunks, cut = {}, Cut(taken, frozenset({"files/queue.db"}))
    snapshot = Snapshot(cut, None, chunks.__setitem__)
    copy = Departure(disks[0], None, Selection(FOLDER, ()), bool, snapshot)
    files = {entry.path: entry for entry in copy.packed.entries}
    manifest = b"".join(map(chunks.get, files.pop(MANIFEST).chunks))
    arrival = ArrivingFolder(disks[1], FOLDER, Recipient(False, None))
    wanted = arrival.begin(manifest, list(files.values()), bool)
    arrival.write(((each, chunks[each]) for each in wanted), bool)
    arrival.complete(bool)
    arrival.install(False)
    assert set(read_sent(disks[1].path(FOLDER)).files) == {"train.py", "gone"}

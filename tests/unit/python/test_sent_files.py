"""A call's changes to its sent files are noticed, and its new files outlive its worker."""

import ctypes
import os
import sqlite3
import time
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from actors.backends.job_supervisor.python.written_files import OWN_FOLDER, move_written
from actors.backends.python.boundary import Boundary
from actors.backends.python.calls import call_function
from actors.backends.python.event_loop import EventLoop
from actors.backends.python.sent_files import SentFiles
from actors.backends.python.watched_files import WatchedFiles
from actors.core.files.guarded_files import guarded_files, with_guard_list
from actors.core.files.listing import FileEntry, digest_of
from actors.core.job.waiting.retry import may_retry
from actors.core.python.worker_settings import differing_settings
from actors.model.job_files import Artifacts, FileSource
from actors.model.spec import Checkpoint, JobSpec, Retry
from tests.support.tables import table

LENIENT = {"ignore": ("discarded_changes",)}


def call(**fields):
    backend = {"function": "run", "reuse": True}
    return JobSpec(**{"name": "j", "type": "python", "backend": backend} | fields)


def file(path, size_bytes=1):
    return FileEntry(path, size_bytes=size_bytes)


@table(
    {
        "a call": ({}, [file("a"), FileEntry("b", "directory")], ["a"]),
        "a script": ({"backend": {}}, [file("a")], []),
        "another type": ({"type": "js"}, [file("a")], []),
        "scratch space": (LENIENT, [file("a")], []),
        "a lasting folder": ({"checkpoint": Checkpoint(folder=True)}, [file("a")], []),
        "the user's directory": ({"cwd": "/srv"}, [file("a")], []),
        "an artifact": ({"artifacts": Artifacts(("out",))}, [file("a"), file("out/b")], ["a"]),
        "JobD's and Python's files": ({}, [file(".jobd-arguments/1"), file("__pycache__/a")], []),
        "an idle database": ({}, [file("a.db"), file("a.db-shm"), file("a.db-wal", 0)], ["a.db"]),
        "a reader completes this database": ({}, [file("a.db"), file("a.db-wal")], []),
    }
)
def test_which_files_are_guarded(fields, entries, paths):
    assert [entry.path for entry in guarded_files(call(**fields), entries)] == paths


def test_a_call_shares_no_files_with_one_that_may_change_them_and_is_not_retried():
    files = (FileSource(set="a" * 64),)
    assert differing_settings(call(files=files), call(files=files, **LENIENT)) == ["ignore"]
    assert not differing_settings(call(), call(**LENIENT))
    assert not may_retry(Retry(max_attempts=3), 1, "discarded_changes", 1)
    assert with_guard_list(call(), [], print) == ([], print)


class WithoutInotify:
    def inotify_init1(self, *_):
        return -1

    inotify_add_watch = inotify_init1


WORKERS = {
    "inotify": lambda: WatchedFiles(ctypes.CDLL(None), has_cwd=False),
    "inotify at its limit": lambda: WatchedFiles(WithoutInotify(), has_cwd=False),
}
WATCHERS = WORKERS | {"a new process": SentFiles}


@pytest.fixture(autouse=True)
def _among_sent_files(tmp_path, monkeypatch):
    with closing(sqlite3.connect(tmp_path / "shop.db")) as database:
        database.executescript("pragma synchronous=0; pragma journal_mode=wal; create table t (a)")
    contents = {"data/a": b"old", "shop.db": (tmp_path / "shop.db").read_bytes()}
    chunks = {digest_of(data): data for data in contents.values()}
    sent = [FileEntry(path, chunks=(digest_of(data),)) for path, data in contents.items()]
    entries, read = with_guard_list(call(), sent, chunks.__getitem__)
    (tmp_path / "files/data").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "files")
    for entry in entries:
        Path(entry.path).write_bytes(b"".join(map(read, entry.chunks)))
        os.utime(entry.path, (1, 1))


def files_in(folder):
    found = (path for path in Path(folder).rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in found}


A = Path("data/a")


@pytest.mark.parametrize("watcher", WATCHERS)
@table(
    {
        "a touch": (A.touch, [], []),
        "the same contents": (lambda: A.write_text("old"), [], []),
        "as many other bytes": (lambda: A.write_text("new"), [A], []),
        "a removal": (A.unlink, [], [A]),
        "a moved folder": (lambda: A.parent.rename("moved"), [], [A]),
        "a pipe in its place": (lambda: (A.unlink(), os.mkfifo(A)), [A], []),
    }
)
def test_which_changes_are_noticed(change, changed, removed, watcher):
    files = WATCHERS[watcher]()
    assert sorted(files_in(".")) == ["data/a", "shop.db"]
    change()
    notice = files.check()
    assert files.changed == [str(path.absolute()) for path in changed]
    assert files.removed == [str(path.absolute()) for path in removed]
    assert (notice is not None and "copy of 'data/a'" in notice.text) == bool(changed or removed)


@pytest.mark.parametrize("watcher", WATCHERS)
def test_an_open_database_is_changed_only_by_a_write(watcher, tmp_path):
    files = WATCHERS[watcher]()
    with closing(sqlite3.connect("shop.db", isolation_level=None)) as database:
        database.executescript("pragma synchronous=0; select * from t")
        assert files.check() is None
        if watcher in WORKERS:
            files.link_written(str(tmp_path / "call"))
            assert not files_in(tmp_path / "call")
        database.execute("insert into t values (1)")
        assert "copy of 'shop.db'" in files.check().text


@pytest.mark.parametrize("watcher", WORKERS)
def test_a_file_goes_to_the_first_call_that_writes_it(watcher, tmp_path):
    def folder_after(number, written):
        for path, data in written.items():
            Path(path).parent.mkdir(exist_ok=True)
            Path(path).write_bytes(data)
        files.check()
        files.link_written(str(tmp_path / str(number)))
        return files_in(tmp_path / str(number))

    files = WORKERS[watcher]()
    Path("setup").mkdir()
    Path("setup/log").touch()
    files.adopt_written()
    assert folder_after(0, {"data/__pycache__/a": b""}) == {}
    for number, path in enumerate(["data/new/1", "data/new/2", "_state", "setup/log", "data/a"], 1):
        assert folder_after(number, {path: b"1"}) == {path: b"1"}
    assert folder_after(9, {"_state": b"22"}) == {}
    assert files_in(tmp_path / "3") == {"_state": b"22"}


def test_a_worker_leaves_the_users_directory_alone(tmp_path):
    files = WatchedFiles(WithoutInotify(), has_cwd=True)
    Path("new").touch()
    files.check()
    files.link_written(str(tmp_path / "call"))
    assert not files_in(tmp_path / "call")


@table(
    {
        "a change": (lambda: A.write_text("new"), 1, b'"discarded_changes"]'),
        "a removal loses no data": (A.unlink, 0, b"null"),
        "an exception says more": (lambda: A.write_text("new") / 0, 1, b'"exit"]'),
    }
)
def test_how_a_call_ends(function, code, output, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_OUTPUT", str(tmp_path / "output"))
    assert call_function(lambda: function, (), Boundary(EventLoop()), SentFiles()) == code
    assert (tmp_path / "output").read_bytes().endswith(output)


def test_the_files_of_a_call_are_taken_from_a_dead_worker(tmp_path):
    time.sleep(0.011)  # a tick of the clock for the times of files
    for path in ("data/new/1", "data/__pycache__/a", "module.py", "../outside/a"):
        Path(path).parent.mkdir(exist_ok=True)
        Path(path).write_text("new")
    Path("data/link").symlink_to(tmp_path / "outside")
    (target := tmp_path / "call").mkdir()
    with ExitStack() as stack:
        folders = [os.open(path, OWN_FOLDER) for path in (".", target)]
        for folder in folders:
            stack.callback(os.close, folder)
        move_written(*folders, Path("data/new/1").stat().st_ctime, {"module.py"})
    assert (target / "data/new/1").read_text() == "new" and (target / "data/link").is_symlink()
    assert sorted(files_in(".")) == [
        ".jobd-guarded",
        "data/__pycache__/a",
        "data/a",
        "module.py",
        "shop.db",
    ]
    assert (tmp_path / "outside/a").exists()

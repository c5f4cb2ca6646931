"""A call's changes to its sent files are noticed, and its new files outlive its worker."""

import ctypes
import os
import resource
import shutil
import signal
import socket
import sqlite3
import struct
import time
from contextlib import ExitStack, closing
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from actors.core.files.guarded_files import guarded_files, with_guard_list
from actors.core.files.listing import FileEntry, digest_of
from actors.core.job.waiting.retry import may_retry
from actors.core.python.worker_packets import CallEnd, WorkerCall
from actors.core.python.worker_settings import differing_settings
from actors.core.supervisor.launch import Launch, Python, Reuse
from actors.model.job_files import Artifacts, FileSource
from actors.model.spec import Checkpoint, JobSpec, Retry
from actors.runners.job_supervisor.python.worker import Worker
from actors.runners.job_supervisor.python.written_files import OWN_FOLDER, move_written
from actors.runners.python.boundary import Boundary
from actors.runners.python.calls import call_function
from actors.runners.python.event_loop import EventLoop
from actors.runners.python.job_module import JobModule
from actors.runners.python.sent_files import SentFiles
from actors.runners.python.watched_files import WatchedFiles
from actors.runners.python.worker import work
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


def test_a_write_to_an_empty_sent_file_is_noticed():
    entries, read = with_guard_list(call(), [FileEntry("empty")], None)
    for entry in entries:
        Path(entry.path).write_bytes(b"".join(map(read, entry.chunks)))
    files = SentFiles()
    Path("empty").write_text("new")
    assert "copy of 'empty'" in files.check().text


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


@pytest.mark.parametrize("watcher", WORKERS)
def test_a_file_goes_to_a_later_call_once_the_first_folder_is_deleted(watcher, tmp_path):
    files = WORKERS[watcher]()
    for text in ("1", "22"):
        Path("_state").write_text(text)
        files.check()
        files.link_written(str(tmp_path / text))
        assert files_in(tmp_path / text) == {"_state": text.encode()}
        shutil.rmtree(tmp_path / text)


@pytest.mark.parametrize("watcher", WORKERS)
def test_a_replaced_file_goes_to_the_call_that_replaces_it(watcher, tmp_path):
    files = WORKERS[watcher]()
    for text in ("1", "2"):
        (written := tmp_path / f"written-{text}").write_text(text)
        Path("_state").unlink(missing_ok=True)
        Path("_state").hardlink_to(written)
        files.check()
        files.link_written(str(tmp_path / text))
    assert [files_in(tmp_path / text) for text in "12"] == [{"_state": b"1"}, {"_state": b"2"}]


def test_a_call_gets_a_link_to_a_folder_but_not_the_files_behind_it(tmp_path):
    files = WORKERS["inotify"]()
    Path("latest").symlink_to(tmp_path / "files/data")
    files.check()
    files.link_written(str(tmp_path / "call"))
    assert (tmp_path / "call/latest").is_symlink()


class WithLostEvents:
    """Its queue of events has overflowed."""

    def __init__(self, pipe):
        self.inotify_init1, self.inotify_add_watch = lambda _: pipe, lambda *_: 1


def test_a_change_is_noticed_although_its_event_is_lost():
    reading, writing = os.pipe()
    with os.fdopen(reading, "rb"), os.fdopen(writing, "wb", buffering=0) as events:
        files = WatchedFiles(WithLostEvents(reading), has_cwd=False)
        A.write_text("new")
        events.write(struct.pack("iIII", -1, 0x4000, 0, 0))  # IN_Q_OVERFLOW
        assert "copy of 'data/a'" in files.check().text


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


@table(
    {
        "a removal": (A.unlink, True),
        "a change before an exception": (lambda: A.write_text("new") / 0, True),
        "no change": (A.touch, False),
    }
)
def test_a_change_that_does_not_fail_the_call_is_still_reported(
    function, is_reported, tmp_path, monkeypatch
):
    monkeypatch.setenv("JOBD_OUTPUT", str(tmp_path / "output"))
    monkeypatch.setattr("actors.runners.python.calls.report", (notices := []).append)
    call_function(lambda: function, (), Boundary(EventLoop()), SentFiles())
    assert [notice.code for notice in notices] == ["discarded_changes"] * is_reported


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


def test_a_dead_worker_keeps_only_the_files_that_it_was_sent(tmp_path):
    reuse, folder = Reuse(b"key"), tmp_path / "call"
    launch = Launch(argv=(), python=Python(module="main.py", code="", reuse=reuse))
    attempt = SimpleNamespace(
        key="a", directory=str(folder), launch=launch, most_sent_output_bytes=0
    )
    plan = SimpleNamespace(cwd=str(folder), environment={}, user=None)
    folder.mkdir()
    worker = Worker("key", attempt, reuse)
    with worker.channel, worker.their_end:
        worker.make_folder(plan, str(Path.cwd()))
        worker.send(attempt, plan)
    time.sleep(0.011)  # a tick of the clock for the times of files
    for path in ("model", "data/new", "_state", "main.py"):
        Path(path).write_text("new")
    descriptors = set(Path("/proc/self/fd").iterdir())
    worker.rescue_files()
    assert sorted(files_in(folder)) == ["_state", "data/new", "model"]
    assert len(set(Path("/proc/self/fd").iterdir())) <= len(descriptors)


# -- a whole worker

MODULE = """
import os, sys
for name in ("own.db", "_setup.log"):
    open(name, "w").close()

def write():
    for path in sys.argv[1:]:
        with open(path, "w") as file:
            file.write("new")

def remove():
    os.remove(sys.argv[1])
"""


@pytest.fixture
def run(tmp_path):
    """Fork a reused worker. A call returns its `CallEnd`, or why the worker exits instead."""

    def send(function, *args):
        (tmp_path / "call").mkdir()
        variables, folder = {"JOBD_OUTPUT": str(tmp_path / "output")}, str(tmp_path / "call")
        sent = WorkerCall(
            module="job.py",
            code=None,
            function=function,
            args=args,
            variables=variables,
            secrets=(),
            mark=resource.RLIM_INFINITY,
            folder=folder,
        )
        channel.send(msgspec.msgpack.encode(sent))
        return msgspec.msgpack.decode(channel.recv(4096), type=CallEnd | str)

    channel, their_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with channel:
        with their_end:
            if not (pid := os.fork()):
                try:
                    channel.close()
                    os.dup2(their_end.fileno(), 0)
                    work(JobModule("job.py", MODULE))
                finally:
                    os._exit(1)
        yield send
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)


def test_a_call_gets_its_new_files_and_the_worker_keeps_those_that_it_needs(run, tmp_path):
    staying, moving = ["_state", ".state", "own.db-wal", "data/new"], ["a", "a-wal", "own.db-2"]
    assert run("write", *staying, *moving).code == 0
    assert set(files_in(tmp_path / "call")) == {*staying, *moving}
    assert set(files_in(".")) == {*staying, "data/a", "shop.db", "own.db", "_setup.log"}


@pytest.mark.parametrize("function", ["write", "remove"])
def test_no_later_call_meets_a_changed_sent_file(function, run):
    assert run(function, "data/a") == "changed a sent file"

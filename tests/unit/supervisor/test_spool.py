"""Spool directories are used again only as they were made, and never show an earlier attempt."""

from __future__ import annotations

import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.backends.spool.spool import Entry, Spool, left_directory
from actors.core.supervisor.launch import Launch, Python
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.runners.job_supervisor.commands.process import Process
from actors.runners.job_supervisor.commands.spawn import Child
from tests.support.tables import table


def key(name: str) -> str:
    return f"attempt/{name}/00000/0001"


def hold(spool: Spool, name: str, *, work: bool = True) -> Path:
    spool.register(key(name), 7, "boot")
    directory = Path(spool.path(key(name)))
    if work:
        (directory / "work").mkdir(mode=0o700, exist_ok=True)
    return directory


def end(spool: Spool, name: str) -> None:
    spool.record(key(name), ExitRecord(reason="exit", code=3))


def test_a_directory_serves_again_and_shows_nothing_of_before(tmp_path: Path) -> None:
    spool = Spool(tmp_path)
    directory = hold(spool, "a")
    inode = directory.stat().st_ino
    for name in ("input.json", "output", "000000000000.chunk"):
        (directory / name).write_text("of a")
    end(spool, "a")
    assert not spool.forget(key("a"))
    assert not directory.exists()
    assert not [path for path in (tmp_path / "spool" / ".spare").rglob("*") if path.is_file()]
    again = hold(spool, "b")
    assert again.stat().st_ino == inode
    assert {path.name for path in again.iterdir()} == {"work"}
    assert Spool(tmp_path).found() == [Entry(key("b"), 7, "boot")]
    end(spool, "b")
    spool.write()
    exited = Entry(key("b"), 7, "boot", None, ExitRecord(reason="exit", code=3))
    assert Spool(tmp_path).found() == [exited]


@pytest.mark.parametrize("how", ["full", "open", "outer", "beside", "many", "link"])
def test_what_a_job_changed_is_thrown_away(tmp_path: Path, how: str) -> None:
    spool = Spool(tmp_path)
    directory = hold(spool, "a")
    work = directory / "work"
    if how == "full":
        (work / "left").write_text("behind")
    elif how == "open":
        work.chmod(0o777)
    elif how == "outer":
        directory.chmod(0o755)
    elif how == "beside":
        (directory / "own").mkdir()
    elif how == "many":
        for number in range(200):
            (directory / f"{number}.tmp").touch()
    else:
        work.rmdir()
        work.symlink_to("/etc")
    end(spool, "a")
    assert spool.forget(key("a"))
    trash = spool.take_trash()
    assert trash is not None
    assert len(list(trash.iterdir())) == 1
    assert spool.take_trash() is None
    assert Path("/etc").is_dir()
    assert not (hold(spool, "b", work=False) / "work").exists()


def test_no_more_spares_than_are_of_use(tmp_path: Path) -> None:
    spool = Spool(tmp_path)
    for i in range(70):
        hold(spool, f"j{i}", work=bool(i % 2))
        end(spool, f"j{i}")
    for i in range(70):
        assert not spool.forget(key(f"j{i}"))
    assert len(list((tmp_path / "spool" / ".spare").iterdir())) == 64
    assert Spool(tmp_path).take_trash() is not None  # a new instance begins with none
    assert list((tmp_path / "spool" / ".spare").iterdir()) == []


def test_spares_that_somebody_removed_are_not_missed(tmp_path: Path) -> None:
    spool = Spool(tmp_path)
    for name in ("a", "b"):
        hold(spool, name)
    spool.forget(key("a"))
    shutil.rmtree(tmp_path / "spool" / ".spare")
    assert hold(spool, "c").is_dir()
    for name in ("b", "c"):
        assert not spool.forget(key(name))
    assert hold(spool, "d").is_dir()
    assert [path.name for path in (tmp_path / "spool").glob("[a-d].*")] == ["d.00000.0001"]


def test_a_directory_that_no_journal_names_is_found(tmp_path: Path) -> None:
    """Its job supervisor died, or the machine did, before more was written."""
    (tmp_path / "spool" / "a.00000.0001").mkdir(parents=True)
    (tmp_path / "spool" / "notes").mkdir()
    assert Spool(tmp_path).found() == [Entry(key("a"))]


@table(
    {
        "nothing": ("", [], False),
        "a file": ("", ["model"], True),
        "a function's own module": ("main.py", ["main.py", "__pycache__/main.pyc"], False),
        "a file beside it": ("main.py", ["main.py", "model"], True),
        "a module in a package": ("app/main.py", ["app/main.py", "app/__pycache__/a"], False),
        "a file in that package": ("app/main.py", ["app/main.py", "app/model"], True),
        "a module that was never written": ("app/main.py", [], False),
    }
)
def test_a_directory_is_left_only_if_the_job_wrote_in_it(module, paths, is_left, tmp_path):
    (work := tmp_path / "work").mkdir()
    for path in paths:
        (work / path).parent.mkdir(parents=True, exist_ok=True)
        (work / path).touch()
    assert left_directory(str(tmp_path), module) == (str(work) if is_left else "")


@pytest.mark.parametrize(("code", "is_left"), [("print()", False), (None, True)])
def test_a_file_named_like_the_module_is_the_jobs_own_unless_jobd_wrote_it(code, is_left, tmp_path):
    (tmp_path / "work").mkdir()
    (tmp_path / "work/main.py").touch()
    launch = Launch(argv=(), python=Python(module="main.py", code=code))
    attempt = SimpleNamespace(key=key("a"), launch=launch, directory=str(tmp_path))
    assert bool(Process(attempt, None, Child(0, 1, 2), None)._left_directory()) is is_left

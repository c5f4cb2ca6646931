"""The journal tells what is held, wherever its writer stopped."""

from __future__ import annotations

import errno
from pathlib import Path
from threading import Thread

import pytest

from actors.backends.spool import journal as module
from actors.backends.spool.journal import Entry, Journal, Spawned, find_entry
from actors.core.supervisor.supervisor_protocol import ExitRecord

ENTRY = Entry("a", 7, "boot")
SPAWNED = Entry("a", 7, "boot", Spawned(5, 6, None))
EXITED = Entry("a", 7, "boot", SPAWNED.spawned, ExitRecord(reason="exit", output=b"\xff\n"))


def held(directory: Path) -> dict[str, Entry]:
    return Journal(directory).held


def files(directory: Path) -> list[Path]:
    return sorted(directory.iterdir())


def no_room(fd: int, data: bytes) -> None:
    raise OSError(errno.ENOSPC, "full")


@pytest.mark.slow
def test_torn_anywhere_it_tells_the_last_whole_state(tmp_path: Path) -> None:
    journal = Journal(tmp_path)
    states: list[dict[str, Entry]] = [{}]
    ends = [0]
    for entry in (ENTRY, SPAWNED, EXITED, Entry("b"), None):
        if entry is None:
            journal.forget("a")
        else:
            journal.change(entry)
        journal.write()
        states.append(dict(journal.held))
        (file,) = files(tmp_path)
        ends.append(file.stat().st_size)
    data = file.read_bytes()
    for size in range(len(data)):
        file.write_bytes(data[:size])
        assert held(tmp_path) == states[sum(end <= size for end in ends) - 1]


def test_what_comes_behind_a_torn_line_counts(tmp_path: Path) -> None:
    Journal(tmp_path).write()
    journal = Journal(tmp_path)
    journal.change(ENTRY)
    journal.write()
    with files(tmp_path)[0].open("ab") as file:
        file.write(b'\n["a",{"ver')
    journal.change(EXITED)
    journal.write()
    assert held(tmp_path) == {"a": EXITED}


def test_a_full_file_is_followed_by_one_of_what_is_held(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "FILE_BYTES", 2_000)
    journal = Journal(tmp_path)
    journal.change(EXITED)
    for number in range(200):
        journal.change(Entry(f"j{number}", 7, "boot"))
        journal.write()
        journal.forget(f"j{number}")
        (file,) = files(tmp_path)
        assert file.stat().st_size < 2_500
    journal.write()
    assert int(file.suffix[1:]) >= 3
    assert held(tmp_path) == {"a": EXITED}


def test_a_reader_finds_an_attempt_while_files_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "FILE_BYTES", 300)
    journal = Journal(tmp_path)
    journal.change(EXITED)
    journal.write()

    def write() -> None:
        for number in range(2_000):
            journal.change(Entry(f"j{number % 3}", number))
            journal.write()

    writer = Thread(target=write)
    writer.start()
    while writer.is_alive():
        assert find_entry(tmp_path, "a") == (0, EXITED)
        assert find_entry(tmp_path, "b") is None
    writer.join()
    last = find_entry(tmp_path, "j0")
    assert last == (0, Entry("j0", 1998))


def test_a_successor_dies_while_it_begins_its_file(tmp_path: Path) -> None:
    first = Journal(tmp_path)
    for entry in (EXITED, Entry("b")):
        first.change(entry)
    first.write()
    (old,) = files(tmp_path)
    before = old.read_bytes()
    second = Journal(tmp_path)
    second.forget("b")
    second.write()
    (new,) = files(tmp_path)
    assert new != old
    data = new.read_bytes()
    old.write_bytes(before)  # not removed yet
    for size in range(len(data)):
        new.write_bytes(data[:size])
        assert held(tmp_path)["a"] == EXITED
    new.write_bytes(data)
    assert held(tmp_path) == {"a": EXITED}


def test_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What has no room waits; without room for a new file the old one goes on."""
    monkeypatch.setattr(module, "FILE_BYTES", 500)
    journal = Journal(tmp_path)
    with monkeypatch.context() as full:
        full.setattr(module, "write_whole", no_room)
        journal.change(ENTRY)
        with pytest.raises(OSError, match="full"):
            journal.write()
        assert files(tmp_path) == []
    journal.write()
    journal.change(EXITED)
    journal.write()
    (file,) = files(tmp_path)
    with monkeypatch.context() as full:
        full.setattr(module, "write_whole", no_room)
        for number in range(100):
            journal.change(Entry(f"j{number}"))
            with pytest.raises(OSError, match="full"):
                journal.write()
            journal.forget(f"j{number}")
        journal.forget("a")
        assert files(tmp_path) == [file]
    assert held(tmp_path) == {"a": EXITED}
    journal.write()
    assert held(tmp_path) == {}
    assert b"j9" not in b"".join(path.read_bytes() for path in files(tmp_path))


def test_other_files_are_left_alone(tmp_path: Path) -> None:
    (tmp_path / ".journal.1.bak").write_text("mine")
    journal = Journal(tmp_path)
    journal.change(ENTRY)
    journal.write()
    assert held(tmp_path) == {"a": ENTRY}
    assert (tmp_path / ".journal.1.bak").exists()

"""The archive of job logs: found again after restarts and crashes, retained, deleted."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from actors.backends.logs import job_logs
from actors.backends.logs.job_log_archive import Archive
from actors.backends.logs.job_logs import JobLogs
from actors.backends.spool.spool import chunk_name, chunks_behind
from actors.core.supervisor.log_record import STDOUT
from actors.errors import InvalidInput, NotFound, ReadOnly, StorageFailed
from actors.runners.job_supervisor.log_writer import LogWriter
from tests.support.archived_logs import archived, key, prune, spooled, text_of


def test_a_reader_goes_on_while_the_middle_of_a_log_goes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Chunks that it has just found are dropped before it reads them: a gap, no error."""
    directory = tmp_path / "spool" / "j.00000.0001"
    directory.mkdir(parents=True)
    writer = LogWriter(str(directory), log_bytes=8_000)

    def write() -> None:
        for _ in range(200):
            writer.feed(STDOUT, b"x" * 79 + b"\n", 0)

    def found_and_dropped(place: Path, seq: int) -> list[Path]:
        found = chunks_behind(place, seq)
        write()
        return found

    monkeypatch.setattr(job_logs, "chunks_behind", found_and_dropped)
    write()
    logs = JobLogs(tmp_path)
    page = logs.read(key("j"))
    assert page.lines()[0].seq == 0
    assert b"are missing here" in page.lines()[-1].data
    monkeypatch.undo()
    behind = logs.read(key("j"), from_seq=page.next_seq)
    assert behind.gaps == [(page.next_seq, behind.lines()[0].seq)]
    logs.close()
    writer.close(0)


def test_a_log_stays_readable_if_the_disk_fills_while_it_is_archived(tmp_path: Path) -> None:
    logs, directory = JobLogs(tmp_path), spooled(tmp_path, "j", b"No space left on device\n")
    (moved := tmp_path / "joblogs/large" / directory.name).mkdir()
    (moved / "header").symlink_to("/dev/full")
    with pytest.raises(ReadOnly):
        logs.archive(key("j"), 0)
    assert text_of(logs, "j") == b"No space left on device\n"
    assert len(logs.read(key("j"), from_seq=-1).lines()) == 1
    (moved / "header").unlink()
    logs.archive(key("j"), 0)
    assert text_of(logs, "j") == b"No space left on device\n"
    logs.close()


@pytest.mark.slow
@pytest.mark.parametrize("before", [0, 10, 60, 150, 400])
def test_a_successor_goes_on_with_a_log_within_the_same_bound(tmp_path: Path, before: int) -> None:
    directory = tmp_path / "spool" / "j.00000.0001"
    directory.mkdir(parents=True)
    lines = [b"%079d\n" % i for i in range(500)]
    for some in (lines[:before], lines[before:]):
        writer = LogWriter(str(directory), log_bytes=8_000)
        writer.chunks.resume()
        for line in some:
            writer.feed(STDOUT, line, 0)
        writer.close(0)
    logs = JobLogs(tmp_path)
    records = [record for record in logs.read(key("j")).lines() if record.stream == STDOUT]
    kept = b"".join(record.data for record in records)
    logs.close()
    assert 5_000 < len(kept) <= 8_000
    assert kept.startswith(b"".join(lines[:20]))
    assert kept.endswith(b"".join(lines[-20:]))
    assert writer.chunks.dropped_bytes == 500 * 80 - len(kept)


LARGE = b"line of a large log\n" * 40_000


@pytest.mark.slow
@pytest.mark.parametrize("index", ["kept", "missing", "garbage"])
def test_a_restart_finds_everything(tmp_path: Path, index: str) -> None:
    logs = JobLogs(tmp_path)
    texts = {f"j{i}": b"%d\n" % i * i for i in range(30)} | {"large": LARGE}
    for job, text in texts.items():
        archived(tmp_path, logs, job, text)
    logs.delete("j7")
    logs.close()
    files = [path for path in (tmp_path / "joblogs").rglob("*") if path.is_file()]
    assert len(files) < 12  # small logs share files
    path = tmp_path / "joblogs" / "index.sqlite"
    if index == "missing":
        path.unlink()
    elif index == "garbage":
        path.write_bytes(b"not a database" * 1000)
    logs = JobLogs(tmp_path)
    for job, text in texts.items():
        if job == "j7":
            with pytest.raises(NotFound):
                logs.read(key(job))
        else:
            assert text_of(logs, job) == text
    logs.close()


@pytest.mark.slow
def test_archiving_again_after_a_crash(tmp_path: Path) -> None:
    """Killed behind the bytes and before the index, or between two files: nothing is lost."""
    small, large = spooled(tmp_path, "small", b"s\n"), spooled(tmp_path, "large", LARGE)
    logs = JobLogs(tmp_path)
    logs.archive(key("small"), 0)
    logs.close()
    (tmp_path / "joblogs" / "index.sqlite").unlink()
    target = tmp_path / "joblogs" / "large" / "large.00000.0001"
    target.mkdir()
    chunks = sorted(large.glob("*.chunk"))
    for chunk in chunks[:-1]:
        chunk.rename(target / chunk.name)
    logs = JobLogs(tmp_path)
    for job in ("small", "large"):
        logs.archive(key(job), 0)
        logs.archive(key(job), 0)
    shutil.rmtree(small)
    shutil.rmtree(large)
    assert text_of(logs, "small") == b"s\n"
    assert text_of(logs, "large") == LARGE
    logs.close()
    segments = (tmp_path / "joblogs" / "packed").glob("*.seg")
    assert sum(path.read_bytes().count(b"attempt/small") for path in segments) == 1


def test_a_torn_segment_hides_nothing_behind_it(tmp_path: Path) -> None:
    logs = JobLogs(tmp_path)
    archived(tmp_path, logs, "a", b"a\n")
    logs.close()
    (segment,) = (tmp_path / "joblogs" / "packed").glob("*.seg")
    with segment.open("ab") as file:
        file.write(b"\x10\x00\x00\x00torn")
    for suffix in ("", "-wal", "-shm"):
        Path(f"{tmp_path}/joblogs/index.sqlite{suffix}").unlink(missing_ok=True)
    logs = JobLogs(tmp_path)
    archived(tmp_path, logs, "b", b"b\n")
    logs.close()
    (tmp_path / "joblogs" / "index.sqlite").unlink()
    logs = JobLogs(tmp_path)
    assert (text_of(logs, "a"), text_of(logs, "b")) == (b"a\n", b"b\n")
    logs.close()


def test_deleted_bytes_are_gone(tmp_path: Path) -> None:
    logs = JobLogs(tmp_path)
    archived(tmp_path, logs, "a", b"keep-a\n")
    archived(tmp_path, logs, "b", b"secret-b\n")
    archived(tmp_path, logs, "c", b"keep-c\n")
    archived(tmp_path, logs, "big", b"secret-big\n" + LARGE)
    logs.delete("b")
    logs.delete("big")
    logs.delete("never-was")
    held = b"".join(
        path.read_bytes() for path in (tmp_path / "joblogs").rglob("*") if path.is_file()
    )
    assert b"secret" not in held
    assert (text_of(logs, "a"), text_of(logs, "c")) == (b"keep-a\n", b"keep-c\n")
    logs.close()


@pytest.mark.slow
def test_retention_by_age_and_by_size(tmp_path: Path) -> None:
    logs = JobLogs(tmp_path)
    archived(tmp_path, logs, "old", LARGE, ended_ms=1_000)
    archived(tmp_path, logs, "mid", LARGE, ended_ms=50_000)
    archived(tmp_path, logs, "new", LARGE, ended_ms=90_000)
    assert prune(logs, 100_000, keep_s=1_000, keep_bytes=10**12) == 0
    assert prune(logs, 100_000, keep_s=60, keep_bytes=10**12) == 1
    with pytest.raises(NotFound):
        logs.read(key("old"))
    assert prune(logs, 100_000, keep_s=60, keep_bytes=len(LARGE) * 3 // 2) == 1
    with pytest.raises(NotFound):
        logs.read(key("mid"))
    assert text_of(logs, "new") == LARGE
    archived(tmp_path, logs, "packed", b"p\n", ended_ms=90_000)
    assert prune(logs, 10**9, keep_s=60, keep_bytes=10**12) == 2
    archived(tmp_path, logs, "after", b"q\n", ended_ms=10**9)
    assert text_of(logs, "after") == b"q\n"
    logs.close()


def test_what_is_not_there(tmp_path: Path) -> None:
    logs = JobLogs(tmp_path)
    with pytest.raises(NotFound):
        logs.read(key("none"))
    with pytest.raises(NotFound):
        logs.archive(key("none"), 0)
    with pytest.raises(InvalidInput):
        logs.read("attempt/../0/1")
    logs.close()


def test_segments_are_begun_anew(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("actors.backends.logs.job_log_archive._SEGMENT_BYTES", 2_000)
    archive = Archive(tmp_path / "joblogs")
    archive.close()
    logs = JobLogs(tmp_path)
    for i in range(20):
        archived(tmp_path, logs, f"j{i}", b"x" * 400 + b"\n", ended_ms=i)
    assert len(list((tmp_path / "joblogs" / "packed").glob("*.seg"))) > 3
    gone = prune(logs, 0, keep_s=1, keep_bytes=5_000)
    assert 5 <= gone < 20
    assert text_of(logs, "j19") == b"x" * 400 + b"\n"
    logs.close()


@pytest.mark.parametrize("lines", [1, 3_000, 10_000, pytest.param(150_000, marks=pytest.mark.slow)])
@pytest.mark.parametrize("place", [".", "containers"])
def test_a_log_is_whole_where_its_end_is_known(tmp_path: Path, lines: int, place: str) -> None:
    directory = spooled(tmp_path / place, "j", b"line\n" * lines)
    logs = JobLogs(tmp_path)
    logs.archive(key("j"), 0, lines)
    shutil.rmtree(directory)
    assert text_of(logs, "j") == b"line\n" * lines
    logs.close()


def test_a_short_first_chunk_is_not_taken_for_the_log(tmp_path: Path) -> None:
    directory = tmp_path / "spool" / "j.00000.0001"
    directory.mkdir(parents=True)
    writer = LogWriter(str(directory))
    for line in (b"one\n", b"two\n"):
        writer.feed(STDOUT, line, 0)
        writer.chunks.close()
    logs = JobLogs(tmp_path)
    logs.archive(key("j"), 0, 2)
    shutil.rmtree(directory)
    assert text_of(logs, "j") == b"one\ntwo\n"
    logs.close()


def test_it_goes_on_after_a_new_segment_was_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("actors.backends.logs.job_log_archive._SEGMENT_BYTES", 1)
    logs = JobLogs(tmp_path)
    archived(tmp_path, logs, "first", b"1\n")
    spooled(tmp_path, "second", b"2\n")
    in_the_way = tmp_path / "joblogs" / "packed" / "00000001.seg"
    in_the_way.mkdir()
    with pytest.raises(StorageFailed):
        logs.archive(key("second"), 0)
    in_the_way.rmdir()
    logs.archive(key("second"), 0)
    shutil.rmtree(tmp_path / "spool")
    assert (text_of(logs, "first"), text_of(logs, "second")) == (b"1\n", b"2\n")
    logs.close()


def test_a_trickle_of_logs_expires_although_it_fills_no_segment(tmp_path: Path) -> None:
    logs, gone = JobLogs(tmp_path), 0
    for day in range(30):
        archived(tmp_path, logs, f"j{day}", b"text\n", ended_ms=day * 86_400_000)
        gone += prune(logs, day * 86_400_000, keep_s=7 * 86_400, keep_bytes=10**12)
    assert gone == 22
    assert text_of(logs, "j22") == b"text\n"
    logs.close()


@pytest.mark.slow
@pytest.mark.parametrize(("epochs", "keeps_all"), [(10, True), (100, False)])
@pytest.mark.parametrize(
    "drawing",
    [b"\r%049d", b"%049d\r", b"\n\r%045d\x1b[A", b"\n\n\r%041d\x1b[A\x1b[A"],
    ids=["bar", "print", "nested", "nested twice"],
)
def test_a_full_log_drops_redraws_before_lines(tmp_path, epochs, keeps_all, drawing):
    logs = JobLogs(tmp_path)
    directory = logs.spool_directory(key("j"))
    directory.mkdir(parents=True)
    writer = LogWriter(str(directory), log_bytes=16_000)
    for epoch in range(epochs):
        for step in range(100):
            writer.feed(STDOUT, drawing % step, 0)
            writer.flush(0)
        writer.feed(STDOUT, b"\n\n\nepoch %d\n" % epoch, 0)
    writer.close(0)
    page = logs.read(key("j"))
    logs.close()
    text = b"".join(record.data for record in page.lines() if record.stream == STDOUT)
    assert len(text) <= 16_000
    ends = (drawing % 99 + b"\n\n\nepoch %d\n" % epoch for epoch in range(epochs))
    assert all(end in text for end in ends) == keeps_all
    assert len(page.lines()) + sum(end - start for start, end in page.gaps) == page.next_seq


def test_a_full_log_keeps_its_lines_when_a_bar_is_redrawn_without_pause(tmp_path):
    logs = JobLogs(tmp_path)
    directory = logs.spool_directory(key("j"))
    directory.mkdir(parents=True)
    writer = LogWriter(str(directory), log_bytes=900_000)
    for epoch in range(10):
        writer.feed(STDOUT, b"\r%099d" % epoch * 1500 + b"\nepoch\n", 0)
    writer.close(0)
    page = logs.read(key("j"))
    logs.close()
    assert [record.data for record in page.lines()].count(b"epoch\n") == 10
    assert page.gaps


@pytest.mark.parametrize("has_room_again", [True, False])
def test_an_end_that_a_full_disk_has_lost_is_marked(tmp_path: Path, has_room_again: bool) -> None:
    directory = tmp_path / "spool" / "j.00000.0001"
    directory.mkdir(parents=True)
    writer, logs = LogWriter(str(directory)), JobLogs(tmp_path)
    writer.feed(STDOUT, b"kept\n", 0)
    writer.chunks.close()
    (blocked := directory / chunk_name(1)).mkdir()
    writer.feed(STDOUT, b"lost\n", 0)
    if has_room_again:
        blocked.rmdir()
    writer.close(0)
    if not has_room_again:
        blocked.rmdir()
    logs.archive(key("j"), 0, writer.chunks.next_seq)
    page = logs.read(key("j"), stream=STDOUT)
    assert ([each.data for each in page.lines()], page.gaps) == ([b"kept\n"], [(1, 2)])
    assert page.next_seq == 2
    logs.close()

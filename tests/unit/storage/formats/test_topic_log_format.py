"""The files of a topic log: a change here is a change of format, and needs a new version."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from actors import limits
from actors.backends.topic_log import TopicFiles
from actors.core.topic.batch import Record, decode, encode, placed, with_id
from actors.core.topic.port import LogState, Write

GOLDEN = Path(__file__).with_name("topic_log.txt")
RELEASED = GOLDEN.with_name("topic_log_0.9.0.txt")  # its catalog lacks `removed_ms`
RECORDS = [Record(5, 1000, b"key", b"value", (("name", b"x"),)), Record(6, 1001, None, None)]
STATE = LogState(promised=3, epochs=((2, 5),), start=5, end=7, is_whole=True)


def files_of_a_log(directory: Path) -> dict[str, bytes]:
    batch = placed(with_id(encode(RECORDS), "key", b"body"), 5, 2)
    with closing(TopicFiles.open(directory)) as log:
        log.write([Write("t-000", STATE, 5, batch)], 2000)
    paths = [path for path in sorted(directory.rglob("*")) if path.is_file()]
    files = {str(path.relative_to(directory)): path.read_bytes() for path in paths}
    head = files["journal.head"]
    assert head[:4096] == head[4096:]
    return {**files, "journal.head": head[:56]}


def golden(file: Path = GOLDEN) -> dict[str, bytes]:
    lines = [line.split() for line in file.read_text().splitlines()]
    return {name: bytes.fromhex(data) for name, data in lines}


def test_what_is_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "TOPIC_JOURNAL_SPARE_BYTES", 1)
    monkeypatch.setattr("os.urandom", lambda size: b"S" * size)
    assert files_of_a_log(tmp_path / "topics") == golden()


@pytest.mark.parametrize("file", [GOLDEN, RELEASED], ids=["current", "released"])
def test_what_was_written_is_read(tmp_path: Path, file: Path) -> None:
    (tmp_path / "t-000").mkdir()
    for name, data in golden(file).items():
        (tmp_path / name).write_bytes(data)
    with closing(TopicFiles.open(tmp_path)) as log:
        assert log.state("t-000") == STATE
        assert decode(log.read("t-000", 5, 7, 1).batches) == RECORDS
        assert log.backlog("t-000", 5, 7) == (2, 2000)

"""The on-disk state yields the rows that were written, or says that it is damaged."""

import pytest

from actors.backends.replica.state_memory import MemoryStateStore
from actors.core.disk.image import Mark, checked_row, decode_mark, encode_mark, row_check
from actors.core.disk.ports import Row
from actors.errors import Corrupt, DataDirectory
from tests.support.tables import table

CHECK = row_check(b"a", 0, b"1")
MARK = Mark(1, 2, b"sessions", 3, 4, b"position")


def written(*batches):
    store = MemoryStateStore()
    for rows in batches:
        store.write(rows, applied_index=1, revision=9, sessions=b"", position=b"")
    return store


def test_replaced_and_deleted_rows_leave_no_trace():
    old = [Row("a", 1, b"old"), Row("b", 1, b"gone")]
    store = written(old, [Row("a", 2, b"new"), Row("b", 2, None)])
    assert list(store.load().rows) == [Row("a", 2, b"new")]
    assert store.digest() == written([Row("a", 2, b"new")]).digest()


@table(
    {
        "a row is missing": ({},),
        "a row is extra": (
            {b"a": (1, b"1", row_check(b"a", 1, b"1")), b"b": (0, b"", row_check(b"b", 0, b""))},
        ),
        "a row is of an earlier write": ({b"a": (0, b"1", CHECK)},),
    }
)
def test_sound_rows_that_are_not_the_written_ones_are_refused(rows):
    store = written([Row("a", 1, b"1")])
    store._rows = rows
    with pytest.raises(Corrupt, match="don't match"):
        list(store.load().rows)


@table(
    {
        "another value": (b"a", 0, b"2"),
        "a key of another type": ("a", 0, b"1"),
        "a revision of another type": (b"a", 0.0, b"1"),
        "a value of another type": (b"a", 0, None),
        "a negative revision": (b"a", -1, b"1"),
    }
)
def test_a_flipped_bit_in_a_row_is_reported_as_damage(key, revision, value):
    assert checked_row(b"a", 0, b"1", CHECK) == Row("a", 0, b"1")
    with pytest.raises(Corrupt, match="fails its checksum"):
        checked_row(key, revision, value, CHECK)


@table(
    {
        "it is missing": (None,),
        "a byte has changed": (encode_mark(MARK)[:-1] + b"?",),
    }
)
def test_a_damaged_record_of_the_last_write_is_refused(data):
    assert decode_mark(encode_mark(MARK)) == MARK
    with pytest.raises(Corrupt, match="last write"):
        decode_mark(data)


def test_a_later_format_is_not_taken_for_damage(monkeypatch):
    with monkeypatch.context() as later:
        later.setattr("actors.core.disk.image.FORMAT", 2)
        data = encode_mark(MARK)
    with pytest.raises(DataDirectory, match="format 2"):
        decode_mark(data)

"""One slow step of a transfer, such as a sync, doesn't stop the other steps."""

import threading
from contextlib import closing

import pytest

from actors.backends.chunk_store import DiskChunks, store
from actors.core.files.listing import digest_of
from jobd.files.transfer import in_any_order, in_thread

WAIT_S = 20
SIZE = 100_000


def test_later_requests_overtake_a_slow_request():
    last_has_run = threading.Event()

    def request(number):
        if number == 0:
            assert last_has_run.wait(WAIT_S)
        if number == 19:
            last_has_run.set()
        return number

    assert sorted(in_any_order(request, range(20))) == list(range(20))


def test_a_failure_stops_further_requests():
    numbers = iter(range(100))
    with pytest.raises(ZeroDivisionError):
        list(in_any_order(lambda number: number / 0, numbers))
    assert next(numbers) < 10


def test_chunks_are_written_during_a_sync_until_the_next_group_is_full(tmp_path, monkeypatch):
    is_syncing, may_finish = threading.Event(), threading.Event()

    def slow_sync(_):
        is_syncing.set()
        may_finish.wait()

    def write(number):
        data = bytes([number]) * SIZE
        chunks.collect("ab", [(digest_of(data), data)])

    monkeypatch.setattr(store, "_UNSYNCED_BYTES", 2 * SIZE)
    with closing(DiskChunks(tmp_path / "files")) as chunks:
        write(1)
        monkeypatch.setattr(store, "sync_path", slow_sync)
        try:
            syncing = in_thread(write, 2)
            assert is_syncing.wait(WAIT_S)
            in_thread(write, 3).result(WAIT_S)
            with pytest.raises(TimeoutError):
                (waiting := in_thread(write, 4)).result(0.1)
        finally:
            may_finish.set()
        syncing.result(WAIT_S)
        waiting.result(WAIT_S)

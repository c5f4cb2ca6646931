"""The chunk store delays some syncs, but never loses a set that it has reported as complete."""

import os
import shutil
from contextlib import closing

import pytest

from actors.backends.chunk_store import DiskChunks, index, store
from actors.core.files.listing import FileEntry, build_listing, digest_of
from actors.errors import NotFound

NAME = "ab"
DATA = bytes(100_000)
DIGEST = digest_of(DATA)
SUMMARY, LISTING = build_listing([FileEntry("a", "file", len(DATA), (DIGEST,))])
LOG = f"{index.INDEX}-wal"


@pytest.fixture
def chunks(tmp_path):
    with closing(DiskChunks(tmp_path / "files")) as opened:
        opened.pin(NAME, 1)
        yield opened


def after_a_crash(tmp_path):
    return closing(DiskChunks(shutil.copytree(tmp_path / "files", tmp_path / "copy")))


def finish(chunks):
    chunks.collect(NAME, list(LISTING.items()))
    chunks.pin(SUMMARY.digest, 1)
    assert chunks.mark(SUMMARY.digest)


def test_a_mark_does_not_depend_on_earlier_writes_that_were_not_synced(chunks, tmp_path):
    """After a failed sync, Linux never writes those pages again, and the next sync succeeds."""
    start = (tmp_path / "files" / LOG).stat().st_size
    chunks.collect(NAME, [(DIGEST, DATA)])
    end = (tmp_path / "files" / LOG).stat().st_size
    finish(chunks)
    with after_a_crash(tmp_path) as restarted:
        with (tmp_path / "copy" / LOG).open("r+b") as log:
            log.seek(start)
            log.write(bytes(end - start))
        assert SUMMARY.digest in restarted.marked()


@pytest.mark.parametrize("data", [b"small", DATA], ids=len)
def test_a_listed_chunk_of_a_push_survives_a_crash(chunks, tmp_path, monkeypatch, data):
    monkeypatch.setattr(store, "_UNSYNCED_BYTES", len(DATA))
    chunks.collect(NAME, [(digest_of(data), data)])
    with after_a_crash(tmp_path) as restarted:
        restarted.sweep(0, ())
        assert restarted.read(digest_of(data)) == data


def test_a_sweep_spares_a_chunk_that_is_offered_meanwhile(chunks, monkeypatch):
    loose = {digest_of(data): data for data in (b"a", b"b")}
    chunks.collect("cd", list(loose.items()))
    delete = chunks._delete

    def delete_and_offer(*arguments):
        delete(*arguments)
        assert chunks.offer(NAME, list(loose)) == [min(loose)]

    monkeypatch.setattr(store, "_SWEPT_AT_ONCE", 1)
    monkeypatch.setattr(chunks, "_delete", delete_and_offer)
    chunks.sweep(0, ())
    assert chunks.read(max(loose))


def test_offers_do_not_pile_up_in_memory(chunks, tmp_path):
    chunks.collect("cd", [(digest_of(b"a"), b"a")])
    for _ in range(1_000):
        chunks.offer(NAME, [digest_of(b"a")])
    with after_a_crash(tmp_path) as restarted:
        assert restarted.collected(NAME) == {NAME: (1, 1)}


def test_a_repair_by_another_upload_is_durable_before_the_set_is_complete(chunks, tmp_path):
    chunks.collect(NAME, [(DIGEST, DATA)])
    finish(chunks)
    next(tmp_path.glob("files/chunks/*/*")).unlink()
    with pytest.raises(NotFound):
        chunks.read(DIGEST)
    chunks.collect(NAME, [(DIGEST, DATA)])
    assert not chunks.missing(SUMMARY.digest, 1).digests
    with after_a_crash(tmp_path) as restarted:
        assert not restarted.missing(SUMMARY.digest, 1).digests


def test_an_upload_that_breaks_during_a_sweep_is_deleted_by_the_next(chunks, monkeypatch):
    def sync_and_upload():
        monkeypatch.undo()
        chunks._sync()
        chunks.collect(NAME, [(DIGEST, DATA)])
        chunks.unpin(NAME)

    monkeypatch.setattr(chunks, "_sync", sync_and_upload)
    for _ in range(2):
        chunks.sweep(0, ())
    assert chunks.usage().used_bytes == 0


def packed_set(*contents):
    """Return the digest and all chunks of a set whose files have these contents."""
    chunks = {digest_of(data): data for data in contents}
    entries = [FileEntry(digest, "file", len(data), (digest,)) for digest, data in chunks.items()]
    summary, listing = build_listing(entries)
    return summary.digest, chunks | listing


@pytest.mark.parametrize("data", [b"small", DATA], ids=len)
def test_a_set_that_was_put_survives_a_crash_and_a_sweep(chunks, tmp_path, data):
    digest, parts = packed_set(b"other", data)
    left_out = {digest_of(b"secret"): b"secret"}
    assert chunks.put(digest, parts | left_out, 1).digest == digest
    assert chunks.usage().used_bytes == sum(map(len, parts.values()))
    with after_a_crash(tmp_path) as restarted:
        restarted.sweep(2, ())
        assert list(restarted.marked()) == [digest]
        assert {chunk: restarted.read(chunk) for chunk in parts} == parts


def test_a_small_set_takes_one_commit_which_a_power_cut_keeps_or_loses_as_a_whole(chunks, tmp_path):
    digest, parts = packed_set(b"small")
    start = (tmp_path / "files" / LOG).stat().st_size
    chunks.put(digest, parts, 1)
    end = (tmp_path / "files" / LOG).stat().st_size
    for size_bytes in (start, (start + end) // 2, end - 1):
        with after_a_crash(tmp_path) as restarted:
            os.truncate(tmp_path / "copy" / LOG, size_bytes)
            assert (restarted.marked(), restarted.collected(digest)) == ({}, {})
            assert restarted.usage().used_bytes == 0
        shutil.rmtree(tmp_path / "copy")


def test_a_put_marks_no_set_that_lacks_a_chunk_or_has_a_damaged_listing(chunks):
    digest, parts = packed_set(b"small")
    listing = {chunk: data for chunk, data in parts.items() if data != b"small"}
    assert chunks.put(digest, listing, 1) is None
    with chunks._locked() as db, db:
        db.execute("UPDATE small SET data = x'00' WHERE digest = ?", (bytes.fromhex(digest),))
    assert chunks.put(digest, parts, 1) is None
    assert not chunks.marked()
    assert chunks.put(digest, parts, 1).digest == digest

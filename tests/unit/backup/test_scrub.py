"""The file sets of a backup are checked where they are."""

import tempfile
from contextlib import closing

import pytest

from actors.backends.chunk_store import DiskChunks
from actors.backends.chunk_store.reader import chunk_path
from actors.backends.chunk_store.scrub import damaged_sets
from actors.core.files.listing import FileEntry, build_listing, digest_of

SHARED, OTHER = b"s" * 100_000, b"o" * 100_000


def store_set(chunks, name, data):
    listing = build_listing([FileEntry(name, "file", len(data), (digest_of(data),))])
    digest = listing.summary.digest
    chunks.pin(digest, 0)
    chunks.collect(digest_of(b"upload"), [*listing.chunks.items(), (digest_of(data), data)])
    assert chunks.mark(digest)
    return digest


def contents(top):
    return {path: path.read_bytes() for path in top.rglob("*") if path.is_file()}


@pytest.mark.parametrize("is_lost", [False, True])
def test_damaged_sets_are_found_without_writing_anywhere(tmp_path, monkeypatch, is_lost):
    with closing(DiskChunks(tmp_path / "files")) as chunks:
        expected = {store_set(chunks, name, SHARED) for name in "ab"}
        store_set(chunks, "c", OTHER)
        file = chunk_path(tmp_path / "files", digest_of(SHARED))
        file.write_bytes(b"rotten")
        if is_lost:
            file.unlink()
        chunks.checkpoint(backup := tmp_path / "backup #1?")
    before = contents(backup)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    assert set(damaged_sets(backup, lambda _: None)) == expected
    assert contents(backup) == before

"""A listing that a client has made itself costs a node little, and older sets still open."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

import pytest

from actors import limits
from actors.backends.chunk_store import DiskChunks, store
from actors.core.files.listing import FileEntry, build_listing, digest_of, read_listing
from actors.errors import Corrupt, InvalidInput, NotFound, TooLarge
from actors.folders.packing import Packed
from tests.integration.security.fuzz_files import fuzz, page_of, root_of
from tests.unit.files.nodes import cluster
from tests.unit.limits.reaching import refused


@pytest.fixture
def chunks(tmp_path):
    with closing(DiskChunks(tmp_path / "files")) as chunks:
        yield chunks


@pytest.fixture
def parsed(monkeypatch):
    """The pages that the chunk store has parsed."""
    pages, read_page = [], store.read_page
    monkeypatch.setattr(store, "read_page", lambda data: pages.append(data) or read_page(data))
    return pages


def empty_files(*paths):
    return page_of([(path, "file", 0, b"", False, "") for path in paths])


def put(chunks, root, *pages):
    digest = digest_of(root)
    chunks.pin(digest, 0)
    chunks.collect(digest_of(b"elsewhere"), [(digest_of(data), data) for data in (root, *pages)])
    return digest


@pytest.mark.parametrize(("times", "excess"), [(20, 0), (1, -1), (1, 1)])
def test_a_repeated_page_or_a_wrong_size_is_refused_before_parsing(chunks, parsed, times, excess):
    page = empty_files("a")
    digest = put(chunks, root_of(1, 0, [(page, len(page) + excess)] * times), page)
    with pytest.raises(InvalidInput, match=r"twice|wrong size"):
        chunks.missing(digest, 1)
    assert parsed == []


def test_a_page_that_another_set_has_brought_may_not_have_a_wrong_size_either(chunks):
    page = page_of([("a", "file", 1, bytes(32), False, "")])
    assert chunks.missing(put(chunks, root_of(1, 1, [(page, len(page))]), page), 1).digests
    with pytest.raises(InvalidInput, match="wrong size"):
        chunks.missing(put(chunks, root_of(1, 1, [(page, 0)])), 1)


@pytest.mark.limits(FILE_SET_ENTRIES=5)
def test_parsing_stops_at_the_limit_of_entries(chunks, parsed):
    pages = [empty_files(f"{number:03}a", f"{number:03}b") for number in range(100)]
    digest = put(chunks, root_of(1, 0, [(page, len(page)) for page in pages]), *pages)
    refused("FILE_SET_ENTRIES", lambda: chunks.missing(digest, 1)).advises("Leave some out")
    assert len(parsed) < 10
    fewer = root_of(4, 0, [(page, len(page)) for page in pages[:2]])
    assert chunks.mark(put(chunks, fewer, *pages[:2])).files == 4


def test_a_row_may_not_name_more_chunks_than_its_size_needs(chunks):
    page = page_of([("a", "file", 1, bytes(range(64)), False, "")])
    with pytest.raises(InvalidInput, match="chunks"):
        chunks.missing(put(chunks, root_of(1, 1, [(page, len(page))]), page), 1)


def one_file(chunks):
    """Store a set whose pages have no edges yet, as those of an archive or of artifacts."""
    pages = [page_of([("a", "file", 1, bytes.fromhex(digest_of(b"x")), False, "")])]
    pages.append(empty_files("b"))
    return put(chunks, root_of(2, 1, [(page, len(page)) for page in pages]), *pages, b"x")


@pytest.mark.parametrize("parser", ["read_page", "read_listing"])
def test_other_uploads_go_on_while_a_listing_is_parsed(chunks, monkeypatch, parser):
    digest, parse, others = one_file(chunks), getattr(store, parser), []
    with ThreadPoolExecutor(1) as other:

        def interrupted(*arguments):
            others.append(other.submit(chunks.pin, digest_of(b"other"), 0).result(10))
            return parse(*arguments)

        monkeypatch.setattr(store, parser, interrupted)
        assert chunks.mark(digest).files == 2
        assert chunks.missing(digest, 1).digests == []
    assert others


def test_a_set_that_loses_a_chunk_while_it_is_checked_is_not_marked(chunks, monkeypatch):
    digest, sync = one_file(chunks), chunks._sync

    def damaged_meanwhile():
        sync()
        with chunks._locked() as db, db:
            db.execute("UPDATE small SET data = ? WHERE data = ?", (b"y", b"x"))
        with suppress(Corrupt, NotFound):
            chunks.read(digest_of(b"x"))

    monkeypatch.setattr(chunks, "_sync", damaged_meanwhile)
    assert chunks.mark(digest) is None
    assert not chunks.marked()


@pytest.mark.limits(FILE_PINS=1)
def test_released_sets_are_not_counted_as_unfinished_transfers(chunks):
    page = empty_files("a")
    digest = put(chunks, root_of(1, 0, [(page, len(page))]), page)
    assert chunks.mark(digest)
    chunks.unmark(digest)
    chunks.close()  # as in a restart
    chunks.pin(digest_of(b"new"), 0)
    chunks.unpin(digest_of(b"new"))
    chunks.pin(digest, 0)  # an upload of the released set is a transfer again
    with refused("FILE_PINS", lambda: chunks.pin(digest_of(b"new"), 0)).remedy("try again"):
        chunks.unpin(digest)


def test_implied_folders_count_once_each(monkeypatch):
    entries = [FileEntry("a", "directory"), *map(FileEntry, ["a.b/c", "a/b/c", "a/b/d", "a/e"])]
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 7)
    build_listing(entries)
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 6)
    with pytest.raises(TooLarge, match="FILE_SET_ENTRIES"):
        build_listing(entries)


@pytest.mark.slow
@pytest.mark.parametrize("path", ["n" * 300, "a/b/c/d/e/f"], ids=["long name", "folders"])
@pytest.mark.limits(FILE_SET_ENTRIES=5)
def test_a_set_that_an_older_node_has_stored_opens_but_is_no_valid_upload(path):
    page = empty_files(path)
    root = root_of(1, 0, [(page, len(page))])
    packed, digest = Packed([], [], {}), digest_of(root)
    packed.listing = {digest: root, digest_of(page): page}
    packed.summary = type(packed.summary)(digest, 1, 0)
    assert read_listing(digest, packed.read) == [FileEntry(path)]

    async def check():
        async with cluster(voters=2) as (first, second):
            with pytest.raises(InvalidInput, match=r"FILE_NAME_BYTES|FILE_SET_ENTRIES"):
                await first.upload(packed)
            await first.files.take(lambda _: packed)
            await second.files.fetch(digest)
            assert await second.files.entries(digest) == [FileEntry(path)]

    asyncio.run(check())


@pytest.mark.slow
def test_a_slice_of_the_fuzzer_finds_nothing():
    outcomes = fuzz(seed=0, executions=250)
    assert len(outcomes) == 4
    assert min(outcomes.values()) >= 5

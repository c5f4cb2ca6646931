"""Finding some entries of a large set reads only a few pages of its listing."""

import asyncio
import random

import pytest

from actors import limits
from actors.core.files import listing
from actors.core.files.listing import FileEntry, build_listing, select
from actors.core.store.txn import Txn
from actors.files.listing_pages import ListingPages
from actors.folders.packing import Packed
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_files import ArtifactRecord
from tests.unit.files.nodes import cluster


def test_pages_give_the_same_entries_as_the_whole_listing(monkeypatch):
    monkeypatch.setattr(listing, "_PAGE_BYTES", 150)
    monkeypatch.setattr(listing, "_ROW_CHUNKS", 2)  # so that files continue on the next page
    rng = random.Random(0)
    folders = ["a", "a/b", "a-b", "a.b", "a0", "é"]
    entries = [FileEntry(folder, "directory") for folder in folders[:4]]
    for number in range(60):
        chunks = ("0" * 64,) * rng.choice([0, 1, 9])
        size_bytes = len(chunks) * limits.FILE_CHUNK_BYTES
        entries.append(FileEntry(f"{rng.choice(folders)}/{number}", "file", size_bytes, chunks))
    entries.sort(key=lambda entry: entry.path)
    paths, (summary, stored) = [entry.path for entry in entries], build_listing(entries)

    async def read(wanted):
        for digest in wanted:
            yield stored[digest]

    async def check():
        pages = await ListingPages.open(summary.digest, read)
        for _ in range(300):
            path = rng.choice([rng.choice(paths), "", "0", "ü", *folders])
            after, limit = rng.choice(["", rng.choice(paths)]), rng.choice([1, 2, 7, 100])
            expected = [entry for entry in select(entries, path) if entry.path > after]
            assert await pages.select(path, after, limit) == expected[:limit]

    asyncio.run(check())


@pytest.mark.slow
def test_a_page_of_files_costs_few_reads_however_large_the_set_is():
    packed = Packed([FileEntry(f"{number:05}") for number in range(20_000)], [], {})

    async def check():
        async with cluster(voters=1) as (node,):
            digest = (await node.files.take(lambda _: packed)).summary.digest
            record = ArtifactRecord(set=digest, files=20_000, size_bytes=0)
            node.commit(Txn((), ((keys.artifacts("j", 0), encode(record)),)))
            reads, read = [], node.files.store.read
            node.files.store.read = lambda chunk: reads.append(chunk) or read(chunk)
            for query, first in (("path", "12345"), "12345"), (("limit", "10"), "00000"):
                reads.clear()
                page = await node.ask("list_job_files", query=(query,), id="j")
                assert page.value.items[0].path == first
                assert len(reads) < 12 < len(packed.listing) / 4

    asyncio.run(check())

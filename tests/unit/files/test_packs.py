"""The format of pushed datasets."""

import errno
import random

import pytest

from actors import limits
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.packs import (
    MARKER,
    Member,
    check_dataset_size,
    cut,
    index_of,
    paths_of,
    totals,
)
from actors.errors import InvalidInput, TooLarge
from actors.folders.dataset_writing import write_dataset
from tests.support.tables import table
from tests.unit.files.local_files import fail_links

FOLDER = Member("a", kind="directory")
LINK = Member("a", kind="link", target=".")


def packs_of(members):
    return [tuple(member for member, _ in pack) for pack in cut((each, 0) for each in members)]


def set_of(*indexes):
    entries = [MARKER]
    for number, data in enumerate(indexes):
        index, contents = paths_of(number)
        entries += FileEntry(index, "file", len(data), (digest_of(data),)), FileEntry(contents)
    return entries, {digest_of(data): data for data in indexes}.__getitem__


def test_a_new_file_changes_only_its_own_pack():
    members = [Member(f"{number:06}.jpg", 20_000) for number in range(5_000)]
    before, after = packs_of(members[:70] + members[71:]), packs_of(members)
    assert len(before) > 50
    assert len(set(after) - set(before)) <= 2


@pytest.mark.slow
@pytest.mark.parametrize("mib", [2, 4, 16])
def test_the_largest_dataset_fits_into_a_file_set(mib):
    """Large files between small ones make the most packs."""
    rng, count = random.Random(1), limits.FILE_SET_BYTES // (mib << 20)
    sizes = (size for _ in range(count) for size in (mib << 20, 0))
    packs = sum(1 for _ in cut((Member(str(rng.random()), size), 0) for size in sizes))
    assert 2 * packs < limits.FILE_SET_ENTRIES


@pytest.mark.parametrize(
    "indexes",
    [
        [[Member("../a")]],
        [[Member("/a")]],
        [[Member("a/b")]],
        [[Member("a")], [Member("a")]],
        [[LINK], [Member("a/b")]],
        [[FOLDER, Member("b"), Member("a/c")]],
        [[FOLDER, Member("a/b", kind="link", target="../..")]],
        [[Member("a", 1)]],
        [[Member("a", 1), Member("b", -1)]],
        [["text"]],
    ],
)
def test_a_malformed_index_is_neither_accepted_nor_unpacked(indexes, tmp_path):
    entries, read = set_of(*map(index_of, indexes))
    with pytest.raises(InvalidInput):
        totals(entries, read)
    with pytest.raises(InvalidInput):
        write_dataset(entries, tmp_path, read)


def test_a_folder_continues_in_the_next_pack():
    assert totals(*set_of(index_of([FOLDER]), index_of([Member("a/b"), Member("a.txt")]))) == (2, 0)


def test_a_link_that_cannot_be_created_is_reported_with_a_remedy(tmp_path, monkeypatch):
    fail_links(monkeypatch, errno.EPERM)
    entries, read = set_of(index_of([LINK]))
    with pytest.raises(InvalidInput) as raised:
        write_dataset(entries, tmp_path, read)
    assert "Developer Mode" in str(raised.value.remedy)


def test_small_files_share_a_pack_and_a_large_file_has_its_own():
    small, large = [Member(name) for name in "abde"], Member("c", 2 * 1024 * 1024)
    assert packs_of([*small[:2], large, *small[2:]]) == [(*small[:2],), (large,), (*small[2:],)]
    assert packs_of([large]) == [(large,)]


def test_an_index_of_long_links_fits_into_one_chunk():
    links = [Member("a", kind="link", target="\U0001f600" * 256)] * 2000
    assert max(len(index_of(pack)) for pack in packs_of(links)) <= limits.FILE_CHUNK_BYTES


@table(
    {
        "an empty set": ([],),
        "the artifacts of a job": ([FileEntry("model")],),
        "an index without its contents": ([MARKER, FileEntry(paths_of(0)[0])],),
    }
)
def test_only_whole_packs_make_a_dataset(entries):
    with pytest.raises(InvalidInput, match="doesn't consist of the packs"):
        totals(entries, bytes)


@table(
    {
        "a folder with contents": ([Member("a", 1, kind="directory")], "isn't a file"),
        "a file below a file": ([Member("a", 1), Member("a/b")], "isn't in a folder"),
    }
)
def test_only_a_file_has_contents_and_only_a_folder_has_members(members, refusal):
    (*entries, contents), read = set_of(index_of(members))
    with pytest.raises(InvalidInput, match=refusal):
        totals([*entries, FileEntry(contents.path, size_bytes=1)], read)


@pytest.mark.limits(DATASET_ENTRIES=1, FILE_SET_BYTES=5)
def test_a_dataset_may_just_reach_its_limits():
    check_dataset_size(1, 5)
    with pytest.raises(TooLarge, match="FILE_SET_BYTES"):
        check_dataset_size(1, 6)
    with pytest.raises(TooLarge, match="DATASET_ENTRIES"):
        totals(*set_of(index_of([Member("a")]), index_of([Member("b")])))

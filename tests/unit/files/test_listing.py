"""The format of file sets: what it keeps, what it rejects, and how little a change touches."""

import random
from contextlib import nullcontext

import msgspec
import pytest

from actors import limits
from actors.core.files.bundle import bundle, bundles, unbundle
from actors.core.files.listing import (
    FileEntry,
    append_rows,
    build_listing,
    digest_of,
    read_listing,
    read_page,
    read_root,
    select,
)
from actors.errors import InvalidInput, TooLarge
from tests.support.tables import table
from tests.unit.limits.lowering import lowered


def file(path, data=b"x"):
    return FileEntry(path, "file", len(data), (digest_of(data),))


def link(path, target):
    return FileEntry(path, "link", target=target)


def round_trip(entries):
    summary, chunks = build_listing(entries)
    assert max(map(len, chunks.values())) <= limits.FILE_CHUNK_BYTES
    return read_listing(summary.digest, chunks.__getitem__)


def test_a_listing_keeps_its_entries_in_the_order_of_their_paths():
    entries = [FileEntry("a", "directory"), link("a/l", "../é"), FileEntry("empty"), file("é")]
    assert round_trip(reversed(entries)) == entries
    assert round_trip([]) == []


def test_the_digest_of_a_set_never_changes():
    entries = [FileEntry("a", "directory"), file("a/b"), link("c", "a/b")]
    assert (
        build_listing(entries).summary.digest
        == "d7a79e6061c95c2d9387901b2367a395fbaa080f796cb4db70dd9769b5935052"
    )


@pytest.mark.slow
@pytest.mark.parametrize("change", ["edit", "add", "remove"])
def test_one_change_among_many_files_touches_little_of_the_listing(change):
    before = {n: file(f"src/{n % 50}/module_{n}.py") for n in range(10_000)}
    after = dict(before)
    if change == "remove":
        del after[77]
    elif change == "add":
        after[-1] = file("src/27/added.py")
    else:
        after[77] = file(before[77].path, b"new")
    old, new = build_listing(before.values()).chunks, build_listing(after.values()).chunks
    assert 2 <= len(new.keys() - old.keys()) <= 3 < len(old) / 5


@pytest.mark.parametrize(
    "entries",
    [
        [file("/etc/passwd")],
        [file("../a")],
        [file("a/../../b")],
        [file("a//b")],
        [file("")],
        [file("a\0b")],
        [file("caf\udce9")],
        [file("a" * 2000)],
        [file("a"), file("a")],
        [file("a"), file("a.b"), file("a/b")],
        [link("a", "b"), file("a/c")],
        [link("a", "/etc")],
        [link("a", "..")],
        [link("d/a", "../../b")],
        [link("a", "")],
        [link("here", "."), link("up", "here/..")],
        [FileEntry("a", "file", 5)],
        [FileEntry("a", "directory", 1, (digest_of(b"x"),))],
    ],
)
def test_a_set_that_breaks_a_rule_is_rejected(entries):
    with pytest.raises(InvalidInput):
        build_listing(entries)


def test_a_listing_made_elsewhere_is_checked_when_it_is_read():
    page = b"jobd-page-1\n" + msgspec.msgpack.encode([("a", "link", 0, b"", False, "../b")])
    pages = [(bytes.fromhex(digest_of(page)), len(page))]
    root = b"jobd-set-1\n" + msgspec.msgpack.encode((1, 0, pages))
    with pytest.raises(InvalidInput, match="outside"):
        read_listing(digest_of(root), {digest_of(root): root, digest_of(page): page}.get)


def test_a_set_with_too_many_entries_is_rejected(monkeypatch):
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 2)
    with pytest.raises(TooLarge, match="FILE_SET_ENTRIES"):
        build_listing([file("a"), file("b"), file("c")])


@pytest.mark.parametrize(
    ("path", "target", "paths"),
    [
        ("", None, ["m", "m/a", "model"]),
        ("m/", None, ["m", "m/a"]),
        ("m", "", ["a"]),
        ("m", "base/", ["base", "base/a"]),
        ("", "in", ["in/m", "in/m/a", "in/model"]),
        ("m/a", "", ["a"]),
        ("m/a", "b", ["b"]),
        ("nothing", None, []),
    ],
)
def test_selecting_and_moving_a_part_of_a_set(path, target, paths):
    entries = [FileEntry("m", "directory"), file("m/a"), file("model")]
    assert [entry.path for entry in select(entries, path, target)] == paths


def test_bundles_fit_into_a_request_and_keep_their_chunks():
    datas = [bytes([n]) * size for n, size in enumerate([1 << 20, 1 << 20, 5, 700_000, 1])]
    chunks = [(digest_of(data), data) for data in datas]
    made = list(bundles(chunks))
    assert max(map(len, made)) <= limits.BODY_BYTES
    assert [chunk for each in made for chunk in unbundle(each)] == chunks


def test_damaged_input_is_rejected_and_never_crashes_a_parser():
    rng = random.Random(1)
    summary, chunks = build_listing([FileEntry("a", "directory"), file("a/b"), link("c", "a")])
    root, page = chunks.values()

    def damaged(data):
        at = rng.randrange(len(data))
        return (
            data[:at] + bytes([data[at] ^ rng.randrange(1, 256)]) + data[at + rng.randint(1, 2) :]
        )

    rejected = 0
    for _ in range(1000):
        with pytest.raises(InvalidInput):
            unbundle(damaged(bundle(chunks.items())))
        try:
            read_root(summary.digest, damaged(root))
            read_page(damaged(page))
        except InvalidInput:
            rejected += 1
    assert rejected > 500


@table(
    {
        "the longest name": ([file("d/" + "n" * 255)], ""),
        "a longer name": ([file("d/" + "n" * 256)], "FILE_NAME_BYTES"),
        "the longest path": ([file("d/" * 511 + "nn")], ""),
        "a longer path": ([file("d/" * 512 + "n")], "FILE_PATH_BYTES"),
        "a longer target": ([link("a", "d/" * 512 + "n")], "FILE_PATH_BYTES"),
        "a dot": ([file("a/./b")], "segment"),
        "a name that begins with a file's": ([file("a"), file("a.b")], ""),
        "a link that goes up through another": ([link("d/up", "here/..")], "outside"),
    }
)
def test_the_edges_of_the_rules_for_paths(entries, refusal):
    with pytest.raises(InvalidInput, match=refusal) if refusal else nullcontext():
        assert round_trip(entries) == entries


def rows(*entries):
    fields = ((e.path, e.kind, e.size_bytes, bytes.fromhex("".join(e.chunks))) for e in entries)
    return b"jobd-page-1\n" + msgspec.msgpack.encode([(*each, False, "") for each in fields])


def read_crafted(page, files=1, size_bytes=1, *, declared=0, served=b""):
    pages = [(bytes.fromhex(digest_of(page)), declared or len(page))]
    root = b"jobd-set-1\n" + msgspec.msgpack.encode((files, size_bytes, pages))
    return read_listing(
        digest_of(root), {digest_of(root): root, digest_of(page): served or page}.get
    )


MIB, ZERO = limits.FILE_CHUNK_BYTES, "0" * 64
ONE_FILE = rows(file("a"))


@table(
    {
        "other totals": (ONE_FILE, {"files": 2}, "totals"),
        "another size of the page": (ONE_FILE, {"declared": 9}, "wrong size"),
        "other contents of the page": (ONE_FILE, {"served": rows(file("b"))}, "digest"),
        "a later format": (ONE_FILE.replace(b"page-1", b"page-2"), {}, "known format"),
        "a part of a digest": (rows(FileEntry("a", "file", 1, (ZERO + "00",))), {}, "malformed"),
        "an empty last chunk": (rows(FileEntry("a", "file", MIB, (ZERO, ZERO))), {}, "malformed"),
        "a root that claims too much": (ONE_FILE, {"size_bytes": 2**60}, "FILE_SET_BYTES"),
        "a root that claims too long a page": (ONE_FILE, {"declared": 2**60}, "FILE_LISTING_BYTES"),
    }
)
def test_a_listing_that_contradicts_itself_is_refused(page, root, refusal):
    with pytest.raises((InvalidInput, TooLarge), match=refusal):
        read_crafted(page, **root)


def test_a_set_may_just_reach_the_limits_on_its_sizes():
    for name, most in (("FILE_SET_BYTES", 1), ("FILE_LISTING_BYTES", len(ONE_FILE))):
        with lowered(**{name: most}):
            assert round_trip([file("a")]) == [file("a")]
        with lowered(**{name: most - 1}), pytest.raises(TooLarge, match=name):
            build_listing([file("a")])


def row(chunks, size_mib, path="a"):
    return FileEntry(path, "file", size_mib * MIB, (ZERO,) * chunks)


@table(
    {
        "the rest of a long file": (row(4096, 4097), row(1, 1), 1),
        "another file": (row(4096, 4097), row(1, 1, "b"), 2),
        "a rest of another size": (row(4096, 4097), row(2, 2), 2),
        "the first row isn't full": (row(1, 2), row(1, 1), 2),
        "the first row is empty": (row(0, 1), row(1, 1), 2),
        "the second row is empty": (row(4096, 4096), row(0, 0), 2),
    }
)
def test_only_the_rest_of_a_full_row_joins_it(first, second, count):
    append_rows(entries := [first], [second])
    assert len(entries) == count


def test_the_digest_of_a_set_with_many_pages_never_changes():
    entries = [row(9000, 9000), *(FileEntry(f"b/{n}") for n in range(1500))]
    summary, chunks = build_listing(entries)
    assert summary.digest == "eed89911a37b30f193d7dad0e857ef5307cff787aab8a26e8faf1b1f5cebbc0b"
    assert read_listing(summary.digest, chunks.get)[0] == entries[0]


@table(
    {
        "a part of a header": (bundle([(digest_of(b"x"), b"x")])[:35], "middle of a header"),
        "a header without its chunk": (bundle([(digest_of(b"x"), b"x")])[:36], "impossible length"),
        "an empty chunk": (bundle([(digest_of(b""), b"")]), "impossible length"),
    }
)
def test_a_broken_bundle_is_refused(data, refusal):
    with pytest.raises(InvalidInput, match=refusal):
        unbundle(data)

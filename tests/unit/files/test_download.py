"""A download writes only what was asked for, resumes, and never keeps damaged data."""

from __future__ import annotations

import errno
import os
import random

import pytest

from actors import limits
from actors.core.files.bundle import bundle
from actors.core.files.listing import digest_of
from actors.errors import Conflict, Corrupt, InvalidInput, ReadOnly
from actors.folders.packing import pack
from actors.folders.walking import walk
from jobd.files.downloads.download import Download, fetch_chunks, write_replanning
from tests.support.tables import table
from tests.unit.files.local_files import fail_links

MIB = limits.FILE_CHUNK_BYTES
FILES = {"model/weights": random.Random(1).randbytes(12 * MIB + 5), "model/a": b"a", "log": b"l"}


class Holder:
    """Answers as a node may: with only the first few of the requested chunks."""

    def __init__(self, folder):
        for name, data in FILES.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(data)
        (folder / "model" / "latest").symlink_to("weights")
        self.packed = pack(walk(folder))

    def chunks(self, digests):
        return bundle((digest, self.packed.read(digest)) for digest in digests[:1])

    def download(self, to, *paths, progress=None, **options):
        digest = self.packed.summary.digest
        return Download(self.chunks, digest, to, paths, **options).write(progress)


@pytest.fixture
def holder(tmp_path):
    return Holder(tmp_path / "node")


@pytest.fixture
def to(tmp_path):
    return tmp_path / "to"


def contents(folder):
    files = (path for path in folder.rglob("*") if path.is_file() and not path.is_symlink())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def interrupt(_phase, done, _total):
    if done > 5 * MIB:
        raise KeyboardInterrupt


def test_only_the_requested_paths_are_written(holder, to):
    done = holder.download(to, "*/a", "nothing")
    assert contents(to) == {"model/a": b"a"}
    assert (done.files, done.unmatched) == (1, ("nothing",))


@pytest.mark.slow
def test_a_second_download_transfers_nothing(holder, to):
    assert holder.download(to).received_bytes == 12 * MIB + 7
    assert holder.download(to).received_bytes == 0
    assert contents(to) == FILES


@pytest.mark.slow
def test_an_interrupted_download_resumes_within_a_file(holder, to):
    with pytest.raises(KeyboardInterrupt):
        holder.download(to, progress=interrupt)
    assert not (to / "model/weights").exists()
    assert holder.download(to).received_bytes == 7 * MIB + 5
    assert contents(to) == FILES


@pytest.mark.slow
def test_a_damaged_partial_file_is_kept_only_up_to_the_damage(holder, to):
    with pytest.raises(KeyboardInterrupt):
        holder.download(to, progress=interrupt)
    (partial,) = to.glob("model/.jobd-*.part")
    with partial.open("r+b") as file:
        file.seek(2 * MIB + 1)
        file.write(b"damage")
    assert holder.download(to).received_bytes == 10 * MIB + 5
    assert contents(to) == FILES


@pytest.mark.slow
def test_a_link_in_place_of_a_partial_file_is_not_written_through(holder, to, tmp_path):
    with pytest.raises(KeyboardInterrupt):
        holder.download(to, progress=interrupt)
    (partial,) = to.glob("model/.jobd-*.part")
    partial.rename(tmp_path / "other")
    partial.symlink_to(tmp_path / "other")
    holder.download(to)
    assert (tmp_path / "other").stat().st_size == 5 * MIB
    assert contents(to) == FILES


@pytest.mark.slow
def test_a_file_with_the_name_of_a_partial_file_is_kept(holder, to, tmp_path):
    with pytest.raises(KeyboardInterrupt):
        holder.download(to, progress=interrupt)
    (partial,) = to.glob("model/.jobd-*.part")
    partial.unlink()
    (tmp_path / "node/model" / partial.name).write_bytes(b"a result")
    holder.packed = pack(walk(tmp_path / "node"))
    holder.download(to)
    assert contents(to) == FILES | {f"model/{partial.name}": b"a result"}


@pytest.mark.slow
@pytest.mark.parametrize("overwrite", [False, True])
def test_a_file_that_is_written_during_the_download_is_not_replaced(holder, to, overwrite):
    def edit(_phase, done, _total):
        if done > MIB:
            (to / "model/weights").write_bytes(b"mine")

    with pytest.raises(Conflict, match="changed during the download"):
        holder.download(to, progress=edit, overwrite=overwrite)
    assert (to / "model/weights").read_bytes() == b"mine"


@pytest.mark.slow
def test_a_file_that_is_deleted_during_the_download_does_not_come_back_empty(holder, to):
    holder.download(to, "model/a")
    holder.download(to, progress=lambda *_: (to / "model/a").unlink(missing_ok=True))
    assert not (to / "model/a").exists()


@pytest.mark.parametrize("obstacle", ["model", "model/weights/mine"])
def test_nothing_is_written_if_a_file_and_a_folder_have_the_same_path(holder, to, obstacle):
    (to / obstacle).parent.mkdir(parents=True)
    (to / obstacle).write_bytes(b"mine")
    with pytest.raises(Conflict, match="can't take its place"):
        holder.download(to, overwrite=True)
    assert contents(to) == {obstacle: b"mine"}


def test_other_chunks_than_those_requested_are_refused(holder, to):
    root = holder.packed.summary.digest
    with pytest.raises(Corrupt):
        Download(lambda _: holder.chunks([root]), root, to)


def test_a_chunk_that_is_damaged_on_the_way_replaces_no_file(holder, to):
    to.mkdir()
    (to / "log").write_bytes(b"mine")

    def damaging(digests):
        sound = holder.chunks(digests)
        return sound if digests[0] in holder.packed.listing else sound[:-1] + b"?"

    with pytest.raises(InvalidInput, match="doesn't match its digest"):
        Download(damaging, holder.packed.summary.digest, to, ["log"], overwrite=True).write()
    assert contents(to) == {"log": b"mine"}


@pytest.mark.slow
@pytest.mark.parametrize("number", [errno.EINVAL, errno.EPERM], ids=["Windows", "FAT"])
def test_links_that_cannot_be_created_are_left_out_and_named(holder, to, monkeypatch, number):
    fail_links(monkeypatch, number)
    download = Download(holder.chunks, holder.packed.summary.digest, to)
    warnings = []
    assert write_replanning(download, None, 1, warnings.append).files == len(FILES)
    assert contents(to) == FILES
    (warning,) = warnings
    assert "model/latest" in warning.text and warning.code == "link_not_created"
    monkeypatch.undo()
    assert holder.download(to).received_bytes == 0
    assert (to / "model/latest").is_symlink()


def test_a_link_is_not_left_out_for_a_full_disk(holder, to, monkeypatch):
    fail_links(monkeypatch, errno.ENOSPC)
    with pytest.raises(ReadOnly):
        holder.download(to)


@pytest.mark.slow
def test_windows_is_told_which_links_lead_to_folders(tmp_path, to, monkeypatch):
    (tmp_path / "node").mkdir()
    (tmp_path / "node/best").symlink_to("model")
    (tmp_path / "node/alias").symlink_to("best")
    holder, told, symlink = Holder(tmp_path / "node"), {}, os.symlink

    def record(target, link, is_folder):
        told[target] = is_folder
        symlink(target, link)

    monkeypatch.setattr(os, "symlink", record)
    holder.download(to)
    assert told == {"best": True, "model": True, "weights": False}


@table(
    {
        "they just fit": ([limits.BODY_BYTES // 2 - 36] * 2, [2]),
        "a byte more": ([limits.BODY_BYTES // 2 - 36, limits.BODY_BYTES // 2 - 35], [1, 1]),
        "many small chunks": ([1] * 4097, [4096, 1]),
    }
)
def test_each_request_fits_into_one_response(sizes, counts):
    digest, asked = digest_of(b"x"), []

    def read_chunks(digests):
        asked.append(len(digests))
        return bundle([(digest, b"x")]) * len(digests)

    assert len(list(fetch_chunks(read_chunks, [(digest, size) for size in sizes]))) == len(sizes)
    assert sorted(asked, reverse=True) == counts

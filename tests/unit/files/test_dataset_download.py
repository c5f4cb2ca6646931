"""The download of a dataset resumes, and trusts nothing that an earlier download has left."""

import os
import random
import shutil
import tempfile
from pathlib import Path

import pytest

from actors import limits
from actors.core.files.bundle import bundle, unbundle
from actors.errors import ActorUnavailable, Conflict, JobdError
from actors.folders.packing import pack
from actors.folders.walking import walk
from jobd.files.dataset_push import push
from jobd.files.downloads.dataset_download import download_dataset
from tests.support.tables import table

pytestmark = pytest.mark.sampled

MIB = limits.FILE_CHUNK_BYTES
SIZES = {**{f"a/{n:02}": 100_000 for n in range(30)}, "large": 6 * MIB + 5, "z/last": 7}


class Dataset:
    """A pushed folder, or the artifacts of a job."""

    def __init__(self, place, contents, is_pushed):
        self.folder, self.to = place / "source", place / "downloads/copy[1]"
        self.is_pushed, self.chunks = is_pushed, {}
        for name, content in contents.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_bytes(content)
        (self.folder / "a/link").symlink_to("00")
        (self.folder / "empty").mkdir()
        self.store()

    def store(self):
        if self.is_pushed:
            self.digest, self.read = push(self._receive, self.folder, "").set, self.chunks.get
        else:
            packed = pack(walk(self.folder))
            self.digest, self.read = packed.summary.digest, packed.read

    def _receive(self, step, _, body):
        if step == "push_chunks":
            return self.chunks.update(unbundle(body))
        node = {"node": "a", "node_name": "a", "replaces": ""}
        return node | {"missing": body.get("digests"), "state": "stored"}

    def read_chunks(self, digests):
        return bundle((each, self.read(each)) for each in digests)

    def download(self, progress=None):
        """Check the result, and return the number of bytes that have travelled."""
        sizes = []

        def read_chunks(digests):
            sizes.append(len(data := self.read_chunks(digests)))
            return data

        download_dataset(read_chunks, self.digest, self.to, progress)
        self.check()
        return sum(sizes)

    def check(self):
        assert pack(walk(self.to)).entries == pack(walk(self.folder)).entries
        assert list(self.to.parent.iterdir()) == [self.to]

    def interrupt(self, size_bytes):
        """Return the partial folder of a download that has lost its connection."""

        def progress(phase, done, _):
            if phase == "receiving" and done >= size_bytes:
                raise ActorUnavailable("gone", maybe_executed=False)

        with pytest.raises(ActorUnavailable) as raised:
            self.download(progress)
        (partial,) = self.to.parent.iterdir()
        assert partial != self.to and partial.name in raised.value.remedy
        return partial


@pytest.fixture(scope="module")
def contents():
    rng = random.Random(1)
    return {name: rng.randbytes(size) for name, size in SIZES.items()}


@pytest.fixture(params=[True, False], ids=["pushed", "artifacts"])
def dataset(request, tmp_path, contents, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return Dataset(tmp_path, contents, request.param)


@pytest.mark.slow
def test_a_download_resumes_even_within_a_file(dataset):
    dataset.interrupt(5 * MIB)
    dataset.interrupt(2 * MIB)
    assert dataset.download() < 3.1 * MIB


def _replace_with_link(folder):
    (folder / "a").rename(outside := folder.parent.with_name("outside"))
    (folder / "a").symlink_to(outside)


@pytest.mark.slow
@pytest.mark.parametrize(
    "damage",
    [
        lambda folder: (folder / "a/07").write_bytes(bytes(100_000)),  # as after a power cut
        lambda folder: os.truncate(folder / "a/07", 5),
        lambda folder: os.truncate(folder / "a/29", 100_001),
        lambda folder: (folder / "a/07").unlink(),
        lambda folder: (folder / "a/.jobd-0123456789abcdef.part").touch(),  # as after a kill
        lambda folder: (folder / "zz/other").mkdir(parents=True),
        _replace_with_link,
    ],
)
def test_damage_to_the_partial_folder_does_not_reach_the_result(dataset, damage):
    damage(dataset.interrupt(5 * MIB))
    dataset.download()


@pytest.mark.slow
def test_a_file_that_a_viewer_has_added_costs_no_data(dataset):
    (dataset.interrupt(8 * MIB) / ".DS_Store").touch()
    assert dataset.download() < 1.1 * MIB


@pytest.mark.slow
def test_of_two_downloads_into_one_folder_the_later_one_succeeds(dataset):
    def overtake(_, done, __):
        if done > 5 * MIB and not dataset.to.exists():
            dataset.download()

    with pytest.raises(JobdError):
        dataset.download(overtake)
    dataset.check()


@pytest.fixture(params=[True, False], ids=["pushed", "artifacts"])
def small(request, memory_folder, monkeypatch):
    place = Path(tempfile.mkdtemp(dir=memory_folder))
    monkeypatch.setenv("XDG_CACHE_HOME", str(place / "cache"))
    return Dataset(place, {"a/00": b"x" * 9000}, request.param)


def complete_part(dataset, owner="0" * 8, digest=None):
    """Leave the folder of a download that was killed just before it could rename that."""
    dataset.download()
    name = f"{dataset.to.name}.{(digest or dataset.digest)[-12:]}.{owner}.part"
    return dataset.to.rename(dataset.to.with_name(name))


def twice(dataset):
    part = complete_part(dataset)
    shutil.copytree(part, str(part).replace("0.part", "1.part"), symlinks=True)


@table(
    {
        "a partial download": (complete_part, True),
        "two of them": (twice, True),
        "the dataset has been replaced since": (
            lambda it: complete_part(it, digest="0" * 12),
            False,
        ),
        "somebody has added a pipe": (lambda it: os.mkfifo(complete_part(it) / "pipe"), False),
        "or a link out of it": (lambda it: (complete_part(it) / "up").symlink_to("/"), False),
    }
)
def test_which_earlier_download_is_continued_and_that_none_stays(leave, is_continued, small):
    leave(small)
    assert (small.download() < 9000) is is_continued


def test_a_download_touches_no_folder_but_its_own(small):
    elsewhere = complete_part(small).rename(small.to.with_name("mine.part"))
    link = small.to.with_name(f"{small.to.name}.{small.digest[-12:]}.{'0' * 8}.part")
    link.symlink_to(elsewhere)
    download_dataset(small.read_chunks, small.digest, small.to)
    assert link.is_symlink() and (elsewhere / "a/00").exists()
    with pytest.raises(Conflict, match="already exists"):
        small.download()


@pytest.mark.parametrize("small", [True], indirect=True)
def test_a_download_that_fails_at_once_leaves_no_empty_folder(small):
    def only_listings(digests):
        if small.to.parent.exists():
            raise ActorUnavailable("gone", maybe_executed=False)
        return small.read_chunks(digests)

    with pytest.raises(ActorUnavailable):
        download_dataset(only_listings, small.digest, small.to)
    assert not any(small.to.parent.iterdir())


def test_an_interrupted_download_names_its_folder_and_is_completed(small):
    small.interrupt(9000)
    small.download()


def test_a_place_that_cannot_be_written_is_reported(small):
    small.to.parent.write_text("a file")
    with pytest.raises(JobdError, match="copy"):
        small.download()

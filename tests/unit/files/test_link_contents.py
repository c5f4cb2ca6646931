"""Links among artifacts lead to the same contents from a node, a container, a Pod and Ray."""

import asyncio
import io
import os
import random
import shutil
import tarfile
from pathlib import Path

import msgspec
import pytest

from actors import limits
from actors.core.files.links import Links
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE, ENTRIES
from actors.core.supervisor.launch import Work
from actors.folders.archives import TAR_END, pack_tar, skipped_in_archive
from actors.folders.tar_reader import TarReader
from actors.runners.job_supervisor.link_contents import LinkContents
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.pools.kubernetes.transfers import Transfers
from actors.runners.ray_gateway.worker import archives as ray_archives
from tests.environments.kubernetes.holder import launch_of
from tests.unit.files.collected import pack_folder, write
from tests.unit.kubernetes.pod_exec import FINISHED, LocalExec

WORK = "/jobd/work"
FOLDERS = ("out", "out/in", "a", "a/b", "c")


class Job:
    """A job's folder, whose absolute links have the paths of a container."""

    def __init__(self, directory, files):
        self.directory, self.top = directory, directory / f"root{WORK}"
        for folder in FOLDERS:
            (self.top / folder).mkdir(parents=True)
        write(self.top, {"../private": "secret"} | files)
        self.chunks = {}

    def on_node(self):
        return pack_folder(self.top, ["out"], self.chunks.__setitem__)

    def on_ray(self):
        ray_archives._pack(archive := io.BytesIO(), {self.top: ["out"]})
        return self.unpacked(archive.getvalue())

    def in_container(self, top=WORK):
        """An engine may send much more than the wanted paths."""
        archive = self.tar_of("out")
        links = LinkContents(archive, 0, top, Patterns(["out"]))
        while links.roots:
            reader = TarReader(io.BytesIO(self.tar_of(".").getvalue()))
            links.append((member, reader) for member in reader)
        return self.unpacked(archive.getvalue() + TAR_END)

    def in_pod(self):
        if not shutil.which("busybox"):
            pytest.skip("no BusyBox")
        (self.directory / ENTRIES).write_bytes(msgspec.msgpack.encode([]))
        fields = {"chunks": "", "has_volume": True, "first_folder": "", "artifacts": ("out",)}
        launch = launch_of("", work=Work(directory=str(self.directory), **fields))
        transfers = Transfers(Sidecars(LocalExec(self.directory)), FINISHED)
        asyncio.run(transfers.fetch_artifacts(launch))
        return self.unpacked((self.directory / ARCHIVE).read_bytes())

    def tar_of(self, name):
        with tarfile.open(fileobj=(archive := io.BytesIO()), mode="w") as tar:
            tar.add(self.top / name, name)
        return archive

    def unpacked(self, archive):
        packed = pack_tar(io.BytesIO(archive), store=self.chunks.__setitem__, strict=False)
        packed.skipped = skipped_in_archive(packed)
        return packed

    def readable(self, packed, paths):
        """Return the text that a program finds at each of these paths, if there is one."""
        files = {e.path: self.chunks[e.chunks[0]].decode() for e in packed.entries if e.chunks}
        resolve = Links(packed.entries).resolve
        return {path: files[end] for path in paths if (end := resolve(path)) in files}


def named(packed):
    return sorted(each.path for each in packed.skipped)


def random_job(directory, rng):
    files = {f"{folder}/f": folder for folder in FOLDERS}
    links = [f"{rng.choice(('out', *FOLDERS))}/l{i}" for i in range(rng.randint(2, 7))]
    for link in links:
        target = rng.choice([*files, *FOLDERS, *links, ".", "missing", "../private"])
        relative = os.path.relpath(f"{WORK}/{target}", f"{WORK}/{link}/..")
        tail = rng.choice(["", "", "", "", "/f", "/b"])
        if target in FOLDERS and rng.random() < 0.2:
            tail = "/../c"
        files[link] = Path(rng.choice([relative, relative, f"{WORK}/{target}"]) + tail)
    job = Job(directory, files)
    if rng.random() < 0.5:
        (job.top / "c/hard").hardlink_to(job.top / "a/f")
    return job


@pytest.mark.parametrize(
    ("place", "stories"), [("in_container", 150), ("on_ray", 10), ("in_pod", 15)]
)
def test_a_program_reads_the_same_files_as_from_a_node(tmp_path, place, stories):
    copied = 0
    for seed in range(stories):
        job = random_job(tmp_path / str(seed), random.Random(seed))
        twin, packed = job.on_node(), getattr(job, place)()
        paths = [each.path for each in twin.entries]
        expected = job.readable(twin, paths)
        assert job.readable(packed, paths) == expected, seed
        assert bool(named(packed)) <= bool(named(twin)), seed
        assert b"secret" not in job.chunks.values()
        copied += any(not text.startswith("out") for text in expected.values())
    assert copied >= stories // 5


@pytest.mark.parametrize("place", ["in_container", "on_ray", "in_pod"])
def test_the_same_links_are_named(tmp_path, place):
    files = {"hop": Path("../private"), "a/away": Path("/private"), "a/loop": Path("../a")}
    links = {"out/a": Path("../hop"), "out/b": Path("nothing"), "out/c": Path("c")}
    job = Job(tmp_path, files | links | {"out/d": Path("../a"), "out/e": Path("/jobd/private")})
    expected = [*links, "out/d/away", "out/d/loop", "out/e"]
    assert named(getattr(job, place)()) == named(job.on_node()) == expected


@pytest.mark.parametrize("place", ["in_container", "in_pod"])
def test_a_link_among_the_artifacts_stays_a_link(tmp_path, place):
    links = {"out/l": Path("in"), "out/alias": Path("far"), "out/up": Path("..")}
    others = {"out/far": Path("../a/w"), "a/w": "w", "out/best": Path(f"{WORK}/out/in")}
    packed = getattr(Job(tmp_path, links | others), place)()
    kept = {each.path: Path(each.target) for each in packed.entries if each.target}
    assert (kept, named(packed)) == (links | {"out/best": Path("in")}, [])


@pytest.mark.parametrize("place", ["in_container", "in_pod"])
def test_a_link_that_a_set_cannot_have_gets_the_contents_of_an_artifact(tmp_path, place):
    job = Job(tmp_path, {"out/w": "w", "out/dots": Path("in/../w")})
    assert job.readable(getattr(job, place)(), ["out/dots"]) == {"out/dots": "w"}


def test_only_a_relative_link_leads_into_the_rest_of_an_image(tmp_path):
    links = {"out/near": Path("../a/w"), "out/far": Path("/a/w"), "out/own": Path("/out/w")}
    job = Job(tmp_path, links | {"a/w": "a", "out/w": "out"})
    packed = job.in_container("/")
    assert job.readable(packed, links) == {"out/near": "a", "out/own": "out"}
    assert named(packed) == ["out/far"]


def test_many_links_to_one_file_bring_it_once(tmp_path):
    job = Job(tmp_path, {f"out/{i}": Path("../a/w") for i in range(9)} | {"a/w": "w" * 100_000})
    assert len(job.readable(job.in_pod(), [f"out/{i}" for i in range(9)])) == 9
    assert (tmp_path / ARCHIVE).stat().st_size < 200_000


@pytest.mark.parametrize(("limit", "value"), [("FILE_SET_ENTRIES", 9), ("FILE_SET_BYTES", 50_000)])
def test_contents_that_do_not_fit_cost_no_artifact(tmp_path, monkeypatch, limit, value):
    monkeypatch.setattr(limits, limit, value)
    files = {"out/w": "w", "out/data": Path("../c")}
    job = Job(tmp_path, files | {f"c/{i}": "x" * 10_000 for i in range(9)})
    packed = job.in_container()
    assert (job.readable(packed, ["out/w"]), named(packed)) == ({"out/w": "w"}, ["out/data"])

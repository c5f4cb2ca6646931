"""A node keeps all the artifacts that it can, and names the others."""

from __future__ import annotations

import errno
import io
import os
import subprocess
import tarfile
from pathlib import Path

import pytest

from actors import limits
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.patterns import Patterns
from actors.errors import InvalidInput
from actors.folders.collecting import artifacts_in, note_seen_at
from actors.folders.walking import walk
from actors.runners.job_supervisor.containers.cri import files as cri_files
from actors.runners.job_supervisor.pools.kubernetes.script import SCRIPT
from actors.runners.ray_gateway.worker import archives as ray_archives
from tests.unit.files.collected import ATTEMPT, go_on, pack_folder, write
from tests.unit.ordinary_user import NOBODY, without_root


def outcome(packed, chunks):
    kept = {
        entry.path: Path(entry.target) if entry.target else chunks[entry.chunks[0]].decode()
        for entry in packed.entries
        if entry.kind != "directory"
    }
    return kept, sorted(each.path for each in packed.skipped)


def collect(top, *patterns):
    chunks = {}
    return outcome(pack_folder(top, patterns, chunks.__setitem__), chunks)


def from_archive(top, write_archive):
    chunks, directories = {}, WorkDirectories(top / "work")
    directories.path(ATTEMPT).mkdir(parents=True)
    write_archive(directories.path(ATTEMPT) / "artifacts.tar")
    return outcome(directories.pack_archive(ATTEMPT, chunks.__setitem__, go_on), chunks)


def test_a_link_to_a_path_that_is_not_collected_gets_its_contents(top):
    links = {
        "out/file": Path("../blobs/1"),
        "out/absolute": top / "blobs/1",
        "out/chain": Path("../latest/model"),
        "out/folder": Path("../runs/7"),
    }
    write(top, links | {"blobs/1": "w", "runs/7/model": Path("../../blobs/1"), "runs/7/a/b": "b"})
    write(top, {"latest": Path("runs/7")})
    files = dict.fromkeys(["out/file", "out/absolute", "out/chain", "out/folder/model"], "w")
    assert collect(top, "out") == (files | {"out/folder/a/b": "b"}, [])


def test_a_link_among_the_artifacts_stays_a_link(top):
    files = {"out/7/w": "w", "out/last": Path("7"), "out/w": Path("last/w"), "out/up": Path("..")}
    write(top, files)
    assert collect(top, "out") == (files, [])


def test_a_link_that_leads_out_of_the_directory_or_nowhere_is_named(top):
    job = top / "job"
    write(top, {"private": "secret"})
    write(job, {"hop": Path("../private"), "d/away": top / "private", "d/loop": Path("../d")})
    links = {"out/a": Path("../hop"), "out/b": Path("nothing"), "out/c": Path("c")}
    write(job, links | {"out/d": Path("../d"), "out/e": top / "private"})
    assert collect(job, "out") == (links, [*links, "out/d/away", "out/d/loop", "out/e"])


def test_folders_that_link_to_each_other_are_copied_once(top):
    write(top, {"a/x": "x", "a/b": Path("../b"), "b/a": Path("../a"), "out/l": Path("../a")})
    assert collect(top, "out") == ({"out/l/x": "x"}, ["out/l/b/a"])


@pytest.mark.parametrize(("limit", "value"), [("FILE_SET_ENTRIES", 6), ("FILE_SET_BYTES", 50_000)])
def test_a_link_whose_contents_do_not_fit_is_named(top, monkeypatch, limit, value):
    monkeypatch.setattr(limits, limit, value)
    files = {"out/w": "w", "out/data": Path("../data")}
    write(top, files | {f"data/{i}": "x" * 10_000 for i in range(9)})
    assert collect(top, "out") == (files, ["out/data"])


def test_a_dangling_link_from_a_container_or_a_pool_is_named(top):
    files = {"out/w": "w", "out/good": Path("w"), "out/model": Path("../blobs/1")}
    write(top, files)

    def write_archive(path):
        with tarfile.open(path, "w") as archive:
            archive.add(top / "out", "out")

    assert from_archive(top, write_archive) == (files, ["out/model"])


def unreadable_entries(top):
    write(top, {"out/w": "w", "out/lock": "l", "out/shut/a": "a", "out/listed/a": "a"})
    for name, mode in (("lock", 0o200), ("shut", 0), ("listed", 0o444)):
        (top / "out" / name).chmod(mode)
    return {"out/w": "w"}, ["out/listed/a", "out/lock", "out/shut"]


def test_unreadable_entries_are_named_and_the_rest_is_kept(top):
    expected = unreadable_entries(top)
    with without_root():
        assert collect(top, "out") == expected


def test_a_file_that_is_still_being_written_is_named(top):
    write(top, {"w": "w", "log": "line"})

    def store(_digest, data):
        if data == b"line":
            (top / "log").write_text("line and more")

    packed = pack_folder(top, ["."], store)
    assert ([e.path for e in packed.entries], [s.path for s in packed.skipped]) == (["w"], ["log"])


def test_an_error_of_the_disk_skips_nothing(top):
    write(top, {"w": "w"})

    def store(_digest, _data):
        raise OSError(errno.EIO, "Input/output error")

    with pytest.raises(InvalidInput, match="Input/output error"):
        pack_folder(top, ["."], store)


def archive_of_ray(top, file):
    ray_archives._pack(file, {top: ["out"]})


def archive_of_containerd(top, file):
    cri_files.write_artifacts(top, Patterns(["out"]), file)


@pytest.mark.parametrize("write_to", [archive_of_ray, archive_of_containerd])
def test_unreadable_entries_in_a_container_or_on_ray_are_named(top, write_to):
    work = cri_files.files_root(top, top) / "jobd/work"
    kept, skipped = unreadable_entries(work)
    with without_root():
        write_to(work, archive := io.BytesIO())
    assert from_archive(top, lambda path: path.write_bytes(archive.getvalue())) == (kept, skipped)


def test_an_absolute_link_has_the_path_that_a_container_saw(top):
    job = top / "files"
    links = {"out/a": Path("/jobd/work/hop"), "hop": Path("/app/w"), "out/b": Path("/other/w")}
    write(job, links | {"w": "w"})
    assert collect(job, "out") == ({}, ["out/a", "out/b"])
    note_seen_at(job, "/app")
    assert collect(job, "out") == ({"out/a": "w"}, ["out/b"])


@pytest.mark.slow
def test_the_sidecar_of_a_pod_makes_the_job_s_files_readable(top):
    work = top / "root/jobd/work"
    unreadable_entries(work)
    user = os.geteuid() or NOBODY
    for each in walk(work, "work") if user != os.geteuid() else ():
        os.lchown(each.source, user, -1)

    def run(*arguments, given=b""):
        script = SCRIPT.replace("/carried", str(top))
        command = ["sh", "-c", script, "jobd", *arguments]
        return subprocess.run(command, input=given, user=user, capture_output=True, check=True)

    run("list")
    archive = run("pack", "4", "/jobd/work", given=b"out\n").stdout
    kept, skipped = from_archive(top, lambda path: path.write_bytes(archive))
    assert (sorted(kept), skipped) == (["out/listed/a", "out/lock", "out/shut/a", "out/w"], [])


def test_a_link_to_a_link_that_gets_its_contents_stays_a_link(tmp_path):
    (tmp_path / "blob").write_text("w")
    (tmp_path / "a").symlink_to("blob")
    (tmp_path / "alias").symlink_to("a")
    found = artifacts_in(tmp_path, Patterns(["a*"]), [])
    assert {each.path: Path(each.source).name for each in found} == {"a": "blob", "alias": "alias"}

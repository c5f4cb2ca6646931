"""Costly work keeps what it wrote in its container, except in system folders and caches."""

from __future__ import annotations

from unittest import mock

import msgspec
import pytest
from msgspec.structs import replace

from actors.core.files.container_files import system_folder_of
from actors.core.files.kept import WrittenFile
from actors.core.job.attempt.launch import _keeps_all_after_ms
from actors.core.job.kept_files.artifacts import own_files
from actors.core.job.kept_files.skipped_caches import FolderCaches, as_recorded, volume_advice
from actors.model.job_files import Artifacts
from actors.model.leftovers import Leftovers, SkippedCache
from actors.model.spec import Checkpoint, JobSpec, Placement
from actors.runners.job_supervisor.containers.engine import Found
from actors.runners.job_supervisor.containers.places import Places
from actors.runners.job_supervisor.containers.writes import Outcome, Writes, has_searches

MIB = 2**20
CONTAINER = JobSpec(name="a", type="container")
SYSTEM = {
    "output/model": "",
    "library/books": "",
    "opt/usr/a": "",
    "app/.state": "",
    "root/model": "",
    "home/.shared": "",
    "home/me/out/.state": "",
    "usr/src/app/model": "",
    "usr/src/app/.state": "",
    "usr/src/other": "usr",
    "usr/lib/site-packages/a": "usr",
    "usr/src/app/env/site-packages/a": "usr/src/app/env/site-packages",
    "app/node_modules/a": "app/node_modules",
    "bin/a": "bin",
    "lib64/a": "lib64",
    "tmp/a": "",
    "root/.cache/pip/a": "root/.cache",
    "home/me/.bash_history": "home/me/.bash_history",
    "srv/me/.cache/a": "srv/me/.cache",
}


@pytest.mark.parametrize(("path", "folder"), SYSTEM.items())
def test_the_system_folder_of_a_path(path, folder):
    assert system_folder_of(f"/{path}", own={"/", "/usr/src/app"}, homes={"/srv/me"})[1:] == folder


class Exited:
    """A container whose files have one byte each."""

    mounts, image_volumes = frozenset({"/app/data"}), frozenset()

    def __init__(self, paths):
        self.changes = lambda: frozenset(paths)

    homes, real_path = staticmethod(tuple), staticmethod(str)

    def size_of(self, folder, paths, hidden, until_s):
        return len(paths)


def test_a_costly_container_keeps_its_model_but_neither_its_system_nor_its_caches(tmp_path):
    models = {"/app/model", "/tmp/model", "/out/model"}
    caches = {"/app/.uv/CACHEDIR.TAG", "/app/.uv/a", "/root/.cache/hf/CACHEDIR.TAG"}
    caches |= {"/app/CACHEDIR.TAG", "/out/CACHEDIR.TAG", "/out/models--a/refs/main"}
    places = Places(start="/app", others=("/app",), keeps_all=True)
    writes = Writes(Exited({*models, *caches, "/etc/a"}), tmp_path, places, Outcome())
    (search,) = writes.searches()
    assert (search.written.changed, search.into) == (models, "jobd-container")
    assert search.hidden == ("/app/data",)
    sizes = {each.path: each.size_bytes for each in writes.report().skipped}
    assert sizes == {"/app/.uv": 2, "/out/models--a": 1, "/root/.cache/hf": 1}


def test_the_files_beside_built_code_keep_their_paths_and_get_no_second_copy(tmp_path):
    places = Places(start="/app/src", built="/app", keeps_all=True)
    paths = {"/app/src/CACHEDIR.TAG", "/app/src/model", "/output/model"}
    writes = Writes(Exited(paths), tmp_path, places, Outcome())
    code, rest = writes.searches()
    assert (code.base, code.into, rest.written.changed) == ("/app", "", {"/output/model"})


@pytest.mark.parametrize(("keeps_all", "is_costly"), [(False, True), (True, False)])
def test_a_server_and_a_quick_job_are_not_searched(keeps_all, is_costly):
    assert not has_searches(Places(keeps_all=keeps_all), Outcome(may_be_costly=is_costly))


@pytest.mark.parametrize(
    ("path", "is_own"),
    [("a.pt", False), ("out/a.pt", True), ("app/model/w", False), ("opt/venv/app/w", True)],
)
def test_only_an_absolute_artifact_makes_a_file_from_the_container_a_duplicate(path, is_own):
    spec = JobSpec(name="a", type="container", artifacts=Artifacts(("**/*.pt", "/app/model")))
    path = path if path == "a.pt" else f"jobd-container/{path}"
    assert own_files(spec, is_saved=True)(path) is is_own


def test_the_caches_in_a_folder_are_measured_instead_of_counted():
    artifacts = Artifacts(("/jobd/work/.out/model",))
    spec = JobSpec(name="a", type="container", cwd="/jobd/work/.src", artifacts=artifacts)
    folders = (".hf", ".src", ".out", ".sent", "models")
    caches = FolderCaches(spec, [f"{each}/CACHEDIR.TAG" for each in folders], [".sent/a"])
    files = [WrittenFile(f"{each}/{name}", 2, 0) for each in folders for name in "ab"]
    assert list(caches.others(files)) == files[2:]
    assert caches.measured == [SkippedCache("/jobd/work/.hf", 4)]


def test_a_record_of_the_last_release_has_no_caches():
    old = msgspec.msgpack.encode([[], [], True, None])
    assert msgspec.msgpack.decode(old, type=Leftovers) == Leftovers(has_state=True)


@pytest.mark.parametrize(
    ("fields", "after_ms"),
    [
        ({}, 60_000),
        ({"checkpoint": Checkpoint()}, 0),
        ({"type": "command"}, None),
        ({"server": mock.sentinel.server}, None),
        ({"placement": Placement(pool="k8s")}, None),
    ],
)
def test_from_when_a_container_keeps_all(fields, after_ms):
    assert _keeps_all_after_ms(replace(CONTAINER, **fields)) == after_ms


def test_a_record_sums_up_the_smallest_of_many_caches():
    recorded = as_recorded(SkippedCache(f"c{size}", size) for size in range(1, 19))
    assert (len(recorded), recorded[0]) == (17, SkippedCache("c18", 18))
    assert recorded[-1] == SkippedCache("2 more", 3)


@pytest.mark.parametrize(
    ("spec", "cache", "cure"),
    [
        (CONTAINER, SkippedCache("/root/.cache", 64 * MIB), "add `-v root-cache:/root/.cache`"),
        (CONTAINER, SkippedCache("/my hub", 64 * MIB), "add `-v 'my-hub:/my hub'`"),
        (CONTAINER, SkippedCache("/a:b", 64 * MIB), "mount a volume there"),
        (CONTAINER, SkippedCache("/small", 64 * MIB - 1), None),
        (JobSpec(name="a", type="command"), SkippedCache("hf", 64 * MIB), None),
        (
            JobSpec(name="a", type="container", placement=Placement(pool="k8s")),
            SkippedCache("/hf", 64 * MIB),
            None,
        ),
    ],
)
def test_only_a_large_cache_of_a_container_gets_advice(spec, cache, cure):
    notices = volume_advice(spec, [cache])
    assert [cure in notice.remedy for notice in notices] == [True] * bool(cure)


@pytest.mark.parametrize(("ended_ms", "ran_ms"), [(1007, 7), (993, 0)])
def test_a_gpu_job_is_costly_even_if_docker_dates_its_start_after_its_exit(ended_ms, ran_ms):
    assert Found("id", False, 1000, ended_ms, 0, False, "").ran_ms == ran_ms

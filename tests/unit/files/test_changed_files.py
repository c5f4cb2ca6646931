"""The new and changed files in the copy of a relative volume become artifacts, and come home."""

from __future__ import annotations

import io
import posixpath
import tarfile
from types import SimpleNamespace

import msgspec
import pytest
from msgspec.structs import replace

from actors.backends.job_folders.sent_files import Stamp
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE, ENTRIES
from actors.core.job.finish import Ending
from actors.core.job.kept_files.artifacts import own_files
from actors.core.job.kept_files.folder_fate import folder_fate
from actors.core.spec import job_from_mapping
from actors.core.supervisor.launch import Container, Launch, Work
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import InvalidSpec
from actors.folders.archives import TAR_END
from actors.model.job_files import ArtifactRecord, Artifacts, Changes, FileSource
from actors.model.spec import JobSpec
from actors.runners.job_supervisor.containers.artifacts import ContainerFiles
from actors.runners.job_supervisor.containers.docker.search import Matches
from actors.runners.job_supervisor.containers.engine import Search, Written
from actors.runners.job_supervisor.containers.places import Places, artifact_notices, save_places
from actors.runners.job_supervisor.volume_copies import VolumeCopies
from tests.support.tables import table

LONG = "é" * 120


def tar_of(*paths, link=()):
    with tarfile.open(fileobj=(file := io.BytesIO()), mode="w") as tar:
        for path in paths:
            member = tarfile.TarInfo(path)
            member.size, member.mtime = 2, 7
            member.type = tarfile.DIRTYPE if path.endswith("/") else tarfile.REGTYPE
            member.size *= member.isreg()
            tar.addfile(member, io.BytesIO(b"42"))
        if link:
            member = tarfile.TarInfo(link[0])
            member.type, member.linkname = tarfile.LNKTYPE, link[1]
            tar.addfile(member)
    return io.BytesIO(file.getvalue())


@pytest.fixture
def appended(tmp_path):
    def appended(found, base, changes, sent, mounts=()):
        (tmp_path / ENTRIES).write_bytes(msgspec.msgpack.encode(sent))
        work = Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")
        volumes = VolumeCopies(replace(work, changes=((changes.path, changes.to),)), "", mounts)
        paths = volumes.append(changes, found, base, archive := io.BytesIO())
        with tarfile.open(fileobj=io.BytesIO(archive.getvalue() + TAR_END)) as tar:
            return paths, {each.name: tar.extractfile(each).read() for each in tar}

    return appended


def sent_file(path, modified_s=7):
    return FileEntry(path, "file", 2, modified_ns=modified_s * 10**9)


def test_only_results_arrive_and_they_have_their_names_at_home(appended):
    results = ["new", "edited", LONG, "models/tuned"]
    others = ["sent", "empty/", ".venv/a", "a.pyc", "jobd-container/a", ".uv/CACHEDIR.TAG", ".uv/a"]
    others += ["models/CACHEDIR.TAG", "models/models--a/refs/main"]
    sent = [sent_file("jobd/work/sent"), sent_file("jobd/work/edited", modified_s=6)]
    found = tar_of(*results, *others, link=("best", ".venv/a"))
    paths, files = appended(found, "/jobd/work", Changes("/jobd/work", "out"), sent)
    assert files == {f"out/{path}": b"42" for path in (*results, "best")}
    assert paths == {f"/jobd/work/{path}" for path in (*results, "best")}


def test_the_mounts_in_a_volume_do_not_come_home(appended):
    found, mounts = tar_of("o/key", "o/keys", "o/data/a"), ("/o/key", "/o/data")
    assert appended(found, "/", Changes("/o", "."), [], mounts)[0] == {"/o/keys"}


def test_a_volume_may_be_one_file(appended):
    assert appended(tar_of("db"), "/", Changes("/db", "a.db"), []) == ({"/db"}, {"a.db": b"42"})


def test_a_hidden_target_makes_no_cache_of_its_folders(appended):
    found = tar_of(".out/m/CACHEDIR.TAG", ".out/m/tuned")
    assert appended(found, "/", Changes("/.out", "."), [])[1] == {"m/tuned": b"42"}


@pytest.mark.parametrize(
    ("path", "is_saved", "is_own"),
    [("o[1]/a", True, False), ("o[1]/a", False, True), ("a", True, True)],
)
def test_a_job_keeps_no_folder_for_changes_that_have_been_saved(path, is_saved, is_own):
    changes = Changes("/jobd/work/o[1]", "out"), Changes("/a", "a")
    spec = JobSpec(name="a", type="container", artifacts=Artifacts((), changes=changes))
    assert own_files(spec, is_saved=is_saved)(path) is is_own


def test_changes_need_no_other_artifacts_even_in_a_pool():
    changes = {"paths": [], "changes": [{"path": "/out", "to": "out"}]}
    spec = {"name": "a", "type": "container", "image": "a", "artifacts": changes}
    artifacts = job_from_mapping(spec, now_ms=0).artifacts
    assert artifacts == Artifacts((), changes=(Changes("/out", "out"),))
    assert artifacts.cache_part() != Artifacts(()).cache_part() == ((), ())
    assert job_from_mapping(spec | {"placement": {"pool": "k8s"}}, now_ms=0).artifacts == artifacts
    with pytest.raises(InvalidSpec, match="expected 1 to"):
        job_from_mapping(spec | {"artifacts": {"paths": []}}, now_ms=0)


@pytest.mark.parametrize(("paths", "stays"), [((), False), (("out",), True)])
def test_a_volume_without_changes_is_no_reason_to_keep_a_folder(paths, stays):
    artifacts = Artifacts(paths, changes=(Changes("/out", "out"),))
    spec = JobSpec(name="a", type="container", files=(FileSource(set="a"),), artifacts=artifacts)
    exit_ = ExitRecord(reason="exit", code=0, started_ms=1, ended_ms=2)
    ending = Ending("succeeded", "exit", artifacts=ArtifactRecord(set="b", files=0, size_bytes=0))
    assert bool(folder_fate(spec, exit_, ending, has_own_files=False)) is stays


class Exited:
    """A container with some changed paths, of which the engine copies those that are asked for."""

    def __init__(self, *paths):
        self.changes, self.searches = lambda: frozenset(paths), []

    def copy_artifacts(self, search, archive):
        self.searches.append(search)
        names = (posixpath.relpath(path, search.base) for path in self.changes())
        archive.write(tar_of(*filter(search.patterns.covers, names)).getvalue())
        return {}


def test_each_volume_is_searched_without_the_volumes_inside_it(tmp_path):
    save_places(tmp_path, Places(chosen_volumes=("/app/hf", "/other")))
    changes = ("/app", "."), ("/app/in", "b"), ("/jobd/work/o", "out")
    work = Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")
    container = Exited("/app/a", "/jobd/work/o/r")
    files = ContainerFiles(container, replace(work, changes=changes), "")
    assert (files.copy_out(), files.collected) == ("", container.changes())
    searches = [(each.base, each.hidden, each.written.began_empty) for each in container.searches]
    assert searches[0] == ("/", ("/app/hf", "/app/in"), False)
    assert searches[1:] == [("/app", (), False), ("/jobd/work", (), True)]
    with tarfile.open(tmp_path / ARCHIVE) as tar:
        assert tar.getnames() == ["a", "out/r"]
    assert {path.name for path in tmp_path.iterdir()} == {"places", ARCHIVE}


class UpToDate(Exited):
    """A container that has written nothing, although it has some files."""

    def copy_artifacts(self, search, archive):
        if search.written is None or search.takes_unwritten:
            super().copy_artifacts(search, archive)
            return {"out/r": Stamp(2, 7)} if search.written else {}
        archive.write(TAR_END)
        return {}


@pytest.mark.parametrize(("volume", "collected"), [("/app/out", {"/app/out/r"}), ("/o", set())])
def test_a_result_in_a_relative_volume_may_be_up_to_date(volume, collected, tmp_path):
    save_places(tmp_path, Places(others=("/app",)))
    work = Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")
    work = replace(work, artifacts=("out/r",), changes=((volume, "out"),))
    files = ContainerFiles(container := UpToDate("/app/out/r"), work, "")
    assert (files.copy_out(), files.collected) == ("", collected)
    assert container.searches[-1].takes_unwritten is bool(collected)


@pytest.mark.parametrize("built", ["/app", ""])
def test_a_result_that_came_with_the_built_code_is_marked_as_unwritten(built, tmp_path):
    save_places(tmp_path, Places(built=built))
    work = Work(directory=str(tmp_path), chunks="", has_volume=True, first_folder="")
    container = Exited("/app/model")
    assert not ContainerFiles(container, replace(work, artifacts=("/app/model",)), "").copy_out()
    assert [search.takes_unwritten for search in container.searches] == [bool(built)]


@table(
    {
        "Docker reads any path": ("/elsewhere/a", True, False),
        "containerd doesn't": ("/elsewhere/a", False, True),
        "but it reads the copy of a volume": ("/out/a", False, False),
        "and the job's folder": ("/jobd/work/out", False, False),
    }
)
def test_a_job_is_warned_if_an_artifact_cannot_be_read(path, reads_any_path, is_warned):
    work = Work(directory="", chunks="", has_volume=True, first_folder="", artifacts=(path,))
    work = replace(work, changes=(("/out", "o"),))
    launch = Launch(argv=(), container=Container(image="a"), work=work)
    notices = artifact_notices(launch, Places(), reads_any_path=reads_any_path)
    assert [f"can't collect {path}" in notice.text for notice in notices] == [True] * is_warned


@table(
    {
        "a file from before the start": (6, False, False),
        "a file from its first second": (7, False, True),
        "an unpacked file with an old time, in a volume that began empty": (6, True, True),
    }
)
def test_which_files_in_a_volume_the_job_has_written(modified_s, began_empty, is_written):
    start = "1970-01-01T00:00:07.5Z"
    found = {"State": {"StartedAt": start}, "Created": start, "Mounts": []}
    written = Written({}, ("/jobd/work",), began_empty=began_empty)
    engine = SimpleNamespace(inspect_container=lambda _: found)
    matches = Matches(engine, "id", Search("/jobd/work", Patterns(["."]), written=written))
    member = tarfile.TarInfo("model")
    member.mtime = modified_s
    assert matches._is_written(member, written) is is_written

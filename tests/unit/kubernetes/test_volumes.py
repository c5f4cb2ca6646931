"""The results in a Pod's relative volumes come home, through the sidecar's real script."""

import asyncio
import os
import shutil
import tarfile
from types import SimpleNamespace

import msgspec
import pytest
from msgspec.structs import replace

from actors.backends.job_folders.sent_files import Stamp, read_sent
from actors.core.files.listing import FileEntry
from actors.core.files.work_port import ARCHIVE, ENTRIES
from actors.core.supervisor.launch import InPool, SecretValues, Work
from actors.folders.collecting import stand_in
from actors.runners.job_supervisor.pools.kubernetes.attempt import PodAttempt
from actors.runners.job_supervisor.pools.kubernetes.script import ROOT
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.pools.port import Handover
from tests.environments.kubernetes.holder import launch_of
from tests.unit.files.local_files import write
from tests.unit.kubernetes.pod_exec import FINISHED, LocalExec

pytestmark = pytest.mark.skipif(not shutil.which("busybox"), reason="no BusyBox")
SENT_NS = 7 * 10**9


class Job:
    """A job that starts in /app, with two files and two links in that folder."""

    def __init__(self, top):
        self.directory, self.root = top, top / ROOT
        files = "app/model/w", "app/code"
        write(self.root, dict.fromkeys(files, b"sent"))
        (self.root / "jobd").mkdir()
        for path in files:
            os.utime(self.root / path, ns=(SENT_NS, SENT_NS))
        entries = [FileEntry(path, "file", 4, modified_ns=SENT_NS) for path in files]
        for path in ("app/same", "app/best"):
            (self.root / path).symlink_to("code")
            entries.append(FileEntry(path, "link", target="code"))
        (top / ENTRIES).write_bytes(msgspec.msgpack.encode(entries))

    def end(self, *artifacts, changes=(("/app", "."),), **fields):
        """Return whether a result is missing, and the contents of the files that have arrived."""
        work = Work(
            directory=str(self.directory),
            chunks="",
            has_volume=True,
            first_folder="",
            artifacts=artifacts,
            changes=changes,
        )
        launch = replace(launch_of("", work=work, cwd="/app"), **fields)
        cluster = SimpleNamespace(sidecars=Sidecars(LocalExec(self.directory)))
        attempt = PodAttempt(
            cluster, Handover("a", launch, str(self.directory), 0, False, "", None)
        )
        collected, error = asyncio.run(attempt._fetch_artifacts(FINISHED))
        assert not error
        with tarfile.open(self.directory / ARCHIVE) as tar:
            return collected.has_unmatched, {
                each.name.removeprefix("./"): tar.extractfile(each).read()
                if each.isreg()
                else each.linkname or each.type
                for each in tar
                if not each.isdir()
            }


@pytest.fixture
def job(tmp_path):
    return Job(tmp_path)


def test_only_the_changes_come_home(job):
    write(job.root, {"app/a b*": b"job", "app/code": b"edit", "app/two\nlines": b"job"})
    (job.root / "app/best").unlink()
    (job.root / "app/best").symlink_to("model")
    unread = {"out/two\nlines": stand_in("").type}
    changes = {"out/a b*": b"job", "out/code": b"edit", "out/best": "model"}
    assert job.end(changes=(("/app", "out"),)) == (False, changes | unread)


def test_a_link_into_a_cache_gets_its_contents_and_the_cache_stays_behind(job):
    hub, blob = "app/hf/models--a--b", "0" * 40
    write(job.root, {"app/hf/CACHEDIR.TAG": b"", f"{hub}/blobs/{blob}": b"weights"})
    (job.root / hub / "snapshots" / blob).mkdir(parents=True)
    (job.root / hub / "snapshots" / blob / "w").symlink_to(f"../../blobs/{blob}")
    (job.root / "app/base").symlink_to(f"hf/models--a--b/snapshots/{blob}")
    assert job.end() == (False, {"base/w": b"weights"})


@pytest.mark.parametrize("volume", [("/app", "."), ("/app/model", "model"), ("/app", "src")])
def test_a_result_that_is_up_to_date_is_not_missing(job, volume):
    (job.root / "jobd/work/model").mkdir(parents=True)
    assert job.end("model", changes=(volume,)) == (False, {"model/w": b"sent"})
    assert read_sent(job.directory).files == {"model/w": Stamp(4, SENT_NS)}


def test_a_written_result_arrives_wherever_the_changes_of_its_volume_go(job):
    write(job.root, {"app/r": b"job"})
    assert job.end("r", changes=(("/app", "src"),)) == (False, {"src/r": b"job", "r": b"job"})
    assert not read_sent(job.directory).files


@pytest.mark.parametrize("folder", ["app", "jobd/work"])
def test_a_new_result_gets_no_old_files(job, folder):
    write(job.root, {f"{folder}/model/new": b"job"})
    assert job.end("model") == (False, {"model/new": b"job"})


def test_neither_a_secret_nor_a_file_outside_the_working_directory_is_a_result(job):
    write(job.root, {"app/key": b"", "other/r": b"job"})
    changes = ("/app", "."), ("/other", "o")
    secret = {"pool": InPool(secret_paths=("/app/key",)), "secrets": SecretValues({}, ("key",))}
    ended = job.end("key", "*/*/r", changes=changes, **secret)
    assert ended == (True, {"o/r": b"job"})


def test_a_job_without_artifacts_or_volumes_is_not_searched(job):
    with pytest.raises(FileNotFoundError, match=ARCHIVE):
        job.end(changes=())

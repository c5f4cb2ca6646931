"""With containerd, the results in a relative volume are read from its copy on the node."""

from __future__ import annotations

import os
import tarfile
from types import SimpleNamespace

import msgspec
import pytest

from actors.backends.job_folders.sent_files import Stamp, read_sent
from actors.core.files.listing import FileEntry
from actors.core.files.work_port import ARCHIVE, ENTRIES
from actors.core.supervisor.launch import Launch, Work
from actors.runners.job_supervisor.containers.artifacts import ContainerFiles
from actors.runners.job_supervisor.containers.cri.directories import Directories
from actors.runners.job_supervisor.containers.cri.files import files_root
from actors.runners.job_supervisor.containers.cri.handle import CriHandle
from actors.runners.job_supervisor.containers.places import Places, save_places
from tests.unit.files.local_files import write

ATTEMPT, SENT_NS = "attempt/01JD0000000000000000000000/0/1", 7 * 10**9


@pytest.fixture
def collect(tmp_path):
    """Return the artifacts of a job that starts in /app, and has got `app/sent` and `etc/sent`."""
    site = SimpleNamespace(client=None, directories=Directories(tmp_path, "owner"))
    root = files_root(site.directories.of(ATTEMPT).disk, tmp_path)
    sent = [FileEntry(f"{top}/sent", "file", 4, modified_ns=SENT_NS) for top in ("app", "etc")]
    (tmp_path / ENTRIES).write_bytes(msgspec.msgpack.encode(sent))
    for entry in sent:
        write(root, {entry.path: b"sent"})
        os.utime(root / entry.path, ns=(SENT_NS, SENT_NS))
    save_places(tmp_path, Places(start="/app", others=("/app",)))

    def collect(written, *artifacts, changes=(("/app", "home"),), folder=""):
        write(root, dict.fromkeys(written, b"job"))
        keys = {"chunks": "", "has_volume": True, "first_folder": "", "artifacts": artifacts}
        work = Work(directory=str(tmp_path), changes=changes, **keys)
        handle = CriHandle(site, ATTEMPT, Launch(argv=(), work=work, folder=folder), None)
        assert ContainerFiles(handle, work, folder).copy_out() == ""
        with tarfile.open(tmp_path / ARCHIVE) as tar:
            return {each.name for each in tar if not each.isdir()}

    return collect


def test_only_new_and_changed_files_come_home(collect):
    assert collect(["app/new"]) == {"home/new"}
    assert collect(["app/sent"]) == {"home/new", "home/sent"}


def test_a_result_may_be_in_the_work_folder_or_up_to_date_in_a_volume(collect, tmp_path):
    assert collect(["jobd/work/r"], "r", "sent") == {"r", "sent"}
    assert read_sent(tmp_path).files == {"sent": Stamp(4, SENT_NS)}


def test_a_folder_that_is_mounted_file_by_file_has_no_results(collect):
    assert not collect([], "/etc/sent")


def test_a_resumable_job_brings_the_changes_inside_and_outside_of_its_folder(collect, tmp_path):
    write(folder := tmp_path / "job/files", {"sent": b"sent", "new": b"job"})
    stamp = FileEntry("jobd/work/sent", "file", 4, modified_ns=SENT_NS)
    (folder.parent / ENTRIES).write_bytes(msgspec.msgpack.encode([stamp]))
    os.utime(folder / "sent", ns=(SENT_NS, SENT_NS))
    changes = ("/app", "home"), ("/jobd/work", ".")
    assert collect(["app/r"], changes=changes, folder=str(folder)) == {"home/r", "new"}

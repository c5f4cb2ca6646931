"""The folders of a pool's jobs share their sent files, and no job can change another's."""

import asyncio
import os
from itertools import count

import pytest

from actors.backends.job_folders import linked_files, sent_files
from actors.backends.job_folders.contents import FolderContents
from actors.backends.job_folders.shared import JobDirectories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.kept import Selection, job_folder
from actors.core.files.layout import lay_out
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.sending import Sending
from actors.core.supervisor.launch import Launch
from actors.folders.archives import TAR_END
from actors.folders.state_archive import list_state, state_pieces
from actors.model.job_files import FileSource
from actors.model.spec import Checkpoint, JobSpec, Placement
from actors.runners.job_supervisor.pools.held_state import HeldState
from actors.runners.job_supervisor.pools.port import Handover
from tests.unit.files.disk_faults import go_on, is_cut_short
from tests.unit.files.nodes import on_loop
from tests.unit.files.working_directories import bench

SENT = {"code": b"code", "in/data": b"data"}
TIME_NS = 1_500_000_000 * 10**9


@pytest.fixture(autouse=True)
def without_syncs(monkeypatch):
    for module in sent_files, linked_files:
        monkeypatch.setattr(module, "sync_file_system", go_on)


class Holder:
    def __init__(self, root):
        self.work = WorkDirectories(root)
        self.store = JobDirectories(self.work, None)

    def send(self, job, files=SENT, pool="big", time_ns=TIME_NS):
        entries = [
            FileEntry(path, "file", len(data), (digest_of(data),), modified_ns=time_ns)
            for path, data in sorted(files.items())
        ]
        source = FileSource(set=str(files))
        spec = JobSpec(name="j", type="command", files=(source,), placement=Placement(pool=pool))
        laid_out = lay_out([(FileSource(), entries)])
        sending = Sending(job, spec, laid_out, is_mounted=False, may_link=bool(pool))
        chunks, folder = {digest_of(data): data for data in files.values()}, job_folder(job, 0)
        if not self.store.has_received(folder, sending.sources):
            self.store.send(folder, sending, chunks.get, go_on, go_on)
        return self.work.path(folder) / "files"

    def written(self, job):
        whole = Selection(job_folder(job, 0), (".",))
        return {each.path for each in FolderContents(self.work, None).written(whole, go_on)}


@pytest.fixture
def holder(tmp_path):
    return Holder(tmp_path / "work")


def shared(first, second):
    return {path for path in SENT if (first / path).samefile(second / path)}


def disguise(file):
    status = file.stat()
    file.write_bytes(b"edit")
    os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))


CHANGES = [disguise, os.utime, lambda file: file.chmod(0o700)]


@pytest.mark.parametrize("time_ns", [0, TIME_NS, 2**62], ids=["none", "past", "future"])
def test_a_folder_shares_its_files_and_outlives_the_other_folder(holder, time_ns):
    first, second = (holder.send(job, time_ns=time_ns) for job in "ab")
    assert shared(first, second) == set(SENT) and not holder.written("b")
    holder.work.discard(job_folder("a", 0))
    assert (second / "in/data").read_bytes() == b"data"
    holder.work.discard(job_folder("b", 0))
    assert (holder.send("c", time_ns=time_ns) / "in/data").read_bytes() == b"data"


def test_files_with_other_times_and_jobs_on_the_node_have_their_own_copies(holder):
    first = holder.send("a")
    assert not shared(first, holder.send("b", time_ns=TIME_NS + 10**9))
    assert not shared(first, holder.send("c", pool=None))


@pytest.mark.parametrize("change", CHANGES)
def test_a_file_that_a_job_has_changed_is_not_passed_on(holder, change):
    change((first := holder.send("a")) / "code")
    second = holder.send("b")
    assert shared(first, second) == {"in/data"} and (second / "code").read_bytes() == b"code"


@pytest.mark.parametrize("change", CHANGES)
def test_a_whole_copy_from_the_pool_keeps_the_links_of_unchanged_files(holder, tmp_path, change):
    first, second, worker = holder.send("a"), holder.send("b"), tmp_path / "worker"
    worker.mkdir()
    Holder(worker).send("b").rename(worker / "files")
    change(worker / "files/code")
    launch = Launch(argv=(), checkpoint=str(second.with_name("checkpoint")), folder=str(second))
    state = HeldState(
        Handover("b", launch, str(tmp_path), 0, may_start=False, instance="", events=None)
    )
    with state.receiving() as archive:
        archive.writelines(
            [*state_pieces(list_state({"work": worker / "files"}, lambda _: False)), TAR_END]
        )
    asyncio.run(state.replace(is_last=True))
    assert shared(first, second) == {"in/data"} and (first / "code").read_bytes() == b"code"
    assert (second / "code").read_bytes() == (worker / "files/code").read_bytes()


def test_a_resume_in_the_pool_replaces_only_the_edited_file(holder):
    first, _ = holder.send("a"), holder.send("b")
    second = holder.send("b", SENT | {"code": b"edit"})
    assert shared(first, second) == {"in/data"} and (first / "code").read_bytes() == b"code"


@pytest.mark.parametrize("fault", ["kill", "full disk"])
def test_a_resume_on_the_node_gets_its_own_copies_despite_a_fault(tmp_path, fault):
    for steps in count():
        holder = Holder(tmp_path / str(steps))
        first, second = holder.send("a"), holder.send("b")
        was_cut = is_cut_short(lambda h=holder: h.send("b", pool=None), steps, fault)
        holder.send("b", pool=None)
        assert not shared(first, second) and not shared(second, holder.send("c"))
        assert not holder.written("b") and (second / "in/data").stat().st_mtime_ns == TIME_NS
        if not was_cut:
            break
    assert steps > 5


def test_a_later_resume_on_the_node_keeps_the_links_that_the_job_has_made(holder):
    holder.send("a")
    holder.send("b")
    files = holder.send("b", pool=None)
    (files / "alias").hardlink_to(files / "in/data")
    holder.send("b", SENT | {"code": b"edit"}, pool=None)
    assert (files / "code").read_bytes() == b"edit"
    assert (files / "alias").samefile(files / "in/data")


@pytest.mark.parametrize(("pool", "is_shared"), [("big", True), (None, False)])
@on_loop
async def test_a_node_links_only_for_a_pool(tmp_path, pool, is_shared):
    async with bench(tmp_path) as it:
        entry = FileEntry("code", "file", 4, (digest_of(b"code"),), modified_ns=TIME_NS)
        spec = JobSpec(
            name="j",
            type="command",
            files=(FileSource(set=await it.store(entry, data=b"code")),),
            placement=Placement(pool=pool),
            checkpoint=Checkpoint(folder=True),
        )
        for task in range(2):
            assert await it.prepare(task, spec) == ""
        first, second = (it.directories.path(job_folder("a", task)) for task in range(2))
        assert (first / "files/code").samefile(second / "files/code") is is_shared

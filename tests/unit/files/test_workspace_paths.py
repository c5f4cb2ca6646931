"""Paths in a workspace go only while nothing else uses it, and its node names the largest."""

from __future__ import annotations

import asyncio
import errno
import threading

import pytest

from actors import limits
from actors.backends.disk_users.directories import OtherData
from actors.backends.job_folders import sent_files
from actors.backends.job_folders.contents import FolderContents
from actors.backends.job_folders.kept import KeptDirectories
from actors.backends.job_folders.secret_files import write_secret_files
from actors.backends.job_folders.sent_files import SentFiles, commit
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.job_folders.workspaces import WorkspaceDirectories
from actors.core.disk.workspace_paths import (
    PathDeletion,
    checked_paths,
    how_to_free,
    last_deletion_ms,
    with_deletion,
)
from actors.core.files.kept import KeptFolder, Selection, workspace_folder
from actors.core.retention.folder_limits import FolderAge
from actors.core.store.txn import Committed
from actors.errors import Busy, Conflict, InvalidInput
from actors.execution.folder_service import workspace_paths
from actors.execution.folder_service.kept import InSlot, KeptFolders, Membership
from actors.execution.folder_service.workspaces import WorkspaceFolders
from actors.execution.moving.move_keeper import MoveProgress
from actors.files.threads import FileThreads
from actors.model import keys
from actors.model.workspace_files import AskedFile
from actors.runtime.hosts.clock import SystemClock
from tests.sim.jobs.workspace import ID
from tests.unit.jobs.given import NODE
from tests.unit.rules.workspace_project import OTHER, Project

FOLDER = workspace_folder(ID)
BLOCK = bytes(2**16)


class Node:
    """A node with a workspace on a real disk. It also stands in for its links to other nodes."""

    def __init__(self, data):
        self.project, self.work = Project(), WorkDirectories(data / "work")
        self.clearing, self.move = "", MoveProgress(0, 0)
        self.threads, clock = FileThreads(), SystemClock()
        member = Membership(NODE, self.project.state, lambda: True, self.submit)
        self.store = WorkspaceDirectories(self.work, None)
        self.contents = FolderContents(self.work, None)
        self.folders, age = KeptDirectories(self.work, None), FolderAge(1, is_set=False)
        self.kept = KeptFolders(self.folders, self.contents.open, member, self.threads, clock, age)
        parts = self.kept, member, self.threads, clock
        self.workspaces = WorkspaceFolders(
            self.store, *parts, isolates_all=False, is_clearing=lambda kind: kind == self.clearing
        )
        self.paths = workspace_paths.WorkspacePaths(self.workspaces, self.kept, self, *parts[1:])
        self.store.create(ID)
        self.top = self.work.path(FOLDER) / "files"
        self.write({"old": 1, "new": 2})

    def write(self, blocks):
        for name, count in blocks.items():
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_bytes(BLOCK * count)

    async def submit(self, txn):
        self.project.commit(txn)
        return Committed(self.project.state.revision)

    def others(self):
        return [OTHER]

    async def ask(self, node, message, actor):
        return self.move

    async def delete(self):
        return await self.paths.delete(PathDeletion(ID, ("old",)))


@pytest.fixture
def node(tmp_path, monkeypatch):
    monkeypatch.setattr(workspace_paths, "_ENDING_S", 0)
    node = Node(tmp_path)
    yield node
    node.threads.close()


def _restarted_after_a_container(node):
    node.clearing = "container"
    assert not asyncio.run(node.workspaces.may_be_in_use(ID))  # only commands have used it
    commit(node.top.parent, SentFiles(first_user="0"))


def _still_saving(node):
    node.slot = node.kept.in_slots["given up"] = InSlot(FOLDER)


@pytest.mark.parametrize(
    "use",
    [
        lambda node: node.project.claim(node.project.run()),
        _still_saving,
        lambda node: setattr(node, "clearing", "command"),
        _restarted_after_a_container,
        lambda node: setattr(node, "move", MoveProgress(0, 0, is_under_way=True)),
    ],
    ids=["running", "given up", "restarted", "container", "evacuation"],
)
def test_nothing_is_deleted_in_a_workspace_that_is_in_use(node, use):
    use(node)
    with pytest.raises((Busy, Conflict), match="nothing was deleted"):
        asyncio.run(node.delete())
    assert (node.top / "old").exists()


def test_a_waiting_run_is_no_obstacle_and_the_new_size_is_recorded(node):
    node.project.run()
    deleted = asyncio.run(node.delete())
    assert [path.name for path in node.top.iterdir()] == ["new"]
    assert node.project.workspace.size_bytes == deleted.size_bytes
    assert deleted.size_bytes // len(BLOCK) == 2


def _deleted_ms(node, *paths):
    answers = node.store.compare(ID, list(map(AskedFile, paths)), lambda: None)
    return [answers[path].deleted_ms for path in paths]


@pytest.mark.parametrize("is_full", [False, True])
def test_a_deletion_is_noted_first_or_else_once_it_has_made_room(node, monkeypatch, is_full):
    was_there = []

    def commit(*arguments):
        was_there.append((node.top / "old").exists())
        if is_full and was_there[-1]:
            raise OSError(errno.ENOSPC, "full")
        sent_files.commit(*arguments)

    monkeypatch.setattr(sent_files, "sync_file_system", lambda _: None)
    monkeypatch.setattr("actors.backends.job_folders.workspaces.commit", commit)
    before_ms = SystemClock().now_ms()
    asyncio.run(node.delete())
    old_ms, new_ms = _deleted_ms(node, "old", "new")
    assert old_ms >= before_ms and not new_ms
    assert was_there == ([True, False] if is_full else [True])


@pytest.mark.parametrize("path", ["", ".", "./"])
def test_no_path_stands_for_the_whole_workspace(path):
    with pytest.raises(InvalidInput, match="would be the whole workspace"):
        checked_paths(["old", path])


def test_a_deletion_in_the_checkpoint_says_nothing_about_the_files(node):
    (saves := node.work.checkpoint(FOLDER)).mkdir(parents=True, exist_ok=True)
    (saves / "old").touch()
    node.store.delete_paths(PathDeletion(ID, ("old",), checkpoint=True), 1, lambda: None)
    assert _deleted_ms(node, "old") == [0]


def test_the_last_deletion_around_a_path_counts_and_too_many_cover_everything(monkeypatch):
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 2)
    deleted = with_deletion(with_deletion({}, ["a/b"], 1), ["a"], 2)
    assert [last_deletion_ms(deleted, path) for path in ("a/b", "a/c", "ab")] == [2, 2, 0]
    assert last_deletion_ms(with_deletion(deleted, ["c"], 3), "ab") == 3


@pytest.mark.parametrize("starter", ["attempt", "move"])
def test_whatever_starts_during_a_deletion_waits_for_it(node, starter):
    delete_paths, has_begun, may_end = node.store.delete_paths, threading.Event(), threading.Event()

    def slowly(*asked):
        has_begun.set()
        may_end.wait(30)
        delete_paths(*asked)

    async def start():
        if starter == "move":
            await node.kept.locate(Selection(FOLDER, (), move="m"))
            return (node.top / "old").exists()
        async with node.workspaces.held_by(node.project.claim(node.project.run()), ID):
            return (node.top / "old").exists()

    async def race():
        deletion = asyncio.ensure_future(node.delete())
        await asyncio.to_thread(has_begun.wait, 30)
        started = asyncio.ensure_future(start())
        await asyncio.sleep(0)
        may_end.set()
        await deletion
        return await started

    node.store.delete_paths = slowly
    assert asyncio.run(race()) is False


def test_a_reader_gets_no_secret_file_that_another_run_has_left(node):
    write_secret_files(node.top.parent, {"key": "hush"})
    opened = node.contents.open(Selection(FOLDER, (".",)), lambda _: None)
    assert {entry.path for entry in opened.packed.entries} == {"new", "old"}


@pytest.mark.parametrize(
    ("blocks", "named"),
    [
        ({"a/1/w": 9, "a/2/w": 8, "a/3/w": 7, "a/4/w": 6}, ["a/1 (", "a/2 (", "a/3 ("]),
        ({"a/w": 4, "b/w": 4}, ["as a (", "b (", "new ("]),
        ({"-r f": 9, "bad\n": 5}, ["as './-r f' (", "new ("]),
        ({"../checkpoint/save": 9}, ["--checkpoint PATH", "as save ("]),
    ],
)
def test_the_line_names_paths_that_can_go_one_by_one(node, blocks, named):
    node.write(blocks)
    [item] = asyncio.run(node.workspaces.items())
    text = how_to_free(item.usage)
    assert all(part in text for part in named) and text.isprintable(), text
    assert item.size_bytes == (3 + sum(blocks.values())) * len(BLOCK)


def test_a_kept_folder_is_not_also_counted_as_other_data(node, tmp_path):
    kept, running = (keys.attempt(node.project.first, 0, n) for n in (1, 2))
    for name in (kept, running):
        (node.work.create(name) / "model").write_bytes(bytes(2**20))
    node.folders.mark(KeptFolder(kept, 1, is_uncollected=False, seen_ms=1))
    [item] = asyncio.run(OtherData(tmp_path, ["work/workspace-*"]).items())
    assert item.size_bytes == 2**20

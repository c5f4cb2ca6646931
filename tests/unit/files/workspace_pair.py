"""A local folder and its workspace, which meet without a node. Stories are written as steps:

you a=1 b=      write files, or delete those without contents; `d/a->x` is a link
run FLAGS       submit a run and let it start; `lost` submits a run that never starts
job a=1 b=      the last run writes or deletes files, and then has the artifacts `out`
get JOB PATHS   download a run, such as `r1`, or else the foreign job `x` with the same files
delete PATHS    delete paths in the workspace, as `jobctl workspace delete` does
away            the workspace's node gives no answers from now on
"""

from __future__ import annotations

import os
import re
import shutil
from itertools import count
from pathlib import Path, PurePath

from actors.backends.directories.work_directories import WorkDirectories
from actors.backends.directories.workspace_comparison import Comparison
from actors.backends.folder_store.shared import JobDirectories
from actors.backends.folder_store.workspaces import WorkspaceDirectories
from actors.core.disk.workspace_paths import PathDeletion
from actors.core.files.bundle import bundle
from actors.core.files.kept import workspace_folder
from actors.core.files.layout import lay_out
from actors.core.files.listing import FileEntry
from actors.core.files.sending import Sending
from actors.core.files.times import with_times
from actors.core.files.unreceived import unreceived_notice
from actors.core.files.workspace_update import Visit, take_changes
from actors.folders.packing import pack, walk
from actors.model.ids import id_time_ms
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec
from jobd.files.downloads.download import Download, write_replanning
from jobd.files.downloads.received import Received
from jobd.files.downloads.replaced_runs import Success
from jobd.files.downloads.sent_sets import Sent
from jobd.files.outputs import EarlierJobs
from jobd.files.sources import prepare
from jobd.files.workspaces.chosen_downloads import choose
from jobd.files.workspaces.local_workspace import LocalWorkspace
from jobd.files.workspaces.workspace_downloads import WorkspaceDownload
from jobd.files.workspaces.workspace_review import Cluster
from jobd.files.workspaces.workspace_sending import with_workspace_sets
from jobd.notices import collecting_facts, reporting_to

ID = "0" * 26


def go_on(*_):
    pass


class Pair:
    def __init__(self, top: Path) -> None:
        self.mine, work = top / "mine", WorkDirectories(top / "work")
        self.mine.mkdir()
        LocalWorkspace(self.mine).adopt(ID)
        self._workspaces = WorkspaceDirectories(work, None)
        self._store, self._folder = JobDirectories(work, None), work.path(workspace_folder(ID))
        self.theirs = self._folder / "files"
        self._chunks, self._sets, self._jobs = {}, {}, {}
        self._seconds = count(10**9)  # every change gets its own time
        self.is_away, self.is_idle = False, True
        self.notices, self.facts, self.discarded = [], [], []

    def play(self, story: str) -> Pair:
        for step in story.split(";"):
            verb, *words = step.split()
            getattr(self, verb)(*words)
        return self

    def _change(self, top: Path, changes) -> None:
        for change in changes:
            path, sign, text = re.split("(=|->)", change)
            if (place := top / path).is_dir() and not place.is_symlink():
                shutil.rmtree(place)
            place.unlink(missing_ok=True)
            if text:
                place.parent.mkdir(parents=True, exist_ok=True)
                place.symlink_to(text) if sign == "->" else place.write_text(text)
                os.utime(place, (next(self._seconds),) * 2, follow_symlinks=False)

    def you(self, *changes: str) -> None:
        self._change(self.mine, changes)

    def job(self, *changes: str) -> None:
        self._change(self.theirs, changes)
        found = walk(self.theirs / "out", "out") if (self.theirs / "out").exists() else ()
        packed = pack(found, store=self._chunks.__setitem__)
        self._chunks |= packed.listing
        self._jobs[max(self._jobs)]["artifacts"] = packed

    def delete(self, *paths: str) -> None:
        self._workspaces.delete_paths(PathDeletion(ID, paths), id_time_ms(max(self._jobs)), go_on)

    def away(self) -> None:
        self.is_away = True

    def _ask(self, files):
        return {} if self.is_away else Comparison(self._folder, go_on).answers(files)

    def _send(self, source):
        prepared = prepare(source)
        packed, times = prepared.packed, prepared.times
        self._chunks |= {it: packed.read(it) for entry in packed.entries for it in entry.chunks}
        self._sets[packed.summary.digest] = (
            with_times(packed.entries, times) if times else packed.entries
        )
        return packed.summary.digest

    def lost(self, *flags: str):
        """Flags are paths to send, or the runs whose artifacts are copied."""
        files = [{"job": flag} if flag in self._jobs else flag for flag in flags]
        job = {"type": "command", "files": [".", *files], "workspace": {"id": ID}}
        cluster = Cluster(self._ask, lambda job_id, _: job_id in self._jobs, self.is_idle)
        earlier, self.notices = EarlierJobs(lambda _: ["out"]), []
        with collecting_facts() as self.facts, reporting_to(self.notices.append):
            local = LocalWorkspace(self.mine)
            delivery = with_workspace_sets(job, self.mine, self._send, earlier, local, cluster)
        self.notices += [unreceived_notice(delivery.unreceived)] if delivery.unreceived else []
        self.discarded = [str(path.relative_to(self.mine)) for path in delivery.discarded]
        return delivery.job

    def run(self, *flags: str) -> None:
        spec, job_id = self.lost(*flags), f"r{len(self._jobs) + 1}"
        parts, copies = [], []
        for entry in spec["files"]:
            if "job" in entry:
                copies = self._jobs[entry["job"]]["artifacts"].entries
            entries = copies if "job" in entry else self._sets[entry["set"]]
            parts.append((FileSource(target=entry.get("target", "")), entries))
        entries, changes = take_changes(lay_out(parts), self._chunks.get)
        copied = {entry.path for entry in copies}
        visit = Visit(str(self.theirs), False, changes=changes, copies=copied)
        stored = JobSpec(name="j", type="command")
        sending = Sending(job_id, stored, entries, is_mounted=False, visit=visit)
        self._store.send(workspace_folder(ID), sending, self._chunks.get, go_on, go_on)
        self.notices += self._store.notices(workspace_folder(ID), job_id)
        spec |= {"artifacts": {"paths": ["out"]}}
        self._jobs[job_id] = {"id": job_id, "spec": spec}

    def get(self, job_id: str, *words: str) -> None:
        """`--force` overwrites, and `--part` means that the set lacks some artifacts."""
        paths = [word for word in words if not word.startswith("--")]
        if job_id == "x":
            self._change(foreign := self.mine.with_name("foreign"), paths)
            packed, paths = pack(walk(foreign), store=self._chunks.__setitem__), []
            self._chunks |= packed.listing
            job = {"id": "x", "spec": {}}
        else:
            packed = (job := self._jobs[job_id])["artifacts"]
        success = Success(["out"], lambda id_, files: self._ask(files) if id_ == ID else {})
        sent, self.notices = Sent(job["spec"], self.mine), []
        with Received(self.mine) as received, collecting_facts() as self.facts:
            planned = Download(
                lambda digests: bundle((digest, self._chunks[digest]) for digest in digests),
                packed.summary.digest,
                self.mine,
                paths,
                job_id=job_id,
                workspace_id=job["spec"].get("workspace", {}).get("id", ""),
                sent=sent,
                received=received,
                overwrite="--force" in words,
                renew=True,
                workspace=WorkspaceDownload.of(
                    self.mine, job, sent, is_complete="--part" not in words
                ),
                success=None if "--part" in words else success,
            )
            self.done = write_replanning(planned, None, 1, self.notices.append)
        self.choose(planned.downloads(), job_id)

    def choose(self, entries: list[FileEntry], job_id: str, inside: str = "") -> None:
        choose(LocalWorkspace(self.mine), PurePath(inside), entries, job_id, self._ask)

    @property
    def said(self) -> str:
        return "\n".join([*(notice.line for notice in self.notices), *self.facts])


def files_of(top: Path, pattern: str = "[!.]*") -> str:
    """Return the files in a folder as a story writes them, with a slash after empty folders."""

    def shown(path: Path) -> str:
        name = str(path.relative_to(top))
        if path.is_symlink():
            return f"{name}->{path.readlink()}"
        return f"{name}/" if path.is_dir() else f"{name}={path.read_text()}"

    paths = {*top.glob(pattern), *top.glob(f"{pattern}/**/*")}
    leaves = (path for path in paths if not any(other.parent == path for other in paths))
    return " ".join(sorted(map(shown, leaves)))


def set_aside_in(top: Path) -> str:
    places = sorted(top.glob(".jobd-replaced/*/"))
    return " ".join(sorted(files_of(place) for place in places if place.is_dir()))

"""A local folder and its workspace, which meet without a node. Stories are written as steps:

you a=1 b=      write files, or delete those without contents; `d/a->x` is a link
run FLAGS       submit a run and let it start; `lost` submits a run that never starts
queue FLAGS     submit a run that starts at the next `turn`
job a=1 b=      the last run writes or deletes files, and then has the artifacts `out`
get JOB PATHS   download a run, such as `r1`, or else the foreign job `x` with the same files
delete PATHS    delete paths in the workspace, as `jobctl workspace delete` does
away            the workspace's node gives no answers, until it is `back`
"""

from __future__ import annotations

import os
import re
import shutil
import time
from itertools import count
from pathlib import Path

import msgspec
import pytest
from msgspec.structs import replace

from actors.backends.job_folders import sent_files
from actors.backends.job_folders.shared import JobDirectories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.job_folders.workspace_comparison import Comparison
from actors.backends.job_folders.workspaces import WorkspaceDirectories
from actors.core.disk.workspace_paths import PathDeletion
from actors.core.files.bundle import bundle
from actors.core.files.kept import workspace_folder
from actors.core.files.layout import lay_out
from actors.core.files.sending import Sending
from actors.core.files.times import with_times
from actors.core.files.workspace_update import (
    LOCAL_STATE,
    LocalChanges,
    Visit,
    own_folders,
    read_changes,
)
from actors.errors import Conflict
from actors.folders.packing import pack
from actors.folders.walking import walk
from actors.model.ids import id_time_ms
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec
from actors.model.workspace_files import AskedFile
from jobd.client.workspace_questions import note_download
from jobd.files.answers import SIDES, Answers, Unanswered
from jobd.files.downloads.download import Download, write_replanning
from jobd.files.downloads.received import Received
from jobd.files.downloads.replaced_runs import Success
from jobd.files.downloads.sent_sets import Sent
from jobd.files.outputs import EarlierJobs
from jobd.files.sources import prepare
from jobd.files.workspaces.local_workspace import LocalWorkspace
from jobd.files.workspaces.workspace_downloads import WorkspaceDownload
from jobd.files.workspaces.workspace_review import Cluster
from jobd.files.workspaces.workspace_sending import Run, with_workspace_sets
from jobd.notices import collecting_facts, report_once, reporting_to

ID = "0" * 26
TWO_MODELS = "run; job out/w=1 out/same=s; run; job out/w=2; get r2"
SENT_DATA = "you .gitignore=data data/a=1 data/b=1; run data"
IGNORED_OUT = "you .gitignore=out"
DOWNLOADED = "run; job out/d/a=1 out/w=1; get r1"


def go_on(*_):
    pass


@pytest.fixture
def pair(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(sent_files, "sync_file_system", go_on)
    monkeypatch.setattr(os, "fsync", go_on)
    monkeypatch.setattr(time, "sleep", go_on)
    monkeypatch.chdir((made := Pair(tmp_path)).mine)
    return made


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
        self.is_away, self._queue, self.prompt = False, [], None
        self.is_upgraded, self.keys = True, {}  # further keys of each job
        self.notices, self.facts, self.refusal = [], [], ""
        self.read, self.spared = [], set()  # the last run's sources, by the client and the node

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
                place.symlink_to(text) if sign == "->" else place.write_text(
                    text.replace("\\n", "\n")
                )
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

    def back(self) -> None:
        self.is_away = False

    def _ask(self, files):
        return {} if self.is_away else Comparison(self._folder, go_on).answers(files)

    def _send(self, source):
        prepared = prepare(source)
        self.read.append(source.written)
        for notice in prepared.notices:
            report_once(notice)
        packed, times = prepared.packed, prepared.times
        self._chunks |= {it: packed.read(it) for entry in packed.entries for it in entry.chunks}
        self._sets[packed.summary.digest] = (
            with_times(packed.entries, times) if times else packed.entries
        )
        return packed.summary.digest

    def lost(self, *flags: str):
        """Flags are answers, paths to send, or the runs whose artifacts are copied."""
        use = {f.partition(":")[2]: f.partition(":")[0] for f in flags if f.startswith(SIDES)}
        given = {path and str(self.mine / path): side for path, side in use.items()}
        paths = [flag for flag in flags if not flag.startswith(SIDES)]
        files = [{"job": flag} if flag in self._jobs else flag for flag in paths]
        job = {"type": "command", "files": [".", *files], "workspace": {"id": ID}} | self.keys
        cluster = Cluster(
            self._ask, not self._queue, self._sets.__contains__, lambda: self.is_upgraded
        )
        earlier, self.notices, self.read = EarlierJobs(lambda _: ["out"]), [], []
        run, self.refusal = Run(cluster, Answers(given, self.prompt)), ""
        with collecting_facts() as self.facts, reporting_to(self.notices.append):
            try:
                local = LocalWorkspace(self.mine)
                return with_workspace_sets(job, self.mine, self._send, earlier, local, run)
            except Unanswered as error:
                self.refusal = error.message
                return None

    def queue(self, *flags: str) -> None:
        if spec := self.lost(*flags):
            self._queue.append(spec)

    def run(self, *flags: str) -> None:
        if spec := self.lost(*flags):
            self._start(spec)

    def turn(self) -> None:
        self.notices, self.facts, self.refusal = [], [], ""
        self._start(self._queue.pop(0))

    def _start(self, spec) -> None:
        job_id, folder = f"r{len(self._jobs) + 1}", workspace_folder(ID)
        sources = [FileSource(**entry) for entry in spec["files"]]
        changes = LocalChanges()
        if sources[-1].target == LOCAL_STATE:
            changes = read_changes(self._sets[sources.pop().set], self._chunks.get)
        changes = replace(changes, folders=own_folders(changes, sources))
        self.spared = self._store.received_folders(folder, changes.folders)
        parts, copies = [], []
        for source in (source for source in sources if source.target not in self.spared):
            if source.job:
                copies = self._jobs[source.job]["artifacts"].entries
            parts.append((source, copies if source.job else self._sets[source.set]))
        visit = Visit(str(self.theirs), False, copies={entry.path for entry in copies})
        stored = JobSpec(name="j", type="command")
        more = {"changes": changes, "spared": self.spared}
        sending = Sending(job_id, stored, lay_out(parts), is_mounted=False, visit=visit, **more)
        try:
            self._store.send(folder, sending, self._chunks.get, go_on, go_on)
        except Conflict as error:
            self.refusal = f"at its turn: {error.message}"
            return
        self.notices += self._store.notices(folder, job_id)
        self._jobs[job_id] = {"id": job_id, "spec": spec | {"artifacts": {"paths": ["out"]}}}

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
                workspace=WorkspaceDownload.of(received, job, sent),
                success=None if "--part" in words else success,
            )
            self.done = write_replanning(planned, None, 1, self.notices.append)
            whole = ["out"] if paths in ([], ["out"]) else []
            note_download(self._call, received, job, [planned], whole, is_current=False)

    def _call(self, operation):
        if not operation.request.body:
            return {"last_job": max(self._jobs)}
        files = msgspec.json.decode(operation.request.body, type=dict[str, list[AskedFile]])[
            "files"
        ]
        return msgspec.to_builtins({"files": self._ask(files)})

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

"""Keep a shell's folder as the manual says that the laptop's workspace should be.

The twin also knows where a question is due, and tells `OwnFiles` what you and the runs have done.
"""

from __future__ import annotations

import shutil
from collections.abc import Collection, Iterable, Mapping
from enum import IntEnum
from pathlib import Path

from tests.integration.week.own_files import Allowed, OwnFiles
from tests.integration.week.project import Project, below, folder_of, outside
from tests.integration.week.shell import Files, Shell, ShellRun, files_in
from tests.unit.files.local_files import write


class Doubt(IntEnum):
    """The reasons for a question, in the order in which a terminal shows them."""

    DELETED = 1
    OLDER = 2
    BOTH_CHANGED = 3


class Twin:
    def __init__(self, project: Project, shell: Shell) -> None:
        self._project, self._shell, self._own = project, shell, OwnFiles()
        self._known: Files = {}  # your files, as you last submitted or downloaded them
        self._written: set[tuple[str, str]] = set()  # each version that a run has written
        self._downloads: Files = {}  # as they last arrived
        self._runs_of: dict[str, str] = {}  # the last run that has brought each of those
        self._replaced: set[tuple[str, str]] = set()  # folders and runs, since the last success
        self._older: set[str] = set()  # downloads that await an answer
        self._missing: set[str] = set()  # your files that a run has deleted
        self._adopted: set[str] = set()  # the paths that you have sent or downloaded
        self._apart: list[str] = []  # the places of downloads with --to
        self._withheld: list[str] = []  # by .jobdignore
        self.due_codes: set[str] = set()  # of the next run that starts

    @property
    def files(self) -> Files:
        return files_in(self._shell.folder)

    def downloads(self) -> list[str]:
        return sorted(self._downloads.keys() & self._project.files())

    def project_files(self) -> Files:
        """Return those of your files that belong to the project."""
        yours = self._project.files()
        adopted = outside(self._apart, below(list(self._adopted), yours))
        return outside(self._withheld, self._project.unignored() | adopted)

    def allowed(self) -> Allowed:
        return self._own.allowed(self._project.files(), self.project_files())

    # -- what you do besides editing

    def send(self, folder: str) -> None:
        self._adopted.add(folder)

    def withhold(self, *folders: str) -> None:
        """With `.jobdignore`, you choose the copy that the workspace has."""
        self._withheld = list(folders)
        self._own.you_choose(below(folders, self.files))

    def download_to(self, place: str) -> None:
        self._apart.append(f"{place}/")

    def download_older(self, run_id: str, files: Files) -> None:
        self._own.you_change(files)
        self._known |= files
        self._downloads |= files
        self._runs_of |= dict.fromkeys(files, run_id)
        self._older |= files.keys()

    def delete_there(self, folder: str) -> None:
        """With `workspace delete`, you choose that jobs lack files."""
        files = below([f"{folder}/"], self.files)
        self._own.you_choose(dict.fromkeys(files))
        self._runs_of = outside([f"{folder}/"], self._runs_of)
        remove(self._shell.folder / folder)

    # -- a submission

    def doubts(self, halfway: Files | None = None) -> dict[str, Doubt]:
        """Return the paths that need an answer. While runs are queued, the node is `halfway`."""
        there = self.files if halfway is None else halfway
        doubts = dict.fromkeys(self._older, Doubt.OLDER)
        for path in self._edits().keys() & self._downloads.keys():
            if self._is_unseen(path, there):
                doubts[path] = Doubt.BOTH_CHANGED
        for path in self._deletions():
            if path in self._downloads:
                is_in_doubt = path in there
            else:
                may_be_there = path in there or halfway is not None
                is_in_doubt = may_be_there and self._project.is_ignored(path)
            if is_in_doubt:
                doubts[self._outermost_missing(path)] = Doubt.DELETED
        return doubts

    def notice_changes(self) -> None:
        """Tell the oracle of your edits, whether or not JobD goes on to ask about them."""
        self._own.you_change([*self._edits(), *self._deletions()])

    def choose_theirs(self, paths: Collection[str]) -> None:
        there = self.files
        self._own.you_choose({path: there.get(path) for path in (*paths, *_at(paths, there))})

    def receive(self, sides: Mapping[str, str]) -> None:
        """Repeat your changes in the shell, except where you have answered `theirs`."""
        there, yours = self.files, self._project.files()
        edits, deletions = self._edits(), self._deletions()
        kept = [path for path, side in sides.items() if side == "theirs"]
        self.choose_theirs(kept)
        sent = {path: yours[path] for path in (*edits, *self._older) if path not in kept}
        deleted = {self._outermost_missing(path) for path in deletions}.difference(kept)
        given_up = [*sent, *_at(deleted, there)]
        self._own.you_change(given_up)
        if _at(sides.keys() - kept, there) or any(self._is_unseen(p, there) for p in given_up):
            self.due_codes.add("workspace_files_replaced")
        write(self._shell.folder, sent)
        for path in deleted:
            remove(self._shell.folder / path)
        self._known |= edits
        self._older.clear()
        for path in deletions:
            del self._known[path]
            self._downloads.pop(path, None)

    def run(self, command: list[str]) -> ShellRun:
        ran = self._shell.run_in_place(command)
        missing = self._known.keys() - self._downloads.keys() - ran.start.keys()
        if missing - self._missing:
            self.due_codes.add("workspace_files_missing")
        self._missing = missing
        self._written |= ran.written.items()
        self._own.a_run_writes(ran.written | dict.fromkeys(ran.start.keys() - ran.end.keys()))
        return ran

    def _edits(self) -> Files:
        return dict(self.project_files().items() - self._known.items())

    def _deletions(self) -> set[str]:
        return outside(self._withheld, self._known).keys() - self._project.files().keys()

    def _is_unseen(self, path: str, there: Files) -> bool:
        """Return whether the workspace has a run's version that you haven't downloaded."""
        return (path, there.get(path)) in self._written and there[path] != self._downloads.get(path)

    def _outermost_missing(self, path: str) -> str:
        parts = (*reversed(Path(path).parents), Path(path))
        return str(next(part for part in parts if not (self._project.folder / part).exists()))

    # -- a download

    def check_download(self, run_id: str, ran: ShellRun, before: Files) -> None:
        """The laptop gets the shell's outputs. An edit that the run hasn't seen is set aside."""
        outputs = below(self._project.outputs, ran.end)
        expected = before | outputs
        for path in outputs.keys() & before.keys():
            if before[path] not in (outputs[path], ran.start.get(path), self._downloads.get(path)):
                self._check_is_set_aside(path, before[path])
        for path in self._rest_of_replaced_runs(ran, before, expected):
            self._check_is_set_aside(path, expected.pop(path))
            del self._downloads[path], self._known[path]
        unlike = sorted(self._project.files().items() ^ expected.items())
        assert not unlike, f"the laptop has other files than the shell: {unlike}"
        self._own.you_change(path for path, _ in expected.items() ^ before.items())
        arrived = {
            p: text for p, text in outputs.items() if p in self._downloads or before.get(p) != text
        }
        self._known |= outputs
        self._downloads |= arrived
        self._runs_of |= dict.fromkeys(arrived, run_id)
        self._adopted.update(path for path in self._project.outputs if below([path], outputs))

    def _check_is_set_aside(self, path: str, text: str) -> None:
        copies = self._project.folder.glob(f".jobd-replaced/*/{path}")
        assert text in map(Path.read_text, copies), f"a download has destroyed your {path}"

    def _rest_of_replaced_runs(self, ran: ShellRun, before: Files, after: Files) -> list[str]:
        """Return the unedited downloads that the shell has lost, and that a success takes away."""
        changed = (path for path in self._runs_of.keys() & before if before[path] != after[path])
        self._replaced |= {(folder_of(path), self._runs_of[path]) for path in changed}
        if not ran.outcome.has_succeeded:
            return []
        replaced, self._replaced = self._replaced, set()
        lost = dict(self._downloads.items() & before.items()).keys() - ran.end.keys()
        return [path for path in lost if (folder_of(path), self._runs_of.get(path)) in replaced]


def _at(paths: Iterable[str], files: Files) -> list[str]:
    tops = tuple(f"{path}/" for path in paths)
    return [path for path in files if f"{path}/".startswith(tops)]


def remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)

"""Name your files that a run won't get in its workspace, and count those that it deletes.

A review changes the folder's state only in memory. `workspace_sending.py` stores that state.

A change under an ignored or outside path is named until you send that path again, or delete it. A
chosen download is named until you or a run change its file, but only once if the workspace has no
such file. A download that the workspace has lost is named if you send its folder, and an edit of an
ignored download is named once.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.files.listing import FileEntry
from actors.core.files.unreceived import Entry, Unreceived, by_job, fate_of_choice
from actors.core.files.workspace_update import Download
from actors.model.workspace_files import AskedFile, HeldFile, There
from jobd.files.choosing.selection import innermost
from jobd.files.downloads.received import Received
from jobd.files.workspaces.chosen_downloads import Ask, add_choice, update_choice
from jobd.files.workspaces.ignored_paths import Changes, IgnoredPaths
from jobd.files.workspaces.local_workspace import LocalWorkspace, contents_of
from jobd.files.workspaces.outside_paths import outside_changes

_SENT_BY_NAME: Final = 5  # beyond that, a line names the folders of edited downloads


class Run(NamedTuple):
    """What a run brings to its workspace, by paths in the local folder."""

    files: Mapping[str, FileEntry]
    named: Collection[str]  # as with `--send`
    gone: Collection[str]
    downloads: Mapping[str, str]  # the jobs of the unchanged downloads among `files`
    states: Mapping[str, str]  # of all downloads from the workspace
    is_replaced: Callable[[str], bool]  # by a job's artifacts, a dataset or another folder
    entry_for: Callable[[str], Entry]  # returns the entry of `files` that would send a path


class Cluster(NamedTuple):
    """`supplies` says whether a job's artifacts have a path. `is_idle` means that no run is due."""

    ask: Ask
    supplies: Callable[[str, str], bool]
    is_idle: bool


class Review:
    """Creating it asks the workspace's node, but only if some file may not arrive."""

    def __init__(
        self, local: LocalWorkspace, run: Run, ignored: IgnoredPaths, cluster: Cluster
    ) -> None:
        self._local, self._run, self._cluster = local, run, cluster
        self._choose_foreign_downloads()
        changes = list(ignored.changes(self._is_own_and_unsent))
        changes += outside_changes(local.contents.outside, self._is_brought)
        gone = [path for path in run.gone if path in local.contents.files]
        removed = self._newly_deleted_downloads()
        named = self._named_downloads()
        choices = [path for path in local.choices if not run.is_replaced(path)]
        roots = (each.root for each in changes)
        self._held = self._ask(choices, [*roots, *gone, *removed, *named])

        self.deleted = [path for path in gone if self._there(path) != "written"]
        self.undeleted = [path for path in (*gone, *removed) if self._there(path) == "written"]
        self.discarded = [path for path in run.downloads if self._there(path) == "written"]
        self.lagging = [path for path in named if self._there(path) == "written"]
        self.unchecked: list[Download] = []  # the node decides about these when the run starts
        downloads = {path: self._lost(path) for path in named if self._there(path) == "missing"}
        downloads |= {download.file.path: download for download in self._withheld(choices)}
        self.unreceived = by_job(downloads.values())
        self.unreceived += map(self._described, filter(self._is_in_workspace, changes))
        self.unreceived += map(self._described, self._edited_downloads(ignored))

    @cached_property
    def _received(self) -> Received:
        return Received(self._local.folder)

    def _is_brought(self, path: str) -> bool:
        return path in self._run.files or self._run.is_replaced(path)

    def _is_own_and_unsent(self, path: str) -> bool:
        """Return whether a path is no download, and the run brings nothing to it."""
        if self._is_brought(path) or self._run.states.get(path, "edited") != "edited":
            return False
        is_download = path in self._received and self._received.job_of(path) is not None
        return not (is_download or path in self._local.choices)

    def _choose_foreign_downloads(self) -> None:
        """A download can't note its choices while the folder lacks its mark."""
        local, run = self._local, self._run
        for path, job_id in run.downloads.items():
            is_new = local.contents.files.get(path) != contents_of(run.files[path])
            if is_new and run.states.get(path) != "unchanged" and path not in local.choices:
                add_choice(local, run.files[path], job_id)

    def _newly_deleted_downloads(self) -> list[str]:
        """Return the downloads that you have deleted since the last run, and note that."""
        receipts = self._local.receipts
        deleted = (path for path, state in self._run.states.items() if state == "deleted")
        new = [path for path in deleted if not receipts[path].was_deleted]
        for path in new:
            receipts[path] = replace(receipts[path], was_deleted=True)
        return new

    def _named_downloads(self) -> list[str]:
        """Return the downloads that the run leaves out of the folders that you have named."""
        run = self._run
        if not run.named:
            return []
        unchanged = (path for path, state in run.states.items() if state == "unchanged")
        named = (path for path in unchanged if innermost(path, run.named))
        return [path for path in named if not self._is_brought(path)]

    def _ask(self, choices: Sequence[str], others: Sequence[str]) -> Mapping[str, HeldFile]:
        questions = {path: self._local.choices[path].file for path in choices}
        for path in (*others, *self._run.downloads):
            questions.setdefault(path, AskedFile(path))
        return self._cluster.ask(list(questions.values())) if questions else {}

    def _there(self, path: str) -> There | None:
        return self._held[path].there if path in self._held else None

    def _lost(self, path: str) -> Download:
        return self._download(AskedFile(path), self._local.receipts[path].job_id)

    def _download(self, file: AskedFile, job_id: str) -> Download:
        return Download(file, job_id, bool(job_id) and self._cluster.supplies(job_id, file.path))

    def _withheld(self, paths: Sequence[str]) -> Iterator[Download]:
        """Yield the choices that the run doesn't get, and forget those that are settled."""
        choices, run = self._local.choices, self._run
        for path in paths:
            file, job_id, held = choices[path].file, choices[path].job_id, self._held.get(path)
            fate = fate_of_choice(
                held, is_sent=path in run.files, is_edit=path not in run.downloads
            )
            if fate == "open":
                self.unchecked.append(self._download(file, job_id))
                continue
            if fate == "withheld" and held is not None:
                update_choice(self._local, path, held)
            else:
                del choices[path]
            if fate != "settled":
                yield self._download(file, job_id)

    def _is_in_workspace(self, changes: Changes) -> bool:
        """Forget a path that has been deleted in the workspace, so it is like any ignored path."""
        if not (self._there(changes.root) == "missing" and self._cluster.is_idle):
            return True
        contents = self._local.contents
        for by_path in (contents.files, contents.named, contents.outside):
            for path in [path for path in by_path if innermost(path, (changes.root,))]:
                del by_path[path]
        return False

    def _edited_downloads(self, ignored: IgnoredPaths) -> Iterator[Changes]:
        """Yield each edit of an ignored download once, because it may be a mere note of yours."""
        local, new = self._local, []
        edited = (path for path, state in self._run.states.items() if state == "edited")
        for path in filter(self._is_own_and_unsent, edited):
            receipt, version = local.receipts[path], local.version_of(path)
            is_new = path not in local.contents.files and ignored.is_left_out(path)
            if is_new and version is not None and version != receipt.reported:
                local.receipts[path] = replace(receipt, reported=version)
                new.append(path)
        roots: dict[str, list[str]] = {}
        for path in new:
            folder = local.receipts[path].whole_folder if len(new) > _SENT_BY_NAME else ""
            roots.setdefault(folder or path, []).append(path)
        return (Changes(root, paths) for root, paths in roots.items())

    def _described(self, changes: Changes) -> Unreceived:
        entry = self._run.entry_for(changes.root)
        if not changes.paths:
            detail = "ignored, and last sent by an earlier version of JobD"
            return Unreceived("any changes to", [changes.root], [entry], detail)
        return Unreceived("your changes to", changes.paths, [entry], changes.cause)

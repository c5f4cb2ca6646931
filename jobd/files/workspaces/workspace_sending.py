"""Send a folder to its workspace: its files without the downloads, and a list of its changes.

The files alone can't show whether a missing file was deleted or merely left out. So the list names
every path that was ever sent and is now gone, and a cancelled run loses no deletion.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import Any, NamedTuple

from msgspec.structs import replace

from actors.core.files.nesting import folders_of, is_inside
from actors.core.files.patterns import Patterns
from actors.core.supervisor.volume import volumes_of
from actors.folders.resuming import Version
from actors.folders.walking import Found
from actors.model.workspace_files import AskedFile
from jobd.files.answers import Answers
from jobd.files.change_lists import with_changes
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import stored_listing
from jobd.files.local_paths import entries_with
from jobd.files.outputs import EarlierJobs, incoming_artifacts
from jobd.files.sizes import some_of
from jobd.files.sources import Source, located, with_sets
from jobd.files.workspaces.belongings import Belongings
from jobd.files.workspaces.built_paths import added_since_build, note_build, take_changed
from jobd.files.workspaces.displaced import retire_credentials, save_from_mounts
from jobd.files.workspaces.download_folders import additions
from jobd.files.workspaces.download_states import Downloads
from jobd.files.workspaces.ignored_sets import LABEL, IgnoredSets
from jobd.files.workspaces.local_workspace import LocalWorkspace
from jobd.files.workspaces.project_paths import ProjectPaths
from jobd.files.workspaces.workspace_downloads import Ask
from jobd.files.workspaces.workspace_review import Cluster, reviewed
from jobd.notices import mention


class Run(NamedTuple):
    """The circumstances of a run. `seen` has the versions of files that were just looked at."""

    cluster: Cluster
    answers: Answers = Answers()
    seen: Mapping[str, Version] = {}
    is_dry: bool = False  # the folder's state stays as it is


def with_workspace_sets(
    job: dict[str, Any],
    start: Path,
    send: Callable[[Source], str],
    earlier: EarlierJobs,
    local: LocalWorkspace,
    run: Run,
) -> dict[str, Any]:
    """Like `with_sets`, for a job whose `project` is the local folder of its workspace.

    Raises Conflict if a question has no answer, before anything is sent.
    """
    places = ((place, path) for path, place in located(job, start.absolute()))
    named = {place: path for place, path in places if place and not place.startswith("/")}
    if is_command := job.get("type") == "command":
        take_changed(local)
    project, received = ProjectPaths(local, named), Received(local.folder)
    receipts = dict(received.receipts)
    mounts, artifacts = _mounts(job), Patterns(incoming_artifacts(job, earlier))
    downloads = Downloads(received, job["workspace"]["id"], run.seen)

    def is_replaced(path: str) -> bool:
        return is_inside(mounts, path) or artifacts.covers(path)

    if earlier.resumed:  # its `--use` may be meant for the resume's own question
        local.belongings.answered = []
    review = reviewed(project, downloads, is_replaced, run.cluster, run.answers)
    save_from_mounts(project, mounts, run.cluster)
    retire_credentials(project, run.cluster)
    unsent = review.unsent()
    ignored = IgnoredSets(project, unsent, mounts, send, run.cluster.has_set)
    sent = _Sent(project, unsent, ignored, send, run.cluster.ask)
    job = _without_inherited(job, project.belongings.named)
    job = with_sets(job, start, sent.send, earlier._replace(workspace=local.folder))
    files, others = sent.paths_in(job)
    project.follow_ignored_folders(files)

    def loose() -> Iterator[Found]:
        added = added_since_build(local) if is_command else ()
        paths = _single_files(project.belongings, added).union(downloads.yours) - files
        paths = {path for path in paths if not is_replaced(path)}
        yield from project.find(paths, with_contents=False)
        yield from project.find(additions(local, received), with_contents=True)

    entries = ignored.entries(files | others, loose)
    _mention_new(project, ignored.paths - downloads.yours.keys())
    _note_sent(local, job, files, others | ignored.paths)
    if not run.is_dry:
        local.save()
        if received.receipts != receipts:
            received.save()
    changes = replace(
        review.changes(),
        gone=frozenset(project.belongings.gone),
        given_up=project.belongings.given_up,
        named=frozenset(named),
        folders=ignored.folders,
        own_downloads=frozenset(unsent if job.get("type") == "container" else ()),
    )
    return with_changes(_with_entries(job, entries), changes, send)


def _single_files(belongings: Belongings, added: Iterable[str]) -> set[str]:
    """Return the paths that belong to the project by themselves, and not through a named path."""
    vacated = (path for path in belongings.deleted if not is_inside(belongings.downloaded, path))
    known = (*belongings.ignored, *belongings.files, *vacated, *added)
    folders = tuple(f"{place}/" for place in belongings.named)
    return {path for path in known if not path.startswith(folders)} - belongings.named.keys()


def _mention_new(project: ProjectPaths, unasked: set[str]) -> None:
    """Name the ignored files that a run sends `unasked` for the first time."""
    new = set(filterfalse(project.is_outside, unasked.difference(project.belongings.ignored)))
    if new:
        mention(f"the run gets {some_of(new - folders_of(new))} too, although Git ignores that")


def _note_sent(
    local: LocalWorkspace, job: dict[str, Any], files: set[str], others: set[str]
) -> None:
    belongings = local.belongings
    belongings.note_sent(files, others)
    note_build(local, job, {*files, *belongings.ignored} if job.get("build") else ())


class _Sent:
    """Sends the sources that a job names, and notes their paths."""

    def __init__(
        self,
        project: ProjectPaths,
        unsent: Collection[str],
        ignored: IgnoredSets,
        send: Callable[[Source], str],
        ask: Ask,
    ) -> None:
        self._project, self._unsent, self._ignored = project, unsent, ignored
        self._send, self._ask = send, ask
        self._places = {path: place for place, path in project.named.items()}
        self._own: set[str] = set()  # digests

    def send(self, source: Source) -> str:
        unsent = self._unsent if source.build is None else self._omitted_from_build(source.path)
        source = _without(source, self._project.folder, unsent)
        place = self._places.get(source.path)
        if place is None or source.build is not None:
            digest = self._send(source)
        else:
            digest = self._ignored.send_named(place, source)
        if source.path == self._project.folder or place is not None:
            self._own.add(digest)
        return digest

    def _omitted_from_build(self, context: Path) -> list[str]:
        """Return the downloads that the workspace has. You may name one that the build needs."""
        top = self._project.folder
        unnamed = filterfalse(partial(is_inside, self._project.named), self._unsent)
        asked = [AskedFile(path) for path in sorted(unnamed)] if context.is_relative_to(top) else []
        held = self._ask(asked) if asked else {}
        return [path for path, file in held.items() if file.there != "missing"]

    def paths_in(self, job: dict[str, Any]) -> tuple[set[str], set[str]]:
        """Return the paths of the project's own files, and those of the named sources."""
        files: set[str] = set()
        others = set(self._project.named)
        for entry in entries_with("set", job):
            target = entry.get("target", "")
            if entry["set"] not in self._own - self._ignored.unread or target.startswith("/"):
                continue
            listing = stored_listing(entry["set"], None) or ()
            paths = {posixpath.join(target, each.path) for each in listing}
            is_named = bool(target) or self._project.named.keys() >= paths
            (others if is_named else files).update(paths)
        # An ignored folder that is sent empty, for the job's results, doesn't bring its files.
        empty = (files - folders_of(files)) - set(self._project.belongings.files)
        made = (path for path in empty if (self._project.folder / path).is_dir())
        outer = {p for path in made for p in (path, *folders_of([path]))}
        return files - {p for p in outer if self._project.is_ignored(p, is_a_folder=True)}, others


def _without(source: Source, top: Path, downloads: Collection[str]) -> Source:
    """Leave the downloads out of a folder. A file that the user has named is always sent."""
    is_own = source.path == top or source.is_addition or source.build is not None
    if source.name or source.is_temporary or not is_own:
        return source
    if not source.path.is_relative_to(top):
        return source
    prefix = "".join(f"{name}/" for name in source.path.relative_to(top).parts)
    inside = tuple(path.removeprefix(prefix) for path in downloads if path.startswith(prefix))
    if source.build is not None:
        return source._replace(build=source.build._replace(in_workspace=frozenset(inside)))
    return source._replace(outputs=source.outputs._replace(in_workspace=inside))


def _mounts(job: dict[str, Any]) -> set[str]:
    """Return the places of a job's datasets and volumes."""
    places = [entry.get("target") or entry["dataset"] for entry in entries_with("dataset", job)]
    places += [volume.get("target") for volume in volumes_of(job)]
    return {posixpath.normpath(place) for place in places if isinstance(place, str)}


def _without_inherited(job: dict[str, Any], named: Collection[str]) -> dict[str, Any]:
    """Drop a resumed job's copies of the paths that this run sends anew, if they still belong."""

    def is_outdated(entry: Any) -> bool:
        if not (isinstance(entry, dict) and "set" in entry and "source" in entry):
            return False
        target, name = entry.get("target", ""), posixpath.basename(entry["source"])
        return entry["source"] == LABEL or target in named or posixpath.join(target, name) in named

    if not isinstance(job.get("files"), list | tuple):
        return job
    return job | {"files": [entry for entry in job["files"] if not is_outdated(entry)]}


def _with_entries(job: dict[str, Any], entries: list[dict[str, str]]) -> dict[str, Any]:
    """Put the ignored files right after the project's, so that all other sources win."""
    files = job["files"]
    first = next(i for i, entry in enumerate(files) if "source" in entry and "target" not in entry)
    return job | {"files": [*files[: first + 1], *entries, *files[first + 1 :]]}

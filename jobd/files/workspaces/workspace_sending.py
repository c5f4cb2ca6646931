"""Send a folder to its workspace: its files without the downloads, and a list of its changes.

The files alone can't show whether a missing file was deleted or merely left out. So the list names
every path that was ever sent and is now gone, and a cancelled run loses no deletion.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
from msgspec.structs import replace

from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.patterns import Patterns
from actors.core.files.unreceived import Entry, Unreceived
from actors.core.files.workspace_update import CHANGES_FILE, LOCAL_STATE, LocalChanges
from jobd.files.choosing.selection import innermost
from jobd.files.downloads.earlier_downloads import earlier_downloads
from jobd.files.downloads.sent_sets import Sent
from jobd.files.local_paths import entries_with
from jobd.files.outputs import EarlierJobs, incoming_artifacts
from jobd.files.sizes import some_of
from jobd.files.sources import Source, located, with_sets
from jobd.files.workspaces.ignored_paths import IgnoredPaths
from jobd.files.workspaces.local_workspace import LocalWorkspace, contents_of
from jobd.files.workspaces.outside_paths import as_sent
from jobd.files.workspaces.workspace_review import Cluster, Review, Run
from jobd.notices import mention


class Delivery(NamedTuple):
    """A job with file sets, and what its user should hear about them."""

    job: dict[str, Any]
    unreceived: Sequence[Unreceived] = ()
    discarded: Sequence[Path] = ()  # they are in its sets, but the workspace keeps its own versions


def with_workspace_sets(
    job: dict[str, Any],
    start: Path,
    send: Callable[[Source], str],
    earlier: EarlierJobs,
    local: LocalWorkspace,
    cluster: Cluster | None,
) -> Delivery:
    """Like `with_sets`, for a job whose `project` is the local folder of its workspace.

    A dry run has no `cluster`, and leaves the folder's state as it is.
    """
    before = _state(local)
    states = local.review_all()
    unsent = [path for path, state in states.items() if state != "edited"]
    if local.sent:  # a new workspace starts with the downloads, like a fresh folder
        earlier = earlier._replace(workspace=local.folder)
    sent: dict[str, Any] = with_sets(
        job, start, lambda source: send(_without(source, local.folder, unsent)), earlier
    )
    named, outside = _named(job, start, local.folder)
    run, ignored = _run(sent, local, states, named, earlier, start)
    changes = _changes(local, run, ignored)
    if job.get("type") == "container":
        changes = replace(changes, own_downloads=frozenset(unsent))
    if cluster is None:
        return Delivery(_with_changes(sent, changes, send))
    review = Review(local, run, ignored, cluster)
    relies_on = {path: it for path, it in changes.relies_on.items() if path in local.contents.named}
    changes = replace(changes, relies_on=relies_on, unchecked=tuple(review.unchecked))
    _note_sent(local, run, changes, ignored, outside)
    _save_changed(local, before)
    _mention_changes(review, run)
    discarded = [local.folder / path for path in review.discarded]
    return Delivery(_with_changes(sent, changes, send), review.unreceived, discarded)


def _without(source: Source, top: Path, downloads: Collection[str]) -> Source:
    """Leave the downloads out of a folder. A file that the user has named is always sent.

    A deleted download is among them, because it may have left an empty folder.
    """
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


def _named(job: dict[str, Any], start: Path, top: Path) -> tuple[set[str], dict[str, Path]]:
    """Return the folder's paths that a job sends by name, and its other sources by their places."""
    named, outside = set(), {}
    for path, place in located(job, start.absolute()):
        if not place or place.startswith("/"):
            continue
        if os.path.realpath(top / place) == str(path):
            named.add(place)
        else:
            outside[place] = path
    return named, outside


def _run(
    job: dict[str, Any],
    local: LocalWorkspace,
    states: Mapping[str, str],
    named: Collection[str],
    earlier: EarlierJobs,
    start: Path,
) -> tuple[Run, IgnoredPaths]:
    sent = Sent(job, local.folder)
    files = sent.originals.entries
    downloads = earlier_downloads(local.folder, ["."], among=files)
    downloads |= {p: local.receipts[p].job_id for p in files if states.get(p) == "unchanged"}
    ignored = IgnoredPaths(local, named, files)
    datasets = (entry.get("target") or entry["dataset"] for entry in entries_with("dataset", job))
    replaced = Patterns([*incoming_artifacts(job, earlier), *datasets])

    def is_replaced(path: str) -> bool:
        return replaced.covers(path) or (path not in files and path in sent.everything.entries)

    entry_for = partial(_entry_for, local, start)
    run = Run(files, named, ignored.deletions(), downloads, states, is_replaced, entry_for)
    return run, ignored


def _entry_for(local: LocalWorkspace, start: Path, place: str) -> Entry:
    """Return the entry of `files` that sends your files for a place in the workspace."""
    outside = local.contents.outside.get(place)
    path = Path(os.fsdecode(outside.path)) if outside else local.folder / place
    source = str(path)
    with suppress(ValueError):  # it is on another drive
        source = Path(os.path.relpath(path, os.path.realpath(start))).as_posix()
    has_own_name = source.startswith("../") and path.name == place
    return source if source == place or has_own_name else {"source": source, "target": place}


def _changes(local: LocalWorkspace, run: Run, ignored: IgnoredPaths) -> LocalChanges:
    edited = (path for path in run.files if run.states.get(path) == "edited")
    earlier = local.contents.named.items()
    return LocalChanges(
        gone=frozenset(run.gone),
        downloads=frozenset(run.downloads),
        edited_downloads={path: local.receipts[path].job_id for path in edited},
        sends=_digests(run),
        relies_on={
            path: digest
            for path, digest in earlier
            if path in ignored.roots and not run.is_replaced(path)
        },
    )


def _digests(run: Run) -> dict[str, str]:
    """Identify the files under each path that a run names."""
    entries: dict[str, list[FileEntry]] = {path: [] for path in run.named}
    for path in sorted(run.files) if run.named else ():
        if top := innermost(path, run.named):
            entries[top].append(run.files[path])
    return {path: digest_of(msgspec.msgpack.encode(its))[:32] for path, its in entries.items()}


def _note_sent(
    local: LocalWorkspace,
    run: Run,
    changes: LocalChanges,
    ignored: IgnoredPaths,
    outside: Mapping[str, Path],
) -> None:
    local.note_sent(run.files)
    files, named = local.contents.files, local.contents.named
    for path in run.gone:
        files.pop(path, None)
    files |= {path: contents_of(it) for path, it in run.files.items() if it.kind != "directory"}
    for path in [path for path in named if path in run.files and innermost(path, run.named)]:
        del named[path]  # a folder around it has taken its place
    named |= changes.sends
    for path in local.contents.outside.keys() & run.files.keys():
        del local.contents.outside[path]
    local.contents.outside |= as_sent(outside)
    local.contents.ignored = ignored.ever_sent()


def _state(local: LocalWorkspace) -> tuple[object, ...]:
    return dict(local.receipts), dict(local.choices), local.contents.copy()


def _save_changed(local: LocalWorkspace, before: tuple[object, ...]) -> None:
    savers = local.save_receipts, local.save_choices, local.save_contents
    for save, old, new in zip(savers, before, _state(local), strict=True):
        if old != new:
            save()


def _mention_changes(review: Review, run: Run) -> None:
    if deleted := review.deleted:
        count = f"{len(deleted):,} files" if len(deleted) > 1 else "1 file"
        mention(f"the run deletes {count} in the workspace: {some_of(deleted)}")
    named = [path for path in review.discarded if innermost(path, run.named)]
    if kept := {*review.undeleted, *named, *review.lagging}:
        mention(f"the workspace keeps its own version of {some_of(kept)}, which a job has written")


def _with_changes(
    job: dict[str, Any], changes: LocalChanges, send: Callable[[Source], str]
) -> dict[str, Any]:
    files = [entry for entry in job["files"] if not _has_changes(entry)]  # of a resumed job
    return job | {"files": files + _entries_for(changes, send)}


def _has_changes(entry: object) -> bool:
    return isinstance(entry, dict) and entry.get("target") == LOCAL_STATE


def _entries_for(changes: LocalChanges, send: Callable[[Source], str]) -> list[dict[str, str]]:
    if changes == LocalChanges():
        return []
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, CHANGES_FILE).write_bytes(msgspec.json.encode(changes, order="sorted"))
        label = "the list of your changes"
        digest = send(Source(label, Path(folder), "", is_temporary=True, is_bookkeeping=True))
    return [{"set": digest, "target": LOCAL_STATE}]

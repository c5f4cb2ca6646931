"""Decide what a job is sent at the paths of artifacts, where earlier runs have left their files."""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Collection, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.core.files.nesting import folders_of, is_inside
from actors.folders.walking import Found, is_folder
from jobd.files.choosing.selection import Selection
from jobd.files.downloads.earlier_downloads import earlier_downloads
from jobd.files.downloads.received import with_jobs
from jobd.files.local_paths import artifact_paths, entries_with, jobs_in
from jobd.files.output_folders import OutputFolders, output_folders
from jobd.notices import mention

# It dates from 2000, so that `make` doesn't take the empty folder for an up-to-date target.
_EMPTY_FOLDER: Final = os.stat_result(
    (stat.S_IFDIR, *[0] * 9), {"st_mtime_ns": 946_684_800 * 10**9}
)


class EarlierJobs(NamedTuple):
    """The jobs on which a spec builds. `artifacts_of` returns the patterns of a job's artifacts."""

    artifacts_of: Callable[[str], Sequence[str]] = lambda _: ()
    resumed: str = ""
    workspace: Path | None = None  # the local folder of the workspace in which they have run


class Outputs(NamedTuple):
    """The parts of a local folder that are at the paths of artifacts."""

    folders: OutputFolders = OutputFolders()
    downloads: tuple[tuple[str, str], ...] = ()  # with their jobs; sending them is mentioned
    superseded: tuple[str, ...] = ()  # downloads that would mix with another job's artifacts
    in_workspace: tuple[str, ...] = ()  # downloads from the workspace in which the job runs


def outputs_in(folder: Path, place: str, spec: dict[str, Any], earlier: EarlierJobs) -> Outputs:
    """Return the outputs in a folder that a job, or each step of a pipeline, gets at `place`."""
    jobs = jobs_in(spec)
    artifacts = [path for job in jobs for path in artifact_paths(job)]
    folders = output_folders(folder, place, jobs)
    # A workspace has the files of its downloads anyway, and they may be very many.
    is_in_workspace = earlier.workspace is not None and folder.is_relative_to(earlier.workspace)
    downloads = {} if is_in_workspace else earlier_downloads(folder, artifacts, place)
    if earlier.resumed:  # only the results of later jobs are new to it, and ids sort by time
        downloads = {path: job for path, job in downloads.items() if job > earlier.resumed}
    superseded = earlier_downloads(folder, incoming_artifacts(spec, earlier), place)
    return Outputs(folders, tuple(downloads.items()), tuple(superseded))


def with_outputs(folder: Path, selection: Selection, outputs: Outputs) -> Selection:
    """Return a folder's selection with its output folders, and without superseded downloads."""
    if outputs == Outputs():
        return selection
    found = {entry.path: entry for entry in selection.found}
    found = without_paths(found, (*outputs.superseded, *outputs.in_workspace))
    # A job may have deleted these in the workspace since.
    known = {*outputs.in_workspace, *folders_of(outputs.in_workspace)}
    for path in outputs.folders.made:
        parent = path.rpartition("/")[0]
        is_in_real_folder = not parent or (parent in found and is_folder(found[parent].stat))
        if is_in_real_folder and path not in known:
            found.setdefault(path, Found(str(folder / path), path, _EMPTY_FOLDER))
    selection.notices.extend(outputs.folders.notices(found))
    if sent := {path: job for path, job in outputs.downloads if path in found}:
        mention(f"the job starts with an earlier download of {with_jobs(sent)}")
    return selection._replace(found=list(found.values()))


def without_paths(found: dict[str, Found], paths: Collection[str]) -> dict[str, Found]:
    """Remove files and the folders that they leave empty, which could pass for checkpoints."""
    if not (paths and found):
        return found
    files = {path for path, entry in found.items() if not is_folder(entry.stat)}.difference(paths)
    gone = {*paths, *(folders_of(paths) - folders_of(files))}
    return {path: entry for path, entry in found.items() if not is_inside(gone, path)}


def incoming_artifacts(job: dict[str, Any], earlier: EarlierJobs) -> list[str]:
    """Return the patterns of the paths at which a job gets the artifacts of other jobs."""
    patterns = []
    for entry in entries_with("job", job):
        target = str(entry.get("target") or "")
        if target.startswith("/"):  # it is outside a container's working directory
            continue
        if not entry.get("artifact"):
            patterns += [
                f"{target}/{path}".lstrip("/") for path in earlier.artifacts_of(entry["job"])
            ]
        elif not target:
            patterns.append(str(entry["artifact"]))
    return patterns

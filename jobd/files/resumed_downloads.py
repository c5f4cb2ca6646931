"""Send files to a resumed job's folder, where your edits win, but your downloads don't."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.patterns import Patterns
from actors.core.files.workspace_update import LocalChanges
from actors.model.ids import id_time_ms
from jobd.files.answers import Answers, Question
from jobd.files.change_lists import with_changes
from jobd.files.downloads.earlier_downloads import earlier_downloads
from jobd.files.downloads.receipt import new_id
from jobd.files.local_paths import entries_with
from jobd.files.outputs import EarlierJobs
from jobd.files.sizes import from_here
from jobd.files.sources import Source, with_sets

_OTHER_JOBS: Final = Question(
    "you have downloaded {} from another job than the one that you resume",
    "use your download",
    "use the resumed job's version",
)


def with_resumed_sets(
    job: dict[str, Any],
    start: Path,
    send: Callable[[Source], str],
    earlier: EarlierJobs,
    answers: Answers,
    shares_folder: Callable[[str], bool],
) -> dict[str, Any]:
    """Like `with_sets`, for a job that continues in an earlier job's folder. Raises Conflict.

    `shares_folder` says whether a job has worked in that folder.
    """
    sources: dict[str, Source] = {}

    def send_and_note(source: Source) -> str:
        if source.build is not None:  # the job's folder has these, as a workspace would
            downloads = earlier_downloads(source.path, earlier.artifacts_of(earlier.resumed))
            own = frozenset(path for path, job_id in downloads.items() if shares_folder(job_id))
            source = source._replace(build=source.build._replace(in_workspace=own))
        sources[digest := send(source)] = source
        return digest

    sent: dict[str, Any] = with_sets(job, start, send_and_note, earlier)
    if sources.keys().isdisjoint(entry["set"] for entry in entries_with("set", sent)):
        return sent
    downloads = {path: (file, job_id) for path, file, job_id in _downloads(sent, sources)}
    results = Patterns(earlier.artifacts_of(earlier.resumed) if downloads else ())
    since_ns = id_time_ms(earlier.resumed) * 10**6
    chosen = {
        from_here(file): path
        for path, (file, job_id) in downloads.items()
        if job_id != earlier.resumed
        and results.covers(path)
        and file.lstat().st_mtime_ns > since_ns
    }
    sides = answers.settle(Path.cwd(), [_OTHER_JOBS._replace(paths=chosen)])
    mine = {chosen[file]: new_id() for file, side in sides.items() if side == "mine"}
    changes = LocalChanges(downloads=frozenset(downloads.keys() - mine), edited_downloads=mine)
    return with_changes(sent, changes, send)


def _downloads(
    job: dict[str, Any], sources: Mapping[str, Source]
) -> Iterator[tuple[str, Path, str]]:
    """Yield each unchanged download in the sources: its path in the job, its file and its job."""
    work = f"/{CONTAINER_WORK}"
    for entry in entries_with("set", job):
        if (source := sources.get(entry["set"])) is None or source.is_temporary:
            continue
        folder = source.path.parent if source.name else source.path
        among = [source.path.name] if source.name else None
        for path, job_id in earlier_downloads(folder, ["."], among=among).items():
            in_job = posixpath.join(work, entry.get("target", ""), source.name or path)
            yield posixpath.relpath(in_job, work), folder / path, job_id

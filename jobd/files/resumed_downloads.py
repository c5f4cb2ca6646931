"""Send files to a resumed job's folder, where your edits win, but your downloads don't."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, Final

from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.nesting import is_inside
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
from jobd.files.sources import Source, located, with_sets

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
        if source.build is not None:  # the job's folder has these, but you may name one
            results = earlier_downloads(source.path, earlier.artifacts_of(earlier.resumed))
            named = {place for _, place in located(job, start.absolute())}
            own = (path for path, job_id in results.items() if shares_folder(job_id))
            omitted = frozenset(path for path in own if not is_inside(named, path))
            source = source._replace(build=source.build._replace(in_workspace=omitted))
        sources[digest := send(source)] = source
        return digest

    sent: dict[str, Any] = with_sets(job, start, send_and_note, earlier)
    # A Dockerfile usually copies its folder to the directory in which the job works.
    build = [sent["build"]] if isinstance(sent.get("build"), dict) else []
    all_entries = [*entries_with("set", sent), *build]
    entries = [entry for entry in all_entries if entry["set"] in sources]
    if not entries:
        return sent
    placed = [(sources[e["set"]], "" if e in build else e.get("target", "")) for e in entries]
    downloads = {path: (file, job_id) for path, file, job_id in _downloads(placed)}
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
    unchanged = frozenset(downloads.keys() - mine)
    named = {_in_job(target, source.name) for source, target in placed if source.name}
    own = frozenset(path for path in unchanged - named if shares_folder(downloads[path][1]))
    changes = LocalChanges(
        downloads=unchanged - own,
        own_downloads=own,
        edited_downloads=mine,
        sets=frozenset(entry["set"] for entry in all_entries),
    )
    return with_changes(sent, changes, send)


def _downloads(placed: Iterable[tuple[Source, str]]) -> Iterator[tuple[str, Path, str]]:
    """Yield each unchanged download in the sources: its path in the job, its file and its job."""
    for source, target in placed:
        if source.is_temporary:
            continue
        folder = source.path.parent if source.name else source.path
        among = [source.path.name] if source.name else None
        for path, job_id in earlier_downloads(folder, ["."], among=among).items():
            yield _in_job(target, source.name or path), folder / path, job_id


def _in_job(target: str, path: str) -> str:
    work = f"/{CONTAINER_WORK}"
    return posixpath.relpath(posixpath.join(work, target, path), work)

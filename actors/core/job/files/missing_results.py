"""Decide whether a job lacks a result that its `artifacts` ask for, and explain that.

Often only one task of a fan-out writes a result, so a fan-out is judged as a whole, at its end.
"""

from __future__ import annotations

import heapq
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.store.view import View
from actors.core.text.artifact_paths import as_collected
from actors.core.text.named_paths import shown_path
from actors.core.text.unmatched import OPTIONAL_RESULTS, unmatched_note
from actors.model import keys
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.notice import Notice
from actors.model.spec import JobSpec

_SIMILAR_FILES: Final = 3


def unmatched_patterns(
    artifacts: Artifacts,
    entries: Sequence[FileEntry],
    skipped: Sequence[str],
    given: Collection[str],
) -> Iterator[str]:
    """Yield the patterns without a result. The job began with the `given` paths.

    An empty folder is a result only if the job has created it, and a bucket takes only files.
    A broken link is among the `skipped` paths, but in a relative volume it may lead to a sent file.
    """
    uploaded = {upload.path for upload in artifacts.uploads}
    files = [entry.path for entry in entries if entry.kind == "file"]
    lost = set() if artifacts.changes else set(skipped)
    kept = (each for each in entries if each.path not in lost)
    results = [e.path for e in kept if e.kind != "directory" or e.path not in given]
    for pattern in artifacts.paths:
        if Patterns([as_collected(pattern)]).unmatched(files if pattern in uploaded else results):
            yield pattern


def needs_results(spec: JobSpec) -> bool:
    """Return whether a job fails if one of its patterns has no result."""
    return spec.artifacts is not None and OPTIONAL_RESULTS not in spec.ignore


def lacks_result(spec: JobSpec, record: ArtifactRecord | None) -> bool:
    """Return whether an attempt with these artifacts can't be a success."""
    if record is None or spec.fanned_out:
        return False
    return bool(record.unmatched) and needs_results(spec)


def unmatched_by_all(view: View, job_id: str, tasks: int) -> list[str]:
    """Return the patterns for which no task of a job is known to have had a result."""
    patterns: list[str] = []
    for index in range(tasks):
        entry = view.get(keys.artifacts(job_id, index))
        if entry is None:
            task = view.get(keys.task(job_id, index))
            if task is not None and task.record.state == "succeeded":
                return []  # its artifacts have expired, and may have had the results
            continue
        unmatched = entry.record.unmatched
        patterns = [pattern for pattern in patterns or unmatched if pattern in unmatched]
        if not patterns:
            break
    return patterns


def why_fan_out_fails(view: View, job_id: str, spec: JobSpec) -> str:
    """Explain the results that a fan-out needs but no task has, or return ""."""
    if not needs_results(spec) or not (patterns := unmatched_by_all(view, job_id, spec.tasks)):
        return ""
    tasks = (entry.record for _, entry in view.scan(keys.tasks_of(job_id)))
    notices = (notice for task in tasks for summary in task.last for notice in summary.notices)
    remedies = (notice.remedy for notice in notices if notice.code == OPTIONAL_RESULTS)
    return f"{unmatched_note(patterns)} in any task; {next(remedies, '') or _remedy(())}"


def most_similar(patterns: Sequence[str], written: Iterable[str]) -> tuple[str, ...]:
    """Return the written paths that some unmatched patterns were most likely meant for."""
    from difflib import SequenceMatcher  # a node seldom needs it

    def likeness(path: str) -> float:
        names = (path, *path.split("/"))
        return max(SequenceMatcher(None, a, b).ratio() for a in patterns for b in names)

    return tuple(heapq.nlargest(_SIMILAR_FILES, written, key=likeness))


def unmatched_notice(patterns: Sequence[str], similar: Sequence[str]) -> Notice:
    """Return the notice about patterns without a result, given the files that the job did write."""
    return Notice(OPTIONAL_RESULTS, unmatched_note(patterns), _remedy(similar))


def _remedy(similar: Sequence[str]) -> str:
    optional = f"make it optional with `ignore: [{OPTIONAL_RESULTS}]`"
    if not similar:
        return f"check where the job writes, relative to its working directory, or {optional}"
    written = ", ".join(map(shown_path, similar))
    return f"the job wrote {written}, so correct the path, or {optional}"

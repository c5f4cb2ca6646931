"""Describe the costly results of jobs for a list that a user reads."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from actors.core.job.files.artifact_records import name_and_cost
from actors.core.job.files.checkpoint import awaits_resume
from actors.core.job.files.saves import has_only_sent_files
from actors.core.job.work import Work, load
from actors.core.retention.remaining import possible_files
from actors.core.store.view import View
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import ResultKind
from actors.model.keys import Key


class CostlyResult(NamedTuple):
    """A job's result. `size_bytes` is 0 if it isn't known."""

    job_id: str
    name: str
    kind: ResultKind
    size_bytes: int = 0


def of_record(view: View, key: Key[ArtifactRecord], record: ArtifactRecord) -> CostlyResult:
    """Return a task's artifacts or its large output."""
    kind: ResultKind = "output" if record.is_output else "artifacts"
    name, _ = name_and_cost(view, key, record)
    return CostlyResult(keys.task_parts(key)[0], name, kind, record.size_bytes)


def on_nodes(view: View, work: Work) -> Iterator[CostlyResult]:
    """Yield the costly files that go with a job's record."""
    if awaits_resume(view, work.job_id) and not has_only_sent_files(view, work):
        yield CostlyResult(work.job_id, work.job.name, "checkpoint")
        return
    found = (files for task in tasks_of(view, work) for files in possible_files(view, task))
    if left := [files for files in found if files.stays_longer]:
        size_bytes = sum(files.size_bytes for files in left)
        yield CostlyResult(work.job_id, work.job.name, left[0].place, size_bytes)


def tasks_of(view: View, work: Work) -> Iterator[Work]:
    """Yield the tasks of a job that are in the store."""
    return filter(None, (load(view, work.job_id, index) for index in range(work.job.tasks)))

"""Decide whether an attempt's own folder stays on its node, however the attempt has ended.

A job supervisor only hands the folder over, and `folder_dates.py` says until when it stays.
"""

from __future__ import annotations

from typing import NamedTuple

from msgspec.structs import replace

from actors.core.files.volumes import linked_volumes
from actors.core.job.caching.reuse import without_worker_files
from actors.core.job.finish import Ending
from actors.core.job.kept_files.artifacts import has_artifacts, has_own_folder, has_record, work_of
from actors.core.job.stopping.stop_reasons import TOTAL_TIMEOUT
from actors.core.job.waiting.poll import is_unmet_check
from actors.core.job.work import load
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model import keys
from actors.model.job import Summary
from actors.model.spec import JobSpec


class Stay(NamedTuple):
    """The terms on which a folder stays."""

    work_ms: int  # the costly work that would be lost with it
    has_failed: bool
    is_uncollected: bool = False  # it may have the only copy of the artifacts


def folder_fate(
    spec: JobSpec,
    exit_: ExitRecord,
    ending: Ending,
    *,
    is_carried: bool | None = None,
    has_own_files: bool = True,
) -> Stay | None:
    """Return the terms on which the folder of an ended attempt stays, or None if it may go.

    `is_carried` says whether its artifacts have reached the job folder, if they had to.
    `has_own_files` is false once a search has found no written file that exists nowhere else.
    """
    has_folder = has_own_folder(spec) or bool(exit_.left_in)
    if not has_folder or exit_.reason == "spawn":
        return None
    work_ms, needs_a_look = work_of(spec, exit_, ending), _needs_a_look(spec, ending)
    has_failed = needs_a_look if is_carried is None else not is_carried
    if spec.artifacts is not None and not are_artifacts_saved(ending, is_carried):
        # An attempt that was stopped to make room has no artifacts yet.
        may_have_artifacts = has_failed or has_artifacts(spec, exit_)
        if may_have_artifacts:
            return Stay(work_ms, has_failed=True, is_uncollected=True)
    if work_ms and has_own_files:
        return Stay(work_ms, has_failed)
    if needs_a_look or has_failed:
        return Stay(0, has_failed)
    if has_own_files and _may_have_left_files(spec, exit_, ending):
        return Stay(0, has_failed=False)
    if work_ms and ending.artifacts is not None and ending.artifacts.skipped:
        return Stay(0, has_failed)
    return None


def _may_have_left_files(spec: JobSpec, exit_: ExitRecord, ending: Ending) -> bool:
    """Return whether the folder of a quick attempt is worth a search for written files."""
    if ending.outcome not in ("succeeded", "cancelled"):  # a repetition writes them again
        return False
    # A job supervisor hands over its temporary directory only if that has files.
    return bool(exit_.started_ms) and (bool(exit_.left_in) or needs_directory(spec))


def needs_directory(spec: JobSpec) -> bool:
    """Return whether the node prepares a job's working directory, instead of its job supervisor."""
    if linked_volumes(spec):
        return True
    return without_worker_files(spec).needs_files or spec.artifacts is not None or spec.is_resumable


def are_artifacts_saved(ending: Ending, is_carried: bool | None) -> bool:
    """Return whether an attempt's artifacts are in a record, or in the job folder."""
    return ending.artifacts is not None or bool(is_carried)


def _needs_a_look(spec: JobSpec, ending: Ending) -> bool:
    """Return whether the user may want to look into the folder, even after cheap work."""
    if is_unmet_check(spec, ending.reason, ending.exit_code):  # they would displace real failures
        return False
    if ending.outcome == "succeeded":
        if ending.artifacts is None:
            return False
        if spec.artifacts is not None and not spec.artifacts.paths:  # a volume needn't change
            return False
        # An output folder that was sent matches its pattern, even if the job wrote elsewhere.
        has_only_folders = bool(spec.start_files) and not ending.artifacts.files
        return has_only_folders or bool(ending.artifacts.unmatched)
    return ending.outcome in ("failed", "lost") or ending.reason == TOTAL_TIMEOUT


def with_recorded_times(view: View, attempt: str, exit_: ExitRecord) -> ExitRecord:
    """Complete the exit of a lost attempt, whose start only the store still knows."""
    if exit_.reason != "lost" or exit_.started_ms:
        return exit_
    if entry := view.get(keys.attempt(*keys.attempt_parts(attempt))):
        return replace(exit_, started_ms=entry.record.started_ms)
    if summary := summary_of(view, attempt):
        return replace(exit_, started_ms=summary.started_ms, ended_ms=summary.ended_ms)
    return exit_


def was_given_up(view: View, attempt: str) -> bool:
    """Return whether an attempt was recorded as lost, perhaps before its node saw to its files."""
    summary = summary_of(view, attempt)
    if summary is None or has_record(view, attempt):
        return False
    return summary.outcome in ("lost", "superseded")


def summary_of(view: View, attempt: str) -> Summary | None:
    """Return how an attempt has ended, as long as its job's record says so."""
    job_id, index, n = keys.attempt_parts(attempt)
    if (work := load(view, job_id, index)) is None:
        return None
    return next((summary for summary in work.record.last if summary.n == n), None)

"""Decide whether an attempt's artifacts are collected, and what that means for its outcome.

Rules:
1. Artifacts are collected after every attempt that ran, whether it succeeded, failed or was
   cancelled. An interrupted attempt whose job starts again has none yet.
2. The attempt gives up its GPUs before collecting starts, because collecting may take long.
3. If collecting fails, the attempt fails and is not retried. Its files stay on the node for a day.
   So do the files of an attempt that the other nodes have given up.
4. Only an attempt that succeeded has its artifacts uploaded, so that a failure never replaces good
   objects. If the upload fails, the attempt fails as in rule 3, but keeps its artifacts.
5. With a plain `checkpoint`, each attempt has a new working directory. The artifacts that it wrote
   are carried over in the job folder, unless it failed or was lost, since they may then be partial.
   Each collection includes them, except where its own attempt has written a newer version.
6. An attempt that lacks a result (`missing_results.py`) fails, is not retried and uploads nothing.
   It keeps its folder and its other artifacts.
"""

from __future__ import annotations

import glob
from collections.abc import Callable, Collection, Iterable, Sequence
from pathlib import PurePosixPath
from typing import Final

import msgspec
from msgspec.structs import replace

from actors.core.files.container_files import FROM_CONTAINER, is_from_container
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import REPLACEABLE, is_bytecode_or_metadata
from actors.core.job.attempt import launch
from actors.core.job.files.missing_results import unmatched_notice
from actors.core.job.finish import LOST, Ending
from actors.core.job.waiting.poll import is_unmet_check
from actors.core.job.work import brief, is_costly_run, load, put
from actors.core.python.variables import RESULT_FILES
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.core.supervisor.isolation import has_artifacts_in_cwd
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.text.artifact_paths import all_as_collected
from actors.model import keys
from actors.model.job import Attempt
from actors.model.job_files import ArtifactRecord
from actors.model.keys import Key
from actors.model.notice import Notice
from actors.model.spec import JobSpec

SKIPPED_TOLD: Final = 8


class Collected(msgspec.Struct, frozen=True):
    """The outcome of collecting: a record, a problem, both, or neither if nothing was left.

    `is_lost` means that the problem is a restart of the machine, which is not the job's fault.
    `is_cancelled` means that the job was stopped while it waited for room for its artifacts.
    `links` are the symbolic links that an upload has left out.
    `similar` are the written files that the patterns without a result may have been meant for.
    """

    artifacts: ArtifactRecord | None = None
    problem: str = ""
    is_lost: bool = False
    links: tuple[str, ...] = ()
    is_cancelled: bool = False
    lacks_result: bool = False  # rule 6
    similar: tuple[str, ...] = ()


def has_artifacts(spec: JobSpec, exit_: ExitRecord) -> bool:
    """Return whether an attempt with this exit may have left artifacts (rule 1)."""
    if spec.artifacts is None or exit_.reason == "spawn" or has_artifacts_in_cwd(spec):
        return False
    if exit_.reason != "killed" and not spec.durable:
        return True
    return exit_.started_ms > 0 and launch.ending(exit_, spec, None).outcome != "preempted"


def release_gpus(view: View, attempt_key: Key[Attempt], now_ms: int) -> Txn | None:
    """Return the transaction that frees the GPUs of an attempt that has exited (rule 2)."""
    entry = view.get(attempt_key)
    if entry is None or not entry.record.gpus:
        return None
    freed = put(attempt_key, replace(entry.record, gpus=()))
    return Txn((at(attempt_key, entry.revision),), (freed,), now_ms=now_ms)


def how_to_fetch(attempt: str) -> str:
    """Return the remedy for artifacts that stay on their node (rule 3)."""
    job_id = keys.attempt_parts(attempt)[0]
    return f"for a day, `jobctl job download {job_id}` gets them from its node"


def with_artifacts(ending: Ending, collected: Collected) -> Ending:
    """Return an attempt's ending once its artifacts have been collected, or could not be."""
    ending = replace(ending, artifacts=collected.artifacts)
    if collected.problem:
        detail = "; ".join(filter(None, (collected.problem, ending.detail)))
        if collected.is_lost and ending.outcome == "lost":  # both tell of the same restart
            detail = collected.problem
        if ending.cause or ending.outcome not in ("succeeded", "failed"):
            return replace(ending, detail=detail)
        failure = Ending("failed", "artifacts")
        if collected.is_lost:
            failure = replace(LOST, cause="vanished")
        if collected.is_cancelled:
            failure = Ending("cancelled", "cancelled")
        return replace(
            ending,
            outcome=failure.outcome,
            reason=failure.reason,
            cause=failure.cause,
            detail=detail,
            output=None,
        )
    record, is_success = collected.artifacts, ending.outcome == "succeeded"
    notices = []
    if record is not None and record.unmatched and is_success:
        notice = unmatched_notice(record.unmatched, collected.similar)
        if collected.lacks_result:
            return replace(
                ending, outcome="failed", reason="artifacts", detail=notice.message, output=None
            )
        notices.append(notice)
    if links := ", ".join(collected.links):
        notices.append(Notice("skipped_links", f"symbolic links were not uploaded: {links}"))
    if is_success:
        return replace(ending, notices=(*ending.notices, *notices))
    # The next attempt would inherit the notices of a failure.
    detail = "; ".join(filter(None, (ending.detail, *(notice.text for notice in notices))))
    return replace(ending, detail=detail)


def first_skipped(skipped: Sequence[tuple[str, str]]) -> tuple[str, ...]:
    """Describe the first files that were left out of a set, given their paths and the reasons."""
    told = tuple(brief(": ".join(each)) for each in skipped[:SKIPPED_TOLD])
    others = len(skipped) - len(told)
    return (*told, f"{others:,} more") if others else told


def runs_apart(spec: JobSpec) -> bool:
    """Return whether a job can't see the node's disk, so that its supervisor copies its files."""
    return JOB_TYPES[spec.type].files == "container" or spec.placement.pool is not None


def has_own_folder(spec: JobSpec) -> bool:
    """Return whether a job works in a folder that its node would delete."""
    files = JOB_TYPES[spec.type].files
    is_kept = spec.placement.pool is None or spec.checkpoint is not None  # by the pool's holder
    return is_kept and (files == "container" or (files == "directory" and not spec.cwd))


def works_in_node_folder(spec: JobSpec) -> bool:
    """Return whether a job writes directly to a folder of its node, unlike a job in a pool."""
    return has_own_folder(spec) and spec.placement.pool is None


def works_in_job_folder(spec: JobSpec) -> bool:
    """Return whether the attempts of a job share a working directory that belongs to the node."""
    return spec.is_resumable and has_own_folder(spec)


def carries_artifacts(spec: JobSpec) -> bool:
    """Return whether rule 5 applies to a job."""
    return spec.checkpoint is not None and not spec.is_resumable and has_own_folder(spec)


def has_ended_cleanly(ending: Ending) -> bool:
    """Return whether an attempt's artifacts count as complete, even if collecting them failed."""
    is_uncollected_success = (ending.reason, ending.exit_code) == ("artifacts", 0)
    return ending.outcome not in ("failed", "lost") or is_uncollected_success


def inherited(
    carried: Iterable[str], written: Collection[str], own: Sequence[FileEntry]
) -> set[str]:
    """Return the carried artifacts that join an attempt's `own`, of which it has `written` some."""
    files = {entry.path for entry in own if entry.kind != "directory"}
    folders = {str(above) for path in files for above in PurePosixPath(path).parents}
    return {
        path
        for path in carried
        if path not in written and path not in folders
        if files.isdisjoint(map(str, PurePosixPath(path).parents))
    }


def work_of(spec: JobSpec, exit_: ExitRecord, ending: Ending) -> int:
    """Return how many milliseconds an attempt has worked, or 0 unless that work was costly."""
    ran_ms = max(exit_.ended_ms - exit_.started_ms, 1) if exit_.started_ms else 1
    if not is_costly_run(spec, ran_ms):
        return 0
    is_repeated = ending.awaits or is_unmet_check(spec, ending.reason, ending.exit_code)
    return 0 if is_repeated or exit_.reason == "spawn" else ran_ms


def recorded_work(view: View, attempt: str) -> int:
    """Like `work_of`, for an attempt that has ended, as far as its job's record still knows."""
    job_id, index, n = keys.attempt_parts(attempt)
    if (work := load(view, job_id, index)) is None:
        return 0
    ran_ms = max([1, *(e.ended_ms - e.started_ms for e in work.record.last if e.n == n)])
    return ran_ms if is_costly_run(work.spec, ran_ms) else 0


def may_return_its_input(spec: JobSpec, ending: Ending) -> bool:
    """Return whether an attempt has artifacts that may be only the files that it was given."""
    if spec.artifacts is None or ending.artifacts is None:
        return False
    has_matches = len(ending.artifacts.unmatched) < len(set(spec.artifacts.paths))
    return has_matches and bool(spec.start_files) and "function" not in spec.backend


def secret_places(spec: JobSpec) -> tuple[str, ...]:
    """Return the paths of a job's secret files. A container leaves an empty file at each."""
    return tuple(e.secret_path.removeprefix(f"/{CONTAINER_WORK}/") for e in spec.secret_files)


def own_files(spec: JobSpec, *, is_saved: bool) -> Callable[[str], bool]:
    """Return the test for written files that exist nowhere else, unlike saved artifacts."""
    saved = spec.artifacts.paths if spec.artifacts is not None and is_saved else ()
    returned = _returned_from_work(spec) if is_saved else ()
    elsewhere = Patterns(
        (*all_as_collected(saved), *returned, *secret_places(spec), RESULT_FILES, *REPLACEABLE)
    )
    in_container = Patterns(FROM_CONTAINER + path for path in saved if path.startswith("/"))

    def is_own(path: str) -> bool:
        patterns = in_container if is_from_container(path) else elsewhere
        return not (patterns.covers(path) or is_bytecode_or_metadata(path))

    return is_own


def _returned_from_work(spec: JobSpec) -> list[str]:
    """Return the patterns for the copies of relative volumes in a container's own folder."""
    work = PurePosixPath("/", CONTAINER_WORK)
    paths = [PurePosixPath(each.path) for each in spec.artifacts.changes] if spec.artifacts else []
    return [glob.escape(str(path.relative_to(work))) for path in paths if path.is_relative_to(work)]


def is_uncollected(view: View, attempt: str, spec: JobSpec, exit_: ExitRecord | None) -> bool:
    """Return whether an attempt that is gone may have artifacts that no record has (rule 3)."""
    if spec.artifacts is None or (exit_ is not None and not has_artifacts(spec, exit_)):
        return False
    if spec.placement.pool is None and not has_own_folder(spec):  # they stay in its `cwd`
        return False
    return not has_record(view, attempt)


def has_record(view: View, attempt: str) -> bool:
    """Return whether the artifacts of a task are those of this attempt."""
    job_id, index, n = keys.attempt_parts(attempt)
    entry = view.get(keys.artifacts(job_id, index))
    return entry is not None and entry.record.attempt == n

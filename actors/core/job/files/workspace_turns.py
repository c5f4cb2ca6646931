"""Let the runs of a workspace take turns.

Rules:
- The transaction that accepts a run gives it its place in the workspace's `line`: behind all other
  runs, except those that wait for a later time or are held for an interruption (`held_runs.py`). No
  run ever gets in front of one that has started.
- It is the turn of the first unfinished run. So a run keeps its turn through holds, restarts and
  retries, and nothing has to be written to pass the turn on.
- Accepts, claims, moves and the deletion all check `at(workspace)` and rewrite it, so only one of
  any two commits. A terminal state is final, so a stale view can only make a run wait longer.
- An attempt that was given up may still be alive on its node. That node starts no other run until
  the old attempt has exited (`actors/execution/folder_service/workspaces.py`).
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.absence import obstacles
from actors.core.cluster.node_names import id_of, name_of
from actors.core.job.files.checkpoint_wait import lasting_obstacles, pool_holder
from actors.core.job.files.held_runs import interrupted_ahead
from actors.core.job.files.workspace import (
    attempts_that_ran,
    check_not_lost,
    find_workspace,
    is_unfinished,
    last_run,
    runs_ahead,
    unfinished_runs,
    workspace_of,
)
from actors.core.job.stopping.displace import takes_jobs
from actors.core.job.work import Work, load_job, put
from actors.core.records.content import Change
from actors.core.security.confinement import needs_host
from actors.core.store.txn import at
from actors.core.store.view import View
from actors.errors import Busy, Conflict, Forbidden, NotFound
from actors.model import keys
from actors.model.job import TERMINAL, Job
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.workspace import Workspace

_NEW_RUN: Final = "to continue with the files as they are now, leave out --resume"


def join_line(view: View, job_id: str, job: Job, spec: JobSpec) -> Change:
    """Return the change that gives a new run its turn. Raises NotFound, Conflict, Busy."""
    entry = find_workspace(view, job.workspace)
    workspace, line = entry.record, _without_finished(view, entry.record.line)
    check_not_lost(view, workspace)
    if len(list(unfinished_runs(view, workspace))) >= limits.WORKSPACE_RUNS:
        raise Busy(
            f"the workspace already has {limits.WORKSPACE_RUNS} unfinished runs (WORKSPACE_RUNS)",
            remedy="Wait for them or cancel some, or use --project for runs that need no order.",
        )
    due_ms = job.due_ms or job.submitted_ms
    place = next((i for i, other in enumerate(line) if _gives_way(view, other, due_ms)), len(line))
    ahead, behind = line[:place], line[place:]
    if job.resumes:
        _check_newest(view, workspace, job.resumes, ahead)
    if spec.confined:
        check_open_to_confined(view, job.workspace)
    _check_isolation(view, workspace, spec, ahead, behind)
    _check_fit(view, workspace, spec, ahead)
    joined = replace(workspace, line=(*ahead, job_id, *behind))
    key = keys.workspace(job.workspace)
    return Change((at(key, entry.revision),), (put(key, joined),))


def repeated_run(view: View, old: Job, spec: JobSpec) -> JobSpec:
    """Return the spec of a retry, which repeats no move that has happened. Raises NotFound."""
    if workspace_of(view, old.workspace) is None:
        raise NotFound(
            "the job's workspace has been deleted, or hasn't returned since a restore",
            remedy="to run its command in a new workspace, use `jobctl run --workspace`",
        )
    if not attempts_that_ran(old):
        return spec
    return replace(spec, placement=replace(spec.placement, node=None))


def _without_finished(view: View, line: tuple[str, ...]) -> tuple[str, ...]:
    """A finished run stays while the next run waits, which has yet to hear how it ended."""
    return tuple(
        job_id
        for job_id, following in pairwise((*line, ""))
        if is_unfinished(view, job_id) or _has_yet_to_hear(view, following)
    )


def _has_yet_to_hear(view: View, job_id: str) -> bool:
    entry = view.get(keys.job(job_id))
    return entry is not None and not (
        entry.record.state in TERMINAL or interrupted_ahead(entry.record)
    )


def _gives_way(view: View, job_id: str, due_ms: int) -> bool:
    """Return whether a run lets a new run go first, which is due at this time."""
    entry = view.get(keys.job(job_id))
    if entry is None or entry.record.n or entry.record.state in TERMINAL:
        return False
    is_later = entry.record.state == "scheduled" and entry.record.due_ms > due_ms
    return is_later or bool(interrupted_ahead(entry.record))


def _check_newest(view: View, workspace: Workspace, old_id: str, ahead: tuple[str, ...]) -> None:
    if (old := load_job(view, old_id)) is None:
        raise NotFound(f"job {old_id} no longer exists", remedy=_NEW_RUN)
    if old_id not in (workspace.owner, *workspace.line) and not old.job.workspace:
        raise Conflict(
            f"job {old_id} didn't run in a workspace, so it can't be resumed in one",
            remedy="use --project instead of --workspace",
        )
    if is_unfinished(view, old_id):
        remedy = "wait for it to finish, or cancel it first"
        raise Conflict(f"job {old_id} has not finished", remedy=remedy)
    waiting = (other for other in reversed(ahead) if is_unfinished(view, other))
    newest = next(waiting, workspace.owner)
    if newest != old_id:
        why = f"that is job {newest}" if newest else "none has started in this one"
        raise Conflict(
            f"job {old_id} can't be resumed: only the newest job of a workspace can, and {why}",
            remedy=_NEW_RUN,
        )


def isolation_refusal(spec: JobSpec) -> Forbidden:
    """Return the error for a run without isolation among the files of an isolated run."""
    return Forbidden(
        "an isolated run has had this workspace, so it accepts only isolated runs: its files may "
        "contain that run's code",
        remedy=f"{_how_to_isolate(spec)}, or start anew with `jobctl workspace delete DIR --all`.",
    )


def check_open_to_confined(view: View, workspace_id: str) -> None:
    """Raise Forbidden if a workspace has had or awaits runs that aren't confined."""
    if (workspace := workspace_of(view, workspace_id)) is None:
        return
    has_trusted_files = bool(workspace.claims or workspace.node) and not workspace.is_confined
    runs = _unfinished(view, workspace.line)
    if has_trusted_files or not all(run.spec.confined for run in runs):
        raise needs_host(
            "the workspace's runs aren't confined, so changing it",
            "work in another copy of the project's folder",
        )


def has_confined_runs(view: View, workspace_id: str) -> bool:
    """Return whether a workspace has had or awaits a confined run."""
    if (workspace := workspace_of(view, workspace_id)) is None:
        return False
    runs = _unfinished(view, workspace.line)
    return workspace.is_confined or any(run.spec.confined for run in runs)


def _how_to_isolate(spec: JobSpec) -> str:
    return "Run a command with --isolated" if spec.type == "container" else "Add --isolated"


def _check_isolation(
    view: View, workspace: Workspace, spec: JobSpec, ahead: tuple[str, ...], behind: tuple[str, ...]
) -> None:
    """Let no plain run follow an isolated run. One that ends before its start leaves no mark."""
    if spec.is_untrusted:
        for other in _unfinished(view, behind):
            if not other.spec.is_untrusted:
                raise Conflict(
                    f"job {other.job_id} isn't isolated, and would run later in the same workspace",
                    remedy="cancel that job, or wait for it",
                )
        return
    if workspace.is_isolated:
        raise isolation_refusal(spec)
    for other in _unfinished(view, ahead):
        if other.spec.is_untrusted:
            raise Forbidden(
                f"job {other.job_id} is isolated, so only isolated runs may follow it in its "
                "workspace",
                remedy=f"{_how_to_isolate(spec)}, or cancel that job before it starts.",
            )


def _unfinished(view: View, job_ids: tuple[str, ...]) -> Iterator[Work]:
    unfinished = (job_id for job_id in job_ids if is_unfinished(view, job_id))
    return filter(None, (load_job(view, job_id) for job_id in unfinished))


def _check_fit(view: View, workspace: Workspace, spec: JobSpec, ahead: tuple[str, ...]) -> None:
    """Refuse a run that can't run where the earlier runs will leave the workspace."""
    if spec.placement.node:
        return
    node = workspace.node
    for work in _unfinished(view, ahead):
        if work.spec.placement.node:
            node = id_of(view, work.spec.placement.node)
    if node and (error := misfit(view, node, spec)):
        raise error


def misfit(view: View, node: str, spec: JobSpec) -> Conflict | None:
    """Return the error for a run if the node of its workspace can never run it."""
    if not (lacks := lasting_obstacles(view, node, spec)):
        return None
    remedy = "change the request, or add a node that fits and name it with --node"
    if spec.placement.pool is not None:
        holder = name_of(view, pool_holder(view, spec.placement.pool))
        remedy = f"to move the workspace, run `jobctl run --workspace DIR --node {holder} -- true`"
    elif fitting := _fitting_node(view, spec):
        remedy = f"to move the workspace to a node that fits, add `--node {name_of(view, fitting)}`"
    return Conflict(
        f"the workspace is on node {name_of(view, node)}, which can never run this job: "
        f"{lacks[0].message}",
        remedy=remedy,
    )


def _fitting_node(view: View, spec: JobSpec) -> str:
    """Return a node that is known to fit a job, if possible one that takes jobs now, or ""."""
    nodes = (keys.last(key) for key, _ in view.scan(keys.NODES))
    fitting = [node for node in nodes if obstacles(view, node, spec) == []]
    return max(fitting, key=lambda node: takes_jobs(view, node), default="")


def take_turn(view: View, work: Work, now_ms: int) -> tuple[Change, str]:
    """Return a claim's part, and the run for which the job has waited if that didn't succeed."""
    entry = find_workspace(view, work.job.workspace)
    workspace, ahead = entry.record, runs_ahead(entry.record, work.job_id)
    taken = replace(
        workspace,
        line=workspace.line[len(ahead) :],
        owner=work.job_id,
        earlier_run=last_run(view, workspace),
        claims=workspace.claims + 1,
        used_ms=now_ms,
        is_isolated=workspace.is_isolated or work.spec.is_untrusted,
        is_confined=workspace.is_confined or work.spec.confined,
    )
    key = keys.workspace(work.job.workspace)
    failed = _last_failure(view, ahead) or work.job.after_failure
    return Change((at(key, entry.revision),), (put(key, taken),)), failed


def _last_failure(view: View, ahead: tuple[str, ...]) -> str:
    """Return the last run if it didn't succeed. A cancelled run, such as Jupyter, doesn't count."""
    for job_id in reversed(ahead):
        entry = view.get(keys.job(job_id))
        if entry and entry.record.state != "cancelled":
            return "" if entry.record.state == "succeeded" else job_id
    return ""


def failure_notice(job: Job) -> Notice | None:
    """Return the notice that a run has started after a run that didn't succeed."""
    if not job.after_failure or interrupted_ahead(job):
        return None
    return Notice(
        "earlier_run_failed",
        f"the job waited for job {job.after_failure} in its workspace, which didn't succeed",
        "check whether this job needed that job's results",
    )

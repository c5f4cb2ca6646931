"""Look up a workspace: its record, its node, and the run whose turn it is."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from actors.core.cluster.adoption import former_of, is_member
from actors.core.cluster.node_names import name_of
from actors.core.store.view import Entry, View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.job import TERMINAL, Job
from actors.model.spec import JobSpec
from actors.model.workspace import Workspace

_RETURN: Final = (
    "the workspace returns if that machine joins again with the work/ of its data directory"
)


def workspace_of(view: View, workspace_id: str) -> Workspace | None:
    """Return a workspace, unless it is unknown or has been deleted."""
    entry = view.get(keys.workspace(workspace_id))
    return None if entry is None or entry.record.deleting is not None else entry.record


def find_workspace(view: View, workspace_id: str) -> Entry[Workspace]:
    """Return the entry of a workspace. Raises NotFound."""
    entry = view.get(keys.workspace(workspace_id))
    if entry is None or entry.record.deleting is not None:
        raise NotFound(
            f"this cluster has no workspace {workspace_id}: it was deleted, belongs to another "
            "cluster, or is on a node that hasn't returned since a restore",
            remedy=lost_files_remedy(view),
        )
    return entry


def lost_files_remedy(view: View) -> str:
    """Return the remedy for a workspace whose files are gone, or hidden by a restore."""
    line = "jobctl workspace delete DIR --all"
    anew = f"to start anew without its files, run `{line}` on its local folder"
    nodes = (keys.last(key) for key, _ in view.scan(keys.SESSIONS))
    for node in nodes:
        if (former := former_of(view, node)) and former.clusters and not former.is_adopted:
            name = name_of(view, node)
            adopt = f"`jobctl cluster adopt {name}`"
            return f"if it was last on node {name} or another worker, first run {adopt}; {anew}"
    return anew


def is_lost(view: View, workspace: Workspace) -> bool:
    """Return whether the node that has a workspace has left the cluster."""
    return bool(workspace.node) and not is_member(view, workspace.node)


def check_not_lost(view: View, workspace: Workspace) -> None:
    """Raise Conflict if the node that has a workspace has left the cluster."""
    if is_lost(view, workspace):
        raise Conflict(
            f"the workspace was on node {node_name_of(view, workspace)}, which has been removed "
            "or replaced by a restore",
            remedy=f"{_RETURN}; {lost_files_remedy(view)}",
        )


def node_name_of(view: View, workspace: Workspace) -> str:
    """Return the name of a workspace's node, even if that node has been removed."""
    return workspace.removed_node or name_of(view, workspace.node)


def why_unreturned(view: View, spec: JobSpec, node: str) -> str:
    """Return why the files that a pool has returned to a node aren't in the run's workspace."""
    workspace = workspace_of(view, spec.workspace.id) if spec.workspace else None
    if spec.placement.pool is None or workspace is None or workspace.node in ("", node):
        return ""
    return (
        f"node {name_of(view, node)} has taken the pool over, so the workspace on node "
        f"{node_name_of(view, workspace)} lacks this run's latest files"
    )


def is_unfinished(view: View, job_id: str) -> bool:
    """Return whether a job may still run. A stale view never says no too early."""
    entry = view.get(keys.job(job_id))
    return entry is not None and entry.record.state not in TERMINAL


def unfinished_runs(view: View, workspace: Workspace) -> Iterator[str]:
    """Yield the unfinished runs of a workspace, in the order of their turns."""
    return (job_id for job_id in workspace.line if is_unfinished(view, job_id))


def runs_ahead(workspace: Workspace, job_id: str) -> tuple[str, ...]:
    """Return the runs that are before a job in the line, even if they have finished."""
    return workspace.line[: workspace.line.index(job_id)] if job_id in workspace.line else ()


def awaited_run(view: View, job_id: str, job: Job) -> str:
    """Return the nearest unfinished run before a job in its workspace's line, or ""."""
    workspace = workspace_of(view, job.workspace) if job.workspace else None
    ahead = runs_ahead(workspace, job_id) if workspace else ()
    return next((other for other in reversed(ahead) if is_unfinished(view, other)), "")


def attempts_that_ran(job: Job) -> list[int]:
    """Return the numbers of a run's last attempts that may have started in its workspace."""
    return [summary.n for summary in job.last if summary.reason not in ("spawn", "files")]


def last_run(view: View, workspace: Workspace) -> str:
    """Return the last job that may have started in a workspace, or ""."""
    owner = view.get(keys.job(workspace.owner)) if workspace.owner else None
    has_started = owner is not None and attempts_that_ran(owner.record)
    return workspace.owner if has_started else workspace.earlier_run


def open_attempt(view: View, workspace: Workspace) -> str:
    """Return the attempt that may write to a workspace now, or ""."""
    attempts = view.scan(keys.attempts_of(workspace.owner)) if workspace.owner else ()
    return next((key for key, _ in attempts), "")


def workspaces_on(view: View, node: str) -> list[Workspace]:
    """Return the workspaces whose folders a node has."""
    return [entry.record for _, entry in view.scan(keys.WORKSPACES) if entry.record.node == node]

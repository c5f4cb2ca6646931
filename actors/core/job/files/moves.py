"""Decide when the saved state of a task moves to another node, and record its arrival.

Rules:
- One node has a task's newest state (`saved_on`). A claim by another node doesn't change that: it
  notes the source in the `Custody`, and the attempt starts only after `arrive` has committed.
- A node submits `arrive` once the whole state is durable on its disk. The source keeps its copy
  (see `checkpoint.py`), so a move that fails at any point loses nothing.
- A `Move` names the state by its owner and its attempt. If either has changed, the copy is
  outdated, and is neither installed nor recorded.
- A start without the newest state *abandons* that state. It may hold more work than any later
  state, so a move to its node sets it aside instead of replacing it.
- A workspace moves in the same way, but its own record says where it is. Between its runs, a move
  names the workspace instead of a job, and counts the claims of all its runs.
"""

from __future__ import annotations

from typing import Literal, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.node_names import name_of
from actors.core.files.kept import WORKSPACE, workspace_named
from actors.core.job.files.checkpoint import (
    change_custody,
    custody_of,
    directory_of,
    is_kept,
    node_with,
    same_custody,
    saved_on,
)
from actors.core.job.files.copies import copy_every_ms, fallback, restored
from actors.core.job.files.workspace import is_lost, open_attempt, workspace_of
from actors.core.job.files.workspace_life import arrived
from actors.core.job.work import Work, load, put
from actors.core.records.content import Change
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn, with_checks
from actors.core.store.view import View
from actors.model import keys
from actors.model.checkpoint import Custody, TasksByNode
from actors.model.job import TERMINAL, Job
from actors.model.spec import JobSpec


class Move(NamedTuple):
    """The state of a task on a `source`, as of attempt `n`, which `is_awaited` by that attempt."""

    job_id: str
    task: int
    n: int
    source: str
    is_awaited: bool
    copy: str = ""  # the set that the attempt gets instead of the source's state
    earlier: Literal["", "abandoned", "aside"] = ""  # which of the source's earlier states


def why_immovable(spec: JobSpec) -> str:
    """Return why a job's saved state can't leave its node, or ""."""
    if spec.is_resumable and spec.cwd and JOB_TYPES[spec.type].files == "directory":
        return "the job saves its progress in its own `cwd`"
    return ""


def keeps_copies(spec: JobSpec) -> bool:
    """Return whether a job's copies are recorded. If not, a pool's holder has only the latest."""
    has_one_folder = spec.tasks == 1 and spec.workspace is None and not why_immovable(spec)
    return has_one_folder and bool(copy_every_ms(spec))


def can_send(view: View, node: str, spec: JobSpec) -> bool:
    """Return whether another node could fetch a job's saved state from this node now."""
    session = view.get(keys.session(node))
    return session is not None and session.record.state == "up" and not why_immovable(spec)


def at_claim(view: View, work: Work, node: str, *, is_fresh: bool) -> Change:
    """Return the part of a claim that says where the attempt gets its state."""
    if work.spec.checkpoint is None:
        return Change()
    directory, index = directory_of(work.job_id, work.job), work.task_index
    old = custody_of(view, directory)
    holder = saved_on(view, work.job_id, work.job, index, work.record)
    copies = old.copies
    if not copies.is_chosen:
        digest = fallback(view, work.job_id, work.job, holder) if is_fresh else ""
        copies = replace(copies, restores=digest)
    source = holder if copies.restores or not (is_fresh or holder == node) else ""
    new = replace(old, elsewhere=_only_on(old.elsewhere, source, index), copies=copies)
    if is_fresh and not copies.restores:
        new = replace(new, abandoned=_with(old.abandoned, holder, index))
    return change_custody(view, directory, new)


def move_of(view: View, job_id: str, index: int) -> Move | None:
    """Return the state of a task that a node could fetch, or None if it has none at rest."""
    if (work := load(view, job_id, index)) is None or work.spec.checkpoint is None:
        return None
    if work.job.workspace:
        return _awaited_workspace(view, work)
    custody = custody_of(view, directory_of(job_id, work.job))
    is_running = work.record.state == "running"
    if custody.owner != job_id or (is_running and not node_with(custody.elsewhere, index)):
        return None
    source = saved_on(view, job_id, work.job, index, work.record)
    copy = custody.copies.restores if is_running else ""
    return Move(job_id, index, work.record.n, source, is_running, copy) if source else None


def _awaited_workspace(view: View, work: Work) -> Move | None:
    workspace = workspace_of(view, work.job.workspace)
    attempt = view.get(keys.attempt(work.job_id, 0, work.record.n))
    if workspace is None or attempt is None or is_lost(view, workspace):
        return None
    if workspace.node in ("", attempt.record.node) or not work.spec.placement.node:
        return None
    return Move(work.job_id, 0, work.record.n, workspace.node, is_awaited=True)


def workspace_move(view: View, workspace_id: str) -> Move | None:
    """Return the move by which an evacuation takes a workspace, or None while a run uses it."""
    workspace = workspace_of(view, workspace_id)
    if workspace is None or not workspace.node or open_attempt(view, workspace):
        return None
    return Move(WORKSPACE + workspace_id, 0, workspace.claims, workspace.node, is_awaited=False)


def moved_work(view: View, move: Move) -> Work | None:
    """Return the work whose state moves. A workspace may have outlived its last job."""
    if workspace_named(move.job_id):
        return load(view, custody_of(view, move.job_id).owner, 0)
    return load(view, move.job_id, move.task)


def earlier_move(view: View, job_id: str, index: int, source: str) -> Move | None:
    """Return the next move that takes earlier states of a task off a node, or None.

    An evacuation also moves these abandoned states, even while their task is running. The new node
    sets them aside, and they don't become the newest state.
    """
    if (work := load(view, job_id, index)) is None:
        return None
    custody = custody_of(view, directory := directory_of(job_id, work.job))
    if custody.owner != job_id or not is_kept(view, source, directory, index):
        return None
    move = Move(job_id, index, 0, source, is_awaited=False)
    if index in custody.aside.get(source, ()):
        return move._replace(earlier="aside")
    has_newest = saved_on(view, job_id, work.job, index, work.record) == source
    if is_abandoned(view, source, directory, index) and not has_newest:
        return move._replace(earlier="abandoned")
    return None


def where_earlier(view: View, job_id: str, job: Job) -> str:
    """Name the nodes that have the state without which a job has started, or ""."""
    if job.fresh_start is None:
        return ""
    custody, index = custody_of(view, directory_of(job_id, job)), job.fresh_start.task
    nodes = (
        name_of(view, node)
        for node in sorted({*custody.abandoned, *custody.aside})
        if view.get(keys.node(node)) and earlier_move(view, custody.owner, index, node)
    )
    names = " and ".join(f"node {name}" for name in nodes)
    return names and f"the earlier state is on {names}"


def awaited_by(view: View, attempt: str) -> Move | None:
    """Return the move without which an open attempt must not start."""
    job_id, index, n = keys.attempt_parts(attempt)
    move = move_of(view, job_id, index)
    return move if move is not None and move.is_awaited and move.n == n else None


def is_current(view: View, move: Move) -> bool:
    """Return whether a move still brings the state that it names.

    It doesn't once the state has another owner, or the task another attempt.
    """
    if workspace_id := workspace_named(move.job_id):
        return workspace_move(view, workspace_id) == move
    if move.earlier:
        return earlier_move(view, move.job_id, move.task, move.source) == move
    return move_of(view, move.job_id, move.task) == move


def is_abandoned(view: View, node: str, directory: str, index: int) -> bool:
    """Return whether a move must set aside the state that a node has.

    An abandoned state may hold more work than any later state.
    """
    return index in custody_of(view, directory).abandoned.get(node, ())


def is_outdated(view: View, node: str, job_id: str, index: int) -> bool:
    """Return whether a node's state of a task has moved on, so that nothing is lost with it."""
    if (work := load(view, job_id, index)) is None:
        return False
    custody = custody_of(view, directory_of(job_id, work.job))
    if index in (*custody.abandoned.get(node, ()), *custody.aside.get(node, ())):
        return False
    return saved_on(view, job_id, work.job, index, work.record) not in ("", node)


def arrive(view: View, move: Move, node: str, now_ms: int) -> Txn | None:
    """Return the transaction by which a node has a move's state, or None if it hasn't."""
    if not is_current(view, move):
        return None
    if workspace_id := workspace_named(move.job_id):
        return arrived(view, workspace_id, node, now_ms)
    work = load(view, move.job_id, move.task)
    assert work is not None, "a current move has its task"
    if work.job.workspace:
        return with_checks(arrived(view, work.job.workspace, node, now_ms), work.checks())
    old = custody_of(view, directory := directory_of(move.job_id, work.job))
    new = (_with_earlier if move.earlier else _with_newest)(old, move, node)
    ops = [put(keys.custody(directory), new)]
    if not (move.is_awaited or move.earlier) and work.record.state not in TERMINAL:
        ops.append(put(work.key, work.record))  # so that a claim conflicts, and queues notice
    return Txn((*work.checks(), same_custody(view, directory)), tuple(ops), now_ms=now_ms)


def _with_newest(old: Custody, move: Move, node: str) -> Custody:
    if move.copy:
        abandoned = _with(old.abandoned, move.source, move.task)
        old = replace(old, abandoned=abandoned, copies=restored(old.copies))
    if move.task in old.abandoned.get(node, ()):
        abandoned = _without(old.abandoned, node, move.task)
        old = replace(old, abandoned=abandoned, aside=_with(old.aside, node, move.task))
    elsewhere = _only_on(old.elsewhere, "" if move.is_awaited else node, move.task)
    return replace(old, elsewhere=elsewhere)


def _with_earlier(old: Custody, move: Move, node: str) -> Custody:
    aside = _with(old.aside, node, move.task)
    if move.earlier == "aside":
        return replace(old, aside=_without(aside, move.source, move.task))
    return replace(old, abandoned=_without(old.abandoned, move.source, move.task), aside=aside)


def _with(tasks: TasksByNode, node: str, index: int) -> TasksByNode:
    return tasks | {node: tuple(sorted({*tasks.get(node, ()), index}))} if node else tasks


def _without(tasks: TasksByNode, node: str, index: int) -> TasksByNode:
    rest = tasks | {node: tuple(each for each in tasks.get(node, ()) if each != index)}
    return {each: its for each, its in rest.items() if its}


def _only_on(tasks: TasksByNode, node: str, index: int) -> TasksByNode:
    return _with(_without(tasks, node_with(tasks, index), index), node, index)

"""Explain what holds up a job that is already running."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any

from actors import limits
from actors.core.cluster.absence import checkpoint_patience_ms
from actors.core.cluster.node_names import with_node_names
from actors.core.cluster.pool_lease import is_adopted, node_of
from actors.core.job.display.display_name import named
from actors.core.job.files.checkpoint_wait import longer_wait_ms
from actors.core.job.files.file_sets import lacking_bytes
from actors.core.job.finish import loss_due_at
from actors.core.job.work import Work
from actors.core.placement import NodeRoom
from actors.core.scheduling.pool_report import pool_reasons
from actors.core.scheduling.reasons import (
    job_names,
    new_reason,
    removal_advice,
    unsaved_reasons,
)
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.view import View
from actors.core.text.sizes import size_text
from actors.model import keys
from actors.model.spec import JobSpec


def running_reasons(view: View, work: Work, nodes: Sequence[NodeRoom]) -> list[dict[str, Any]]:
    """Return everything that holds up a running job."""
    reasons = [
        *lost_node_reasons(view, work),
        *unseen_reasons(view, work, nodes),
        *_fetching(view, work),
    ]
    reasons += islice(_awaited_calls(view, work, nodes), 1)
    if asker := work.job.displaced_by:
        text = f"the job is exiting to make room for {named(view, asker)}"
        reasons.append(new_reason("displaced", text, job=asker))
    return [*reasons, *file_set_reasons(view, work.spec), *unsaved_reasons(work.job)]


def _awaited_calls(view: View, work: Work, nodes: Sequence[NodeRoom]) -> Iterable[dict[str, Any]]:
    for wait in (wait for node in nodes for wait in node.waits):
        if wait.jobs and wait.attempt.startswith(keys.attempts_of(work.job_id)):
            text = f"the job is waiting for {job_names(view, wait.jobs)}"
            yield new_reason("child", text, job=wait.jobs[0])


def _fetching(view: View, work: Work) -> Iterable[dict[str, Any]]:
    """An attempt whose node doesn't hold all of the job's files yet."""
    for _, entry in view.scan(keys.attempts_of(work.job_id)):
        node = entry.record.node
        if is_adopted(view, entry):
            continue  # its files are in its pool
        if size_bytes := lacking_bytes(view, work.spec, node):
            text = f"node {node} is fetching the job's files, up to {size_text(size_bytes)}"
            yield new_reason(
                "fetching", with_node_names(view, text), node=node, size_bytes=size_bytes
            )


def file_set_reasons(view: View, spec: JobSpec) -> Iterable[dict[str, Any]]:
    """Yield the limit on file sets, if it has been reached and the job needs a new set."""
    needs_set = spec.artifacts is not None or any(each.url or each.git for each in spec.files)
    if needs_set and view.count("fileset") >= limits.FILE_SETS:
        text = (
            f"the cluster already has {limits.FILE_SETS} file sets (FILE_SETS), so the job's "
            "downloads and artifacts must wait until an unused set expires"
        )
        yield new_reason("file_sets", text)


def lost_node_reasons(view: View, work: Work) -> Iterable[dict[str, Any]]:
    """Yield a reason for each attempt on a lost node, until its loss is handled."""
    for key, entry in view.scan(keys.attempts_of(work.job_id)):
        node = node_of(view, entry.record)
        session = view.get(keys.session(node))
        if session is not None and session.record.state == "lost":
            name = session.record.name or node
            due_ms, own = loss_due_at(view, key), work.spec.node_lost
            text = f"node {name} is lost; waiting for it to return until node_lost.wait expires"
            if due_ms is None:
                text = (
                    f"node {name} is lost; the attempt continues in pool {entry.record.pool}, and "
                    "waits for the next node that holds the pool"
                )
            elif setting := _checkpoint_setting(view, work, node, due_ms - session.record.since_ms):
                text = (
                    f"node {name} is lost, and has the job's checkpoint; waiting for it to return "
                    f"until {setting} expires{removal_advice(name)}"
                )
            elif due_ms > session.record.since_ms + own.wait_ms:
                text = (
                    f"node {name} is away, and no other node can run the job; the attempt "
                    "continues if the node returns before its node.wait_when_away expires"
                )
            yield new_reason("node_lost", text, node=node, due_ms=due_ms)


def _checkpoint_setting(view: View, work: Work, node: str, wait_ms: int) -> str:
    """Name the setting behind the wait for a lost node, if a checkpoint is the reason for it."""
    own_ms = checkpoint_patience_ms(view, node, work.spec)
    if not own_ms or not wait_ms:
        return ""
    if wait_ms == longer_wait_ms(view, work.job_id, work.job, work.spec, node):
        return "its node.wait_when_away"
    return "checkpoint.wait" if wait_ms == own_ms else ""


def unseen_reasons(view: View, work: Work, nodes: Sequence[NodeRoom]) -> Iterable[dict[str, Any]]:
    """Yield a reason for an attempt whose pool or container engine doesn't answer."""
    if work.spec.placement.pool is not None:
        reasons = pool_reasons(view, nodes, work.spec)
        yield from (each for each in reasons if each.get("problem") not in (None, "cordoned"))
        return
    name = work.spec.type
    if not JOB_TYPES[name].needs_engine:
        return
    blind = {each.node: each.capacity for each in nodes if name not in each.capacity.executors}
    for _, entry in view.scan(keys.attempts_of(work.job_id)):
        if (node := blind.get(entry.record.node)) is not None:
            text = f"the container engine on {node.name} is not responding"
            yield new_reason(
                "engine", f"{text}, so the container's state is unknown", node=node.node
            )

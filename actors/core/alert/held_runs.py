"""Tell the alerts of the runs that are held behind an interrupted run of their workspace."""

from __future__ import annotations

from actors.core.alert.announce import announce_finding
from actors.core.hand_over import ended_attempts
from actors.core.job.display.holds import release_advice
from actors.core.job.files.held_runs import held_runs
from actors.core.job.files.workspace import workspace_of
from actors.core.job.work import load_job
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.text.amounts import count
from actors.model import keys
from actors.model.health import HOLDS_RUNS, HealthFinding


def with_hold_alert(view: View, txn: Txn | None) -> Txn | None:
    """Add the news to the end of an attempt if that holds runs, so it is queued exactly once."""
    if txn is None or not any(key.startswith(keys.WORKSPACES) for key, _ in txn.ops):
        return txn
    after, ended = ViewAfter(view, txn), ended_attempts(txn)
    work = load_job(after, keys.attempt_parts(ended[0])[0]) if ended else None
    if work is None or not (workspace := workspace_of(after, work.job.workspace)):
        return txn
    if not (held := list(held_runs(after, workspace).values())):
        return txn
    subject = work.key
    detail = f"JobD holds {count(len(held), 'queued run')} in its workspace"
    finding = HealthFinding(
        HOLDS_RUNS, txn.now_ms, f"{detail}. {release_advice(after, held[0])}", subject
    )
    return announce_finding(view, txn, subject, finding)

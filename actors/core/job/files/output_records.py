"""The records that make a large output of costly work a result like the artifacts of its task.

Rules:
1. An attempt leaves a large or rejected output as a plain file on its node. If the work was costly,
   the node then moves that file into a file set, and records the set under `keys.stored_output`.
   From then on, every rule for artifacts applies to the output.
2. Until then the output is *pending*. The file and its job's record stay, unless the output has
   expired.
3. A spec's `artifacts.keep` can lengthen the life of an output, but not shorten it.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.cluster.lacked_sets import is_member
from actors.core.files.references import gain
from actors.core.job.files.artifact_records import was_costly
from actors.core.job.work import load, put
from actors.core.store.txn import Txn, absent, exists
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.job_files import KEEP_MS, ArtifactRecord, Artifacts

OUTPUT_NAME: Final = "output"  # of the only file in the set


def pending_output(view: View, job_id: str, task: int) -> ArtifactRecord | None:
    """Return the record that a pending output will get, without its set (rule 2)."""
    output = view.get(keys.output(job_id, task))
    if output is None or output.record.digest is None or is_settled(view, job_id, task):
        return None
    work = load(view, job_id, task)
    if work is None or work.record.state not in TERMINAL or not was_costly(work):
        return None
    wanted, attempt = work.spec.artifacts or Artifacts(()), work.record.last[-1]
    return ArtifactRecord(
        set="",
        files=1,
        size_bytes=output.record.size_bytes,
        tasks=work.spec.tasks,
        attempt=attempt.n,
        node=attempt.node,
        created_ms=work.record.since_ms,
        expires_ms=work.record.since_ms + max(wanted.keep_ms, KEEP_MS),
        keeps_a_week=wanted.keeps_a_week,
        is_costly=True,
        name=work.job.name,
        is_output=True,
    )


def is_settled(view: View, job_id: str, task: int) -> bool:
    """Return whether an output has, or has had, its record, so that no plain file is needed."""
    if view.get(keys.stored_output(job_id, task)) is not None:
        return True
    deletion, work = view.get(keys.deletion(job_id, "output")), load(view, job_id, task)
    if deletion is None or work is None:
        return False
    return work.record.state in TERMINAL and work.record.since_ms <= deletion.record.at_ms


def may_record(view: View, pending: ArtifactRecord, node: str) -> bool:
    """Return whether a node should store a pending output. A copy counts once its node is gone."""
    return pending.node == node or not is_member(view, pending.node)


def record_output(
    view: View, job_id: str, task: int, digest: str, node: str, now_ms: int
) -> Txn | None:
    """Return the transaction that records the set of a pending output. Raises NotFound."""
    if (pending := pending_output(view, job_id, task)) is None:
        return None
    key = keys.stored_output(job_id, task)
    held = gain(view, key, [digest])
    checks = exists(keys.output(job_id, task)), absent(key), *held.checks
    record = replace(pending, set=digest, node=node)
    return Txn(checks, (*held.ops, put(key, record)), now_ms=now_ms)

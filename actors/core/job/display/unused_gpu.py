"""Record in a job that one of its attempts hasn't used its GPU, and word the warning.

The record is written while the attempt runs, and withdrawn if its task uses a GPU after all.
The last call of a reused worker may also get it later, because most calls are too short to measure.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors import limits
from actors.core.job.work import put
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, UnusedGpu
from actors.model.notice import Notice


def record_unused_gpu(view: View, attempt: str, idle_s: int, now_ms: int) -> Txn | None:
    """Return the transaction that updates a job, if any. An attempt on a GPU has `idle_s` 0."""
    job_id, task, n = keys.attempt_parts(attempt)
    entry = view.get(key := keys.job(job_id))
    if entry is None or 0 < idle_s < limits.GPU_UNUSED_S:
        return None
    old = entry.record.unused_gpu
    new = UnusedGpu(task, n, idle_s >= limits.GPU_UNUSED_RUNNING_S) if idle_s else None
    if new == old or (old is not None and old.task != task):  # one task stands for a fan-out
        return None
    checks = (at(key, entry.revision),)
    return Txn(checks=checks, ops=(put(key, replace(entry.record, unused_gpu=new)),), now_ms=now_ms)


def unused_gpu_notice(view: View, job_id: str, job: Job) -> Notice | None:
    """Return the notice about an attempt that has ended or run for long without its GPU."""
    if (unused := job.unused_gpu) is None:
        return None
    is_running = view.get(keys.attempt(job_id, unused.task, unused.n)) is not None
    if is_running and not unused.is_long:
        return None
    who = f"task {unused.task}" if job.tasks > 1 else "the job"
    what = "holds a GPU, but hasn't used it yet" if is_running else "held a GPU, but never used it"
    return Notice(
        "unused_gpu",
        f"{who} {what}",
        "Check that its packages are built for CUDA, and for a version that the node's driver "
        "supports (`jobctl node doctor NODE`)",
    )

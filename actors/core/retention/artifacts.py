"""Give the artifacts of jobs their worth (`actors/core/worth.py`), and delete their records."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, islice, takewhile
from typing import Final

from actors import limits
from actors.core.dag.reuses import Reuses
from actors.core.files.references import holders_of, is_lost
from actors.core.job.files.artifact_records import (
    delete_artifacts,
    expires_ms,
    has_open_parent,
    name_and_cost,
    runs_of,
)
from actors.core.job.keeping import kept_until_ms, record_deletion
from actors.core.job.origin.starter import starter_of
from actors.core.records.retention_policy import policy_of, same_policy, stays_when_overdue
from actors.core.retention.uptime import postponed_ms
from actors.core.store.txn import Txn, at, merged
from actors.core.store.view import View, walk
from actors.core.worth import Result, Worth, beyond, breaks_promise, in_order, worth_of
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import FOREVER_MS, Deletion, Reason
from actors.model.keys import Key
from actors.model.run import RUN_SUCCEEDED, RUN_TERMINAL, Run

_READ_PER_STEP: Final = 64
_DELETED_PER_TXN: Final = 32


def result_of(
    view: View, key: Key[ArtifactRecord], record: ArtifactRecord, reuses: Reuses, now_ms: int
) -> Result:
    """Return the facts on which the worth of a record depends.

    A record is needed while its job's parent, or any run that uses it, is unfinished.
    """
    policy, runs = policy_of(view), _users(view, key, reuses)
    name, is_costly = name_and_cost(view, key, record)
    until_ms = expires_ms(view, record)
    is_promised = record.has_own_keep
    expires_on_time = record.has_own_keep or not stays_when_overdue(
        policy, "artifacts_ms", record.created_ms
    )
    # No disk will ever need the room of a lost set. Until its date, its node may still join again.
    expires_on_time = expires_on_time or is_lost(view, record.set)
    outlasts_date = record.files > 0
    may_be_newest = outlasts_date and not (is_costly or expires_on_time)
    failures_ms = [run.since_ms for run in runs if run.state not in RUN_SUCCEEDED]
    if failures_ms and not record.has_own_keep:
        # A rerun will want the artifacts, so they are promised for as long as finished runs are.
        until_ms = max(until_ms, max(failures_ms) + policy.finished_ms)
        is_promised = True
    if is_costly and not expires_on_time:
        # The default age passes only while a node that has the artifacts is up. Afterwards, they
        # stay until such a node wants the room (`room.py`).
        holders = holders_of(view, record.set)
        since_ms, due_ms = record.created_ms + record.away_ms, until_ms + record.away_ms
        until_ms = postponed_ms(view, holders, since_ms, due_ms, now_ms)
    return Result(
        key=key,
        name=name,
        ended_ms=record.created_ms,
        until_ms=until_ms,
        expires_on_time=expires_on_time,
        is_promised=is_promised,
        outlasts_date=outlasts_date,
        is_newest=may_be_newest and _has_newest(view, keys.task_parts(key)[0]),
        size_bytes=record.size_bytes,
        is_costly=is_costly,
        is_needed=has_open_parent(view, key) or any(e.state not in RUN_TERMINAL for e in runs),
        kept_until_ms=kept_until_ms(view, keys.task_parts(key)[0]),
    )


def _has_newest(view: View, job_id: str) -> bool:
    """Return whether a job is, or is a step of, the work with a definition's newest artifacts."""
    if (job := view.get(keys.job(job_id))) is None:
        return False
    if runs := list(runs_of(view, job_id).values()):
        outermost = runs[-1].record
        definition: str = keys.pipeline(outermost.pipeline)
        ended_ms = outermost.since_ms
        has_succeeded = outermost.state in RUN_SUCCEEDED
    else:
        definition, ended_ms = starter_of(view, job.record.cause), job.record.since_ms
        has_succeeded = job.record.state == "succeeded"
    if (health := view.get(keys.health(definition))) is None:
        return False
    if ended_ms in health.record.artifacts_ms:  # a success may have reused steps of a failed run
        return has_succeeded or job.record.state == "succeeded"
    return has_succeeded and health.record.success_ms == ended_ms


def _users(view: View, key: Key[ArtifactRecord], reuses: Reuses) -> list[Run]:
    """Return a record's run, the runs that enclose it, and the reruns that reuse any of them."""
    own = runs_of(view, keys.task_parts(key)[0])
    ids = (each for run_id in own for each in (run_id, *reuses.reruns_of(run_id)))
    return [entry.record for each in ids if (entry := view.get(keys.run(each))) is not None]


def expiry_of(view: View, key: Key[ArtifactRecord], reuses: Reuses) -> int | None:
    """Return when a record expires, or None if it is gone or no age ends it for now."""
    if (entry := view.get(key)) is None:
        return None
    record, states = entry.record, {run.state for run in _users(view, key, reuses)}
    # While a failed run is in the store, a rerun may want the artifacts. Only a `keep` ends them.
    if not (record.has_own_keep or states <= RUN_SUCCEEDED):
        return None
    result = result_of(view, key, record, reuses, 0)
    due_ms = max(result.until_ms, result.kept_until_ms)
    return due_ms if due_ms < FOREVER_MS and worth_of(result, due_ms) == Worth.EXPIRED else None


def expire(
    view: View, key: Key[ArtifactRecord], reuses: Reuses, as_of: int, now_ms: int
) -> Txn | None:
    """Return the transaction that deletes an expired record. `reuses` is of revision `as_of`."""
    due_ms = expiry_of(view, key, reuses)
    if due_ms is None or due_ms > now_ms:
        return None
    runs = runs_of(view, keys.task_parts(key)[0]).values()
    return deletion(view, key, now_ms, "age") if all(e.revision <= as_of for e in runs) else None


def trimming(view: View, reuses: Reuses, now_ms: int) -> Iterator[Txn | None]:
    """Yield the transactions that delete the records beyond `RESULTS`, or else `AGED_RESULTS`.

    Yields None between pages. The state may change at each yield.
    """
    is_full = view.count("result") > limits.RESULTS
    results: list[Result] = []
    lost: list[Result] = []
    for count, (key, entry) in enumerate(walk(view, keys.ARTIFACTS), 1):
        if is_full or expires_ms(view, entry.record) <= now_ms:
            result = result_of(view, key, entry.record, reuses, now_ms)
            (lost if is_lost(view, entry.record.set) else results).append(result)
        if count % _READ_PER_STEP == 0:
            yield None
    if is_full:
        going = _beyond_results(results, lost, now_ms)
    else:
        aged = (each for each in results if worth_of(each, now_ms) == Worth.AGED)
        going = beyond(aged, now_ms, count=limits.AGED_RESULTS)
    for start in range(0, len(going), _DELETED_PER_TXN):
        parts = []
        for result in going[start : start + _DELETED_PER_TXN]:
            assert keys.is_under(result.key, keys.ARTIFACTS), "it was listed there"
            key = result.key
            current = view.get(key)
            if current and result_of(view, key, current.record, reuses, now_ms) == result:
                parts.append(deletion(view, key, now_ms, "limit"))
        yield merged(now_ms, *parts) if parts else None


def _beyond_results(results: list[Result], lost: list[Result], now_ms: int) -> list[Result]:
    needed = (each for each in results if each.is_needed and each.kept_until_ms <= now_ms)
    ordered = chain(lost, in_order(results, now_ms), needed)
    going = list(islice(ordered, max(0, len(lost) + len(results) - limits.RESULTS)))
    if going and not going[-1].is_costly and (worth := worth_of(going[-1], now_ms)) < Worth.KEPT:
        # Choosing means reading all records, so a hundredth of the limit goes at once.
        peers = takewhile(lambda each: worth_of(each, now_ms) == worth, ordered)
        going += islice(peers, limits.RESULTS // 100)
    return going


def deletion(
    view: View,
    key: Key[ArtifactRecord],
    now_ms: int,
    reason: Reason,
    node: str = "",
    *,
    is_for_new_files: bool = False,
) -> Txn | None:
    """Return the transaction that deletes a record, unless a rerun or a new policy comes first.

    Its deletion is recorded if the work was costly, if the record is the newest of its definition,
    or if it goes before its `keep` ends.
    """
    if (entry := view.get(key)) is None:
        return None
    job_id, record = keys.task_parts(key)[0], entry.record
    # The start of a rerun changes the run's revision. So either this deletion conflicts, or the
    # rerun sees that the record is gone and repeats the step.
    runs = (at(keys.run(id_), run.revision) for id_, run in runs_of(view, job_id).items())
    parts = [delete_artifacts(view, [key], now_ms), Txn((same_policy(view), *runs), ())]
    result = result_of(view, key, record, Reuses(), now_ms)
    if is_lost(view, record.set):  # an admin has removed its node
        reason = "pruned"
    elif worth_of(result, now_ms) == Worth.EXPIRED:  # a low disk or a limit came first
        reason = "age"
    if result.is_costly or result.is_newest or (record.has_own_keep and reason != "age"):
        gone = Deletion(
            kind="output" if record.is_output else "artifacts",
            reason=reason,
            at_ms=now_ms,
            size_bytes=record.size_bytes,
            node=node,
            was_promised=breaks_promise(result, now_ms),
            is_for_new_files=is_for_new_files,
        )
        parts.append(record_deletion(view, job_id, gone))
    return merged(now_ms, *parts)

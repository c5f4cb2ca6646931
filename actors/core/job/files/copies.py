"""Keep copies of a running job's saved state on other nodes (`checkpoint.copy_every`).

The copies go when the job's checkpoint is given up, or once it has succeeded and its artifacts are
on another machine or have expired. Those artifacts are copied whatever their size.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from actors.core.files.listing import digest_of
from actors.core.files.references import holders_of
from actors.core.files.settling import LONGEST_SAVE_S, Stamps, is_log, latest_log_bytes
from actors.core.job.files.checkpoint import change_custody, custody_of, directory_of
from actors.core.job.work import Work, brief, load
from actors.core.records.content import Change
from actors.core.store.txn import Txn, exists
from actors.core.store.view import View
from actors.model import keys
from actors.model.checkpoint import Copies, StateCopy
from actors.model.job import Job
from actors.model.notice import Notice
from actors.model.spec import JobSpec

POOL_COPY_MS: Final = 15 * 60_000
_WHOLE: Final = 0.99  # of the size of the save before, because numbers as text vary in length


def copy_every_ms(spec: JobSpec) -> int:
    """Return how often the state of a running job is copied off its machine, or 0.

    A job in a pool has copies by default. They stay on the pool's holder, which isn't the machine
    that runs the job.
    """
    if spec.checkpoint is None:
        return 0
    return spec.checkpoint.copy_every_ms or (POOL_COPY_MS if spec.placement.pool else 0)


def copies_of(view: View, job_id: str, job: Job) -> Copies:
    """Return the copies that a job owns."""
    custody = custody_of(view, directory_of(job_id, job))
    return custody.copies if custody.owner == job_id else Copies()


def fallback(view: View, job_id: str, job: Job, lost: str) -> str:
    """Return the set from which a job can continue without a node, or "".

    An attempt that would otherwise start from scratch awaits this copy, like a move.
    """
    sets = (each.set for each in reversed(copies_of(view, job_id, job).kept))
    return next((each for each in sets if set(holders_of(view, each)) - {lost}), "")


def oldest_held(view: View, copies: Copies) -> StateCopy | None:
    """Return the copy that `--older-copy` chooses: the oldest that a node still holds."""
    held = [copy for copy in copies.kept if holders_of(view, copy.set)]
    return min(held, key=lambda copy: copy.taken_ms, default=None)


def last_copy(view: View, attempt: str) -> str:
    """Return the set on which an attempt's next partial copy builds, or ""."""
    work = load(view, *keys.attempt_parts(attempt)[:2])
    return fallback(view, work.job_id, work.job, "") if work is not None else ""


def copy_notice(view: View, job_id: str, job: Job) -> Notice | None:
    """Return why a job's latest saves have no copy."""
    if job.state == "running" and (problem := copies_of(view, job_id, job).problem):
        return Notice("uncopied_checkpoint", problem)
    return None


def copy_of(digest: str, taken_ms: int, stamps: Stamps, busy: str = "") -> StateCopy:
    """Describe the set that was made of files with these stamps."""
    saves = digest_of(ascii(sorted(e for e in stamps.items() if not is_log(e[0]))).encode())
    return StateCopy(digest, taken_ms, saves, latest_log_bytes(stamps), busy)


def record_copy(view: View, attempt: str, outcome: StateCopy | str, now_ms: int) -> Txn | None:
    """Record a copy, or why there is none. Return None if it is too late. Raises NotFound.

    The attempt must still be open, so a late copy never replaces a newer copy.
    """
    work = load(view, *keys.attempt_parts(attempt)[:2])
    if work is None or view.get(attempt) is None:
        return None
    old = copies_of(view, work.job_id, work.job)
    if isinstance(outcome, str):
        new = replace(old, problem=brief(outcome))
    else:
        copy = replace(outcome, stalled_ms=_stalled_ms(old.kept, outcome))
        new = replace(old, kept=(*_older(old.kept, copy), copy), problem=_stall_problem(copy))
    change = _with_copies(view, work, new)
    return Txn((exists(attempt), *change.checks), change.ops, now_ms=now_ms)


def _stalled_ms(kept: Sequence[StateCopy], new: StateCopy) -> int:
    if not (kept and (last := kept[-1]).busy and new.busy and last.saves == new.saves):
        return 0
    return last.stalled_ms + max(0, new.taken_ms - last.taken_ms)


def _stall_problem(copy: StateCopy) -> str:
    """Return a warning if partial copies have gained only logs for longer than a save, or ""."""
    text = f"the job keeps changing {copy.busy}, so its copies lack those changes"
    is_stalled = copy.stalled_ms >= LONGEST_SAVE_S * 1000
    return brief(f"{text}; let it pause between its saves") if is_stalled else ""


def _older(kept: Sequence[StateCopy], new: StateCopy) -> list[StateCopy]:
    """Return the copy that stays beside a new copy, if any, to keep the last two saves."""
    # The last quiet copy stays beside a partial copy (`settling.py`).
    complete = [copy for copy in kept if not copy.busy]
    candidates = complete or list(kept)
    earlier = candidates
    if not new.busy:  # a partial copy replaces nothing, even with the same saves
        # A copy in which only logs have changed replaces its predecessor.
        earlier = [copy for copy in candidates if copy.saves != new.saves]
    if not earlier:
        # The only other copy stays even so, because the job's saves may all be named like logs.
        earlier = [copy for copy in candidates if copy.set != new.set]
    if len(earlier) == 2:
        first, last = earlier
        # A save that is named like a log may be copied half-written, and is then clearly shorter.
        has_lost_logs = last.log_bytes < first.log_bytes * _WHOLE
        if first.saves == last.saves and has_lost_logs:
            return [first]
    return earlier[-1:]


def restored(copies: Copies) -> Copies:
    """Return the copies once the awaited copy has arrived, which is then the preferred copy."""
    return Copies(tuple(sorted(copies.kept, key=lambda each: each.set == copies.restores)))


def at_success(view: View, work: Work, *, has_artifacts: bool) -> Change:
    """Return the part of a job's success that deletes its copies, unless they must stay."""
    # Outside a pool, the artifacts are still only on the machine that ran the job.
    is_at_risk = has_artifacts and not work.spec.placement.pool
    return Change() if is_at_risk else _with_copies(view, work, Copies())


def drop_superseded(view: View, job_id: str, now_ms: int) -> Txn | None:
    """Return the transaction that deletes the copies of a job whose artifacts are safe."""
    job = view.get(keys.job(job_id))
    if (
        job is None
        or job.record.state != "succeeded"
        or not copies_of(view, job_id, job.record).kept
    ):
        return None
    if (work := load(view, job_id, 0)) is None:
        return None
    entry = view.get(keys.artifacts(job_id, 0))
    if entry is not None and set(holders_of(view, entry.record.set)) <= {entry.record.node}:
        return None
    return Txn(*_with_copies(view, work, Copies()), now_ms=now_ms)


def _with_copies(view: View, work: Work, copies: Copies) -> Change:
    directory = directory_of(work.job_id, work.job)
    return change_custody(view, directory, replace(custody_of(view, directory), copies=copies))

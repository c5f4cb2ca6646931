"""Decide whether a failed call by name is repeated by itself, or through its parent.

A call `replaces` an unsuccessful call with the same request if it descends from a later attempt,
or from a retry, of a job from which that call descends. It then counts as that call's retry, so
this outlasts the records of their parents. Other arguments make another call.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from itertools import islice
from typing import Final

from actors.core.store.state import State
from actors.model import keys
from actors.model.job import TERMINAL, Job

_CANDIDATES: Final = 1000  # so that a flood of equal failures can't hold up the node
_DEPTH: Final = 64  # of parents and of retries, since a job may submit its own successor for ever


def replaced_call(state: State, attempt: str, body_hash: str) -> str:
    """Return the id of the call that an attempt replaces with a new call, or ""."""
    alike = state.jobs.unsuccessful_calls(body_hash)
    earlier = dict(_earlier_attempts(state, attempt)) if alike else {}
    unreplaced = (key for key in alike if not state.jobs.retried_by(keys.last(key)))
    for key in islice(unreplaced, _CANDIDATES if earlier else 0):
        call = state.get(key)
        assert call is not None, "the index follows the state"
        for ancestor, _ in _lineage(state, call.record.submitter):
            job_id, task, n = keys.attempt_parts(ancestor)
            if n <= earlier.get((job_id, task), 0):
                return keys.last(key)
    return ""


def _lineage(state: State, attempt: str) -> Iterator[tuple[str, Job]]:
    """Yield an attempt with its job, and then those that it descends from, while they're stored."""
    for _ in range(_DEPTH):
        if not attempt or (entry := state.get(keys.job(keys.attempt_parts(attempt)[0]))) is None:
            return
        yield attempt, entry.record
        attempt = entry.record.submitter


def _earlier_attempts(state: State, attempt: str) -> Iterator[tuple[tuple[str, int], float]]:
    """Yield each task that an attempt's lineage runs again, with the number of its last attempt."""
    for ancestor, job in _lineage(state, attempt):
        job_id, task, n = keys.attempt_parts(ancestor)
        if n > 1:
            yield (job_id, task), n - 1
        original = job.original
        for _ in range(_DEPTH):
            if not original:
                break
            yield (original, task), math.inf
            entry = state.get(keys.job(original))
            original = entry.record.original if entry else ""


def is_left_to_parent(state: State, call: Job, is_repeated: Callable[[str], bool]) -> bool:
    """Return whether a parent may yet submit a failed call again.

    `is_repeated` tells the ids of the finished jobs that are about to be retried.
    """
    has_lost_interest = False  # a job in between has succeeded, in spite of the failure
    for _ in range(_DEPTH):
        if not (parent_id := call.submitted_by):
            break
        newest_id = state.jobs.newest_retry(parent_id)
        parent, newest = state.get(keys.job(parent_id)), state.get(keys.job(newest_id))
        if newest is None or _is_server(state, newest_id):
            return False
        if newest.record.state in TERMINAL:
            if is_repeated(newest_id):
                return True
        elif not has_lost_interest or newest_id != parent_id or _starts_over(state, call):
            return True
        if parent is None:
            return False
        has_lost_interest |= newest.record.state == "succeeded"
        call = parent.record
    return False


def _is_server(state: State, job_id: str) -> bool:
    spec = state.get(keys.spec(job_id))
    return spec is not None and spec.record.server is not None


def _starts_over(state: State, call: Job) -> bool:
    """Return whether a call's unfinished parent will submit it again, or is doing so."""
    return not call.parent and state.get(call.submitter) is None


def repeated_children(state: State, job_id: str) -> Iterator[Job]:
    """Yield the calls that haven't failed, but that a retry of a job would run again."""
    parents, seen = [job_id], set[str]()
    while parents:
        for key in state.jobs.children(parents.pop()):
            newest_id = state.jobs.newest_retry(keys.last(key))
            child, spec = state.get(keys.job(newest_id)), state.get(keys.spec(newest_id))
            if child is None or spec is None or newest_id in seen:
                continue
            seen.add(newest_id)
            if child.record.state in TERMINAL - {"succeeded"}:
                parents.append(newest_id)
            elif spec.record.cache is None and spec.record.idempotency_key is None:
                yield child.record

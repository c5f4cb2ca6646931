"""Tie a call to the attempt that has submitted it, in the transaction that accepts the call.

A request asks for that tie, so a job of `Client()` or `jobctl` has none. Nor has a call for later,
or one that several submitters may share by its key, unless its label `jobd.owner` insists. The
child of a durable function always has it.
"""

from __future__ import annotations

from typing import NamedTuple

from msgspec.structs import replace

from actors.core.job.apps.deployed import has_own_priority
from actors.core.job.waiting.priority import DEFAULT
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import OWNER, Job
from actors.model.spec import JobSpec


class Claim(NamedTuple):
    """An attempt's wish to own a new call. A spec can't tell whether it `has_priority` of 50."""

    attempt: str
    has_priority: bool = False
    replaces: str = ""  # see `repeated_calls.py`


def tied(view: View, job: Job, spec: JobSpec, claim: Claim) -> Job:
    """Return a new job with its submitter and its parent's priority, unless it is detached."""
    is_apart = spec.idempotency_key is not None or spec.trigger.at_ms or spec.trigger.delay_ms
    is_detached = is_apart and not job.parent and OWNER not in spec.labels
    if is_detached:
        return job
    job = replace(job, submitter=claim.attempt, replaces=claim.replaces)
    if claim.has_priority or spec.priority != DEFAULT:
        return job
    parent = view.get(keys.job(job.submitted_by))
    if parent is None or (spec.app_call is not None and has_own_priority(view, spec.app_call)):
        return job
    return replace(job, priority=parent.record.priority)

"""Tie a call to the attempt that has submitted it, in the transaction that accepts the call.

A request asks for that tie, so a job of `Client()` or `jobctl` has none. Nor has a call for later,
or one that several submitters may share by its key, unless its label `jobd.owner` insists. The
child of a durable function always has it.
"""

from __future__ import annotations

from actors.core.job.deployed import has_own_priority
from actors.core.job.priority import DEFAULT
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import OWNER, SUBMITTER_SCHEMA
from actors.model.spec import JobSpec


def tie(view: View, spec: JobSpec, attempt: str, *, is_durable: bool) -> str:
    """Return the `submitter` of a call that an attempt asks for, or "" if the call is detached."""
    if not attempt or level_of(view) < SUBMITTER_SCHEMA:
        return ""
    is_apart = spec.idempotency_key is not None or spec.trigger.at_ms or spec.trigger.delay_ms
    return "" if is_apart and not is_durable and OWNER not in spec.labels else attempt


def priority_of(view: View, spec: JobSpec, submitter: str, *, has_priority: bool) -> int:
    """Return a new job's priority. Its spec doesn't tell the default from a stated one."""
    if not submitter or has_priority or spec.priority != DEFAULT:
        return spec.priority
    if spec.app_call is not None and has_own_priority(view, spec.app_call):
        return spec.priority
    parent = view.get(keys.job(keys.attempt_parts(submitter)[0]))
    return spec.priority if parent is None else parent.record.priority

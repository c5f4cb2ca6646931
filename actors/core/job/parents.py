"""Tie a call to the attempt that has submitted it, in the transaction that accepts the call.

A request asks for that tie, so a job of `Client()` or `jobctl` has none. Nor has a call for later,
or one that several submitters may share by its key, unless its label `jobd.owner` insists.
The child of a durable function always has it.
"""

from __future__ import annotations

from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.model.job import OWNER, SUBMITTER_SCHEMA
from actors.model.spec import JobSpec


def tie(view: View, spec: JobSpec, attempt: str, *, is_durable: bool) -> str:
    """Return the `submitter` of a call that an attempt asks for, or "" if the call is detached."""
    if not attempt or level_of(view) < SUBMITTER_SCHEMA:
        return ""
    is_apart = spec.idempotency_key is not None or spec.trigger.at_ms or spec.trigger.delay_ms
    return "" if is_apart and not is_durable and OWNER not in spec.labels else attempt

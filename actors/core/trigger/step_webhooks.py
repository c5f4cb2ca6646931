"""Give each webhook that a pipeline's steps wait for a trigger, which emits its requests as events.

The trigger `step.<path>` is stored and deleted with its pipeline. So a step's webhook has the path,
the signatures and the counts of any other webhook. Only such a trigger can emit `WEBHOOK_EVENT`, so
no token can forge a request.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from actors.core.store.view import View
from actors.core.trigger.definition import Change, define_trigger, remove_trigger
from actors.errors import Conflict
from actors.model import keys
from actors.model.trigger import WEBHOOK_EVENT, TriggerRecord, WebhookSource

_PREFIX: Final = "step."
_NAME_CHARS: Final = 63
_OWNER: Final = "of the steps of the pipeline"


def pipeline_of(record: TriggerRecord) -> str:
    """Return the pipeline whose steps get a trigger's requests, or ""."""
    return str(record.spec[_OWNER]) if record.emits == WEBHOOK_EVENT else ""


def receives(view: View, pipeline: str, path: str) -> bool:
    """Return whether requests to a path still reach a pipeline's steps."""
    name = view.get(keys.webhook(path))
    entry = view.get(keys.trigger(name.record)) if name is not None else None
    return entry is not None and pipeline_of(entry.record) == pipeline


def define_step_webhooks(
    view: View, pipeline: str, webhooks: Sequence[WebhookSource], *, principal: str, now_ms: int
) -> Change:
    """Return what gives a pipeline exactly these webhooks. It has no ops if that is so already.

    Raises Conflict for a path or a name that is taken, and Busy at TRIGGERS.
    """
    triggers = view.scan(keys.trigger(_PREFIX))
    own = {keys.last(key): e.record for key, e in triggers if pipeline_of(e.record) == pipeline}
    wanted = {f"{_PREFIX}{webhook.path}"[:_NAME_CHARS]: webhook for webhook in webhooks}
    if len(wanted) < len(webhooks):
        raise Conflict("the paths of two webhooks begin alike", remedy="choose shorter paths")
    changes = [remove_trigger(view, name) for name in own if name not in wanted]
    for name, webhook in wanted.items():
        if name not in own and (taken := view.get(keys.trigger(name))):
            owner = f"the pipeline {other}" if (other := pipeline_of(taken.record)) else name
            raise Conflict(f"the path {webhook.path} belongs to {owner}")
        if name not in own or own[name].webhook != webhook:
            record = TriggerRecord(
                principal=principal,
                created_ms=now_ms,
                updated_ms=now_ms,
                emits=WEBHOOK_EVENT,
                webhook=webhook,
                spec={_OWNER: pipeline},
            )
            changes.append(define_trigger(view, name, record))
    return Change(
        tuple(check for change in changes for check in change.checks),
        tuple(op for change in changes for op in change.ops),
    )

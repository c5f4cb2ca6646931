"""Write and delete a pipeline, with its schedule, its trigger and the webhooks of its steps."""

from __future__ import annotations

from msgspec.structs import replace

from actors import limits
from actors.core import dag
from actors.core.dag.step_files import refer_to_sets
from actors.core.define.starters import Writing, has_trigger, put_schedule, trigger_record
from actors.core.define.stored import OF_PIPELINE, definition_of
from actors.core.pipeline_spec import ReadPipeline
from actors.core.records.source_text import with_source
from actors.core.schedule import delete_schedule
from actors.core.security.expired_tokens import has_ended
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.txn import Txn, as_read, merged
from actors.core.store.view import View
from actors.core.trigger.definition import define_trigger, remove_trigger
from actors.core.trigger.step_webhooks import define_step_webhooks
from actors.errors import Busy
from actors.model import keys
from actors.model.codec import encode
from actors.model.pipeline import Pipeline
from actors.model.target import Target


def put_pipeline(writing: Writing, read: ReadPipeline) -> Txn:
    """Return the change that stores a pipeline. It has no ops if nothing differs."""
    view, request, now_ms = writing.view, writing.request, writing.now_ms
    spec, key = replace(read.spec, confined=request.is_confined), keys.pipeline(request.name)
    entry = view.get(key)
    if entry is None and view.count("pipeline") >= limits.PIPELINES:
        raise Busy(
            f"the limit of {limits.PIPELINES} pipelines has been reached",
            remedy="delete the pipelines that you no longer need",
        )
    digest, content = dag.define(spec, request.origin, keeps_defaults=writing.keeps_defaults)
    record = Pipeline(
        definition=digest,
        steps=len(spec.steps),
        updated_ms=now_ms,
        created_ms=now_ms if entry is None else entry.record.created_ms,
        principal=request.principal,
        labels=spec.labels,
        description=spec.description,
        warnings=tuple(
            f"{each.path}: {each.notice.line}" for each in read.warnings if not each.is_ignored
        ),
    )
    record = with_source(record, request.text)
    webhooks = define_step_webhooks(
        view, spec.name, read.webhooks, principal=request.principal, now_ms=now_ms
    )
    starters = merged(now_ms, _schedule(writing, read), _trigger(writing, read), Txn(*webhooks))
    if entry is not None and not starters.ops and _is_current(writing, entry.record, record):
        return Txn((), ())
    files = refer_to_sets(view, keys.definition(digest), spec)
    return merged(
        now_ms, Txn(files.checks, (*content, *files.ops, (key, encode(record)))), starters
    )


def remove_pipeline(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a pipeline."""
    key = keys.pipeline(name)
    record = Txn((as_read(view, key),), ((key, None),))
    webhooks = Txn(*define_step_webhooks(view, name, (), principal="", now_ms=now_ms))
    return merged(
        now_ms, record, _remove_schedule(view, name), _remove_trigger(view, name), webhooks
    )


def _is_current(writing: Writing, stored: Pipeline, new: Pipeline) -> bool:
    """Return whether a record can stay. A changed comment counts, but the same as JSON doesn't."""
    if has_ended(writing.view, stored.principal, writing.now_ms):
        return False  # the runs of narrow tokens act as that token, so the request takes over
    return stored.definition == new.definition and new.source in ("", stored.source)


def _schedule(writing: Writing, read: ReadPipeline) -> Txn | None:
    if read.recurrence is None:
        return _remove_schedule(writing.view, read.spec.name)
    return put_schedule(writing, read.recurrence, Target("pipeline", read.spec.name))


def _trigger(writing: Writing, read: ReadPipeline) -> Txn | None:
    """A standalone trigger of this name is left alone, unless the spec has a trigger too."""
    name, source = read.spec.name, read.source
    if source is None:
        return _remove_trigger(writing.view, name)
    target, written = Target("pipeline", name), {OF_PIPELINE: read.spec.trigger}
    spec = TriggerSpec(source.events, source.webhook, target, "", None, written)
    record = trigger_record(writing, spec)
    if has_trigger(writing, record):
        return None
    return Txn(*define_trigger(writing.view, name, record))


def _remove_schedule(view: View, name: str) -> Txn | None:
    is_own = definition_of(view, keys.schedule(name)) == keys.pipeline(name)
    return Txn(*delete_schedule(view, name)) if is_own else None


def _remove_trigger(view: View, name: str) -> Txn | None:
    is_own = definition_of(view, keys.trigger(name)) == keys.pipeline(name)
    return Txn(*remove_trigger(view, name)) if is_own else None

"""Give a definition the current defaults, by storing it without the keys that were added to it."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core import dag
from actors.core.attention.earlier_defaults import added_keys, template_name
from actors.core.dag.definition import current_plan
from actors.core.dag.step_files import refer_to_sets
from actors.core.define.stored import is_defined
from actors.core.spec.stream import can_read_stdin
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.errors import NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_defaults import with_new_defaults


def give_new_defaults(view: View, key: str, now_ms: int) -> Txn | None:
    """Return the transaction that removes a definition's added keys, if any. Raises NotFound."""
    if not is_defined(view, key):
        raise NotFound(
            f"there is no {keys.kind(key)} {keys.last(key)}",
            remedy="`jobctl status` lists the definitions with earlier defaults.",
        )
    if not added_keys(view, key):
        return None
    if keys.kind(key) == "pipeline":
        return _of_pipeline(view, keys.last(key), now_ms)
    place = keys.template(template_name(key))
    template = view.get(place)
    assert template is not None, "it has added keys"
    spec, trigger = with_new_defaults(template.record), view.get(keys.trigger(keys.last(key)))
    if keys.kind(key) == "trigger" and trigger and trigger.record.stream:
        can_read = can_read_stdin(spec.type, spec.backend, is_in_pool=bool(spec.placement.pool))
        spec = replace(spec, stdin="input") if can_read and "stdin" not in spec.source else spec
    put = (place, encode(spec))
    return Txn((as_read(view, place),), (put,), now_ms=now_ms)


def _of_pipeline(view: View, name: str, now_ms: int) -> Txn:
    """Its runs go on with the old definition, which has another digest."""
    key, plan = keys.pipeline(name), current_plan(view, name)
    entry = view.get(key)
    assert entry is not None and plan is not None, "it has added keys"
    head = view.get(keys.definition(entry.record.definition))
    spec = plan.written
    digest, content = dag.define(spec, head.record.origin if head else None)
    files = refer_to_sets(view, keys.definition(digest), spec)
    put = (key, encode(replace(entry.record, definition=digest, updated_ms=now_ms)))
    return Txn((as_read(view, key), *files.checks), (*content, *files.ops, put), now_ms=now_ms)

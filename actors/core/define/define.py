"""The one decision that defines a name, whether for the API, `apply`, an app or a script.

A single transaction deletes the definitions that the new one replaces, stores it with their pause,
and records its owner. A name therefore always has either its old or its new definition.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec.structs import replace

from actors.core.attention.earlier_defaults import added_keys
from actors.core.define.confined import check_not_of_host
from actors.core.define.hooks import put_hook
from actors.core.define.marks import record_owner
from actors.core.define.pipelines import put_pipeline
from actors.core.define.projects import check_same_work, foreign_project, record_project
from actors.core.define.removal import remove_definition
from actors.core.define.request import DefineRequest, Files
from actors.core.define.rivals import check_name, replaced_by
from actors.core.define.starters import Writing, put_scheduled_job, put_trigger
from actors.core.define.stored import Counting, starters_of
from actors.core.pipeline_spec import ReadPipeline
from actors.core.places.records import record_saved
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.extension import ViewAfter
from actors.core.store.level import has_new_defaults
from actors.core.store.txn import Txn, as_read, merged
from actors.core.store.view import View
from actors.core.trigger.filter_edits import edit_warnings
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning


class Defined(NamedTuple):
    """A transaction, which has no ops if nothing changes, and the definitions that it deletes."""

    txn: Txn
    replaced: tuple[str, ...]
    warnings: tuple[SpecWarning, ...] = ()


def define(view: View, request: DefineRequest, now_ms: int) -> Defined:
    """Decide how to store a definition.

    Raises Conflict if its name, webhook path or consumer group belongs to somebody else, Busy at
    a limit, NodeNeeded, Forbidden, and InvalidSpec, InvalidInput, NotFound or TooLarge for an
    unfit spec.
    """
    seen = Txn((as_read(view, request.key), *check_name(view, request)), ())
    replaced = replaced_by(view, request)
    for key in (request.key, *replaced) if request.is_confined else ():
        check_not_of_host(view, key)
    removal = merged(now_ms, *(remove_definition(view, key, now_ms) for key in replaced))

    cleared = ViewAfter(view, removal) if replaced else view
    inherits_pause = _inherits_pause(view, request, replaced)
    keeps_defaults = _keeps_defaults(view, request, replaced)
    put = _put(Writing(cleared, request, now_ms, inherits_pause, keeps_defaults))
    # The store checks a transaction against the state before the removal.
    removed = dict(removal.ops)
    checks = [as_read(view, key) if key in removed else (key, at) for key, at in put.checks]
    put = _dated(replace(put, checks=tuple(checks)), request.key, view.revision)

    txn = merged(now_ms, seen, removal, put)
    after, namesakes = ViewAfter(view, txn), _namesakes(request, replaced)
    if refusal := foreign_project(view, request, namesakes):
        if txn.ops:
            raise refusal
        return Defined(txn, ())  # an equal spec changes nothing, not even the owner
    check_same_work(view, after, request)
    mark = record_owner(view, after, request, replaced)
    project = record_project(view, after, request, namesakes)
    place = record_saved(view, after, request.key, namesakes, request.saver) if txn.ops else None
    return Defined(merged(now_ms, txn, mark, project, place), replaced, edit_warnings(view, txn))


def _put(writing: Writing) -> Txn:
    spec = writing.request.spec
    if isinstance(spec, JobSpec):
        return put_scheduled_job(writing, spec)
    if isinstance(spec, TriggerSpec):
        return put_trigger(writing, spec)
    if isinstance(spec, ReadPipeline):
        return put_pipeline(writing, spec)
    return put_hook(writing, spec)


def _namesakes(request: DefineRequest, replaced: Iterable[str]) -> list[str]:
    return [key for key in (request.key, *replaced) if keys.last(key) == request.name]


def _inherits_pause(view: View, request: DefineRequest, replaced: Iterable[str]) -> bool:
    """Return whether the name has a pause that outlasts this request."""
    for key in _namesakes(request, replaced):
        for starter in starters_of(view, key).values():
            is_from_file = isinstance(starter, Schedule) and starter.is_paused_by_file
            if is_from_file and isinstance(request.owner, Files):
                continue  # the new file says whether this pause goes on
            if starter.paused:
                return True
    return False


def _keeps_defaults(view: View, request: DefineRequest, replaced: Iterable[str]) -> bool:
    """Return whether the definition gets the earlier defaults, which outlast every edit."""
    if not has_new_defaults(view):
        return True
    return any(added_keys(view, key) for key in _namesakes(request, replaced))


def _dated(txn: Txn, key: str, revision: int) -> Txn:
    """Record the revision before an edit, so that editors can tell edits from later runs."""
    value = dict(txn.ops).get(key)
    record = decode(keys.kind(key), value) if value else None
    if not isinstance(record, Counting):
        return txn
    dated = encode(replace(record, defined_after=revision))
    return merged(txn.now_ms, txn, Txn((), ((key, dated),)))

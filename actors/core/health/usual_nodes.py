"""Keep the record of a usual node in step with its definition and with the cluster."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from msgspec.structs import replace

from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.consumer.consumer import consumers_of
from actors.core.dag.definition import plan_of
from actors.core.job.deployed import find_function
from actors.core.job.usual_node.choice import misfit_of
from actors.core.job.usual_node.learning import first_record, late_record
from actors.core.job.usual_node.nodes import absence_of, members_at, usual_of
from actors.core.spec.machine_signs import is_unplaced, is_unplaced_step, sign_in, sign_of
from actors.core.store.level import level_of
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthRecord
from actors.model.hook import HookRecord
from actors.model.pipeline import Pipeline, PipelineSpec
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.trigger import TriggerRecord
from actors.model.usual_node import CONSUMER_SCHEMA, USUAL_SCHEMA, UsualNode


def sign_of_definition(view: View, subject: str) -> str:
    """Return the first path or address that ties a stored definition to its machine, or ""."""
    return next(filter(None, _signs(view, subject)), "")


def signs_of_steps(spec: PipelineSpec) -> Iterator[str]:
    """Yield the sign of each step that has no placement, or "" for a step without a sign."""
    return (sign_in(step.job) for step in spec.steps if is_unplaced_step(step))


def record_saved(before: View, after: View, subject: str, namesakes: Sequence[str]) -> Txn | None:
    """Return the change for a saved definition, which inherits from the namesake it replaces."""
    if level_of(before) < USUAL_SCHEMA:
        return None
    has_sign = bool(sign_of_definition(after, subject))
    for key in namesakes:
        if before.get(key) and (usual := usual_of(before, key)):
            # If it never had a sign, its paths come from its inputs, and may still do so.
            had_sign = usual.is_retired or bool(sign_of_definition(before, key))
            usual = replace(usual, unfit=(), is_retired=had_sign and not has_sign)
            return put_usual(before, subject, usual)
    return put_usual(before, subject, first_record(before, subject) if has_sign else None)


def refreshed(
    view: View, subject: str, now_ms: int, *, has_work: bool, health: HealthRecord | None = None
) -> UsualNode | None:
    """Return the record that a definition should have now. Unfinished work keeps its node."""
    if level_of(view) < USUAL_SCHEMA:
        return None
    usual = usual_of(view, subject)
    if usual is None:  # an earlier release may have saved it
        if not sign_of_definition(view, subject):
            return None
        return _of_spread_consumer(view, subject) or late_record(view, subject, health)
    is_placed_or_deleted = next(_signs(view, subject), None) is None
    if usual.is_retired or is_placed_or_deleted:
        return replace(usual, is_retired=True) if has_work else None
    rivals = [node for node in usual.rivals if is_member(view, node)]
    if usual.rivals and len(rivals) < 2:
        return first_record(view, subject, health)
    if usual.was_alone and not usual.joined_ms and view.count("node") > 1:
        usual = replace(usual, joined_ms=now_ms)
    if is_member(view, usual.node):
        usual = replace(usual, name=name_of(view, usual.node))
    return replace(usual, absent=tuple(node for node in usual.absent if absence_of(view, node)))


def put_usual(view: View, subject: str, usual: UsualNode | None) -> Txn | None:
    """Return the change that stores or deletes a record, or None if nothing differs."""
    key = keys.usual_node(subject)
    stored = view.get(key)
    if usual == (stored.record if stored else None):
        return None
    return Txn((as_read(view, key),), ((key, encode(usual) if usual else None),))


def _of_spread_consumer(view: View, subject: str) -> UsualNode | None:
    """Return the record of a consumer whose batches have had the choice among several nodes.

    The store keeps a successful batch only for minutes, so it can't say which nodes they chose.
    """
    entry, template = view.get(subject), view.get(keys.template(keys.last(subject)))
    source = entry.record.stream if entry and isinstance(entry.record, TriggerRecord) else None
    cursors = [each.cursor for each in consumers_of(view, source)] if source else []
    if template is None or sum(cursor.fires for cursor in cursors) < 2:
        return None
    members = members_at(view, max(cursor.updated_ms for cursor in cursors))
    nodes = tuple(node for node in members if not misfit_of(view, node, template.record))
    return UsualNode(rivals=nodes) if len(nodes) > 1 else None


def _signs(view: View, subject: str) -> Iterator[str]:
    entry = view.get(subject)
    record = entry.record if entry else None
    if isinstance(record, Pipeline) and (plan := plan_of(view, record.definition)):
        yield from signs_of_steps(plan.spec)
    if not isinstance(record, Schedule | TriggerRecord | HookRecord):
        return
    is_consumer = isinstance(record, TriggerRecord) and record.stream is not None
    if is_consumer and level_of(view) < CONSUMER_SCHEMA:
        return
    if record.target is None or record.target.kind != "job":
        return
    template = view.get(keys.template(record.target.name))
    if template is None:
        return
    spec = _with_function(view, template.record)
    if is_unplaced(spec):
        is_server = isinstance(record, TriggerRecord) and record.serve is not None
        yield sign_of(spec, is_server=is_server)


def _with_function(view: View, template: JobSpec) -> JobSpec:
    """A call by name gets its variables and its placement from the app's current version."""
    if template.app_call is not None:
        with suppress(JobdError):  # the function is gone, which its jobs will report
            return find_function(view, template.app_call).template
    return template

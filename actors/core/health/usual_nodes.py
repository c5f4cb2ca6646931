"""Keep the record of a usual node in step with its definition or app, and with the cluster."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.consumer.consumer import consumers_of
from actors.core.health.work_index import SubjectWork
from actors.core.job.usual_node.learning import first_record, late_record, lone_node_of
from actors.core.job.usual_node.nodes import absence_of, members_at, misfit_of, sole_node, usual_of
from actors.core.job.usual_node.part import is_command
from actors.core.places.lone_node import (
    at_join,
    has_had_several_nodes,
    held_like,
    lone_record,
    record_of_app,
    with_fitted,
)
from actors.core.places.parts import covered_parts, fits_on, parts_of, sign_of_definition
from actors.core.places.saving import with_chosen_node
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthRecord
from actors.model.job import Job
from actors.model.trigger import TriggerRecord
from actors.model.usual_node import Saver, UsualNode


def record_saved(
    before: View, after: View, subject: str, namesakes: Sequence[str], saver: Saver | None
) -> Txn | None:
    """Return the change for a saved definition, which inherits from the namesake it replaces."""
    usual = _inherited(before, after, subject, namesakes)
    # The classes and schedules of an app go with the app, so a rollback decides nothing for them.
    is_new = not any(before.get(key) for key in namesakes)
    model = record_of_app(after, subject) or _lone_record(after, is_new=is_new)
    if model and model.holds_all and _may_stay(after, subject):
        usual = held_like(after, subject, usual, model)
    if usual is None or not usual.holds_all:
        usual = _saved_by_signs(before, after, subject, usual, saver)
    return put_usual(before, subject, usual and with_fitted(after, subject, usual))


def record_deployed(before: View, after: View, subject: str, *, is_rollback: bool) -> Txn | None:
    """Return the change for an app that has another version, or has been deleted."""
    if after.get(subject) is None:
        return put_usual(before, subject, None)
    usual = usual_of(before, subject) if before.get(subject) else UsualNode()
    if usual is None:
        usual = _first_of_app(before, subject) or UsualNode()
    if not is_rollback and (lone := _lone_record(after, is_new=not before.get(subject))):
        usual = held_like(after, subject, usual, lone)
    return put_usual(before, subject, _with_functions(after, subject, replace(usual, unfit=())))


def refreshed(
    view: View, subject: str, now_ms: int, work: SubjectWork, health: HealthRecord | None = None
) -> UsualNode | None:
    """Return the record that a definition or an app should have now."""
    usual, is_app = usual_of(view, subject), subject.startswith(keys.APPS)
    if is_app and view.get(subject) is None:
        return None
    if usual is None:  # an earlier release may have saved it
        return (
            _first_of_app(view, subject) if is_app else _first_of_definition(view, subject, health)
        )
    if not is_app and (usual.is_retired or not _may_stay(view, subject)):
        return replace(usual, is_retired=True) if work.open else None  # that work keeps its node
    rivals = [node for node in usual.rivals if is_member(view, node)]
    if usual.rivals and len(rivals) < 2:
        return first_record(view, subject, health)
    if usual.was_alone and not usual.joined_ms:
        usual = _until_join(view, subject, usual, now_ms, has_run=_has_run(work, health))
    if is_member(view, usual.node):
        usual = replace(usual, name=name_of(view, usual.node))
    usual = replace(usual, absent=tuple(node for node in usual.absent if absence_of(view, node)))
    return _with_functions(view, subject, usual) if is_app else with_fitted(view, subject, usual)


def put_usual(view: View, subject: str, usual: UsualNode | None) -> Txn | None:
    """Return the change that stores or deletes a record, or None if nothing differs."""
    key = keys.usual_node(subject)
    stored = view.get(key)
    if usual == (stored.record if stored else None):
        return None
    return Txn((as_read(view, key),), ((key, encode(usual) if usual else None),))


def _lone_record(view: View, *, is_new: bool) -> UsualNode | None:
    """After a restore, a cluster has one node for a while. An edit then ties no spread work."""
    return lone_record(view) if is_new or not has_had_several_nodes(view) else None


def _may_stay(view: View, subject: str) -> bool:
    return any(part.may_stay for part in parts_of(view, subject))


def _saved_by_signs(
    before: View, after: View, subject: str, usual: UsualNode | None, saver: Saver | None
) -> UsualNode | None:
    """Return the record of a saved definition that no lone node holds."""
    has_sign = bool(sign_of_definition(after, subject))
    is_free = usual is None or not (usual.node or usual.rivals or usual.is_retired)
    if has_sign and is_free:
        usual = replace(first_record(before, subject), waits_for_worker=True)
    elif usual is None and (usual := _record_without_sign(after, subject)):
        usual = replace(usual, waits_for_worker=True)
    is_open = usual and not usual.rivals and not (usual.is_settled and is_member(after, usual.node))
    if usual and is_open and has_sign:
        own = Saver(usual.node, is_on_machine=True) if is_member(after, usual.node) else saver
        return with_chosen_node(after, subject, usual, own)
    return usual


def _inherited(
    before: View, after: View, subject: str, namesakes: Sequence[str]
) -> UsualNode | None:
    for key in namesakes:
        if before.get(key) and (usual := usual_of(before, key)):
            if usual.is_retired and record_of_app(after, subject) == UsualNode():
                return None  # it has spread with its app, which a rollback doesn't undo
            # If nothing ever stayed, its paths come from its inputs, and may still do so.
            has_stayed = usual.is_retired or bool(covered_parts(before, key, usual))
            stays = bool(covered_parts(after, subject, usual))
            usual = _with_waits(after, subject, usual)
            return replace(usual, unfit=(), is_retired=has_stayed and not stays)
    return None


def _with_waits(view: View, subject: str, usual: UsualNode) -> UsualNode:
    """Return the record with the waits for an absent node that an edited definition's jobs have."""
    if covered_parts(view, subject, usual):
        if usual.is_retired:  # so it is like a new definition
            return replace(usual, waits_for_worker=True)
        return usual
    if _asks_to_spread(view, subject):  # its waiting jobs move with the usual warning and alert
        return replace(usual, waits_for_worker=False, was_alone=False)
    return usual


def _asks_to_spread(view: View, subject: str) -> bool:
    return any(part.placement.get("spread") for part in parts_of(view, subject))


def _with_functions(view: View, subject: str, usual: UsualNode) -> UsualNode:
    """Bring an app's record up to date. Once the app has spread, a rollback can't undo that."""
    is_placed = usual.holds_all and not _may_stay(view, subject)
    if is_placed and not sole_node(view) and _asks_to_spread(view, subject):
        return UsualNode()
    return with_fitted(view, subject, usual)


def _until_join(
    view: View, subject: str, usual: UsualNode, now_ms: int, *, has_run: bool
) -> UsualNode:
    """Return the record of work that was saved on a lone node, which may have company by now."""
    if lone := lone_record(view):  # that node may have been upgraded or cordoned
        usual = held_like(view, subject, usual, lone)
    if usual.holds_all and has_run:
        usual = replace(usual, has_run=True)
    return at_join(view, subject, usual, now_ms) if view.count("node") > 1 else usual


def _has_run(work: SubjectWork, health: HealthRecord | None) -> bool:
    results = (result.state for result in (health.recent if health else ()))
    records = (*work.open.values(), *(entry.record for entry in work.finished.values()))
    if any(isinstance(record, Job) and record.started_ms for record in records):
        return True
    states = {*results, *(record.state for record in records)}
    return not states.isdisjoint(("succeeded", "failed"))


def _first_of_app(view: View, subject: str) -> UsualNode | None:
    """Return the first record of an earlier release's app, whose past calls are unknown."""
    if has_had_several_nodes(view):
        return UsualNode()
    lone = lone_record(view)
    return lone and replace(held_like(view, subject, None, lone), has_run=True)


def _first_of_definition(view: View, subject: str, health: HealthRecord | None) -> UsualNode | None:
    if sign_of_definition(view, subject):
        return _of_spread_consumer(view, subject) or _record_of_signs(view, subject, health)
    lone = lone_record(view)
    if lone and _may_stay(view, subject) and not has_had_several_nodes(view):
        return held_like(view, subject, None, lone)
    return _record_without_sign(view, subject, health)


def _record_of_signs(view: View, subject: str, health: HealthRecord | None) -> UsualNode:
    """Return the first record of a definition with a sign that got none when it was saved."""
    usual, lone = late_record(view, subject, health), lone_node_of(view, subject)
    if usual.was_alone and fits_on(view, subject, usual, lone):
        return replace(usual, node=lone, name=name_of(view, lone), is_settled=True)
    return usual


def _record_without_sign(
    view: View, subject: str, health: HealthRecord | None = None
) -> UsualNode | None:
    """Return the first record of a definition without a sign that no lone node holds.

    That of a cluster has no node, and keeps the work free while a restored cluster has one node.
    """
    if any(is_command(part) for part in parts_of(view, subject)):
        if usual := _record_of_commands(view, subject, health):
            return usual
    elif not _may_stay(view, subject):
        return None
    return UsualNode() if has_had_several_nodes(view) else None


def _record_of_commands(view: View, subject: str, health: HealthRecord | None) -> UsualNode | None:
    """Return the first record of commands, which an earlier release may have saved alone."""
    lone = lone_node_of(view, subject)
    entry = view.get(keys.node(lone)) if lone else None
    if entry is None or entry.record.worker:
        return UsualNode() if view.count("node") > 1 else None
    held = UsualNode(node=lone, name=name_of(view, lone), is_settled=True, was_alone=True)
    if not fits_on(view, subject, held, lone):
        return None
    usual = first_record(view, subject, health, has_sign=False)
    return UsualNode() if usual.rivals or usual.node not in ("", lone) else held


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

"""Keep the record of a usual node in step with its definition and with the cluster."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.consumer.consumer import consumers_of
from actors.core.job.usual_node.learning import first_record, late_record, lone_node_of
from actors.core.job.usual_node.nodes import absence_of, members_at, misfit_of, sole_node, usual_of
from actors.core.places.parts import fits_on, parts_of, sign_of_definition
from actors.core.places.saving import with_chosen_node
from actors.core.store.level import level_of
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthRecord
from actors.model.trigger import TriggerRecord
from actors.model.usual_node import SAVING_SCHEMA, USUAL_SCHEMA, Saver, UsualNode


def record_saved(
    before: View, after: View, subject: str, namesakes: Sequence[str], saver: Saver | None
) -> Txn | None:
    """Return the change for a saved definition, which inherits from the namesake it replaces."""
    if level_of(before) < USUAL_SCHEMA:
        return None
    has_sign = bool(sign_of_definition(after, subject))
    can_choose = level_of(before) >= SAVING_SCHEMA
    usual = _inherited(before, after, subject, namesakes)
    is_free_but_alone = usual and not (usual.node or has_sign) and sole_node(after)
    if usual is None or is_free_but_alone:
        usual = first_record(before, subject) if has_sign else _record_of_commands(after, subject)
        usual = usual and replace(usual, waits_for_worker=can_choose)
    is_open = usual and not usual.rivals and not (usual.is_settled and is_member(after, usual.node))
    if usual and is_open and has_sign and can_choose:
        own = Saver(usual.node, is_on_machine=True) if is_member(after, usual.node) else saver
        usual = with_chosen_node(after, subject, usual, own)
    return put_usual(before, subject, usual)


def refreshed(
    view: View, subject: str, now_ms: int, *, has_work: bool, health: HealthRecord | None = None
) -> UsualNode | None:
    """Return the record that a definition should have now. Unfinished work keeps its node."""
    if level_of(view) < USUAL_SCHEMA:
        return None
    usual = usual_of(view, subject)
    if usual is None:  # an earlier release may have saved it
        if not sign_of_definition(view, subject):
            return _record_of_commands(view, subject, health)
        return _of_spread_consumer(view, subject) or _record_of_signs(view, subject, health)
    is_placed_or_deleted = not any(part.may_stay for part in parts_of(view, subject))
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


def _inherited(
    before: View, after: View, subject: str, namesakes: Sequence[str]
) -> UsualNode | None:
    for key in namesakes:
        if before.get(key) and (usual := usual_of(before, key)):
            # If nothing ever stayed, its paths come from its inputs, and may still do so.
            has_stayed = usual.is_retired or any(part.stays for part in parts_of(before, key))
            stays = any(part.stays for part in parts_of(after, subject))
            usual = replace(usual, waits_for_worker=_still_waits(after, subject, usual))
            return replace(usual, unfit=(), is_retired=has_stayed and not stays)
    return None


def _still_waits(view: View, subject: str, usual: UsualNode) -> bool:
    """Return whether the jobs of an edited definition wait for an absent worker."""
    parts = list(parts_of(view, subject))
    if any(part.stays for part in parts):
        # If it had been retired, it is like a new definition.
        return level_of(view) >= SAVING_SCHEMA if usual.is_retired else usual.waits_for_worker
    # `spread` frees the jobs that already wait. They move with the usual warning and alert.
    return usual.waits_for_worker and not any(part.placement.get("spread") for part in parts)


def _record_of_signs(view: View, subject: str, health: HealthRecord | None) -> UsualNode:
    """Return the first record of a definition with a sign that got none when it was saved."""
    usual, lone = late_record(view, subject, health), lone_node_of(view, subject)
    if usual.was_alone and level_of(view) >= SAVING_SCHEMA and fits_on(view, subject, lone):
        return replace(usual, node=lone, name=name_of(view, lone), is_settled=True)
    return usual


def _record_of_commands(
    view: View, subject: str, health: HealthRecord | None = None
) -> UsualNode | None:
    """Return the first record of a definition without a sign, if it has commands.

    Those of a cluster get a record without a node, because a restored cluster looks like a lone
    node for a while.
    """
    if not any(part.is_command for part in parts_of(view, subject)):
        return None
    lone = lone_node_of(view, subject)
    entry = view.get(keys.node(lone)) if lone else None
    if entry is None or entry.record.worker:
        return UsualNode() if view.count("node") > 1 else None
    if not fits_on(view, subject, lone):
        return None
    usual = first_record(view, subject, health, has_sign=False)
    if usual.rivals or usual.node not in ("", lone):
        return UsualNode()
    return UsualNode(node=lone, name=name_of(view, lone), is_settled=True, was_alone=True)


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

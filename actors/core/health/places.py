"""Keep the record of where saved work runs in step with that work, and with the nodes' names."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.cluster.adoption import is_member
from actors.core.health.subjects import DEFINED_KINDS
from actors.core.health.work_index import SubjectWork
from actors.core.job.usual_node.nodes import current, work_node
from actors.core.places.parts import own_parts
from actors.core.places.records import put_place
from actors.core.places.upgrade import upgraded
from actors.core.store.level import has_new_defaults
from actors.core.store.txn import Txn, as_read, with_checks
from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import WorkNode


def refresh_place(view: View, subject: str, work: SubjectWork, now_ms: int) -> Txn | None:
    """Return the change that a subject's record needs now. No change moves work."""
    if keys.kind(subject) not in (*DEFINED_KINDS, "app"):
        return None
    if view.get(subject) is None:  # its unfinished work keeps its node
        txn = None if work.open else put_place(view, subject, None)
    elif entry := view.get(keys.place(subject)):
        place = replace(entry.record, main=_renamed(view, entry.record.main))
        by_mark = {mark: _renamed(view, node) for mark, node in place.by_mark.items()}
        return put_place(view, subject, place.with_nodes(by_mark))
    elif has_new_defaults(view):
        has_work = subject.startswith(keys.APPS) or own_parts(view, subject)
        txn = put_place(view, subject, upgraded(view, subject, now_ms) if has_work else None)
    else:
        return None
    return txn and with_checks(txn, [as_read(view, subject)])


def _renamed(view: View, node: WorkNode) -> WorkNode:
    there = current(view, node)
    return work_node(view, there) if there and is_member(view, there) else node

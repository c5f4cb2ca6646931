"""Keep all that was saved on a lone node there, when further nodes join.

The record gets `holds_all` while the node is still alone, so the join itself changes nothing.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.nodes import current_node, sole_node, usual_of
from actors.core.job.usual_node.ties import app_key_of
from actors.core.places.parts import covered_parts, fits_on, parts_of, template_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.usual_node import UsualNode


def lone_record(view: View) -> UsualNode | None:
    """Return the record for work that is saved now, if the cluster has one node."""
    node = sole_node(view)
    entry = view.get(keys.node(node)) if node else None
    if entry is None or entry.record.worker:
        return None
    name, is_cordoned = name_of(view, node), entry.record.cordoned
    return UsualNode(node=node, name=name, was_alone=True, holds_all=True, was_cordoned=is_cordoned)


def record_of_app(view: View, subject: str) -> UsualNode | None:
    """Return the record of the deployed app to which a class or a schedule belongs."""
    template = template_of(view, subject)
    app = app_key_of(template) if template else ""
    return usual_of(view, app) if app else None


def held_like(view: View, subject: str, usual: UsualNode | None, model: UsualNode) -> UsualNode:
    """Let the node of `model` hold all parts, unless the work already belongs elsewhere."""
    usual = usual or UsualNode()
    if usual.rivals or usual.node not in ("", model.node):
        return usual
    usual = replace(
        usual,
        node=model.node,
        name=model.name,
        was_alone=model.was_alone,
        joined_ms=model.joined_ms,
        is_retired=False,
        waits_for_worker=usual.waits_for_worker or not usual.node,
        holds_all=True,
        was_cordoned=model.was_cordoned,
    )
    return replace(usual, is_settled=usual.is_settled or fits_on(view, subject, usual, usual.node))


def has_had_several_nodes(view: View) -> bool:
    """A restored cluster looks like a lone node for a while, but has the sessions of the others."""
    names = {entry.record.name for _, entry in view.scan(keys.SESSIONS)}
    return view.count("node") > 1 or len(names) > 1


def at_join(view: View, subject: str, usual: UsualNode, now_ms: int) -> UsualNode:
    """Return a lone node's record once it has company. A cordoned node may be meant to run nothing.

    This comes a moment after the join, so only a cordon from before the join counts.
    """
    node = view.get(keys.node(usual.node))
    is_cordoned = usual.was_cordoned and node is not None and node.record.cordoned
    is_unused = is_cordoned and not usual.has_run
    if is_unused and not any(part.sign for part in parts_of(view, subject)):
        return UsualNode()
    return replace(usual, joined_ms=now_ms)


def with_fitted(view: View, subject: str, usual: UsualNode) -> UsualNode:
    """Remember the parts that fit the usual node, so that they alert when they stop fitting."""
    node = current_node(view, usual)
    entry = view.get(keys.node(node)) if node else None
    if entry is None or entry.record.profile is None:
        return usual
    known, parts = set(usual.fitted), covered_parts(view, subject, usual)
    fitted = (part.mark for part in parts if part.mark in known or part.fits(view, node))
    return replace(usual, fitted=tuple(fitted))

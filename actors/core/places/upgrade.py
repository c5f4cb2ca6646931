"""Give the work of earlier releases its place.

Until all nodes are upgraded, work has only a `UsualNode`, which both releases read. `/health` then
replaces that record with what it meant.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Final

from msgspec.structs import replace

from actors.core.cluster.availability import cordoned
from actors.core.cluster.node_names import id_of
from actors.core.job.usual_node.lookup import node_of_part
from actors.core.job.usual_node.nodes import all_nodes, current, work_node
from actors.core.job.usual_node.part import Part
from actors.core.places.parts import own_parts
from actors.core.places.rule import choose_place
from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import ANY_NODE, NO_SAVER, SavedPlace, WorkNode
from actors.model.usual_node import UsualNode

_STEPS_READ: Final = 32  # of the last successful run


def place_of(view: View, subject: str) -> SavedPlace:
    """Return the record of stored work, or what the record of an earlier release amounts to."""
    if view.get(subject) is None:
        return SavedPlace()
    if entry := view.get(keys.place(subject)):
        return entry.record
    parts = [part for part in own_parts(view, subject) if not part.placement]
    stored = view.get(keys.usual_node(subject))
    usual = stored.record if stored else UsualNode()
    if not (usual.holds_all or _has_had_several_nodes(view)):  # a release before 0.9.0 saved it
        return choose_place(view, parts, NO_SAVER, SavedPlace(), {}).place
    place = SavedPlace(main=WorkNode(usual.node, usual.name), holds_all=usual.holds_all)
    return place.with_nodes({part.mark: node_of_part(view, subject, part) for part in parts})


def upgraded(view: View, subject: str, now_ms: int) -> SavedPlace:
    """Return the first record of stored work that an earlier release has saved."""
    place, parts = place_of(view, subject), own_parts(view, subject)
    if other := _successor(view, subject, place, parts):
        moved = {mark: other if at == place.main else at for mark, at in place.by_mark.items()}
        place = replace(place, main=other).with_nodes(moved)
    return replace(place, upgraded_ms=now_ms if view.count("node") > 1 else 0)


def for_earlier_release(view: View, subject: str, place: SavedPlace) -> UsualNode:
    """Return the record with which the nodes of 0.9.0 keep work on its node as well as they can."""
    stays = place.holds_all or any(node.id for node, _ in place.groups)
    main, stored = place.main if stays else ANY_NODE, view.get(keys.usual_node(subject))
    if stored is not None and current(view, main) == stored.record.node:
        return stored.record
    if not main.id:
        return UsualNode()
    usual = UsualNode(node=main.id, name=main.name, is_settled=True, waits_for_worker=True)
    return replace(usual, was_alone=place.holds_all, holds_all=True)


def _has_had_several_nodes(view: View) -> bool:
    """A restored cluster looks like a lone node for a while, but has the sessions of the others."""
    names = {entry.record.name for _, entry in view.scan(keys.SESSIONS)}
    return view.count("node") > 1 or len(names) > 1


def _successor(view: View, subject: str, place: SavedPlace, parts: list[Part]) -> WorkNode | None:
    """Return the node to which you have sent the work by cordoning its usual node, if any."""
    usual = current(view, place.main)
    staying = [part for part in parts if place.node_of(part.mark) == place.main]
    if not cordoned(view, usual) or any(part.sign for part in staying):
        return None
    others = (node for node in _last_nodes(view, subject) if node in all_nodes(view))
    node = next((node for node in others if all(part.fits(view, node) for part in staying)), usual)
    return None if node == usual else work_node(view, node)


def _last_nodes(view: View, subject: str) -> Iterator[str]:
    """Yield the nodes of the last success, as far as the store still knows them."""
    entry = view.get(keys.health(subject))
    results = entry.record.recent if entry else ()
    work = next((each.work for each in reversed(results) if each.state == "succeeded"), "")
    job_ids = [keys.last(work)]
    if keys.is_under(work, keys.RUNS):
        run, steps = view.get(work), view.scan(keys.steps_of(keys.last(work)))
        yield run.record.node if run else ""
        job_ids = [step.record.job for _, step in islice(steps, _STEPS_READ)]
    for job in filter(None, (view.get(keys.job(job_id)) for job_id in job_ids)):
        yield from (attempt.node for attempt in job.record.last[-1:])
    if entry is not None and (last := entry.record.last) and last.state == "succeeded":
        yield id_of(view, last.node)

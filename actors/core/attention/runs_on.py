"""Say where a definition or an app will run, as its saving or its deploy does in every client."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.nodes import all_nodes
from actors.core.job.usual_node.part import Part
from actors.core.job.volumes.records import named_volumes
from actors.core.places.syntax import syntax_of
from actors.core.places.where import Place, places_of
from actors.core.store.view import View
from actors.core.text.amounts import first_few
from actors.core.text.placement_advice import with_advice
from actors.model import keys
from actors.model.pipeline import StepSpec
from actors.model.unpinned import RunsOn, Unpinned

_ANYWHERE: Final = "on any node"
_PARTS_NAMED: Final = 8  # for each place


def runs_on(view: View, subject: str) -> RunsOn | None:
    """Return where work will run, or None if it starts no jobs or its node is alone."""
    entry = view.get(subject)
    if entry is None:
        return None
    target = getattr(entry.record, "target", None)
    if target is not None and target.kind == "pipeline":
        return runs_on(view, keys.pipeline(target.name))
    places = places_of(view, subject)
    nodes = all_nodes(view)
    if not places or (len(nodes) < 2 and all(place.home in ("", *nodes) for place in places)):
        return None
    text = f"{keys.last(subject)} runs {_where(view, places)}{_caveat(places)}"
    home = next((place.home for place in places if place.home), "")
    usual_node = name_of(view, home) if home else None
    if not any(place.could_move for place in places):
        return RunsOn(text=text, message=text, usual_node=usual_node)
    unpinned = Unpinned(text, keys.kind(subject), "", is_example=False)
    message = with_advice(unpinned, syntax_of(view, subject))
    return RunsOn(text=text, message=message, usual_node=usual_node, unpinned=unpinned)


def _where(view: View, places: Sequence[Place]) -> str:
    parts_by_words = defaultdict[str, list[Part]](list)
    for place in places:
        parts_by_words[_words_for(view, place)].append(place.part)
    if len(parts_by_words) == 1:
        return next(iter(parts_by_words))
    return " and ".join(f"{words} ({_names(parts)})" for words, parts in parts_by_words.items())


def _words_for(view: View, place: Place) -> str:
    work, placement = place.part.work, place.part.placement
    if isinstance(work, StepSpec) and work.pipeline:
        return f"where the pipeline {work.pipeline} runs"
    if "pool" in placement:
        return f"in the pool {placement['pool']}"
    if "node" in placement:
        return f"on node {name_of(view, str(placement['node']))}"
    if "labels" in placement:
        return f"{_ANYWHERE} that has its labels"
    if place.nodes == [place.home]:
        return f"on {name_of(view, place.home)}, the only node that fits"
    if place.home:
        return f"only on node {name_of(view, place.home)}"
    if place.is_open:
        return "only on the first node that starts it"
    return _ANYWHERE if len(place.nodes) == view.count("node") else f"{_ANYWHERE} that fits"


def _caveat(places: Sequence[Place]) -> str:
    """Name what differs from node to node, for the parts that may run on several."""
    for place in places:
        is_elsewhere = "pool" in place.part.placement or place.home or place.is_open
        if is_elsewhere or len(place.nodes) < 2:
            continue
        if place.part.spec and (volumes := named_volumes(place.part.spec)):
            return f", so its volume {keys.last(volumes[0])} differs from node to node"
    return ""


def _names(parts: Sequence[Part]) -> str:
    names = first_few([part.name for part in parts], _PARTS_NAMED)
    if not parts[0].is_step:
        return names
    return f"step{'s' if parts[1:] else ''} {names}"

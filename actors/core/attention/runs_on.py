"""Say where a definition or an app will run, as its saving or its deploy does in every client."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from actors.core.attention.staying import wait_sentence
from actors.core.attention.unpinned import find_unpinned, syntax_of
from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.part import Part
from actors.core.places.where import Place, pinnable_nodes, places_of
from actors.core.store.view import View
from actors.core.supervisor.volume import is_name, volumes_of
from actors.core.text.amounts import first_few
from actors.core.text.placement_advice import placement_advice
from actors.model import keys
from actors.model.pipeline import StepSpec
from actors.model.unpinned import RunsOn, Unpinned

_ANYWHERE: Final = "on any node"
_PARTS_NAMED: Final = 8  # for each place


def runs_on(view: View, subject: str) -> RunsOn | None:
    """Return where work will run, or None if it starts no jobs or its node is alone."""
    entry = view.get(subject)
    if entry is None or view.count("node") < 2:
        return None
    target = getattr(entry.record, "target", None)
    if target is not None and target.kind == "pipeline":
        return runs_on(view, keys.pipeline(target.name))
    places = places_of(view, subject)
    if not places:
        return None
    text = f"{keys.last(subject)} runs {_where(view, places)}{_caveat(subject, places)}"
    home = next((place.home for place in places if place.home), "")
    usual_node = name_of(view, home) if home else None
    has_choice = any(place.part.may_stay and len(place.nodes) > 1 for place in places)
    if not has_choice or find_unpinned(view, subject):  # its warning has the settings
        return RunsOn(text=text, message=text, usual_node=usual_node)
    return _with_advice(view, subject, places, text, home)


def _with_advice(view: View, subject: str, places: list[Place], text: str, home: str) -> RunsOn:
    """Add the settings that pin the work to a node that fits all of it, and that spread it."""
    usual_node, pinnable = name_of(view, home) if home else None, pinnable_nodes(places)
    if home:
        node = name_of(view, home) if home in pinnable else ""
    else:
        node = min((name_of(view, node) for node in pinnable), default="")
    if not (home or node):
        return RunsOn(text=text, message=text)
    is_waiting = any(place.home and place.usual and place.usual.was_alone for place in places)
    problem = text
    if usual_node and is_waiting and subject.startswith(keys.APPS):
        problem += f". {wait_sentence(usual_node, 'calls')}"
    unpinned = Unpinned(problem, keys.kind(subject), node, not home, not home)
    message = placement_advice(unpinned, syntax_of(view, subject)).message
    return RunsOn(
        text=text, message=message, usual_node=usual_node, unpinned=unpinned if node else None
    )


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
    if len(place.nodes) == 1:
        return f"on {name_of(view, place.nodes[0])}, the only node that fits"
    if place.home:
        return f"on its usual node {name_of(view, place.home)}"
    return _ANYWHERE if len(place.nodes) == view.count("node") else f"{_ANYWHERE} that fits"


def _caveat(subject: str, places: Sequence[Place]) -> str:
    """Name what differs from node to node, for the parts that may run on several."""
    for place in places:
        is_elsewhere = "pool" in place.part.placement or place.home
        if is_elsewhere or len(place.nodes) < 2:
            continue
        if volume := _named_volume(place.part):
            return f", so its volume {volume} differs from node to node"
        if place.part.sign and subject.startswith(keys.APPS):
            return f", although it names {place.part.sign}"
    return ""


def _named_volume(part: Part) -> str:
    sources = (
        volume.get("source") for volume in volumes_of(part.spec.backend if part.spec else {})
    )
    return next((source for source in sources if isinstance(source, str) and is_name(source)), "")


def _names(parts: Sequence[Part]) -> str:
    names = first_few([part.name for part in parts], _PARTS_NAMED)
    if not parts[0].is_step:
        return names
    return f"step{'s' if parts[1:] else ''} {names}"

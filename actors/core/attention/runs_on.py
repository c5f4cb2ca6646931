"""Say where a stored definition will run, as its saving does in every client."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from actors.core.attention.unpinned import find_unpinned, syntax_of
from actors.core.cluster.node_names import name_of
from actors.core.job.usual_node.nodes import current_node, usual_of
from actors.core.places.parts import Part, parts_of
from actors.core.store.view import View
from actors.core.text.placement_advice import placement_advice
from actors.model import keys
from actors.model.pipeline import StepSpec
from actors.model.unpinned import RunsOn, Unpinned

_ANYWHERE: Final = "on any node"
_STEPS_NAMED: Final = 8  # for each place


def runs_on(view: View, subject: str) -> RunsOn | None:
    """Return where a definition will run, or None if it starts no work or its node is alone."""
    entry = view.get(subject)
    if entry is None or view.count("node") < 2:
        return None
    target = getattr(entry.record, "target", None)
    if target is not None and target.kind == "pipeline":
        return runs_on(view, keys.pipeline(target.name))
    parts, node = list(parts_of(view, subject)), current_node(view, usual_of(view, subject))
    places = defaultdict[str, list[Part]](list)
    for part in parts:
        places[_place_of(view, part, node)].append(part)
    if not places:
        return None
    where = (place + (_steps_in(own) if len(places) > 1 else "") for place, own in places.items())
    text = f"{keys.last(subject)} runs {' and '.join(where)}"
    usual_node = name_of(view, node) if node and any(part.stays for part in parts) else None
    is_placed = all(part.placement or _pipeline_of(part) for part in parts)
    if is_placed or find_unpinned(view, subject):  # its warning has the settings
        return RunsOn(text=text, message=text, usual_node=usual_node)
    example = usual_node or min(name_of(view, keys.last(key)) for key, _ in view.scan(keys.NODES))
    unpinned = Unpinned(text, keys.kind(subject), example, not usual_node, not usual_node)
    message = placement_advice(unpinned, syntax_of(view, subject)).message
    return RunsOn(text=text, message=message, usual_node=usual_node, unpinned=unpinned)


def _place_of(view: View, part: Part, usual_node: str) -> str:
    placement = part.placement
    if pipeline := _pipeline_of(part):
        return f"where the pipeline {pipeline} runs"
    if "pool" in placement:
        return f"in the pool {placement['pool']}"
    if "node" in placement:
        return f"on node {name_of(view, str(placement['node']))}"
    if "labels" in placement:
        return f"{_ANYWHERE} that has its labels"
    if usual_node and part.stays and part.fits(view, usual_node):
        return f"on its usual node {name_of(view, usual_node)}"
    return _ANYWHERE


def _pipeline_of(part: Part) -> str:
    return part.work.pipeline if isinstance(part.work, StepSpec) else ""


def _steps_in(parts: Sequence[Part]) -> str:
    names = ", ".join(part.work.name for part in parts[:_STEPS_NAMED])
    more = f" and {len(parts) - _STEPS_NAMED} more" if parts[_STEPS_NAMED:] else ""
    return f" (step{'s' if parts[1:] else ''} {names}{more})"

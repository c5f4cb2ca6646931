"""Find out where each part of saved work will run, by asking the schedulers' own lookup."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from actors.core.job.apps.deployed import code_of, find_function
from actors.core.job.usual_node.lookup import node_of_part
from actors.core.job.usual_node.nodes import all_nodes, current
from actors.core.job.usual_node.part import Part, function_part
from actors.core.places.parts import parts_of
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model import keys
from actors.model.saved_place import ANY_NODE


class Place(NamedTuple):
    """A part with the `nodes` that fit it. It waits for `home`, or gets its first node."""

    part: Part
    nodes: list[str]
    home: str
    is_open: bool

    @property
    def could_move(self) -> bool:
        """Whether the part waits for its node, although another node could run it."""
        return bool(self.home) and any(node != self.home for node in self.nodes)


def places_of(view: View, subject: str) -> list[Place]:
    """Return the places of a definition's parts, or of an app's functions and definitions."""
    nodes, places = all_nodes(view), []
    for owner, part, shown in _parts(view, subject):
        node = ANY_NODE if part.placement else node_of_part(view, owner, part)
        fitting = [each for each in nodes if part.fits(view, each)]
        places.append(Place(shown, fitting, current(view, node), node.is_open))
    for key in _definitions_of_app(view, subject):
        own = places_of(view, key)
        places += (place._replace(part=replace(place.part, name=keys.last(key))) for place in own)
    return places


def home_of(view: View, subject: str) -> str:
    """Return the node for which any part of a definition or an app waits, or ""."""
    parts = ((owner, part) for owner, part, _ in _parts(view, subject) if not part.placement)
    homes = (node_of_part(view, owner, part) for owner, part in parts)
    return next((current(view, node) for node in homes if node.id), "")


def _parts(view: View, subject: str) -> Iterator[tuple[str, Part, Part]]:
    """Yield the work that places each part, the part as that work knows it, and as you know it."""
    app = view.get(subject) if keys.is_under(subject, keys.APPS) else None
    functions = code_of(view, app.record).functions if app else {}
    for part in parts_of(view, subject):
        if part.name in functions and functions[part.name].private:  # its schedule stands for it
            continue
        if app is not None or part.spec is None or (call := part.spec.app_call) is None:
            yield subject, part, part
            continue
        with suppress(JobdError):  # the function is gone, which its jobs will report
            function = function_part(call.function, call.queue, find_function(view, call).template)
            yield keys.app(call.app), function, replace(part, work=function.work)


def _definitions_of_app(view: View, subject: str) -> list[str]:
    """Return the keys of the classes and schedules that an app's current version declares."""
    app = view.get(subject) if keys.is_under(subject, keys.APPS) else None
    declared = code_of(view, app.record).definitions if app else None
    names = [definition["name"] for definition in declared or ()]
    candidates = (key for name in names for key in (keys.schedule(name), keys.trigger(name)))
    return [key for key in candidates if view.get(key)]

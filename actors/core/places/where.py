"""Find out where each part of saved work will run, by asking the schedulers' own decision."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from actors.core.job.apps.deployed import code_of
from actors.core.job.usual_node.nodes import current_node, usual_of
from actors.core.job.usual_node.part import Part, stays
from actors.core.job.usual_node.ties import tie_to_app
from actors.core.places.parts import parts_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.usual_node import UsualNode


class Place(NamedTuple):
    """A part with the `nodes` that fit it. It leaves the node of `usual` only with an alert."""

    part: Part
    nodes: list[str]
    usual: UsualNode | None

    @property
    def home(self) -> str:
        """The usual node, if the part runs there, or else ""."""
        return self.usual.node if self.usual and self.usual.node in self.nodes else ""


def places_of(view: View, subject: str) -> list[Place]:
    """Return the places of a definition's parts, or of an app's functions and definitions."""
    nodes = [keys.last(key) for key, _ in view.scan(keys.NODES)]
    places = [
        Place(part, [node for node in nodes if part.fits(view, node)], usual)
        for part, usual in _with_usual_nodes(view, subject)
    ]
    for key in definitions_of_app(view, subject):
        own = places_of(view, key)
        places += (place._replace(part=replace(place.part, name=keys.last(key))) for place in own)
    return places


def usual_node_of(view: View, subject: str) -> UsualNode | None:
    """Return the record of the node on which any part of a definition or an app stays."""
    return next((usual for _, usual in _with_usual_nodes(view, subject) if usual), None)


def pinnable_nodes(places: Iterable[Place]) -> list[str]:
    """Return the nodes to which you could pin all parts that have no placement."""
    fitting = [place.nodes for place in places if place.part.may_stay]
    return (
        [node for node in fitting[0] if all(node in nodes for nodes in fitting)] if fitting else []
    )


def definitions_of_app(view: View, subject: str) -> list[str]:
    """Return the keys of the classes and schedules that an app's current version declares."""
    app = view.get(subject) if keys.is_under(subject, keys.APPS) else None
    declared = code_of(view, app.record).definitions if app else None
    names = [definition["name"] for definition in declared or ()]
    candidates = (key for name in names for key in (keys.schedule(name), keys.trigger(name)))
    return [key for key in candidates if view.get(key)]


def _with_usual_nodes(view: View, subject: str) -> Iterator[tuple[Part, UsualNode | None]]:
    own = usual_of(view, subject)
    for part in parts_of(view, subject):
        if own and current_node(view, own) and stays(view, own, part):
            yield part, own
        else:
            yield part, _of_its_app(view, part)


def _of_its_app(view: View, part: Part) -> UsualNode | None:
    may_be_call = part.may_stay and view.count("app")
    app = tie_to_app(view, part.spec) if may_be_call and part.spec else ""
    usual = usual_of(view, app) if app else None
    return usual if current_node(view, usual) else None

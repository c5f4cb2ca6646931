"""The one decision: which node saved work waits for, or whether it spreads.

A part with a `placement` follows that. Any other part keeps what an earlier saving gave it, or else
gets the first row of the table in `docs/reference/usual-node.md` that applies.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from actors.core.cluster.availability import cordoned
from actors.core.job.usual_node.nodes import all_nodes, current, is_voter, work_node
from actors.core.job.usual_node.part import Part
from actors.core.job.volumes.records import best_stocked
from actors.core.store.view import View
from actors.model.saved_place import ANY_NODE, FIRST_NODE, SavedPlace, Saver, WorkNode

_VOTERS_TO_FAIL_OVER: Final = 3


class Doubt(NamedTuple):
    """A part that names its machine, and the nodes that could be meant."""

    part: Part
    nodes: list[str]


class Chosen(NamedTuple):
    """A record. If it comes with a `doubt`, that part got the node that received the request."""

    place: SavedPlace
    doubt: Doubt | None


def choose_place(
    view: View, parts: Iterable[Part], saver: Saver, earlier: SavedPlace, had: Mapping[int, Part]
) -> Chosen:
    """Decide where these parts run. `earlier` is the record for the parts that the work `had`."""
    parts = list(parts)
    free = [part for part in parts if not part.placement]
    placed = {part.mark: node for part in parts if (node := _placed(view, part))}
    kept = {p.mark: node for p in free if (node := _kept(view, p, had.get(p.mark), earlier))}

    lone = ANY_NODE if had else _lone_voter(view)
    is_all_placed = bool(parts) and not free
    holds_all = (bool(lone.id) or earlier.holds_all) and not is_all_placed
    table = _Table(view, saver, earlier.main, holds_all=holds_all)
    chosen = table.nodes_for([part for part in free if part.mark not in kept])

    special = {part.mark for part in free if part.is_special}
    ordinary = [node for mark, node in (chosen | kept).items() if mark not in special]
    pins = placed.values() if is_all_placed else ()
    main = _first_named([*ordinary, *pins, earlier.main, lone if holds_all else ANY_NODE])
    place = SavedPlace(main=main, holds_all=holds_all, placed=tuple(placed))
    return Chosen(place.with_nodes(placed | kept | chosen), table.doubt)


def _lone_voter(view: View) -> WorkNode:
    nodes = all_nodes(view)
    return work_node(view, nodes[0]) if len(nodes) == 1 and is_voter(view, nodes[0]) else ANY_NODE


def _first_named(nodes: Iterable[WorkNode]) -> WorkNode:
    return next((node for node in nodes if node.id), ANY_NODE)


def _placed(view: View, part: Part) -> WorkNode | None:
    """Return the node for the jobs that were queued before the part got a pin or `spread`."""
    if isinstance(pin := part.placement.get("node"), str) and "${{" not in pin:
        return work_node(view, pin)
    return ANY_NODE if part.placement.keys() == {"spread"} else None


def _kept(view: View, part: Part, before: Part | None, earlier: SavedPlace) -> WorkNode | None:
    """Return what a part got from an earlier saving, unless the edit has outdated that."""
    node = earlier.node_of(part.mark)
    if before is None or before.placement or node is None or node.is_open:
        return None
    if not node.id:
        is_alike = (part.sees_machine, part.is_many) == (before.sees_machine, before.is_many)
        return node if is_alike and not part.sign else None
    there = current(view, node)
    return node if part.fits(view, there) or not before.fits(view, there) else None


class _Table:
    """Applies the rows to the parts of one piece of work, which share the `main` node."""

    def __init__(self, view: View, saver: Saver, main: WorkNode, *, holds_all: bool) -> None:
        self.holds_all = holds_all
        self.doubt: Doubt | None = None
        self._view = view
        self._saver = saver
        self._main = main

    def nodes_for(self, parts: list[Part]) -> dict[int, WorkNode]:
        """Return the nodes of these parts by their marks, in the order of the choices."""
        view, nodes = self._view, all_nodes(self._view)
        fitting = {part.mark: [node for node in nodes if part.fits(view, node)] for part in parts}
        # The first part chooses for the others: one with a sign, or else one that many nodes fit.
        ordered = sorted(parts, key=lambda p: (p.is_special, not p.sign, -len(fitting[p.mark])))
        return {part.mark: self._node_for(part, fitting[part.mark]) for part in ordered}

    def _node_for(self, part: Part, fitting: list[str]) -> WorkNode:
        node = self._row(part, fitting)
        if node.id and not (self._main.id or part.is_special):
            self._main = node
        return node

    def _row(self, part: Part, fitting: list[str]) -> WorkNode:
        view, main = self._view, self._main
        if not part.sees_machine:
            return ANY_NODE
        fits_main = bool(main.id) and part.fits(view, current(view, main))
        joins_main = part.sign or self.holds_all or not (part.is_many or part.is_special)
        if fits_main and joins_main:
            return main
        if len(fitting) == 1:
            return work_node(view, fitting[0])
        if part.sign:
            return self._of_your_machine(part, fitting) if fitting else FIRST_NODE
        if part.is_many or sum(is_voter(view, n) for n in all_nodes(view)) >= _VOTERS_TO_FAIL_OVER:
            return ANY_NODE
        if not fitting or part.is_special or (main.id and part.is_step):
            return FIRST_NODE
        return self._nearest(self._with_volume(part, fitting) or fitting)

    def _with_volume(self, part: Part, fitting: list[str]) -> list[str]:
        """Return the nodes that have a part's volume, but no cordoned one while another fits."""
        takers = [node for node in fitting if not cordoned(self._view, node)] or fitting
        return best_stocked(self._view, part.spec, takers) if part.spec else []

    def _of_your_machine(self, part: Part, fitting: list[str]) -> WorkNode:
        nearest = self._nearest(fitting)
        if not (self._saver.is_on_machine and nearest.id == self._saver.node):
            self.doubt = self.doubt or Doubt(part, fitting)
        return nearest

    def _nearest(self, fitting: list[str]) -> WorkNode:
        """Return the saver's node or else the oldest, but a cordoned one only if it must be."""
        saver, view = self._saver, self._view
        if saver.is_answer and saver.node in fitting:
            return work_node(view, saver.node)
        return work_node(view, min(fitting, key=lambda n: (cordoned(view, n), n != saver.node)))

"""Where saved work runs. `actors/core/places` decides that, and `job/usual_node` enforces it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import msgspec
from msgspec.structs import replace

PLACE_SCHEMA: Final = 13


class WorkNode(msgspec.Struct, frozen=True, array_like=True):
    """The node that work waits for. Its name outlasts a removal or a restore."""

    id: str = ""
    name: str = ""
    is_open: bool = False  # the first node that starts the work becomes its node


ANY_NODE: Final = WorkNode()
FIRST_NODE: Final = WorkNode(is_open=True)


class SavedPlace(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """place/<definition or app>: the node of each job, step or function, by its mark."""

    main: WorkNode = ANY_NODE  # for the parts that are added later
    groups: tuple[tuple[WorkNode, tuple[int, ...]], ...] = ()
    holds_all: bool = False  # it was saved on a lone node, so its maps and its children stay too
    placed: tuple[int, ...] = ()  # the parts whose pin or `spread` holds for earlier jobs too
    upgraded_ms: int = 0  # when it stopped failing over, unless it has been saved again since

    def node_of(self, mark: int) -> WorkNode | None:
        """Return the node of a part, or None if no saving has seen that part."""
        return next((node for node, marks in self.groups if mark in marks), None)

    @property
    def by_mark(self) -> dict[int, WorkNode]:
        """The nodes of all parts."""
        return {mark: node for node, marks in self.groups for mark in marks}

    def with_nodes(self, by_mark: Mapping[int, WorkNode]) -> SavedPlace:
        """Return the record with these parts instead of its own."""
        groups: dict[WorkNode, list[int]] = {}
        for mark, node in sorted(by_mark.items()):
            groups.setdefault(node, []).append(mark)
        return replace(self, groups=tuple((node, tuple(marks)) for node, marks in groups.items()))


class Saver(msgspec.Struct, frozen=True, array_like=True):
    """The node on the machine that saves a definition, or else the node that got the request."""

    node: str = ""
    is_on_machine: bool = False
    is_answer: bool = False  # the user has named the node
    signs: dict[str, str] = {}  # the paths and addresses in the work's scripts, by `Script.key`


NO_SAVER: Final = Saver()

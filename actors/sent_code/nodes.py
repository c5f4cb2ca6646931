"""The steps of a `Code` as a graph, before they have an order."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from actors.sent_code.code import Called, Items, Step

Index = Callable[["Node"], int]


class Node:
    """A step that doesn't have its index yet.

    The nodes in `before` must precede it. Those in `after` complete it, as a function's globals do.
    A node that `runs_code` waits until whatever it reaches is as complete as it can be, and that
    includes the nodes in `rather_before`.
    """

    def __init__(self, name: str = "") -> None:
        self.name = name
        self.step: Callable[[Index], Step]
        self.runs_code = False
        self.has_state = False
        self.before: list[Node] = []
        self.rather_before: list[Node] = []
        self.after: list[Node] = []


def leaf(step: Step) -> Node:
    """Return the node of a step that refers to no others."""
    node = Node()
    node.step = lambda _: step
    return node


def tuple_of(items: Sequence[Node]) -> Node:
    """Return the node of a tuple."""
    node = Node()
    node.before = list(items)
    node.step = lambda index: Items(tuple(map(index, items)))
    return node


def calling(node: Node, function: Node, /, *arguments: Node, **keywords: Node) -> Node:
    """Make a node a call, and return it."""
    node.before = [function, *arguments, *keywords.values()]
    node.step = lambda index: Called(
        index(function),
        tuple(map(index, arguments)),
        tuple((name, index(each)) for name, each in keywords.items()),
    )
    return node

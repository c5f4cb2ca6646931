"""Puts the steps of a `Code` in an order in which they can run."""

from __future__ import annotations

from actors.sent_code.code import Code, Step
from actors.sent_code.nodes import Node


def in_order(result: Node) -> Code:
    """Return the steps that a node needs. Raises TypeError if one of them needs itself."""
    order = _Order()
    order.complete([result])
    return Code(tuple(order.steps), order.indexes[result])


def reached_from(node: Node) -> set[Node]:
    """Return a node and all that it needs to be complete."""
    reached, new = set[Node](), {node}
    while new:
        reached |= new
        new = {other for each in new for other in (*each.before, *each.after)} - reached
    return reached


class _Order:
    def __init__(self) -> None:
        self.steps: list[Step] = []
        self.indexes: dict[Node, int] = {}
        self._begun: list[Node] = []

    def complete(self, nodes: list[Node]) -> None:
        """Add these nodes and all that they reach, except those that need one that has begun."""
        seen = set(nodes)
        for node in nodes:  # the list grows
            if self._is_ready(node):
                self._add(node)
                new = [each for each in (*node.before, *node.after) if each not in seen]
                seen.update(new)
                nodes += new

    def _add(self, node: Node) -> None:
        if node in self.indexes:
            return
        if node in self._begun:
            name = next(each.name for each in reversed(self._begun) if each.name)
            raise TypeError(
                f"can't send {name}, because its definition needs itself; define it in a module"
            )
        self._begun.append(node)
        for each in node.before:
            self._add(each)
        if node.runs_code:
            self.complete([*node.before, *node.rather_before])
        self._begun.pop()
        self.indexes[node] = len(self.steps)
        self.steps.append(node.step(self.indexes.__getitem__))

    def _is_ready(self, node: Node) -> bool:
        """Return whether a node needs none of those that have been begun."""
        needed, seen = [node], {node}
        for each in needed:  # the list grows
            new = {other for other in each.before if other not in self.indexes} - seen
            seen |= new
            needed += new
        return seen.isdisjoint(self._begun)

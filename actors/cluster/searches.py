"""The directory's searches: it asks every other node for a name, or for a process.

A search takes at most `SEARCH_S`. A node without a link fails at once, so only a node that has just
frozen makes a search wait.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import count
from typing import Any, cast

from actors import addresses, limits
from actors.errors import ActorUnavailable, Busy, DeadLetter, NotFound
from actors.runtime import Answered, Ask, Effect, Fail, Failed, Reply
from actors.runtime.messages.address import at_node
from actors.runtime.messages.effects import ReplyTo
from actors.runtime.messages.registry import Entry, FindProcess, Locate, Resolve

Nodes = Mapping[str, str]  # names by id


class _Search:
    """One search. A node that has responded with NotFound has the response None."""

    def __init__(self, wanted: Resolve | FindProcess, reply: ReplyTo | None, nodes: Nodes) -> None:
        self.wanted = wanted
        self.reply = reply
        self.nodes = nodes
        self.pending = set(nodes)
        self.responses: dict[str, Any] = {}

    def question(self, node: str) -> Resolve | Locate:
        if isinstance(self.wanted, Resolve):
            return self.wanted
        return Locate(self.wanted.process, node == self.wanted.last_node)

    def result(self) -> Effect | None:
        """Return the response to the search, once it is known."""
        if isinstance(self.wanted, FindProcess):
            return self._process(self.wanted)
        return None if self.pending else self._name(self.wanted)

    def _name(self, wanted: Resolve) -> Effect:
        found = {node: each for node, each in self.responses.items() if isinstance(each, Entry)}
        if len({entry.address for entry in found.values()}) == 1:
            return Reply(self.reply, next(iter(found.values())))
        if found:
            several = NotFound(
                f"this node has no actor named {wanted.name} in {wanted.namespace}, and several "
                f"other nodes have one: {self._names(found)}",
                remedy="connect to one of those nodes, or give the actors different names",
            )
            return Fail(self.reply, several)
        silent = self.nodes.keys() - self.responses.keys()
        unless = f", unless on a node that didn't respond: {self._names(silent)}" if silent else ""
        return Fail(self.reply, no_such_name(wanted, unless))

    def _process(self, wanted: FindProcess) -> Effect | None:
        node_that_says = {said: node for node, said in self.responses.items()}
        if "connected" in node_that_says:
            return Reply(self.reply, node_that_says["connected"])
        if self.pending:
            return None
        silent = self.nodes.keys() - self.responses.keys()
        if wanted.last_node:  # an absent laptop doesn't make every death uncertain
            silent &= {wanted.last_node}
        if silent:
            why = f"may be on a node that didn't respond: {self._names(silent)}"
        elif "lost" in node_that_says:
            why = "is lost"
        else:
            return Fail(self.reply, DeadLetter(f"there is no process {wanted.process}"))
        return Fail(self.reply, ActorUnavailable(f"{wanted.process} {why}", maybe_executed=False))

    def _names(self, nodes: Mapping[str, Any] | set[str]) -> str:
        return ", ".join(sorted(self.nodes[node] for node in nodes))


class Searches:
    """The searches that are under way."""

    def __init__(self) -> None:
        self._open: dict[int, _Search] = {}
        self._numbers = count(1)

    def begin(
        self, wanted: Resolve | FindProcess, reply: ReplyTo | None, nodes: Nodes
    ) -> list[Effect]:
        """Ask these nodes. Pass their responses to `hear`."""
        search = _Search(wanted, reply, nodes)
        if (result := search.result()) is not None:
            return [result]
        if len(self._open) >= limits.SEARCHES:
            busy = Busy(
                f"the limit of {limits.SEARCHES} searches for actors on other nodes is reached",
                remedy="try again in a moment",
            )
            return [Fail(reply, busy)]
        number = next(self._numbers)
        self._open[number] = search
        return [
            Ask(
                at_node(node, addresses.DIRECTORY),
                search.question(node),
                (number, node),
                limits.SEARCH_S,
            )
            for node in nodes
        ]

    def hear(self, response: Answered | Failed) -> list[Effect]:
        """Take a node's response, and finish its search if that decides it."""
        number, node = cast("tuple[int, str]", response.tag)
        search = self._open.get(number)
        if search is None:
            return []
        search.pending.discard(node)
        if isinstance(response, Answered):
            search.responses[node] = response.value
        elif isinstance(response.error, NotFound):
            search.responses[node] = None
        if (result := search.result()) is None:
            return []
        del self._open[number]
        return [result]


def no_such_name(wanted: Resolve, more: str = "") -> NotFound:
    """Return the error for a name that no actor has."""
    return NotFound(
        f"no actor is named {wanted.name[:64]} in {wanted.namespace[:64]}{more}",
        remedy="A script shares its named actors only after client.connect_actors().",
    )

"""The REPL's `actors` object: show the live actor tree, and show and complete actors' handles."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from itertools import islice
from types import ModuleType
from typing import Any, Final, TypeGuard, get_args

from msgspec.structs import replace

from actors import addresses
from actors.errors import JobdError
from actors.model.ids import short_id
from actors.model.run import RUN_TERMINAL, RunState
from jobd.api.views.node_views import ActorView
from jobd.cli.base.shown import one_line
from jobd.client import Client, NodeActor
from jobd.client.actor_lookup import EVERY_NODE_HAS, PARTITIONS, RUNS, everywhere
from jobd.client.verb import Blocking
from jobd.repl.table import Table, fields, labelled, lines_of

_COMPLETED: Final = 100  # runs, and topics
_KNOWN: Final = (*EVERY_NODE_HAS, addresses.slot(0))  # offered even while they are not running


def is_describable(value: object) -> TypeGuard[NodeActor[Blocking]]:
    """Return whether a value is a handle whose methods need no `await`."""
    return isinstance(value, NodeActor) and not value._client._is_awaited


def described(actor: NodeActor[Blocking], *, in_one_line: bool = False) -> str:
    """Return what an actor is doing now, or its counters if it gives no report."""
    try:
        view = actor.view()
    except JobdError as error:
        is_named = error.message.startswith(actor._title())
        return one_line(error.message if is_named else f"{actor._title()}: {error.message}")
    title = actor._title(view.node_name)
    if view.report is not None or view.stuck:
        details = [] if in_one_line else labelled(view.details)
        return "\n".join([one_line(f"{title}: {view.summary}"), *details])
    if in_one_line:
        return one_line(f"{title}: {view.state}, {view.handled:,} handled, {view.mailbox:,} queued")
    summary = view.summary if hasattr(actor, "report") else None  # why its report is missing
    return fields(replace(view, summary=summary, stuck=None))


@cache
def _describing(kind: type) -> type:
    return type(kind.__name__, (kind,), {"__repr__": described, "__doc__": kind.__doc__})


def _live(actor: Any) -> Any:
    """Let a handle describe its actor when it is printed, too."""
    actor.__class__ = _describing(actor.__class__)
    return actor


class Handles(list[Any]):
    """A list of handles whose repr has a line for each actor."""

    def __repr__(self) -> str:
        return "\n".join(described(each, in_one_line=True) for each in self) or "nothing"


class Actors(ModuleType):
    """The live tree; `actors["/scheduler"]` is one of it, `actors("/slot")` a part of it."""

    _client: Client

    @classmethod
    def added_to(cls, package: ModuleType, client: Client) -> Actors:
        """Make a package the tree too, so that `import actors` at the prompt loses nothing."""
        package.__class__ = cls
        assert isinstance(package, Actors)
        package._client = client
        return package

    def __repr__(self) -> str:
        ordered = list(_depth_first(list(self._client.list_actors())))
        rows = [row for row, _ in ordered]
        return "\n".join(lines_of(rows, [depth for _, depth in ordered])) if rows else "nothing"

    def __call__(self, prefix: str = "") -> Table[ActorView]:
        """Return the actors whose address begins so."""
        return Table(self._client.list_actors(prefix))

    def __iter__(self) -> Iterator[ActorView]:
        return self._client.list_actors()

    def __getitem__(self, address: str) -> Any:
        """Return the handle of an actor, as `client.actor` does. Raises NotFound."""
        return _live(self._client.actor(address))

    def everywhere(self, address: str) -> Handles:
        """Return a handle for each node that is up and has this actor, sorted by name."""
        return Handles(map(_live, self._client.run(everywhere(self._client, address))))

    def keys_like(self, prefix: str) -> list[str]:
        """Return what `actors[...]` may go on with."""
        node, slash, rest = prefix.partition("/")
        if slash:
            return [node + each for each in self._addresses(node or None, slash + rest)]
        names = sorted({each.name for each in self._client.list_nodes() if each.state != "left"})
        on_nodes = [name + each for name in names if name.startswith(prefix) for each in _KNOWN]
        return on_nodes if prefix else [*self._addresses(None, "/"), *on_nodes]

    def _addresses(self, node: str | None, prefix: str) -> list[str]:
        """Runs and partitions have their short addresses, unless you have begun a full id."""
        running = [row.address for row in self._client.list_actors(prefix, node=node)]
        found = [each for each in running if not each.startswith((RUNS, PARTITIONS))]
        found += [each for each in _KNOWN if each not in running]
        if RUNS.startswith(prefix[: len(RUNS)]):
            runs = self._client.runs.list(state=sorted(set(get_args(RunState)) - RUN_TERMINAL))
            found += [RUNS + short_id(run.id) for run in islice(runs, _COMPLETED)]
        if PARTITIONS.startswith(prefix[: len(PARTITIONS)]):
            topics = self._client.streams.list(prefix[len(PARTITIONS) :].partition("/")[0])
            for topic in islice(topics, _COMPLETED):
                found += [f"{PARTITIONS}{topic.name}/{n}" for n in range(topic.partition_count)]
        return sorted(each for each in found if each.startswith(prefix)) or running


def _depth_first(rows: list[ActorView]) -> Iterator[tuple[ActorView, int]]:
    """Yield the rows of a tree, children behind their parent, each with its depth."""
    known = {row.address for row in rows}
    below: dict[str | None, list[ActorView]] = {}
    for row in rows:
        below.setdefault(row.parent if row.parent in known else None, []).append(row)

    def walk(parent: str | None, depth: int) -> Iterator[tuple[ActorView, int]]:
        for row in below.get(parent, ()):
            yield row, depth
            yield from walk(row.address, depth + 1)

    return walk(None, 0)

"""The names that are predefined in the REPL, and their help text."""

from __future__ import annotations

import builtins
import inspect
import pydoc
import sys
import time
from typing import Any

import pykka

import actors as user_actors
import jobd
from actors import errors
from actors.core.history.query_result import QueryResult
from jobd.api.views.node_views import NodeView
from jobd.client import AsyncClient, Client, LogLines
from jobd.repl.actor_tree import Actors, described, is_describable
from jobd.repl.job import Jobs
from jobd.repl.table import Table, explained, fields, grid, is_explanation, is_record

HELP = """\
client            the node's API: client.submit(...), client.logs(...), client.kv.get(...)
aclient           the asynchronous client: await aclient.status()
jobs              the newest jobs; jobs(state="failed"), jobs["name"].logs(), jobs.submit({...})
jobd              the package: jobd.get_function("shop", "embed").submit(["a text"]).result()
nodes             the cluster's nodes
actors            the live tree of actors; actors["pc/slot/0"], actors["/run/ID"].approve("step"),
                  actors["/partition/orders/0"].report(), actors.everywhere("/scheduler")
                  also the package for your own actors: @actors.remote
pykka             for proxies: pykka.get_all([actors["/gpus"].proxy().report()])
get_actor(NAME)   one of your actors, wherever it runs: get_actor("counter").add.remote(1)
status()          the node's status
sql("select ...") query the history: sql("select name, state from jobs")
events(*TYPES)    recent events; client.events("jobd:job:*") also follows new events
watch(THING)      show a value again whenever it changes, until Ctrl-C: watch(jobs)
help(THING)       Python's help for an object

Tab completes names, ids, addresses and commands; _ is the last value; await works at the prompt.
"""


class _Help:
    def __repr__(self) -> str:
        return HELP

    def __call__(self, *things: Any) -> None:
        """Show what the prompt offers, or Python's help for an object."""
        if things:
            pydoc.help(*things)
        else:
            sys.stdout.write(HELP)


class _Nodes:
    def __init__(self, client: Client) -> None:
        self._client = client

    def __repr__(self) -> str:
        return repr(self())

    def __call__(self) -> Table[NodeView]:
        """Return the nodes."""
        return Table(self._client.list_nodes())


def namespace(client: Client, aclient: AsyncClient) -> dict[str, Any]:
    """Return the names of a fresh prompt."""

    def events(*types: str, limit: int = 20) -> Table[Any]:
        """Return the last events of these types."""
        return Table(list(client.events(*types, follow=False))[-limit:])

    return {
        "__builtins__": builtins,
        "JobdError": errors.JobdError,
        "aclient": aclient,
        "actors": Actors.added_to(user_actors, client),
        "client": client,
        "errors": errors,
        "events": events,
        "get": user_actors.get,
        "get_actor": client.get_actor,
        "help": _Help(),
        "jobd": jobd,
        "jobs": Jobs(client),
        "nodes": _Nodes(client),
        "pykka": pykka,
        "sql": client.query,
        "status": client.status,
        "watch": watch,
    }


def watch(thing: Any, every: float = 1.0, times: int | None = None) -> None:
    """Print something again whenever it has changed: a value at hand, or a function's.

    Until Ctrl-C, or for so many looks.
    """
    before = None
    try:
        while times is None or times > 0:
            value = thing() if inspect.isroutine(thing) else thing
            shown = _shown(value)
            if shown != before:
                sys.stdout.write(f"{time.strftime('%H:%M:%S')}\n{shown}\n")
                sys.stdout.flush()
                before = shown
            if times is not None:
                times -= 1
            if times != 0:
                time.sleep(every)
    except KeyboardInterrupt:
        sys.stdout.write("\n")


def display(value: Any) -> None:
    """Show the value of an expression, as `sys.displayhook` does."""
    if value is None:
        return
    builtins._ = None  # type: ignore[attr-defined]
    sys.stdout.write(f"{_shown(value)}\n")
    builtins._ = value  # type: ignore[attr-defined]


def _shown(value: Any) -> str:
    if isinstance(value, QueryResult):
        return "\n".join(grid(value.columns, value.rows))
    if is_describable(value):
        return described(value)
    if isinstance(value, LogLines):
        return str(value).removesuffix("\n")
    if is_explanation(value):
        return explained(value)
    if is_record(value):
        return fields(value)
    if isinstance(value, list | tuple) and value and all(map(is_record, value)):
        return repr(Table(value))
    return repr(value)

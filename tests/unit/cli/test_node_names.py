"""Every route, client method and command that takes a node takes its name.

The cases come from the product's own tables. A route must respond to a name as it does to the id.
A method or a command must hand the name, or the id that it has looked up, to one of those routes.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from operator import attrgetter
from pathlib import Path
from typing import Any, Final

import click
import pytest

from actors.core.gpu.admission import CardRoom
from actors.core.placement import NodeRoom
from actors.core.store.txn import Txn
from actors.errors import Conflict, InvalidInput
from actors.model import keys
from actors.model.codec import encode
from actors.model.gpu import Card
from actors.model.ids import ID_RE
from actors.model.node import NodeRecord
from actors.model.node_reference import meant_node
from jobd.api.routing.route import Route
from jobd.api.table import ROUTES
from jobd.cli.__main__ import cli
from jobd.cli.base.complete import NODE
from jobd.client import Client
from jobd.client.runner import Runner
from jobd.client.verb import Section
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade
from tests.unit.http.jobs import submit
from tests.unit.http.members import heartbeat, populate

pytestmark = pytest.mark.slow
ID, NAME, UNKNOWN = "n2", "name-n2", "name-n9"
DIGEST: Final = "0" * 64
# What a case needs besides its node.
QUERIES: Final = {"preview_retention": "folders=1h&"}
BODIES: Final[dict[str, Any]] = {
    "configure_node": {"set": {"node.slots": 2}},
    "finish_push": {"set": DIGEST},
    "offer_chunks": {"digests": [DIGEST]},
    "upgrade_node": {"release": {"digest": DIGEST, "set": DIGEST}},
}
WORDS: Final = {
    "actor get": ("/scheduler",),
    "dataset push": ("data", "."),
    "job update": ("t",),
    "node config": ("--set", "node.slots=2"),
}


def _fields(struct: Any) -> tuple[str, ...]:
    return getattr(struct, "__struct_fields__", ())


def _takes_node(route: Route) -> bool:
    in_path = re.search(r"/nodes/\{|/cluster/members/\{|\{node\}", route.path)
    return bool(in_path) or "node" in (*_fields(route.query), *_fields(route.body))


def _methods(owner: Any, path: str = "") -> Iterator[str]:
    for name in dir(type(owner)):
        if name.startswith("_") or isinstance(inspect.getattr_static(owner, name), property):
            continue
        member = getattr(owner, name)
        if isinstance(member, Section):
            yield from _methods(member, f"{name}.")
        elif callable(member) and "node" in inspect.signature(member).parameters:
            yield path + name


def _commands(command: click.Command, words: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    for parameter in command.params:
        if parameter.type is NODE:
            yield (*words, *(parameter.opts if isinstance(parameter, click.Option) else ()))
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from _commands(command.get_command(context, name), (*words, name))


def responses(node: str) -> dict[str, str]:
    """Return the response of each route in a fresh cluster, and what it has asked other nodes."""

    async def refuse(asked: str, *_: object) -> None:
        raise Conflict(f"the step has reached the id {asked.upper()}")

    found = {}
    with facade() as served:
        served.do(populate, served.node)
        served.do(served.node.commit, Txn((), ((keys.node(ID), encode(NodeRecord(NAME))),)))
        card = CardRoom(Card("GPU-1", 0, "card", 2**30), 2**30)
        gateway, job = served.node.gateway, submit(served)
        gateway.rooms = lambda: [NodeRoom(heartbeat(ID, 1).capacity, cards=(card,))]
        gateway.datasets.begin = gateway.datasets.ask = refuse
        for route in filter(_takes_node, ROUTES):
            path = route.path.replace("/jobs/{id}", f"/jobs/{job}").replace("{name}", "data")
            path = re.sub(r"\{(id|node)\}", node, path).replace("{address:.+}", "home")
            body = {"node": node} if "node" in _fields(route.body) else BODIES.get(route.operation)
            if "node" in _fields(route.query):
                path += f"?{QUERIES.get(route.operation, '')}node={node}"
            served.node.asked.clear()
            answer = served.api(route.method, path, body)
            text = re.sub(f'"instance":"\\w+"|{ID_RE.pattern}', "", answer.body.decode())
            text = re.sub(f"{NAME}|{UNKNOWN}", ID, text)
            assert answer.status != 500, route.operation
            found[route.operation] = f"{answer.status} {text} {served.node.asked}"
    return found


def test_every_route_responds_to_a_name_as_to_the_id() -> None:
    by_id, by_name, unknown = map(responses, (ID, NAME, UNKNOWN))
    assert len(by_id) > 25
    assert by_name == by_id
    assert [route for route, response in by_name.items() if response == unknown[route]] == []


@pytest.fixture
def sent(served: Facade, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The operations of the requests that mention the node. Each ends its call with a Conflict."""
    operations, call = [], Runner.call

    def stop_at_the_node(runner: Runner, asked: Any) -> Any:
        if re.search(rf"""['"]({ID}|{NAME})['"]""", repr(asked.request)):
            operations.append(asked.request.operation)
            raise Conflict("the request mentions the node")
        return call(runner, asked)

    served.do(populate, served.node)
    (tmp_path / "file").write_text("data")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Runner, "call", stop_at_the_node)
    return operations


def test_every_method_and_command_reaches_such_a_route(
    served: Facade, jobctl: InProcess, sent: list[str]
) -> None:
    routes = {route.operation for route in ROUTES if _takes_node(route)}
    others = {"job": submit(served, name="t"), "name": "data", "folder": "."}
    with Client(served.url, token=served.token) as client:
        methods = list(_methods(client))
        for name in methods:
            method = attrgetter(name)(client)
            needed = others.keys() & inspect.signature(method).parameters
            with pytest.raises(Conflict, match="mentions the node"):
                list(method(node=NAME, **{key: others[key] for key in needed}))
            assert sent.pop() in routes, name
    commands = list(_commands(cli))
    for words in commands:
        ran = jobctl(*words, NAME, *WORDS.get(" ".join(words[:2]), ()))
        assert sent and sent.pop() in routes, (words, ran.err)
        sent.clear()
    assert min(len(methods), len(commands)) > 15


OLD, NEW, OTHER = "0" * 20 + "aaaaaa", "0" * 20 + "bbbbbb", "0" * 20 + "cccccc"


def test_an_id_comes_before_a_name_and_a_name_before_a_short_id() -> None:
    nodes = [(OLD, "bbbbbb", "up"), (NEW, OLD, "up"), (OTHER, "pc", "left")]
    meant = [meant_node(each, nodes) for each in (OLD, "bbbbbb", "cccccc", "pc", "nosuch")]
    assert meant == [OLD, OLD, OTHER, OTHER, "nosuch"]


def test_a_name_means_the_node_that_is_up_unless_the_request_ends_one(served: Facade) -> None:
    nodes = [(OLD, "pc", "lost"), (NEW, "pc", "up")]
    assert meant_node("pc", nodes) == NEW
    with pytest.raises(InvalidInput, match="2 nodes are named 'pc'"):
        meant_node("pc", nodes, of_any=True)
    served.do(populate, served.node, "same")
    for method, path in ("POST", "/nodes/same/cordon"), ("DELETE", "/cluster/members/same"):
        refused = served.api(method, path)
        assert (refused.status, "nodes are named 'same'" in refused.json["detail"]) == (400, True)

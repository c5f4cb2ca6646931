"""An omitted or empty argument never widens a deletion, in any command or route."""

from __future__ import annotations

import io
import re
from collections.abc import Iterator

import click
import pytest
from msgspec import inspect

from actors.core.store.txn import Txn
from actors.errors import InvalidInput, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from jobd.api.routing.query import parse_query
from jobd.api.table import ROUTES
from jobd.cli.__main__ import cli
from jobd.cli.base.failure import Failure
from jobd.cli.mcp.tools import Cancel
from jobd.client import Client
from tests.support.jobctl import answering
from tests.unit.http.jobs import submit

WORKSPACE = "01m00000000000000000000000"
_DESTROYS = re.compile(
    "(cancel|delete|demote|discard|drain|drop|end|erase|kill|leave|prune|purge|remove|reset|revoke"
    r"|skip|trim|truncate|wipe)(\b|_)",
    re.IGNORECASE,
)
_DESTRUCTIVE_ROUTES = [
    route
    for route in ROUTES
    if (route.method == "DELETE" or _DESTROYS.match(route.operation)) and not route.http_only
]


def _commands(group: click.Group, *path: str) -> Iterator[tuple[str, click.Command]]:
    for name in group.commands:
        command = group.commands[name]
        if isinstance(command, click.Group):
            yield from _commands(command, *path, name)
        else:
            yield " ".join((*path, name)), command


def _destructive_commands() -> dict[str, click.Command]:
    """Choose them by their names and their help, and not by the table that jobctl uses."""
    found = {
        line: command
        for line, command in _commands(cli)
        if _DESTROYS.match(command.name) or _DESTROYS.match(command.help)
    }
    del found["gpu resume"]  # it ends a pause
    assert {"job delete", "cancel", "node prune", "cluster token revoke"} < found.keys()
    return found


def _lines_with_an_empty_value(command: click.Command) -> Iterator[list[str]]:
    texts = [param for param in command.params if not getattr(param, "is_flag", False)]
    for empty in texts:
        if empty.name == "reason":
            continue
        words = []
        for param in texts:
            if param is empty or param.required:
                flag = param.opts[-1:] if isinstance(param, click.Option) else []
                words += [*flag, "" if param is empty else "1"]
        yield words


@pytest.mark.slow
def test_every_destructive_command_refuses_an_empty_value_before_any_request(jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.base.session.Session.client", None)
    accepted = [
        (line, words)
        for line, command in _destructive_commands().items()
        for words in _lines_with_an_empty_value(command)
        if not re.search("is empty|Invalid value", jobctl(*line.split(), *words).err)
    ]
    assert not accepted


@pytest.mark.slow
def test_only_these_destructive_commands_have_an_argument_that_you_can_omit():
    """Before you add a command here, test that it takes no more without that argument."""
    optional = {
        line
        for line, command in _destructive_commands().items()
        for param in command.params
        if isinstance(param, click.Argument) and not param.required
    }
    assert optional == {"workspace delete"}


@pytest.mark.parametrize(
    "words",
    [
        ("broadcast", "cancel", ""),
        ("cancel", "hello", ""),
        ("cancel", "broadcast/"),
        ("cancel", "/hello"),
        ("job", "delete", "hello/"),
        ("delete", "schedule/"),
        ("node", "prune", "n1", "--folder", ""),
        ("workspace", "delete", "", "--all"),
        ("apply", "-f", "", "--prune"),
        ("apply", "-f", "-", "--set", "", "--prune"),
    ],
)
def test_an_unset_variable_stops_the_whole_command(served, jobctl, words):
    assert "is empty, so nothing was changed" in jobctl(*words, code=64).err


def test_an_assistant_cannot_mean_a_run_by_an_empty_step():
    with pytest.raises(Failure, match="names no step"):
        Cancel(f"{WORKSPACE}/").respond(None)


def test_an_empty_value_that_chooses_nothing_is_accepted(served, jobctl, tmp_path):
    jobctl("cancel", submit(served), "--reason", "", code=0)
    (tmp_path / "a.yaml").write_text("{name: a, type: command, cmd: date, trigger: manual}")
    jobctl("apply", "-f", tmp_path / "a.yaml", "--set", "", code=0)
    jobctl("apply", "-f", tmp_path / "a.yaml", "--prune", code=0)
    jobctl("kv", "put", "space/key/", "", code=0)
    jobctl("kv", "delete", "space/key/", code=0)


@pytest.mark.parametrize("text", [b"", b"# nothing\n"])
def test_empty_input_prunes_nothing(served, jobctl, monkeypatch, text):
    def apply(piped: bytes) -> int:
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(piped)))
        return jobctl("apply", "-f", "-", "--set", "mine", "--prune", "--yes").code

    assert not apply(b"{name: tick, type: command, cmd: date, trigger: {every: 1h}}")
    assert apply(text)
    assert served.api("GET", "/schedules/tick").status == 200


def test_a_whole_workspace_needs_an_answer_or_all(served, jobctl):
    def is_there() -> bool:
        return served.api("GET", f"/workspaces/{WORKSPACE}").status == 200

    delete = ("workspace", "delete", WORKSPACE)
    served.api("PUT", f"/workspaces/{WORKSPACE}", {})
    for flags in ((), ("--yes",), ("--all", "model.pt"), ("--all", "--checkpoint")):
        jobctl(*delete, *flags, code=64)
    with answering(False):
        assert "--all" in jobctl(*delete, "--yes", code=64).err
        assert jobctl(*delete).code
    with Client(served.url, token=served.token) as client, pytest.raises(NotFound):
        client.workspaces.delete_paths(WORKSPACE)
    assert is_there()
    for flags, answers in (((), (True,)), (("--all",), ())):
        workspace_id = served.node.new_id()
        served.api("PUT", f"/workspaces/{workspace_id}", {})
        with answering(*answers):
            jobctl("workspace", "delete", workspace_id, *flags, code=0)
        assert served.api("GET", f"/workspaces/{workspace_id}").status == 404
    jobctl(*delete, "--all", code=0)
    assert not is_there()


def test_a_folder_that_has_lost_its_mark_finds_its_workspace(served, jobctl, tmp_path):
    served.api("PUT", f"/workspaces/{WORKSPACE}", {"folder": str(tmp_path)})
    served.api("PUT", f"/workspaces/{served.node.new_id()}", {"folder": "/elsewhere"})
    # Another machine may have a folder with the same path, so only an answer or the id deletes.
    assert WORKSPACE in jobctl("workspace", "delete", tmp_path, "--all", code=66).err
    with answering(True):
        jobctl("workspace", "delete", tmp_path, code=0)
    assert served.api("GET", f"/workspaces/{WORKSPACE}").status == 404
    assert "has no workspace" in jobctl("workspace", "delete", tmp_path, "--all", code=66).err


@pytest.mark.slow
def test_an_empty_part_of_a_path_leads_to_no_other_route(served):
    unknown = served.api("DELETE", "/no/such/route").json["detail"].split()[:3]
    for route in _DESTRUCTIVE_ROUTES:
        for empty in route.parameters:
            path = route.path_with({name: "a" for name in route.parameters if name != empty})
            answer = served.api(route.method, path)
            assert answer.status == 405 or answer.json["detail"].split()[:3] == unknown, path


def test_every_destructive_route_refuses_an_empty_parameter():
    assert len(_DESTRUCTIVE_ROUTES) > 30
    for route in _DESTRUCTIVE_ROUTES:
        for name in route.query.__struct_encode_fields__:
            with pytest.raises(InvalidInput):
                parse_query([(name, "")], route.query)


def test_only_these_destructive_routes_take_lists():
    """Before you add a route here, test that its empty list deletes nothing."""
    with_lists = {
        route.operation
        for route in _DESTRUCTIVE_ROUTES
        for struct in filter(None, (route.query, route.body))
        for field in inspect.type_info(struct).fields
        if re.search("ListType|VarTupleType|DictType", repr(field.type))
    }
    assert with_lists == {"delete_workspace_paths", "prune_node"}


@pytest.fixture
def pruned(served, monkeypatch) -> list[list[tuple[str, str]]]:
    """The names of each prune that has reached the disk. Without any, all spare items go."""
    asked, disk = [], served.node.gateway.diagnostics.disk

    async def prune(named, *, dry_run, even_if_kept):
        asked.append([*named, "even if kept"] if even_if_kept else list(named))
        return await disk.report()

    monkeypatch.setattr(disk, "prune", prune)
    served.do(served.node.record_profile)
    return asked


@pytest.mark.parametrize(
    ("lists", "expected"),
    [
        ({}, [[]]),
        *(({kind: []}, []) for kind in ("volumes", "images", "folders", "checkpoints", "caches")),
        ({"folders": [], "volumes": ["hf"]}, [[("volume", "hf")]]),
        ({"folders": [], "build_cache": True}, [[("cache", "build")]]),
        ({"folders": ["a"], "even_if_kept": True}, [[("folder", "a"), "even if kept"]]),
    ],
)
def test_a_prune_with_an_empty_list_deletes_nothing(served, pruned, lists, expected):
    assert served.api("POST", "/nodes/n1/prune", lists).status == 200
    assert pruned == expected
    with Client(served.url, token=served.token) as client:
        client.prune_node("n1", **lists)
    assert pruned == expected * 2


def test_a_prune_without_names_still_deletes_the_spare_items(served, jobctl, pruned):
    of_released_clients = {"volumes": [], "images": [], "folders": []}
    with Client(served.url, token=served.token) as client:
        assert not client.prune_node("n1", **of_released_clients).items
    assert not pruned
    served.api("POST", "/nodes/n1/prune", of_released_clients)
    jobctl("node", "prune", "n1", code=0)
    assert pruned == [[], []]


def test_a_prune_of_another_node_deletes_nothing_on_this_one(served, pruned):
    served.do(served.node.commit, Txn((), ((keys.node("pc"), encode(NodeRecord("pc"))),)))
    assert "node pc can't be reached" in served.api("POST", "/nodes/pc/prune", {}).json["detail"]
    assert not pruned

"""The parts of `jobctl mcp` that need no running jobs: descriptions, bounds and deadlines."""

from __future__ import annotations

import asyncio
import re
import socket
import sys
import threading
from concurrent.futures import Future
from functools import partial

import pytest

from actors import limits
from jobd.cli.base.failure import Failure
from jobd.cli.mcp.arguments import repaired_arguments
from jobd.cli.mcp.call import Calls, ToolCall
from jobd.cli.mcp.offer import Offer, _of_pipeline, tool_name
from jobd.cli.mcp.responses import ROOM_BYTES, compact, page_of, size_of
from jobd.cli.mcp.tools import TOOLS, ReadLog, RunJob, RunPipeline, Wait
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Given
from jobd.release import installed
from jobd.release.installer.installation import SYSTEM, Installation
from tests.unit.files.nodes import on_loop

pytestmark = pytest.mark.slow

JOB = {"name": "a", "type": "command", "cmd": "true"}
TEXT = {"type": "string", "pattern": "^(?:[a-z]+)$"}


@pytest.mark.parametrize("character", ["a", '"', "\x01", "ü", "😀"])
def test_the_hints_lead_through_a_whole_text(character):
    text, parts, offset = character * 40_000, [], 0
    while offset is not None:
        page = page_of(text, offset)
        assert size_of(page) <= ROOM_BYTES
        part, _, hint = page.partition("\n")
        parts.append(part)
        offset = int(re.search(r"offset=(\d+)", hint)[1]) if hint else None
    assert "".join(parts) == text


def test_the_names_of_pipelines_become_distinct_and_valid():
    pipelines = ["status", "job", "a.b", "a_b", "a._", "a_.", "x" * 62 + "1", "x" * 62 + "2"]
    names = set(map(tool_name, pipelines)) - TOOLS.keys()
    assert len(names) == len(pipelines)
    assert all(re.fullmatch(r"[\w-]{1,64}", f"mcp__jobd__{name}") for name in names)


def test_the_habits_of_assistants_are_accepted():
    tool = partial(Offer.widest(may_run=True).tool, schema_of={}.get)
    assert tool("wait", {"id": "{}", "wait_for_previous": True}) == Wait("{}")
    assert tool("run_job", {"spec": compact(JOB)}) == RunJob(JOB)
    assert tool("run_pipeline", {"name": "p", "inputs": '{"n":1}'}).inputs == {"n": 1}
    for wrong in ({"spec": "{"}, {"spec": "[]"}, {"spec": JOB, "wait": True}):
        with pytest.raises(Failure):
            tool("run_job", wrong)


def test_the_schema_of_a_pipeline_decides_which_arguments_are_repaired():
    def started(**properties):
        return Offer([], {"t": "p"}).tool("t", sent, lambda _: {"properties": properties})

    sent = {"a": "[1]", "wait_for_previous": True}
    assert started(a={"type": ["array", "null"]}) == RunPipeline("p", {"a": [1]})
    assert started(a={"type": ["array", "string"]}, wait_for_previous=True).inputs == sent


def test_an_object_says_that_it_takes_any_keys():
    job, pipeline = Offer(["run_job", "run_pipeline"], {}).definitions({})
    assert job["inputSchema"]["properties"]["spec"]["additionalProperties"] is True
    assert pipeline["inputSchema"]["properties"]["inputs"]["additionalProperties"] is True


def test_an_ordinary_schema_is_passed_on():
    schema = {"properties": {"a": {"$ref": "#/$defs/a"}}, "$defs": {"a": TEXT}}
    (tool,) = Offer([], {}).definitions({"p": schema | {"description": "Embeds a text."}})
    assert tool["inputSchema"] == schema | {"type": "object"}
    assert tool["description"].endswith("Embeds a text.")


@pytest.mark.parametrize(
    "schema",
    [
        {"$ref": "#/$defs/a", "$defs": {"a": {"properties": {"a": TEXT}}}},
        {"properties": {"a": TEXT}, "anyOf": [{"required": ["a"]}]},
        {"properties": {"a": True}},
        {"properties": {"a b": TEXT}},
        {"properties": {"a": {"pattern": "(?i)a"}}},
        {"properties": {"a": {"pattern": r"a\z"}}},
    ],
)
def test_a_schema_that_assistants_may_reject_moves_to_the_description(schema):
    (tool,) = Offer([], {}).definitions({"p": schema})
    assert tool["inputSchema"] == {"type": "object", "additionalProperties": True}
    assert compact(schema) in tool["description"]


def test_the_longest_list_of_tools_fits_and_keeps_small_schemas():
    large = {"properties": {"a": {"enum": list(range(2_000))}}}
    schemas = {f"{i:063}": large for i in range(1, limits.TOKEN_GRANTS)}
    offer = Offer(sorted(TOOLS.keys() - {"run_job", "run_pipeline", "why"}), {})
    tools = offer.definitions(schemas | {"small": {"properties": {"a": TEXT}}})
    assert size_of(tools) <= ROOM_BYTES
    assert tools[-1]["inputSchema"]["properties"] == {"a": TEXT}


@pytest.mark.limits(MCP_CALL_S=0.6)
@on_loop
async def test_a_call_fails_in_time_if_the_node_hangs():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        calls = Calls(Given(f"http://127.0.0.1:{silent.getsockname()[1]}", "token"))
        with pytest.raises(Failure, match="didn't respond within"):
            await calls.run(Wait("0" * 26).respond)


@pytest.mark.limits(MCP_CALLS=1)
@on_loop
async def test_a_cancelled_call_starts_nothing_and_then_frees_its_place(served):
    calls, go, thread = Calls(Given(served.url, served.token)), threading.Event(), Future()

    def late(call):
        thread.set_result(threading.current_thread())
        go.wait()
        RunJob(JOB).respond(call)

    first = asyncio.create_task(calls.run(late))
    await asyncio.wrap_future(thread)
    with pytest.raises(Failure, match="already in progress"):
        await calls.run(RunJob(JOB).respond)
    first.cancel()
    await asyncio.wait([first])
    go.set()
    thread.result().join()
    assert await calls.run(lambda call: list(call.items(Ops.list_jobs()))) == []


@pytest.mark.parametrize(
    ("root", "runs_node", "command"),
    [
        (None, False, "pip install 'jobd-cluster[mcp]'"),
        (SYSTEM.root, True, 'sudo python3 "{}/release.zip" --extra mcp'),
        (SYSTEM.root / "home", True, 'python3 "{}/release.zip" --extra mcp'),
        (SYSTEM.root / "home", False, 'python3 "{}/release.zip" --extra mcp --login'),
    ],
)
def test_the_remedy_for_the_extra_fits_the_installation(
    jobctl, monkeypatch, root, runs_node, command
):
    monkeypatch.delitem(sys.modules, "jobd.cli.mcp.server", raising=False)
    monkeypatch.setitem(sys.modules, "mcp", None)
    monkeypatch.setattr(installed, "own_installation", lambda: root)
    monkeypatch.setattr(Installation, "has_user_service", lambda _: runs_node)
    ran = jobctl("mcp")
    assert (ran.code, ran.out) == (64, b"")
    assert f"`{command.format(root)}`" in ran.err


@pytest.mark.parametrize("arguments", [{}, {"line": 0}, {"line": 7}, {"search": "a"}])
def test_an_expired_log_says_so(served, jobctl, arguments):
    jobctl("cluster", "retention", "--logs", "1h")
    job_id = jobctl("job", "create", "old", "--", "true").text.strip()
    served.do(served.node.run, job_id, out=b"a\n")
    served.node.clock.time_ms += 2 * 3_600_000
    served.node.logs.delete(job_id)
    call = ToolCall(Given(served.url, served.token), 60)
    assert "retention period" in ReadLog(job_id, **arguments).respond(call)


def test_an_assistant_does_not_start_with_an_empty_token(jobctl, monkeypatch):
    monkeypatch.setenv("JOBD_TOKEN", "")
    ran = jobctl("mcp", "--allow", "run")
    assert (ran.code, ran.err.splitlines()[0]) == (64, "jobctl: JOBD_TOKEN is empty")


def test_an_optional_object_may_arrive_as_text():
    for other, expected in (({"type": "null"}, {}), ({"type": "string"}, "{}"), ({}, "{}")):
        schema = {"properties": {"a": {"anyOf": [{"type": "object"}, other]}}}
        assert repaired_arguments({"a": "{}"}, schema) == {"a": expected}


def test_an_object_among_a_pipelines_inputs_says_that_it_takes_any_keys():
    tool = _of_pipeline("train", {"properties": {"config": {"type": "object"}}})
    assert tool["inputSchema"]["properties"]["config"]["additionalProperties"] is True

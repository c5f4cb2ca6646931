"""The MCP SDK's own client uses `jobctl mcp` on a laptop that has logged in to a remote node."""

from __future__ import annotations

import asyncio
import json
import os
import re
import socket
import subprocess
import sys
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from mcp import Client, StdioServerParameters, stdio_client

from actors import limits
from jobd.cli.mcp.server import Handlers
from jobd.discovery.choice import Given
from tests.integration.access.conftest import invite_of, public_node, serving
from tests.integration.node_process import until
from tests.support.jobctl import MODULE, Jobctl
from tests.unit.files.nodes import on_loop

READING = {"status", "list_jobs", "get_job", "read_log", "why", "wait"}
INPUTS = {"type": "object", "properties": {"text": {"type": "string", "pattern": "^[a-z]+$"}}}
ECHO = {"type": "command", "cmd": "echo", "args": ["got ${inputs.text}"]}
EACH = {"type": "command", "cmd": "ls", "args": ["${item}"], "map": {"over": ["/nowhere", "/"]}}
SLEEP = {"type": "command", "shell": "sleep 99"}
PIPELINES = {
    "echo": {"inputs": INPUTS, "jobs": {"say": ECHO}},
    "inner": {"jobs": {"each": EACH}},
    "outer": {"jobs": {"sub": {"pipeline": "inner"}}},
    "review": {"jobs": {"ask": {"gate": {}}}},
    "tidy": {"jobs": {"ask": {"gate": {}}}, "finally": {"clean": SLEEP}},
}


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    node = public_node(tmp_path_factory.mktemp("assistant") / "cloud")
    yield from serving(node, PIPELINES)


@pytest.fixture(autouse=True)
def logged_in(cloud, jobctl, laptop):
    jobctl("login", invite_of(cloud), "--name", "cloud", code=0)


class Assistant:
    def __init__(self, client):
        self.client = client

    async def tools(self):
        return {tool.name: tool for tool in (await self.client.list_tools()).tools}

    async def text(self, tool, fails=False, **arguments):
        result = await self.client.call_tool(tool, arguments)
        assert result.is_error == fails, result
        assert len(result.model_dump_json().encode()) < limits.MCP_RESPONSE_BYTES - 100
        return result.content[0].text

    async def __call__(self, tool, **arguments):
        return json.loads(await self.text(tool, **arguments))

    async def finished(self, shell, **more):
        spec = {"name": "test", "type": "command", "shell": shell, **more}
        job = {"id": (await self("run_job", spec=spec))["id"]}
        await self.text("wait", **job)
        return job


@asynccontextmanager
async def assistant(token=None, may_run=True, **options):
    """Connect to a server in this process, which saves a second of imports."""
    server = Handlers(Given(token=token, context="cloud"), may_run=may_run).server
    async with Client(server, **options) as client:
        yield Assistant(client)


def token_of(cloud, **access):
    return cloud.call("POST", "/tokens", {"name": "assistant", **access})["token"]


@on_loop
async def test_an_assistant_corrects_a_failing_job(jobctl):
    program, *arguments = [*MODULE, "mcp", "--allow", "run"]
    command = StdioServerParameters(command=program, args=arguments, env=dict(os.environ))
    async with Client(stdio_client(command, sys.stderr)) as client:
        ask = Assistant(client)
        tools = await client.list_tools()
        assert len(tools.tools) == 9
        assert len(tools.model_dump_json(exclude_none=True)) < 8 * 1024
        assert {tool.name for tool in tools.tools if tool.annotations.read_only_hint} == READING

        status = await ask("status")
        assert (status["url"][:6], "echo" in status["pipelines"]) == ("https:", True)
        jobctl("context", "add", "other", status["url"], "--use", code=0)  # no effect

        shell = 'echo "[${COUNT:?is missing 😀}]" > $JOBD_OUTPUT'
        job = await ask.finished(shell)
        assert (await ask("list_jobs", state="failed"))["jobs"][0]["id"] == job["id"]
        assert "is missing" in (await ask("why", **job))["attempts"][0]["last_line"]
        (missing,) = re.findall(r"(\w+): is missing 😀", await ask.text("read_log", **job))
        fixed = await ask("get_job", **await ask.finished(shell, environment={missing: 3}))
        assert (fixed["state"], fixed["exit_code"], fixed["output"]) == ("succeeded", 0, [3])


def test_the_default_only_reads_and_the_end_of_stdin_ends_a_wait(cloud):
    run = {"id": cloud.call("POST", "/pipelines/review/trigger", {})["run_id"]}
    about = {"name": "test", "version": "1"}
    with Jobctl(os.environ).start("mcp", stdin=subprocess.PIPE, text=True) as server:

        def send(id_, method, **params):
            request = {"jsonrpc": "2.0", "id": id_, "method": method, "params": params}
            print(json.dumps(request), file=server.stdin, flush=True)

        send(1, "initialize", protocolVersion="2025-06-18", capabilities={}, clientInfo=about)
        assert json.loads(server.stdout.readline())["id"] == 1
        send(2, "tools/call", name="wait", arguments=run)
        send(3, "tools/call", name="cancel", arguments=run)
        assert "not offered" in json.loads(server.stdout.readline())["result"]["content"][0]["text"]
        out, err = server.communicate(timeout=15)
    assert (server.returncode, err) == (0, "")
    assert all(json.loads(line)["jsonrpc"] for line in out.splitlines())


@pytest.mark.parametrize(
    ("access", "may_run", "offered"),
    [
        ({"scopes": ["admin"]}, False, READING),
        ({"scopes": ["read"]}, True, READING),
        ({"only": ["pipeline/echo"]}, False, READING - {"why"}),
        ({"only": ["trigger/llm"]}, True, {"status"}),
    ],
)
@on_loop
async def test_only_usable_tools_are_offered_and_callable(cloud, access, may_run, offered):
    async with assistant(token_of(cloud, **access), may_run) as ask:
        assert (await ask.tools()).keys() == offered
        assert (await ask("status"))["token"]["name"] == "assistant"
        for tool in ("run_job", "run_pipeline", "cancel", "start_echo"):
            assert "not offered" in await ask.text(tool, fails=True)


@on_loop
async def test_run_job_takes_the_spec_that_get_job_shows(cloud, monkeypatch):
    spec = {"name": "a", "type": "command", "shell": "true", "environment": {"V": "1.10"}}
    text = b"name: a\ntype: command\nshell: true\nenvironment: {V: 1.10}"
    async with assistant() as ask:
        from_yaml = cloud.call("POST", "/jobs", text, {"Content-Type": "application/yaml"})
        for job in (from_yaml, await ask("run_job", spec=spec)):
            assert (await ask("get_job", id=job["id"]))["spec"] == spec
        monkeypatch.setattr("actors.core.spec.document.SPEC_FILE_BYTES", 10)
        assert "argv" in (await ask("get_job", **job))["normalized_spec"]


@on_loop
async def test_responses_leave_no_false_impression():
    async with assistant() as ask:
        once = {"idempotency": {"key": "once"}}
        job = await ask.finished("echo $JOBD_TASK_INDEX > $JOBD_OUTPUT", tasks=2, **once)
        assert (await ask("wait", **job))["output_of_task"] == 0
        second = await ask("get_job", task=1, **job)
        assert (second["output_of_task"], second["output"]) == (1, 1)
        again = await ask("run_job", spec=second["spec"] | {"shell": "true"})
        assert (again["id"], "existing job" in again["note"]) == (job["id"], True)
        assert "not an id" in await ask.text("list_jobs", fails=True, run="echo")
        assert "[No lines found.]" in await ask.text("read_log", **job)


@on_loop
async def test_status_explains_a_backup_that_never_started(cloud):
    cloud.submit(name="backup", cmd="true", trigger={"cron": "0 3 * * *", "paused": True})
    async with assistant() as ask:
        status = await ask("status")
    cloud.call("DELETE", "/schedules/backup")
    assert status["schedules"] == [{"name": "backup", "state": "paused"}]


@on_loop
async def test_runs_and_steps_work_like_jobs():
    async with assistant() as ask:
        run = (await ask("run_pipeline", name="outer"))["id"]
        inner = await ask("wait", id=f"{run}/sub")
        assert (inner["kind"], inner["state"]) == ("run", "failed")
        for each in (run, f"{run}/sub", f"{inner['id']}/each", f"{inner['id']}/each/0"):
            assert (await ask("wait", id=each))["state"] == "failed"
            assert (await ask("why", id=each))["state"] == "failed"
            assert "/nowhere" in await ask.text("read_log", id=each)
        assert (await ask("status", pipeline="outer"))["latest_runs"][0]["id"] == run

        run = (await ask("run_pipeline", name="review"))["id"]
        assert (await ask("wait", id=f"{run}/ask", seconds=1))["state"] in ("pending", "waiting")
        assert "no log" in await ask.text("read_log", fails=True, id=run)
        assert f"its run, {run}" in await ask.text("cancel", fails=True, id=f"{run}/ask")
        ended, _ = await asyncio.gather(ask("wait", id=run), ask("cancel", id=run))
        assert ended["state"] == "cancelled"


@on_loop
async def test_a_repeated_cancel_spares_the_cleanup(cloud):
    async with assistant() as ask:
        run = (await ask("run_pipeline", name="tidy"))["id"]
        until(lambda: cloud.call("GET", f"/runs/{run}")["gates"])
        await ask("cancel", id=run)
        until(lambda: cloud.call("GET", f"/runs/{run}")["graph"][1]["job"])
        await ask("cancel", id=run)
        assert "finished_at" not in await ask("wait", id=f"{run}/clean", seconds=1)
        await ask("cancel", id=f"{run}/clean")
        assert (await ask("wait", id=f"{run}/clean"))["state"] == "cancelled"


@on_loop
async def test_granted_pipelines_are_tools_that_follow_changes(cloud):
    token = token_of(cloud, only=["pipeline/echo", "pipeline/later"])
    async with assistant(token) as ask, ask.client.listen(tools_list_changed=True) as changes:
        tools = await ask.tools()
        assert tools.keys() == READING - {"why"} | {"cancel", "start_echo"}
        assert tools["start_echo"].input_schema == INPUTS
        cloud.call("PUT", "/pipelines/later", {"name": "later", **PIPELINES["review"]})
        assert "text" in await ask.text("start_echo", fails=True, text="42")
        await anext(changes)
        assert "start_later" in await ask.tools()
        await ask("cancel", **await ask("start_later"))

        run = await ask("start_echo", text="hi")
        assert (await ask("wait", **run))["state"] == "succeeded"
        assert "got hi" in await ask.text("read_log", **run)
        (job,) = (await ask("list_jobs", run=run["id"]))["jobs"]
        assert "spec" not in await ask("get_job", id=job["id"])
        assert await ask("status", pipeline="echo") == {"inputs": INPUTS}
        assert "no job or run" in await ask.text("get_job", fails=True, id=cloud.submit(cmd="true"))


@on_loop
async def test_the_server_outlasts_an_unreachable_node_and_a_revoked_token(cloud, jobctl):
    messages = asyncio.Queue()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        jobctl("context", "add", "cloud", f"http://127.0.0.1:{closed.getsockname()[1]}")
        async with assistant(mode="legacy", message_handler=messages.put) as ask:
            assert "run_job" in await ask.tools()
            assert "no node reachable" in await ask.text("status", fails=True)
            for _ in range(2):
                jobctl("login", invite_of(cloud, "read"), "--name", "cloud")
                await ask("status")
                while messages.empty():
                    await ask("status")
                own = json.loads(jobctl("api", "GET", "/sessions/self").text)["token_id"]
                cloud.call("DELETE", f"/tokens/{own}")
                error = await ask.text("status", fails=True)
                assert ("revoked" in error, "admin.token" in error) == (True, False)
            assert messages.get_nowait().method == "notifications/tools/list_changed"
            assert (await ask.tools()).keys() == READING


@on_loop
async def test_run_job_sends_nothing_from_the_laptop_and_defines_nothing(cloud, monkeypatch):
    Path("private.js").write_text("hunter2")
    monkeypatch.setenv("PRIVATE", "hunter2")
    command = {"name": "a", "type": "command", "cmd": "true"}
    async with assistant() as ask:
        for spec, cause in (
            (command | {"files": ["private.js"]}, "a node can't read"),
            (command | {"trigger": {"cron": "0 0 * * *"}}, "can't have a trigger"),
            (command | {"<<": {"trigger": {"cron": "0 0 * * *"}}}, "<<"),
            ({"name": "a", "type": "js", "module": "./private.js"}, "module"),
        ):
            assert cause in await ask.text("run_job", fails=True, spec=spec)
        job = await ask.finished("echo $A $PRIVATE.", environment={"A": "$PRIVATE"})
        assert (await ask.text("read_log", **job)).endswith("\n$PRIVATE .")
        assert "not an id" in await ask.text("get_job", fails=True, id="../tokens")
        assert "unknown field" in await ask.text("read_log", fails=True, tail=3, **job)
    assert not cloud.call("GET", "/schedules")["items"]


@pytest.mark.limits("MCP_RESPONSE_BYTES", "MCP_OUTPUT_BYTES")
@on_loop
async def test_large_responses_say_how_to_get_the_rest():
    async with assistant() as ask:
        job, lines, more = await ask.finished("seq -f %0200g 300"), [], {}
        while more is not None:
            title, *page = (await ask.text("read_log", **job, **more)).split("\n")
            lines[:0] = map(int, page)
            more = (found := re.search(r"before=(\d+)", title)) and {"before": int(found[1])}
        assert lines == list(range(1, 301))

        job = await ask.finished(r"printf 'a\377\n'; head -c 99999 /dev/zero; echo cause")
        log = await ask.text("read_log", **job)
        assert ("a�\n" in log, log[-5:]) == (True, "cause")
        line = int(re.search(r"line=(\d+)", log)[1])
        assert "offset=" in await ask.text("read_log", line=line, **job)
        assert await ask.text("read_log", line=line, offset=99_999, **job) == "cause"

        job = await ask.finished("echo [$(seq -s, 5000)] > $JOBD_OUTPUT")
        start, offset = re.match(r"(.*)\n.*offset=(\d+)", await ask.text("wait", **job)).groups()
        rest = await ask.text("get_job", offset=int(offset), **job)
        assert json.loads(start + rest)["output"] == list(range(1, 5001))
        job = await ask.finished("echo [$(seq -s, 200000)] > $JOBD_OUTPUT")
        assert "jobctl job output" in (await ask("get_job", **job))["no_output"]
        assert "more characters" in await ask.text("get_job", fails=True, id="x" * 99_999)

"""Every job type either supports each common feature, or rejects it when the job is submitted.

`features.yaml` has the table. Each feature is a method of `Cell`, and the cells of a row run at the
same time on one node.
"""

from __future__ import annotations

import asyncio
import json
import socket
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import nullcontext, suppress
from functools import cache, partial
from pathlib import Path

import pytest
import yaml

from actors import limits
from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor import shell_frames as frames
from actors.errors import JobdError
from jobd.cli.jobs.job_forward import Forward, check_forwards
from jobd.client.endpoints import Ops
from jobd.client.tunnels import open_tunnel
from jobd.dev.free_port import free_port
from tests.environments.pools.engine import in_network
from tests.integration.containers.engines import Engine, running_engine
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded
from tests.integration.job_types.programs import spec_of
from tests.integration.node_process import NodeProcess, Refused, until
from tests.integration.tunnels.forwards import Listening, client_of, forwarded

TABLE = yaml.safe_load(Path(__file__).with_name("features.yaml").read_text())
SECRET = "sesame-sesame-sesame"


class Cell:
    """Checks the features with one job type."""

    def __init__(self, node: NodeProcess, type_: str, restart: threading.Barrier) -> None:
        self.node, self.type, self.restart = node, type_, restart

    def check(self, feature):
        try:
            getattr(self, feature)()
        except BaseException:  # so that a failure holds up no other cell
            self.restart.abort()
            for job in self.node.call("GET", f"/jobs?state=running&type={self.type}")["items"]:
                self.node.call("POST", f"/jobs/{job['id']}/cancel")
            raise

    def live_output(self):
        job_id = self.started("progress")
        assert "50%" in self.log(job_id)
        self.cancelled(job_id)

    def secrets_in_errors(self):
        job_id = self.submit("leak", environment={"PASSWORD": {"secret": "password"}})
        assert self.node.ended(job_id)["state"] == "failed"
        assert "***" in self.log(job_id)
        for part in ("", "/attempts", "/events", "/logs", "/why"):
            assert "sesame" not in json.dumps(self.node.call("GET", f"/jobs/{job_id}{part}"))

    def cancel(self):
        self.cancelled(self.started("sleep"))

    def grace(self):
        job_id = self.started("tidy", **({} if self.type == "js" else {"kill_grace": "50s"}))
        self.cancelled(job_id)
        assert self.log(job_id).splitlines()[-1] == "bye"

    def timeout(self):
        job = self.node.ended(self.submit("sleep", timeout="500ms"))
        assert (job["state"], job["reason"]) == ("failed", "timeout")

    def retry(self):
        job_id = self.submit("flaky", retry={"max_attempts": 3, "delay": "1ms"})
        attempts = self.node.call("GET", f"/jobs/{succeeded(self.node, job_id)}/attempts")
        assert [attempt["exit_code"] for attempt in attempts["items"]] == [1, 0]

    def large_input_and_output(self):
        given = {"text": "ö€😀" * (limits.CONTENT_BYTES // 10)}
        spec = {"name": "large", "input": given} | spec_of(self.node, self.type, "echo", {})
        body = json.dumps(spec, ensure_ascii=False).encode()
        assert self.output(self.node.call("POST", "/jobs", body)["id"]) == given

    def files(self):
        assert self.output(self.submit("read", {"in/data.json": b'{"a": 1}'})) == {"a": 1}

    def artifacts(self):
        job_id = succeeded(self.node, self.submit("write", artifacts=["out.txt"]))
        assert artifacts(self.node, job_id) == {"out.txt": b"made"}

    def kept_folder(self):
        job_id = self.submit("write", artifacts=["otu.txt"])
        assert "; the job wrote out.txt" in self.node.ended(job_id)["detail"]
        assert kept_files(self.node, job_id, "path=*.txt") == {"out.txt": b"made"}

    def cache(self):
        setting = {"ttl": "1h", "version": 1}  # the container's image has no digest
        for n, attempts in ((1, 1), (1, 0), (2, 1)):
            job_id = self.submit("read", {"in/data.json": b'{"a": %d}' % n}, cache=setting)
            assert (self.output(job_id), self.node.job(job_id)["attempt"]) == ({"a": n}, attempts)

    def pipeline_step(self):
        echo = spec_of(self.node, self.type, "echo", {})
        steps = {
            "a": echo | {"input": {"n": "${inputs.n}"}},
            "b": echo | {"input_from": {"job": "a"}},
        }
        inputs, outputs = {"properties": {"n": {"type": "integer"}}}, {"n": "${steps.b.output.n}"}
        pipeline = {"name": self.type, "inputs": inputs, "jobs": steps, "outputs": outputs}
        self.node.call("PUT", f"/pipelines/{self.type}", pipeline)
        made = self.node.call("POST", f"/pipelines/{self.type}/trigger", {"inputs": {"n": 7}})
        run = self.node.call("GET", f"/runs/{made['run_id']}?wait=60s")
        assert (run["state"], run["outputs"]) == ("succeeded", {"n": 7}), run

    def fan_out(self):
        job_id = self.submit("index", tasks=3)
        assert [self.output(job_id, f"?task={task}") for task in range(3)] == [0, 1, 2]

    def rate_limit(self):
        limit = {"key": self.type, "max": 1, "per": "1h", "on_limit": "fail"}
        assert self.node.ended(self.submit("index", concurrency=limit))["state"] == "succeeded"
        assert self.node.ended(self.submit("index", concurrency=limit))["reason"] == "concurrency"

    def forward(self):
        port = free_port()
        check_forwards({"type": self.type}, [Forward(port)])
        published = {"ports": [port]} if self.type == "container" else {}
        job_id = self.started("listen", environment={"PORT": str(port)}, **published)

        def greeting():
            address = ("127.0.0.1", local.port)
            with suppress(ConnectionError), socket.create_connection(address, 60) as connection:
                return connection.recv(2)

        with forwarded(client_of(self.node), Listening(job_id, port)) as local:
            assert until(greeting) == b"hi"
            self.cancelled(job_id)

    def exec(self):
        job_id = self.started("sleep")
        assert self.shell(job_id, "sh", "-c", "echo $JOBD_JOB_ID") == f"{job_id}\n"
        self.shell(job_id, "sh", "-c", "mkdir live && echo 42 > live/n")
        (entry,) = self.node.call("GET", f"/jobs/{job_id}/live/folder?path=live")["entries"]
        assert self.node.call("GET", f"/jobs/{job_id}/live/file?path={entry['path']}") == 42
        self.cancelled(job_id)

    def interactive(self):
        job_id = self.submit("echo", input={"a": 1}, interactive=True)
        self.node.call("GET", f"/jobs/{job_id}?wait=60s&until=running")
        assert (self.shell(job_id), self.output(job_id)) == ("", {"a": 1})

    def node_restart(self):
        endless, short = self.started("progress"), self.started("nap", input={"a": 1})
        self.restart.wait()
        seen = self.node.call("GET", f"/jobs/{endless}/logs?tail=1")["next_from"]
        until(lambda: self.node.call("GET", f"/jobs/{endless}/logs?from={seen}")["items"])
        assert (self.output(short), self.log(short).split()) == ({"a": 1}, ["up"])
        self.cancelled(endless)
        assert [self.node.job(job_id)["attempt"] for job_id in (endless, short)] == [1, 1]

    def submit(self, program, files=None, **keys):
        return self.node.submit(**spec_of(self.node, self.type, program, files or {}), **keys)

    def started(self, program, **keys):
        job_id = self.submit(program, **keys)
        until(partial(self.log, job_id))
        return job_id

    def shell(self, job_id, *command):
        """Return the standard output of a command that succeeds."""

        async def run():
            reader, got = frames.ShellReader(), {frames.STDOUT: b""}
            async with open_tunnel(client.nodes, Ops.exec_in_job(job_id, command=command)) as end:
                while frames.EXITED not in got:
                    for kind, payload in reader.feed(await asyncio.wait_for(end.receive(), 60)):
                        got[kind] = got.get(kind, b"") + payload
            assert got[frames.EXITED] == bytes(1), got
            return got[frames.STDOUT].decode()

        client = client_of(self.node)
        return asyncio.run(run())

    def cancelled(self, job_id):
        self.node.call("POST", f"/jobs/{job_id}/cancel")
        job = self.node.ended(job_id)
        assert job["state"] == "cancelled", f"{job}\n{self.log(job_id)[-2000:]}"

    def log(self, job_id):
        records = self.node.call("GET", f"/jobs/{job_id}/logs")["items"]
        return "".join(each["text"] for each in records if each["stream"] in ("stdout", "stderr"))

    def output(self, job_id, query=""):
        return self.node.call("GET", f"/jobs/{succeeded(self.node, job_id)}/output{query}")


def rows(directory: Path, types: list[str], engine: Engine | None = None):
    """Start a node, and yield a function that returns the results of a feature by type.

    With an engine, the node and the cells are in its network, where it publishes ports.
    """
    network = partial(in_network, engine.pid) if engine else nullcontext

    def restart() -> None:
        node.kill()
        node.start()

    @cache
    def row(feature: str) -> dict[str, Future]:
        barrier = threading.Barrier(len(types), restart, timeout=120)
        with network(), ThreadPoolExecutor(len(types)) as pool:
            return {each: pool.submit(Cell(node, each, barrier).check, feature) for each in types}

    node = NodeProcess(directory / "data", "--slots=9")
    node.environment["JOBD_CFG_EXECUTION__JS__WORKERS"] = "3"
    if engine:
        node.prefix = tuple(engine.inside())
        node.environment |= engine.environment
    try:
        with network():
            binary = {"Content-Type": "application/octet-stream"}
            node.start().call("PUT", "/secrets/password", SECRET.encode(), binary)
        yield row
    finally:
        node.end()


@pytest.fixture(scope="module")
def without_engine(tmp_path_factory):
    types = [each for each in TABLE["types"] if not JOB_TYPES[each].needs_engine]
    yield from rows(tmp_path_factory.mktemp("features"), types)


@pytest.fixture(scope="module")
def with_engine(tmp_path_factory):
    types = [each for each in TABLE["types"] if JOB_TYPES[each].needs_engine]
    with running_engine("docker") as engine:
        yield from rows(tmp_path_factory.mktemp("features"), types, engine)


@pytest.mark.parametrize("type_", TABLE["types"])
@pytest.mark.parametrize("feature", TABLE["features"])
def test_a_job_type_has_a_feature_or_refuses_it(request, feature, type_):
    row = request.getfixturevalue(
        "with_engine" if JOB_TYPES[type_].needs_engine else "without_engine"
    )
    result, refusal = row(feature)[type_], TABLE["features"][feature].get("refused", {}).get(type_)
    if refusal is None:
        result.result()
        return
    with pytest.raises((Refused, JobdError)) as raised:
        result.result()
    if isinstance(raised.value, JobdError):
        assert raised.value.message == refusal
        return
    assert raised.value.body["type"].endswith("invalid_spec")
    assert [each["message"] for each in raised.value.body["errors"]] == [refusal]


def test_the_table_has_every_job_type():
    assert TABLE["types"].keys() == JOB_TYPES.keys()

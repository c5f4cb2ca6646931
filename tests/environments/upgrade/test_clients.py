"""This client works with a node of the previous release, and that release's client with this node.

Each test runs the same program on both sides.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest
import yaml

import jobd
from actors.core.upgrade.skipping import PREVIOUS
from actors.errors import Incomplete
from jobd.api.base.exchange import VERSION_HEADER
from jobd.client import Client
from jobd.transport.http_connection import HttpConnection
from tests.environments.upgrade.applied import SPECS, changes
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import InProcess, Jobctl
from tests.unit.cli.applied_folder import EVENT, job

pytestmark = pytest.mark.timeout(900)  # a test may have to install the release first

LIBRARY = """
import logging
from actors.runtime.messages.signals import Ping
logging.basicConfig()
job = client.submit({"name": "a", "type": "command", "cmd": "true"}, wait=True)
client.streams.create("orders", partitions=1)
client.pipelines.put("report", {"name": "report", "jobs": {"publish": {"gate": {}}}})
client.pipelines.trigger("report", idempotency_key="once")
client.streams.produce("orders", [{"data": 1}])
while not actors("/run/"):
    pass
for prefix in "/scheduler", "/run/", "/partition/", "/replica", "/slot/", "/gpus":
    actor = actors[actors(prefix)[0].address]
    assert actor.address == actor.view().address == actor.inspect().address
    actor.ask(Ping())
print(job.state)
"""
SHOP = """\
import os, jobd
app = jobd.App("shop", deployed=True)
assert {version} or "JOBD_JOB_ID" not in os.environ, "broken"

@app.job
def version():
    return {version}

app.schedule("nightly", version.spec(), cron="0 3 * * *")
"""


class Pair:
    """A node and the programs of a client, of which one side is older."""

    def __init__(self, place, older):
        self.node, self.older = NodeProcess(place / "data"), older
        self.python = Path(sys.executable)
        if older == "node":
            self.node.use_python(checkout_of(PREVIOUS) / ".venv/bin/python")
        else:
            self.python = checkout_of(PREVIOUS) / ".venv/bin/python"

    def jobctl(self, folder):
        return Jobctl(self.node.data, folder, [self.python.with_name("jobctl")])

    def run(self, folder, *words, stdin=""):
        home = {"HOME": str(folder.parent), "JOBD_DATA": str(self.node.data)}
        environment = home | {"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": "1"}
        options = {"cwd": folder, "env": environment, "capture_output": True, "text": True}
        return subprocess.run([self.python, "-m", *words], input=stdin, **options)


@pytest.fixture(scope="module", params=["node", "client"])
def pair(request, tmp_path_factory):
    made = Pair(tmp_path_factory.mktemp("pair"), request.param)
    try:
        made.node.start()
        yield made
    finally:
        made.node.end()


def test_a_job_gets_files_and_returns_its_results(pair, tmp_path):
    (tmp_path / "train.sh").write_text("echo weights > model; echo trained")
    jobctl = pair.jobctl(tmp_path)
    ran = jobctl("run", "--send", ".", "--get", "model", "--", "sh", "train.sh", code=0)
    assert ran.text == "trained\n" and "warning" not in ran.err
    assert (tmp_path / "model").read_text() == "weights\n"
    for line in ("status", "ps", "queue", "node list", "definitions"):
        assert jobctl(*line.split(), code=0).err == ""


def test_the_library_reaches_the_api_and_the_actors(pair, tmp_path):
    ran = pair.run(tmp_path, "jobd", "repl", stdin=LIBRARY)
    assert (ran.stdout, ran.stderr) == ("succeeded\n", "")


def test_a_deploy_is_checked(pair, tmp_path):
    def deploy(version):
        (tmp_path / "shop.py").write_text(SHOP.format(version=version))
        return pair.run(tmp_path, "jobd.deploy_command", "shop").stderr

    assert "created schedule shop-nightly" in deploy(1)
    assert "broken" in deploy(0)
    assert pair.node.ended(call := pair.node.submit(type="python", deployed="shop/version"))
    assert pair.node.call("GET", f"/jobs/{call}/output") == 1


def test_a_folder_is_applied_and_pruned(pair, tmp_path):
    jobctl = pair.jobctl(tmp_path)
    (tmp_path / "data.txt").write_text("rows")
    for spec in SPECS:
        (tmp_path / f"{spec['name']}.yaml").write_text(yaml.safe_dump(spec))
    assert len(changes(jobctl)) == len(SPECS)
    jobctl("diff", "-f", ".", code=0)
    (tmp_path / "cron.yaml").write_text(yaml.safe_dump(job("cron", EVENT)))
    (tmp_path / "every.yaml").unlink()
    expected = {"trigger/cron": "created", "schedule/every": "deleted"}
    assert changes(jobctl, "--prune", "--yes") == expected


def test_only_a_node_without_the_header_is_asked_for_its_release(pair, monkeypatch, capfdbinary):
    """This client talks to both nodes. The list of nodes and the status answer the question too."""
    exchanges, ask = [], HttpConnection.ask

    def noting(connection, request, *more):
        reply = ask(connection, request, *more)
        assert request.headers[VERSION_HEADER] == jobd.__version__
        exchanges.append((request.operation, reply.headers.get(VERSION_HEADER)))
        return reply

    def asked():
        operations, versions = zip(*exchanges, strict=True)
        assert {*versions} == {None if pair.older == "node" else jobd.__version__}
        exchanges.clear()
        return list(operations)

    monkeypatch.setattr(HttpConnection, "ask", noting)
    monkeypatch.setenv("JOBD_DATA", str(pair.node.data))
    jobctl = InProcess(capfdbinary)
    jobctl("secret", "list", "-o", "json", code=0)
    assert asked() == ["list_secrets", *["list_nodes"] * (pair.older == "node")]
    jobctl("status", "-o", "json", code=0)
    assert asked() == ["get_status"]
    with Client(pair.node.url, token=pair.node.token) as client:
        client.api("list_secrets")
        client.api("list_secrets")
    assert asked() == ["list_nodes", "list_secrets", "list_secrets"]  # it begins with a greeting
    with Client() as client:
        stated = client.api("get_status").headers.get(VERSION_HEADER)
    assert stated == (None if pair.older == "node" else jobd.__version__)


@pytest.mark.parametrize("has_history", [True, False])
def test_an_older_nodes_gap_counts_only_if_events_are_lost(tmp_path, has_history):
    pair = Pair(tmp_path, "node")
    node, jobctl, spec = pair.node, pair.jobctl(tmp_path), {"type": "command", "cmd": "true"}
    filler = {"type": "b", "data": {"text": "x" * 2_000}}
    node.lower(EVENT_LOG_BYTES=32_000, EVENTS_RECENT_BYTES=1)
    node.patch("from actors.store import image_writer; image_writer._PRUNE_EVERY_S = 0.2")
    try:
        node.start()
        first = node.call("POST", "/events", {"type": "a"})["id"]
        node.ended(old := node.submit(**spec))
        oldest = min(node.data.glob("events/*.seg"))
        until(lambda: node.call("POST", "/events", filler) and not oldest.exists())
        node.stop()
        node.lower(EVENT_LOG_BYTES=2**30)
        if not has_history:
            shutil.rmtree(node.data / "history")
        node.start()
        node.ended(new := node.submit(**spec))
        assert node.call("GET", f"/jobs/{new}/events")["gap"]
        assert not jobctl("job", "events", new, "-o", "json", code=0).err
        code = 0 if has_history else 66
        jobctl("job", "events", old, "-o", "json", code=code)
        jobctl("event", "list", "--after", first, "--type", "none", "-o", "json", code=code)
        with Client(node.url, token=node.token) as client:
            assert next(client.job_events(new)).type == "jobd:job:submitted"
            assert len(list(client.job_events(new))) > 1
            with nullcontext() if has_history else pytest.raises(Incomplete):
                assert not list(client.events("none", after=first, follow=False))
    finally:
        node.end()

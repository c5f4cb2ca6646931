"""Three nodes of the previous release are upgraded one after the other, under load.

The first of them is rolled back on the way.
"""

from __future__ import annotations

import os
from contextlib import contextmanager

import pytest

import jobd
from actors.core.spec.job_types import JOB_TYPES
from actors.core.upgrade.skipping import PREVIOUS
from actors.model.codec import SCHEMA
from actors.model.level import FLOOR
from tests.cluster.checks import check_all
from tests.cluster.clients import Clients
from tests.cluster.cluster import DEFAULTS, Cluster
from tests.cluster.network import Direct
from tests.cluster.trace import Trace
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.hooks.receiver import receiving
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

# Each job prints a line, waits for the gate, prints another line, and has the output 7.
COMMAND = """
echo before; until test -e "$GATE"; do sleep 0.5; done; echo after; echo 7 > "$JOBD_OUTPUT"
"""
SCRIPT = """
export async function run(ctx) {
  ctx.log("before");
  while ((await fetch(ctx.input, { method: "POST", body: "?" })).status !== 204)
    await new Promise((done) => setTimeout(done, 1000));
  ctx.log("after");
  return 7;
}
"""
FUNCTION = """
import os, time
def run():
    print("before", flush=True)
    while not os.path.exists(os.environ["GATE"]):
        time.sleep(0.5)
    print("after")
    return 7
"""
UNMATCHED = {"cmd": "true", "artifacts": ["model"]}  # it fails only with the new defaults
SAVED = ("before", "between")
SLOTS = 12
NARROW = {"name": "shop", "only": ["pipeline/p"]}
SETTINGS = DEFAULTS | {
    "JOBD_CFG_EXECUTION__JS__EGRESS": "127.0.0.1/32",
    "JOBD_CFG_EXECUTION__JS__WORKERS": "4",
    "JOBD_CFG_CLUSTER__FAILURE_TIMEOUT_MS": "60000",  # a restart on a busy machine is no loss
}


class PatientClients(Clients):
    """Their jobs outwait a restart, because a node can leave while its claim is in flight."""

    def spec(self, rng, *, idempotent):
        spec = super().spec(rng, idempotent=idempotent)
        spec["node_lost"]["wait"] = "2m"
        return spec

    @contextmanager
    def busy(self):
        """Raise the load while a node leaves and returns."""
        self._pace *= 6
        yield
        self._pace /= 6


class Upgrade:
    """A cluster of a release, and the steps of the test."""

    def __init__(self, place, receiver):
        self.release, self.receiver = checkout_of(PREVIOUS), receiver
        places = (place / f"n{number}" for number in (1, 2, 3))
        self.cluster = Cluster(places, f"--slots={SLOTS}", environment=SETTINGS, network=Direct())
        self.nodes = self.cluster.nodes
        self.installations = {}
        for node in self.nodes:
            installed = Installation(place / f"{node.name}-python", self.release)
            node.use_python(installed.python)
            self.installations[node] = installed
        self.gate, self.open_gate = place / "gate", place
        receiver.answer = lambda came: (
            204 if came.path == "/open" or self.gate.exists() else 503,
            {},
        )

    def start_jobs(self, node, *, waiting):
        """Start a job of each type on a node, and return their ids."""
        gate = {"GATE": str(self.gate if waiting else self.open_gate)}
        url = f"{self.receiver.url}/{'gate' if waiting else 'open'}"
        specs = [
            {"shell": COMMAND, "environment": gate},
            {"type": "js", "code": SCRIPT, "input": url},
            {"type": "python", "code": FUNCTION, "function": "run", "environment": gate},
        ]
        jobs = [node.submit(placement={"node": node.name}, timeout="20m", **each) for each in specs]
        for job in jobs:
            until(lambda job=job: node.logs(job) or node.job(job)["state"] == "failed")
        return jobs

    def check_jobs(self, node, jobs):
        for job in jobs:
            assert node.job(succeeded(node, job))["attempt"] == 1
            assert node.call("GET", f"/jobs/{job}/output") == 7
            assert "".join(each["text"] for each in node.logs(job)).split() == ["before", "after"]

    def replace(self, node, checkout=ROOT):
        """Only the first node has jobs that outlive it, so the others can return as forks."""
        node.stop()
        self.installations[node].install(checkout)
        if node is not self.nodes[0]:
            node.prefix = ()
            del node.environment["PYTHONSAFEPATH"]
        node.launch()
        until(node.ready, 120)

    def versions(self):
        members = self.nodes[0].call("GET", "/cluster")["members"]
        return [each["version"] for each in sorted(members, key=lambda each: each["name"])]

    def pass_files_around(self):
        """Send a file to the first node, and have each node add its name to the file."""
        source = upload(self.nodes[0], {"route": b""})
        for node in (*self.nodes, self.nodes[0]):
            spec = {"files": [source], "artifacts": ["route"], "placement": {"node": node.name}}
            job = succeeded(node, node.submit(shell=f"echo {node.name} >> route", **spec))
            source = {"job": job}
        assert artifacts(self.nodes[-1], job) == {"route": b"n1\nn2\nn3\nn1\n"}

    def outcome_of_saved(self, node, name):
        return node.ended(node.call("POST", f"/triggers/{name}/fire", {})["id"])["state"]

    def use_a_narrow_token(self):
        """Start a pipeline that the old release has stored, with the old `jobctl`."""
        first, last = self.nodes[0], self.nodes[-1]
        token = first.call("POST", "/tokens", NARROW)["token"]
        environment = os.environ | {"JOBD_URL": last.url, "JOBD_TOKEN": token}
        jobctl = Jobctl(environment, program=[self.release / ".venv/bin/jobctl"])
        jobctl("pipeline", "trigger", "p", "--wait", code=0)


@pytest.fixture
def upgrade(tmp_path):
    with receiving() as receiver:
        made = Upgrade(tmp_path, receiver)
        try:
            made.cluster.start()
            yield made
        finally:
            made.gate.touch()
            made.cluster.end()


def save(node, name):
    node.submit(name=name, trigger="manual", **UNMATCHED)


def supervisors(node):
    found = {node.supervisor_pid(node.data / each.directory) for each in JOB_TYPES.values()}
    return found - {None}


@pytest.mark.timeout(900)
def test_a_cluster_keeps_working_and_loses_nothing(upgrade, tmp_path):
    cluster, nodes, old = upgrade.cluster, upgrade.nodes, PREVIOUS
    first, last = nodes[0], nodes[-1]
    until(lambda: upgrade.versions() == [old] * 3)
    first.call("PUT", "/streams/steps", {"partitions": 1})
    step = {"type": "command", "cmd": "true"}
    first.call("PUT", "/pipelines/p", {"name": "p", "jobs": {"a": step}})
    save(first, "before")
    trace, ledger = Trace(), tmp_path / "ledger"
    clients = PatientClients(cluster, trace, ledger, pace=0.05).start()
    waiting = upgrade.start_jobs(first, waiting=True)
    held = supervisors(first)

    with clients.busy():
        upgrade.replace(first)
    waiting += upgrade.start_jobs(first, waiting=True)
    save(first, "between")
    with clients.busy():
        upgrade.replace(first, upgrade.release)
    until(lambda: upgrade.versions() == [old] * 3)
    upgrade.check_jobs(first, upgrade.start_jobs(first, waiting=False))
    assert upgrade.outcome_of_saved(first, "between") == "succeeded"

    for count, node in enumerate(nodes, 1):
        assert node.call("GET", "/cluster")["level"] == FLOOR
        with clients.busy():
            upgrade.replace(node)
        expected = [jobd.__version__] * count + [old] * (3 - count)
        until(lambda expected=expected: upgrade.versions() == expected)
        upgrade.check_jobs(node, upgrade.start_jobs(node, waiting=False))
        last.call("POST", "/streams/steps/records", {"records": [{"data": count}]})
        upgrade.pass_files_around()
        if node is not last:  # the older nodes would let this job succeed
            succeeded(node, node.submit(placement={"node": node.name}, **UNMATCHED))
    until(lambda: {node.call("GET", "/cluster")["level"] for node in nodes} == {SCHEMA})
    upgrade.use_a_narrow_token()
    for name in SAVED:
        assert upgrade.outcome_of_saved(last, name) == "succeeded"
    assert last.ended(last.submit(**UNMATCHED))["state"] == "failed"

    assert held & supervisors(first), "the old supervisors stay for their jobs"
    upgrade.gate.touch()
    upgrade.check_jobs(last, waiting)
    clients.stop()
    check_all(cluster, trace, ledger, reasons=())
    records = first.call("GET", "/streams/steps/partitions/0/records")["items"]
    assert [record["data"] for record in records] == [1, 2, 3]

    # The old supervisors are idle now, so they are replaced by the next restart at the latest.
    until(lambda: first.call("GET", "/status")["slots_free"] == SLOTS)
    upgrade.replace(first)
    upgrade.check_jobs(first, upgrade.start_jobs(first, waiting=False))
    assert not held & supervisors(first)

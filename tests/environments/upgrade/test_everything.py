"""A stopped cluster of 0.4.0 opens whole, and is whole again after a recovery from the PC.

The two share one cluster, because filling it takes most of the time.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import time
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
import yaml

import jobd
from actors.core.alert.announce import CLAIM_MS
from actors.model import keys
from actors.model.codec import RECORD_TYPES
from jobd.node.wiring.stores import open_store
from tests.environments.upgrade.api_state import differences, read_all, unexplained
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.access.conftest import public_node
from tests.integration.hooks.receiver import receiving
from tests.integration.job_files.conftest import succeeded, upload
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers.servers import Server
from tests.integration.storage.released_data import ALLOWED, fill
from tests.support.jobctl import Jobctl

# Each reason lists the places that it explains. `+` marks a new item, and `-` a missing one.
ALWAYS = {
    "the nodes restart": "/nodes*:incarnation /nodes*:since /nodes*:uptime_s /nodes*:heard_ms "
    "/nodes*:executed /nodes*:addresses:* /nodes*:executors:* /nodes*:progress /pools* "
    "/events:items:+*",
    "the alert reports the pool, which is a mock": "/hooks/phone* /hooks:items:phone:*",
    "time passes": "/jobs/*/folders:*:expires_at *:lag_seconds",
    "the held job is rewritten when its node returns": "*HELD*:revision",
}
AFTER_AN_UPGRADE = {
    "the release": "/nodes*:version",
    "reworded text": "/jobs/*/explain:*:message /schedules/*:reasons:*:message",
    "a spec spells out the old default of kill_grace": "/jobs/*/source:source",
    "added keys keep the meaning of saved work": "/pipelines/*/source:source "
    "/schedules/*/source:source *:spec:jobs:*:shell",
    "a token with run gets host": "/tokens:*:scopes*",
    "a listing says which files are private": "/jobs/*/folder:set",
    "0.5.0 knows the health of hooks": "/hooks*:health",
    "0.8.0 reports dead letters": "/triggers*picky:health:state /triggers*picky:health:problem",
    "a restart names the admin token after its node": "*by_name /tokens:*:name /tokens:*:revision",
}
AFTER_A_RECOVERY = {
    "the voter has a new id and admin token": "/jobs/*/explain:home /jobs/*/explain:*:cloud:node "
    "/tokens:items:+* /jobs/*:kept:*:nodes:* /jobs/*:kept:*:caches:*",
    "the PC lacks some events, which triggers and hooks pass over": "*events:gap /events:items:-* "
    "/triggers*:after /triggers*:revision /hooks*:after /hooks*:revision",
    "only voters have the records of topics": "/streams* /triggers*:last_at",
    "definitions include these fields of their triggers": "/definitions*:trigger:after "
    "/definitions*:trigger:revision /definitions*:trigger:last_at",
    "the dead letters are gone with those records": "/attention* *picky*:health:state "
    "*picky*:health:problem",
    "invites are withdrawn": "/invites:items:-* /cluster/join-tokens:items:-*",
    "the lost machine could decrypt the secrets": "/secrets:*:exposed",
}

TRAINING = """
import os, time
def run():
    print("training", flush=True)
    while not os.path.exists(os.environ["GATE"]):
        time.sleep(0.1)
"""
SCRIPT = """
export async function run() {
  await jobd.store.put("script/state", 1);
  console.log("stored");
  await new Promise((done) => setTimeout(done, 900_000));
}
"""
APP = """
import jobd

app = jobd.App("site", deployed=True)

@app.job(reuse=True)
def double(n: int) -> int:
    return 2 * n
"""
NEW = "import jobd\ndef run():\n    return jobd.__version__, jobd.get_function.__name__"
SHEBANG = " *#!/bin/sh\n"
SAVED_SOURCE = re.compile("/(pipelines/(evaluate|limited)|schedules/[^/]+)/source")  # generated
NEVER = {"cron": "0 0 29 2 *"}
PATIENCE_S = 60


class Site:
    """A cordoned cloud machine, and a PC that runs the jobs. Both begin with 0.4.0."""

    def __init__(self, stack, place):
        self.stack, self.place, self.gate = stack, place, place / "gate"
        self.receiver, ray = stack.enter_context(receiving()), stack.enter_context(receiving())
        self.release = checkout_of("0.4.0")
        self.python = Installation(place / "python", self.release)
        self.cloud = self._own(public_node(place / "cloud", "--label=zone=eu"))
        self.cloud.environment[ALLOWED] = "127.0.0.1/32"
        self.cloud.start()
        old_jobctl = self.at(self.cloud, self.release / ".venv/bin/jobctl")
        self.key = old_jobctl("backup", "key", code=0).text.strip()
        invite = self.cloud.call("POST", "/invites/nodes", {})["invite"]
        self.pc = self._own(NodeProcess(place / "pc", "--name=pc", "--slots=8", f"--join={invite}"))
        self.pc.environment |= {
            "JOBD_CFG_CLUSTER__ROLE": "worker",
            "JOBD_CFG_NODE__WAIT_WHEN_AWAY": "1h",
            "JOBD_CFG_EXECUTION__POOLS__LAB__RAY__ADDRESS": ray.url,
        }
        self.pc.start()
        old_jobctl("node", "cordon", "cloud", code=0)

    def _own(self, node):
        node.use_python(self.python.python)
        self.stack.callback(node.end)
        return node

    def at(self, node, *program):
        return Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, self.place, program)

    def sending(self, name):
        """Return the keys of a job whose code no node has run yet."""
        files = [upload(self.cloud, {"run.sh": f"echo {name}".encode()})]
        return {"type": "command", "shell": "sh run.sh", "files": files}

    def fill(self):
        """Store every kind of record that 0.4.0 has, and return the ids of the jobs and runs."""
        cloud, call, programs = self.cloud, self.cloud.call, self.release / ".venv/bin"
        doomed = succeeded(cloud, cloud.submit(cmd="true"))
        ids = fill(cloud, programs, self.receiver.url, holder="pc", sleep="365d")
        call("DELETE", f"/jobs/{doomed}")
        for consumer in ("summing", "picky"):  # on a slow machine, their jobs would expire midway
            for job in call("GET", f"/jobs?name={consumer}&state=succeeded")["items"]:
                call("DELETE", f"/jobs/{job['id']}")
        call("POST", "/schedules/nightly/pause")
        call("PUT", "/schedules/sent", {"name": "sent", "trigger": NEVER, **self.sending("sent")})
        limited = {"name": "limited", "concurrency": {"max": 1}}
        steps = {"go": {"gate": {}}, "then": {"needs": ["go"], **self.sending("then")}}
        call("PUT", "/pipelines/limited", {**limited, "jobs": steps})
        narrow = call("POST", "/tokens", {"name": "shop", "only": ["pipeline/limited"]})["token"]
        as_shop = {"Authorization": f"Bearer {narrow}"}
        ids["limited"] = call("POST", "/pipelines/limited/trigger", {}, as_shop)["run_id"]
        card = {"concurrency": {"key": "card", "max": 1}}
        code = {"type": "python", "code": TRAINING, "function": "run"}
        ids["training"] = cloud.submit(environment={"GATE": str(self.gate)}, **code, **card)
        ids["storing"] = cloud.submit(type="js", code=SCRIPT, timeout="20m")
        until(lambda: cloud.logs(ids["training"]) and cloud.logs(ids["storing"]))
        ids["queued"] = cloud.submit(idempotency={"key": "once"}, **self.sending("queued"), **card)
        call(
            "PUT", "/hooks/large", {"on": "large:*", "webhook": {"url": f"{self.receiver.url}/no"}}
        )
        self.receiver.answer = lambda came: (410 if came.path == "/no" else 204, {})
        call("POST", "/events", {"type": "large:data", "data": {"text": "x" * 20_000}})
        until(lambda: any(came.path == "/no" for came in self.receiver.came))
        call("POST", "/sessions/links", {})
        call("POST", "/cluster/join-tokens", {})
        call("PUT", "/cluster/keys/robot", {"key": "ab" * 32})
        issuer = self.receiver.url.replace("http", "https")
        call("PUT", "/sso/providers/ci", {"issuer": issuer, "audience": "ci", "rules": []})
        self.at(cloud, programs / "jobctl")("job", "retry", ids["crashed"], "--resume", code=0)
        until(lambda: call("GET", "/jobs?name=crashed&state=succeeded")["items"])
        return ids

    def upgrade(self):
        self.python.upgrade(self.cloud, self.pc)
        until(lambda: self.cloud.call("GET", "/hooks/large")["health"])

    def add_newer_kinds(self):
        """Store the kinds that 0.4.0 lacks. A new kind belongs here."""
        call = self.cloud.call
        (self.place / "site_app.py").write_text(APP)
        self.at(self.cloud)("app", "deploy", "site_app:app", code=0)
        doubling = self.cloud.submit(type="python", deployed="site/double", input={"n": 1})
        succeeded(self.cloud, doubling)  # its worker's start is counted
        self.at(self.cloud)("run", "--send", "site_app.py", "--", "true", code=0)  # with its time
        saved = {"name": "kept", "type": "command", "cmd": "true", "trigger": "manual"}
        call("POST", "/jobs", saved)  # with the record of its node
        brief = {"checkpoint": {}, "artifacts": {"paths": ["out"], "keep": "1s"}}
        job = succeeded(self.cloud, self.cloud.submit(shell="touch out", **brief))
        until(lambda: self.cloud.job(job)["deleted"])
        call("POST", f"/jobs/{job}/keep", {})
        succeeded(self.cloud, self.cloud.submit(shell="true", volumes=[f"{job}:db"]))
        self.stack.callback((Path.home() / ".cache" / f"jobd-volume-{job}").rmdir)
        self.at(self.cloud)("run", "--", "false", code=1)  # it is marked as seen
        old, new = (call("POST", "/tokens", {"name": n, "scopes": ["run"]})["id"] for n in "ab")
        self.at(self.cloud)("token", "revoke", old, "--replace-with", new, code=0)
        call("PUT", f"/workspaces/{doubling}", {"folder": "/srv/birds"})  # any new ULID will do
        call("PUT", "/pipelines/paid", {"name": "paid", "jobs": {"a": {"trigger": {"event": "x"}}}})
        run = call("POST", "/pipelines/paid/trigger", {})["run_id"]
        until(lambda: "waiting" in call("GET", f"/runs/{run}")["steps"])

    def recover(self):
        """Lose the cloud machine, and replace it by one that is given only its addresses."""
        doctor = f"/nodes/{id_of(self.pc)}/doctor"
        until(lambda: "can be restored from pc" in str(self.pc.call("GET", doctor)))
        self.cloud.end()
        shutil.rmtree(self.cloud.data)
        backup = self.at(self.pc)(
            "backup", "create", "backups", "--without-files", code=0
        ).text.strip()
        port = next(word for word in self.cloud._args if word.startswith("--cluster="))
        new = NodeProcess(self.place / "new", port)
        self.stack.callback(new.end)
        new.environment["JOBD_CFG_HTTP__PUBLIC"] = self.cloud.environment["JOBD_CFG_HTTP__PUBLIC"]
        ran = self.at(new)("backup", "restore", "--hold", backup, stdin=self.key.encode(), code=0)
        assert "are missing" not in ran.err
        self.cloud = new.start()
        self.at(new)("cluster", "adopt", "pc", code=0)
        return self.place / backup


def id_of(node):
    return node.call("GET", "/status")["node"]


def kinds_in(backup):
    with closing(open_store("sqlite", backup)) as store:
        return {keys.kind(row.key) for row in store.load().rows}


def run_everything(site, ids):
    """Finish the waiting work, and run each definition."""
    cloud, call = site.cloud, site.cloud.call
    site.gate.touch()
    assert cloud.job(succeeded(cloud, ids["training"]))["attempt"] == 1
    call("POST", f"/jobs/{ids['held']}/release")
    jobs = [ids["queued"], ids["held"]]
    jobs.append(call("POST", "/apps/site/functions/double", {"args": [2]})["id"])
    schedules, pipelines = (
        {each["name"] for each in call("GET", path)["items"]}
        for path in ("/schedules", "/pipelines")
    )
    schedules.remove("yearly")  # its function expects an event
    jobs += [call("POST", f"/schedules/{name}/fire", {})["id"] for name in schedules]
    runs = [ids["waiting"], ids["limited"]]
    runs += [call("POST", f"/pipelines/{name}/trigger", {})["run_id"] for name in pipelines]
    triggered = ("on-order", "on-refund", "summing")
    before = [len(call("GET", f"/jobs?name={name}")["items"]) for name in triggered]
    for kind in ("order:placed", "refund:paid"):
        call("POST", "/events", {"type": kind, "data": {"n": 8}})
    call("POST", "/streams/orders/records", {"records": [{"data": "new"}]})

    for job in jobs:
        succeeded(cloud, job)
    for run in runs:
        assert until(lambda run=run: pass_gates(cloud, run)) == "succeeded"
    for name, count in zip(triggered, before, strict=True):
        path = f"/jobs?name={name}&state=succeeded"
        until(lambda path=path, count=count: len(call("GET", path)["items"]) > count)
    succeeded(cloud, cloud.submit(type="js", module="setup.js"))
    assert Server(cloud, "site").request("GET", "/page").body == b"hello"


def pass_gates(node, run_id):
    """Approve a run's waiting gates. Return its state once it has ended."""
    run = node.call("GET", f"/runs/{run_id}")
    for step in run["graph"]:
        if step["state"] == "waiting":
            node.call("POST", f"/runs/{run_id}/gates/{step['name']}", {"approve": True})
    return run["state"] not in ("pending", "running") and run["state"]


def reasons(explained, ids):
    return {why: at.replace("HELD", ids["held"]) for why, at in (ALWAYS | explained).items()}


def read_at_rest(node, ids):
    """Repeat `read_all` until two readings agree, because nodes tidy up after a job has ended."""
    deadline, earlier = time.monotonic() + PATIENCE_S, read_all(node)
    while changes := unexplained(earlier[0], (later := read_all(node))[0], reasons({}, ids)):
        assert time.monotonic() < deadline, "\n".join(changes)
        earlier = later
    return later


def check_unchanged(node, before, explained, ids):
    """Wait until only explained changes remain. A node that has just started looks around first."""
    deadline = time.monotonic() + PATIENCE_S
    while changes := unexplained(before, read_all(node)[0], reasons(explained, ids)):
        assert time.monotonic() < deadline, "\n".join(changes)


def with_new_voter(answers, old, new):
    """Return the answers as they should be once the node `new` has replaced `old`."""
    of_nodes = {path: answer for path, answer in answers.items() if path.startswith("/nodes")}
    others = {path: answer for path, answer in answers.items() if path not in of_nodes}
    return others | json.loads(json.dumps(of_nodes).replace(old, new))


@pytest.mark.timeout(900)  # it may have to install the release first
def test_nothing_changes_in_an_upgrade_or_a_recovery(tmp_path):
    with ExitStack() as stack:
        site = Site(stack, tmp_path)
        ids = site.fill()
        before, _ = read_at_rest(site.cloud, ids)
        site.upgrade()
        check_unchanged(site.cloud, before, AFTER_AN_UPGRADE, ids)
        for path in filter(SAVED_SOURCE.fullmatch, before):
            then, now = before[path]["source"], site.cloud.call("GET", path)["source"]
            assert not list(differences(*map(yaml.safe_load, (then, re.sub(SHEBANG, "", now)))))
        job = succeeded(site.cloud, site.cloud.submit(type="python", code=NEW, function="run"))
        assert site.cloud.call("GET", f"/jobs/{job}/output") == [jobd.__version__, "get_function"]

        site.add_newer_kinds()
        (before, unanswered), old = read_at_rest(site.cloud, ids), id_of(site.cloud)
        assert not unanswered, "store something that these routes show, or add them to UNREAD"
        backup = site.recover()
        # A node writes `uptime` after an hour, and the upgrade replaces `usual` with `place`.
        assert kinds_in(backup) == set(RECORD_TYPES) - {"uptime", "usual"}
        before = with_new_voter(before, old, id_of(site.cloud))
        check_unchanged(site.cloud, before, AFTER_A_RECOVERY, ids)

        run_everything(site, ids)
        site.cloud.submit(name="watched", cmd="false", notify=True)
        # If the cloud machine was lost in the middle of an alert, its claim must run out first.
        patience_s = CLAIM_MS / 1000 + PATIENCE_S
        until(lambda: any(b"watched failed" in c.body for c in site.receiver.came), patience_s)

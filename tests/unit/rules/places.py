"""Save a definition in each way on the in-memory node, and run its jobs as badly as claims allow.

The cluster has the voters n1, which receives all requests, and cloud, and the worker pc.
"""

from __future__ import annotations

import json
import logging
import re
from pathlib import Path
from typing import NamedTuple

from actors.core.cluster import session
from actors.core.cluster.absence import obstacles
from actors.core.deploy.progress import advance as deploy
from actors.core.health.places import refresh_place
from actors.core.health.work_index import WorkIndex
from actors.core.job import Ending, claim
from actors.core.job.work import is_queued, load
from actors.core.scheduling.waiting import as_placed
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.session import Session
from actors.model.usual_node import UsualNode
from jobd.client.endpoints import Ops
from jobd.functions.app_progress import follow
from tests.unit.memory.health import deliver_alerts, record_health
from tests.unit.rules import starts
from tests.unit.rules.work import change, open_tasks

MINUTE_MS, HOUR_MS = 60_000, 3_600_000
NODES = ("n1", "cloud", "pc")
ANY = "any node"
FUNCTION = {"name": "shop", "type": "python", "code": "def run(): ...", "function": "run"}
# The source of the files and the client, as `starts.Site` knows them.
SAVERS = {
    "apply": ("spec file", "terminal"),
    "apply in a pipe": ("spec file", "pipe"),
    "printed spec": ("printed spec", "pipe"),
    "job create": ("--send", "terminal"),
    "job create in a pipe": ("--send", "pipe"),
    "library": ("library", "python"),
    "http": ("library", "http"),
    "ui": ("library", "http"),
    "deploy": ("library", "python"),
    "register": ("library", "http"),
}
_PLACE = re.compile(
    r"(?:on node (\w+)|on (\w+), the only node that fits|on the (first) node that starts it"
    r"|on (any node)(?: that fits)?|in the (pool) big)(?: \((.*?)\))?"
)


class Ran(NamedTuple):
    step: str
    node: str
    waited_ms: int
    notices: list[str]


class Cluster(starts.Site):
    """`between` happens after the saving. `told` is all that the saving has shown."""

    def __init__(self, served, jobctl, caplog, *, type_="command", saver="apply", start="start"):
        files, client = SAVERS[saver]
        super().__init__(served, jobctl, caplog, starts.Case(type_, files, start, "pool", client))
        caplog.set_level(logging.INFO, "jobd.client")
        self.saver, self.told, self.claims = saver, "", []
        self.between = self.before_claim = lambda: None
        self.script_node = "n1"
        self.join("n1")

    # The nodes

    def join(self, *names):
        for name in names:
            profile = NodeProfile(
                slots=2,
                resources=Resources(64_000 if name == "pc" else 2000, 2**34),
                job_types=self.node.executors,
                wait_ms=24 * HOUR_MS,
                machine=f"machine-of-{name}",
            )
            record = NodeRecord(name, level=SCHEMA, worker=name == "pc", profile=profile)
            self.put(keys.node(name), record)
            if name != "n1":
                self.wake(name)
                self.node.workers += (name,)

    def wake(self, name):
        now_ms = self.node.clock.time_ms
        self.served.do(
            self.node.commit, session.open_session(self.node.state, name, 2, name, now_ms)
        )

    def sleep(self, name):
        self.put(keys.session(name), Session("lost", 1, self.node.clock.time_ms, name))

    def cordon(self, name):
        self.served.do(lambda: change(self.node, keys.node(name), cordoned=True))

    def uncordon(self, name):
        self.served.do(lambda: change(self.node, keys.node(name), cordoned=False))

    def remove(self, name):
        gone = (keys.node(name), None), (keys.session(name), None)
        self.served.do(self.node.commit, Txn((), gone))

    def forget_usual_nodes(self):
        """Leave the definitions without a record of their node, as an older release did."""

        def forget():
            stored = self.node.state.scan("place/")
            self.node.commit(Txn((), tuple((key, None) for key, _ in stored)))

        self.served.do(forget)

    def put_usual_node(self, subject, **fields):
        """Replace the record with one of an earlier release."""
        self.served.do(self.node.commit, Txn((), ((keys.place(subject), None),)))
        self.put(keys.usual_node(subject), UsualNode(**fields))

    def look(self):
        """Play the actor `/health`, and return the alerts that it sends."""

        def look():
            state, now_ms = self.node.state, self.node.clock.time_ms
            record_health(self.node)
            index = WorkIndex(state)
            for key, _ in (*state.scan(keys.JOBS), *state.scan(keys.RUNS)):
                index.read(key)
            defined = (keys.APPS, keys.SCHEDULES, keys.TRIGGERS, keys.HOOKS, keys.PIPELINES)
            for kind in (*defined, keys.PLACES):
                for key in [key.removeprefix(keys.PLACES) for key, _ in state.scan(kind)]:
                    if txn := refresh_place(state, key, index.work_of(key), now_ms):
                        self.node.commit(txn)
            return deliver_alerts(self.node)

        return self.served.do(look)

    def add_alert(self):
        octets = {"Content-Type": "application/octet-stream"}
        self.served.api("PUT", "/secrets/phone", b"json://phone.invalid", headers=octets)
        self.http("PUT /hooks/phone", {"alert": {"to": {"secret": "phone"}}})

    def attention(self):
        items = self.served.api("GET", "/attention").json["items"]
        return [
            f"{item['name']} {item['problem']}: {item['detail']}"
            for item in items
            if item["kind"] != "node"
        ]

    # Saving

    def submit(self, more, *flags, trigger=None):
        if self.case.has_flags:
            self._saving(lambda: super(Cluster, self).submit(more, *flags, trigger=trigger))
        else:
            super().submit(more, *flags, trigger=trigger)

    def send(self, document, line, call, *flags):
        def save():
            if self.saver in ("http", "ui"):
                self._save_by_http(self.uploaded(document))
            elif self.saver == "deploy":
                self._deploy(self.uploaded(document))
            elif self.saver == "register":
                self._register(document)
            else:
                super(Cluster, self).send(document, line, call, *flags)

        self._saving(save)

    def _saving(self, save):
        self.said.clear()
        self.save_again = lambda: self._told_by(save)
        self.told = self._told_by(save)
        self.between()

    def _told_by(self, save):
        before = len(self.said)
        save()
        return " ".join(self.said[before:])

    def _save_by_http(self, document):
        kind = "trigger"
        if "jobs" in document or "job" in document:
            kind = "pipeline" if "jobs" in document else "hook"
        elif "cron" in document["trigger"]:
            kind = "schedule"
        answer = self.http(f"PUT /{kind if self.saver == 'ui' else 'definition'}s/work", document)
        if self.saver == "ui":  # it opens the definition's page
            page = self.served.api("GET", f"/{'hook' if kind == 'hook' else 'definition'}s/work")
            assert page.json.get("runs_on") == answer.get("runs_on")
        self.said.append((answer.get("runs_on") or {}).get("message", ""))

    def _deploy(self, document):
        base = {key: value for key, value in document.items() if key != "trigger"}
        self.deploy(base, document | {"name": "shop-work"})

    def deploy(self, shared, *definitions, **functions):
        """Deploy the app shop with the function `run`, and return what that has shown."""
        base = FUNCTION | shared | {"labels": {"jobd.app": "shop"}}
        body = {"bases": [base], "definitions": definitions, "now": True}
        body["functions"] = {name: {"keys": own} for name, own in ({"run": {}} | functions).items()}

        def send(client):
            client.call(Ops.deploy_app("shop", body=body))
            self.finish_deploy()
            follow(client, "shop", client.apps.get_deploy("shop"), self.said.append)

        return self._told_by(lambda: self.python(send))

    def finish_deploy(self):
        while self.decide(
            lambda state, now_ms: deploy(state, "shop", (), now_ms, self.node.new_id)
        ):
            pass

    def _register(self, document):
        script = {key: document[key] for key in ("type", "code", "environment") if key in document}
        job = self.served.api("POST", "/jobs", script | {"name": "script"}).json["id"]
        attempt = self.served.do(self.node.start, job, 0, self.script_node)
        when = document["trigger"]
        body = {"job": job, "function": "run"} | (
            {"events": [when["event"]]} if "event" in when else when
        )
        if "placement" in document:
            body["placement"] = document["placement"]
        answer = self.http("PUT /registrations/work", body)
        self.served.do(self.node.end, attempt, Ending("succeeded", "exit", 0))
        self.said.append((answer.get("runs_on") or {}).get("message", ""))

    def save(self, document):
        """Save a definition with `apply`, and return what that has shown."""
        Path("other.json").write_text(json.dumps(document))
        return self._told_by(lambda: self.jobctl("apply", "-f", "other.json"))

    # Running

    def command(self, line, call, request, body=None):
        assert self.served.api(*request.split(), body).status < 300

    def place_told(self, step=""):
        """Return the node that the saving has named for a job, or `ANY`, `first`, `pool` or ""."""
        line = re.split("(?:work|shop) runs ", self.told + " work runs ")[1].partition(". ")[0]
        for *place, steps in _PLACE.findall(line):
            if not steps or step in re.split(r",? ", steps):
                return "".join(place)
        return ""

    def run(self):
        """Run each job on the worst node that may claim it, and wait if none may."""
        while tasks := self.served.do(self._queued):
            self.before_claim()
            job_id, task = tasks[-1]
            began_ms, job = self.node.clock.time_ms, self.node.state.get(keys.job(job_id)).record
            while not (node := self._worst_claimant(job_id, task, job.step)):
                assert self.node.clock.time_ms - began_ms < 48 * HOUR_MS, "the job never starts"
                self.while_waiting()
            attempt = self.served.do(self.node.start, job_id, task, node)
            self.served.do(self.node.end, attempt, self.end(attempt))
            notices = self.served.api("GET", f"/jobs/{job_id}").json["notices"]
            waited_ms = self.node.clock.time_ms - began_ms
            self.claims.append(Ran(job.step, node, waited_ms, [each["code"] for each in notices]))
            self.ran.append(job_id)

    def _queued(self):
        state = self.node.state
        return [task for task in open_tasks(self.node) if is_queued(load(state, *task).record)]

    def submit_from(self, attempt, spec):
        """Submit a job as a running attempt does, and return its id."""
        job_id, task, n = keys.attempt_parts(attempt)
        headers = {"JobD-Job": job_id, "JobD-Task": str(task), "JobD-Attempt": str(n)}
        return self.http("POST /jobs", spec, headers=headers)["id"]

    def with_descendants(self, *specs):
        """Let the next job submit the first of these jobs before it ends, that one the next, ..."""
        left = list(specs)

        def end(attempt):
            if left:
                self.submit_from(attempt, left.pop(0))
            return Ending("succeeded", "exit", 0)

        self.end = end

    def while_waiting(self):
        self.node.clock.time_ms += 5 * MINUTE_MS

    def claimants(self, job_id, task=0):
        """Return the nodes whose schedulers could start a job now."""
        state, now_ms = self.node.state, self.node.clock.time_ms
        spec = as_placed(state, load(state, job_id, task), now_ms)
        if spec.placement.pool:
            return ["n1"]
        found = []
        for node in ("n1", *self.node.workers):
            entry = state.get(keys.session(node))
            if entry and entry.record.state == "up" and not obstacles(state, node, spec):
                own = {"node": node, "session_revision": entry.revision, "supervisor": "s1"}
                txn = claim(state, job_id, task, slot=0, now_ms=now_ms, free_port=lambda: 0, **own)
                if isinstance(txn, Txn):
                    found.append(node)
        return found

    def _worst_claimant(self, job_id, task, step):
        used = [ran.node for ran in self.claims]
        expected = self.place_told(step) or "n1"
        claimants = self.claimants(job_id, task)
        return min(claimants, key=lambda node: (node == expected, used.count(node)), default="")

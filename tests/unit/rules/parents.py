"""Run a parent and its calls on the in-memory node, with its controllers, a slot and the library.

`Family` plays the parent's process and its job supervisor.
"""

from __future__ import annotations

import asyncio
import json
import threading
from contextlib import suppress
from itertools import count
from typing import NamedTuple

import jobd
from actors import addresses
from actors.core import job
from actors.core.security.job_token import job_token
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import Answer, Call, ExitRecord, Held
from actors.errors import JobdError
from actors.execution.slot import Begin
from actors.execution.supervisor_link import HeldNow
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.node import NodeRecord
from actors.model.session import Session
from actors.runtime import LoopActor, Tell, handles
from jobd.client import Client
from jobd.node.serving.door import ApiDoor
from jobd.node.serving.job_calls import JobCalls
from tests.integration.node_process import until
from tests.support.slots import new_slot
from tests.unit.rules import callee
from tests.unit.rules.work import on_terminal, set_level

PYTHON = {"type": "python", "function": "f", "code": "pass"}
NOWHERE = {"placement": {"labels": {"gpu": "yes"}}}
DETACHED = {
    "keyed": {"idempotency_key": "a"},
    "for later": {"delay": "1h"},
    "detached": {"detached": True},
}
AWAITED = ("result", "await", "map", "script", "durable")
KINDS = (*AWAITED, "unawaited", "given up", "Client()", *DETACHED)
SOURCES = ("sent", "deployed")
STARTS = ("hand", "call", "start", "schedule", "step", "task", "retry")
PLACES = ("only node", "worker")
CLIENTS = ("terminal", "pipe", "python", "http")
_LINK = "/link"


class Case(NamedTuple):
    kind: str = "result"
    source: str = "deployed"
    start: str = "call"
    place: str = "only node"
    client: str = "http"
    event: str = ""

    @property
    def is_possible(self):
        if self.event == "hold" and self.kind in ("durable", "script"):  # they have no checkpoint
            return False
        if self.kind == "durable":
            return self.source == "sent" and self.start != "task"
        return self.kind != "script" or self.start != "call"

    @property
    def is_detached(self):
        return self.kind in ("Client()", *DETACHED)


class _Link(LoopActor):
    """Passes on a script's calls."""

    @handles(Call, Answer)
    def pass_on(self, message, context):
        return [Tell(addresses.JOB_CALLS, message)] if isinstance(message, Call) else None


class Family:
    def __init__(self, node, jobctl, monkeypatch):
        self.node, self.state = node, node.node.state
        self._jobctl, self._patch = jobctl, monkeypatch
        self._threads, self._clients, self._numbers = [], [], count(1)
        self.case = Case()
        node.node.executors = tuple(JOB_TYPES)
        set_level(node, SCHEMA)
        host, clock = node.node.host, node.node.clock
        node.do(host.spawn, lambda: ApiDoor(node.node.gateway, clock.now_ms), addresses.API)
        node.do(host.spawn, lambda: JobCalls(self.state, clock.monotonic_s), addresses.JOB_CALLS)
        node.do(host.spawn, _Link, _LINK)

    def close(self):
        for each in self.node.call("GET", "/jobs")["items"]:
            self.node.api("POST", f"/jobs/{each['id']}/cancel")
        for thread in self._threads:
            thread.join()
        for client in self._clients:
            client.close()

    def job(self, job_id):
        return self.node.call("GET", f"/jobs/{job_id}")

    def calls(self, name="send"):
        """Return the ids of a function's jobs, the oldest first."""

        def read():
            jobs = sorted(self.state.scan(keys.JOBS), key=lambda each: each[1].record.submitted_ms)
            return [keys.last(key) for key, entry in jobs if entry.record.name == name]

        return self.node.do(read)

    # The parent

    def deploy(self, **functions):
        listed = {
            name: {"keys": {"name": name, **own}, "parameters": ["to"]}
            for name, own in functions.items()
        }
        base = PYTHON | {"name": "f", "labels": {"jobd.app": "shop"}}
        self.node.call("PUT", "/apps/shop", {"bases": [base], "functions": listed})

    def begin(self, case, parent=None, child=None):
        """Start the parent as the case says, with these keys, and return its attempt."""
        self.case, self._child, own = case, child or {}, dict(parent or {})
        if case.place == "worker":
            self.node.node.workers = ("voter",)
            session = Session("up", 1, self.node.node.clock.time_ms, "voter")
            records = {keys.node(name): NodeRecord(name, level=SCHEMA) for name in ("n1", "voter")}
            records[keys.session("voter")] = session
            ops = tuple((key, encode(record)) for key, record in records.items())
            self.node.do(self.node.node.commit, Txn((), ops))
        own |= {"durable": True} if case.kind == "durable" else {}
        self.deploy(invoice=own if case.start == "call" else {}, send=self._child)
        code = {"type": "js", "code": "1"} if case.kind == "script" else PYTHON
        self._start(code | own | {"name": "invoice"})
        return self.claim(self.calls("invoice")[-1])

    def _start(self, spec):
        post = lambda path, body=None: self.node.call("POST", path, body)  # noqa: E731
        match self.case.start:
            case "call":
                post("/apps/shop/functions/invoice", {})
            case "start":
                post("/jobs", spec | {"trigger": "manual"})
                post("/triggers/invoice/fire", {})
            case "schedule":
                post("/jobs", spec | {"trigger": {"every": "1h"}})
                self.node.pass_time(3600)
            case "step":
                self.node.call("PUT", "/pipelines/p", {"name": "p", "jobs": {"invoice": spec}})
                post("/pipelines/p/trigger", {})
            case "retry":
                post(f"/jobs/{(first := post('/jobs', spec)['id'])}/cancel")
                self.node.pass_time(1)
                post(f"/jobs/{first}/retry")
            case _:
                post("/jobs", spec | ({"tasks": 2} if self.case.start == "task" else {}))
        self.node.pass_time(0)

    def claim(self, job_id):
        self.node.pass_time(1)
        return self.node.do(self.node.node.start, job_id, self.job(job_id)["tasks"] - 1)

    def fail(self, attempt, code=1):
        ending = job.Ending("failed" if code else "succeeded", "exit", code)
        self.node.do(self.node.node.end, attempt, ending)

    def succeed(self, attempt):
        self.fail(attempt, 0)

    def stop(self, attempt, limit="", *, machine_stops=False):
        """End the process as its slot demands or at a limit, and let that slot record the end."""
        memory, place = self.node.node, f"/slot/{next(self._numbers)}"

        def exited():
            running, now_ms = job.HeldAttempt("running"), memory.clock.time_ms
            kill = job.slot_action(
                self.state, attempt, running, "s1", now_ms=now_ms, machine_stops=machine_stops
            )
            reason = (
                {"reason": limit} if limit else {"reason": "killed", "kill_reason": kill.reason}
            )
            held = Held(attempt, 1, "exited", ExitRecord(**reason, signal=15, started_ms=1))
            memory.host.spawn(self._new_slot, place)
            memory.host.tell(place, Begin(attempt, 1))
            memory.host.tell(place, HeldNow(attempt, held, "s1", 1))

        self.node.do(exited)
        until(lambda: self.node.pass_time(0) or self.state.get(attempt) is None)

    def _new_slot(self):
        return new_slot(
            self.state,
            "n1",
            is_worker=lambda: self.case.place == "worker",
            awaited=self.node.node.gateway.job_waits.awaited,
        )

    # Its call

    def submit(self, attempt, to="ann", name="send"):
        """Let an attempt make a call as the case says, and return the call's id."""
        before, kind = len(self.calls(name)), self.case.kind
        job_id, task, n = keys.attempt_parts(attempt)
        token = self.node.do(job_token, self.state, attempt)
        self._clients.append(client := Client(self.node.url, token=token))
        for variable, value in (("JOB_ID", job_id), ("TASK_INDEX", task), ("ATTEMPT", n)):
            self._patch.setenv(f"JOBD_{variable}", str(value))
        function = jobd.get_function("shop", name)
        spec = {"name": name, "type": "python", "deployed": f"shop/{name}", "input": {"to": to}}
        if self.case.source == "sent":
            function = callee.send.options(name=name, **self._child)
            spec = PYTHON | {"name": name, "input": {"to": to}} | self._child
        function = function.options(client=client, **DETACHED.get(kind, {}))
        match kind:
            case "await":
                self._in_thread(lambda: asyncio.run(_awaiting(function, to)))
            case "map":
                self._in_thread(lambda: list(function.map([to])))
            case "script":
                self._ask(attempt, "submit_job", body=spec)
                call = until(lambda: self.calls(name)[before:])[0]
                self._ask(attempt, "get_job", params={"id": call}, query={"wait": "30s"})
            case "durable":
                body = {"attempt": n, "number": 1, "digest": "d", "action": spec}
                self.node.call("POST", f"/jobs/{job_id}/calls", body, token=token)
                self._in_thread(lambda: client.wait(self.calls(name)[-1]))
            case "unawaited":
                function.submit(to)
            case "given up":
                with suppress(TimeoutError):
                    function.submit(to).result(0.01)
            case "Client()":
                self._in_thread(lambda: client.submit(spec, wait=True))
            case _:
                self._in_thread(lambda: function.submit(to).result())
        if kind not in ("unawaited", "given up"):
            waits = self.node.node.gateway.job_waits._requests
            until(lambda: self.calls(name)[before:] and attempt in waits)
        self.node.pass_time(5 if kind == "given up" else 0)
        return self.calls(name)[-1]

    def _in_thread(self, function):
        def run():
            with suppress(JobdError, jobd.JobFailed):
                function()

        self._threads.append(threading.Thread(target=run))
        self._threads[-1].start()

    def _ask(self, attempt, operation, **asked):
        fence, arguments = self.state.get(attempt).revision, json.dumps([asked]).encode()
        call = Call(attempt, fence, next(self._numbers), operation, arguments)
        self.node.do(self.node.node.host.tell, _LINK, call)

    # The user

    def ask(self, line, call, request):
        """Do the same in the case's client, and return all that it shows."""
        match self.case.client:
            case "terminal":
                return on_terminal(self._jobctl, *line.split(), code=0)
            case "pipe":
                return self._jobctl(*line.split(), code=0).both
            case "python":
                with Client(self.node.url, token=self.node.token) as client:
                    return repr(call(client))
        return json.dumps(self.node.call(*request.split()))

    def retry_app(self, function=None):
        return self.ask(
            f"app retry shop/{function}" if function else "app retry shop",
            lambda client: client.apps.retry("shop", function=function),
            "POST /apps/shop/retry" + (f"?function={function}" if function else ""),
        )


async def _awaiting(function, to):
    return await (await function.submit_async(to))

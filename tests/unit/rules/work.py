"""Start a job as each kind of work on the in-memory node, and read its warnings in each client."""

from __future__ import annotations

import logging
from typing import NamedTuple
from unittest.mock import patch

from msgspec.structs import replace

from actors.core import broadcast, dag
from actors.core.job import Ending, task_set
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import TERMINAL
from actors.model.level import Level
from jobd.client import Client

JOB = {"type": "command", "cmd": "true"}


class Work(NamedTuple):
    kind: str  # job, run or broadcast
    id: str
    where: str = ""  # the place that its notices name

    @property
    def path(self):
        return {"job": "/jobs/", "run": "/runs/", "broadcast": "/broadcast/"}[self.kind] + self.id


def set_level(served, schema):
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(schema))),)))


def _accepted(answer):
    assert answer.status in (200, 201, 202), answer.json
    return answer.json


def _job(served, job, **more):
    spec = {"name": "work", **job, **more}
    return _accepted(served.api("POST", "/jobs", spec))["id"]


def start_pipeline(served, steps, where="", **more):
    _accepted(served.api("PUT", "/pipelines/work", {"name": "work", "jobs": steps, **more}))
    return Work(
        "run", _accepted(served.api("POST", "/pipelines/work/trigger", {}))["run_id"], where
    )


def _sub_run(served, job):
    _accepted(served.api("PUT", "/pipelines/inner", {"name": "inner", "jobs": {"b": job}}))
    return start_pipeline(served, {"a": {"pipeline": "inner"}}, "step a")


def _broadcast(served, job):
    made = _accepted(served.api("POST", "/broadcast?wait=1ms", {"name": "work", **job}))
    return Work("broadcast", made["group_id"], "node n1")


KINDS = {
    "job": lambda served, job: Work("job", _job(served, job)),
    "task": lambda served, job: Work("job", _job(served, job, tasks=2), "task 0"),
    "step": lambda served, job: start_pipeline(served, {"a": job}, "step a"),
    "item": lambda served, job: start_pipeline(
        served, {"a": job | {"map": {"over": [1, 2]}}}, "step a/0"
    ),
    "sub-run": _sub_run,
    "broadcast": _broadcast,
}


def settle(node):
    """Play the controllers of fan-outs, runs and broadcasts until they have nothing to decide."""
    while txn := next(filter(None, _decisions(node)), None):
        node.commit(txn)


def _decisions(node):
    state, now = node.state, {"now_ms": node.clock.time_ms, "new_id": node.new_id}
    for key, entry in list(state.scan(keys.JOBS)):
        if entry.record.tasks > 1:
            yield task_set.advance(state, keys.last(key), node.clock.time_ms)
    for key, _ in list(state.scan("run/")):
        yield dag.advance(state, keys.last(key), **now)
    for key, _ in list(state.scan("broadcast/")):
        nodes = broadcast.nodes_of(state, node.peers, *node._now())
        yield broadcast.advance(state, keys.last(key), nodes, **now)


def open_tasks(node):
    """Return the job's id and the index of each task that can start."""
    settle(node)
    jobs = [(keys.last(key), entry.record) for key, entry in node.state.scan(keys.JOBS)]
    return [(id_, n) for id_, job in jobs if job.state not in TERMINAL for n in range(job.tasks)]


def change(node, key, /, **fields):
    node.commit(Txn((), ((key, encode(replace(node.state.get(key).record, **fields))),)))


def in_python(served, work):
    """Return the records that the library logs while it waits for finished work."""
    records, handler = [], logging.Handler()
    handler.emit = records.append
    logging.getLogger("jobd.client").addHandler(handler)
    try:
        with Client(served.url, token=served.token) as client:
            {"job": client, "run": client.runs, "broadcast": client.broadcasts}[work.kind].wait(
                work.id
            )
    finally:
        logging.getLogger("jobd.client").removeHandler(handler)
    return records


def on_terminal(jobctl, *words, code=None):
    """Return what jobctl shows on a terminal, without its line breaks."""
    with patch("jobd.cli.base.stdio._Outlet.isatty", lambda _: True):
        return " ".join(jobctl(*words, code=code).both.split())


def cannot_move(node, attempt):
    node.end(
        attempt, Ending("preempted", "interrupted", detail="its disk is full", cause="unmoved")
    )

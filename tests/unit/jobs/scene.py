"""A cluster at one moment, described by its jobs. Each job's id is its name.

A node has two slots, four cores and a GPU. Jobs are stored in their order, so later ones are newer.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from actors.core.cluster.absence import recorded_room
from actors.core.job.waiting.permits import hash_of
from actors.core.job.work import load_job
from actors.core.python.function_name import function_of
from actors.core.scheduling.lending import with_loans
from actors.core.scheduling.room import Taken, room_beside
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import Card, GpuGrant, GpuRequest
from actors.model.job import Attempt, Job, Permit, Summary
from actors.model.level import Level
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.session import Session
from actors.model.spec import Checkpoint, Concurrency, JobSpec
from actors.model.wait import Wait
from tests.unit.tables import store, stored

NOW = 1_800_000_000_000
CARD = Card("gpu-0", 0, "RTX", 2**33)
GRANT = GpuGrant(CARD.uuid, CARD.memory_bytes, exclusive=True)
GPU, SAVES = {"gpu": GpuRequest()}, {"checkpoint": Checkpoint()}
PREEMPTS = {"priority": 90, "preempt": True}
KEY = {"concurrency": (Concurrency("db", 1),)}


def cores(count):
    return {"resources": Resources(count * 1000)}


def function(name):
    return {"type": "python", "backend": {"module": "m", "function": name}}


def attempt(name):
    return keys.attempt(name, 0, 1)


def interrupted(by, *, node="a", ended_ms=NOW - 5000, **summary):
    """Return the fields of a job that has left its room to another."""
    last = Summary(1, "preempted", "preempted", node, 0, ended_ms, **summary)
    return {"n": 1, "displaced_by": by, "last": (last,)}


class Placed(NamedTuple):
    name: str
    job: Job
    spec: JobSpec
    node: str
    wait: Wait | None


def job(name, state="pending", *, on="", awaits_jobs=(), is_timed=False, **fields: Any):
    """Describe a job. Each field goes to its spec, to its record, or to both."""
    of_spec = {key: value for key, value in fields.items() if key in JobSpec.__struct_fields__}
    spec = JobSpec(**{"name": name, "type": "command"} | of_spec)
    of_job = {
        key: value
        for key, value in fields.items()
        if key in Job.__struct_fields__ or key not in of_spec
    }
    since_ms = of_job.get("since_ms", NOW - 1000)
    times = {"since_ms": since_ms, "eligible_ms": since_ms, "submitted_ms": since_ms}
    record = Job(state=state, **{"name": name, "type": spec.type} | times | of_job)
    awaited = tuple(awaits_jobs)
    wait = Wait(attempt(name), function_of(spec), awaited, () if is_timed else awaited)
    return Placed(name, record, spec, on, wait if awaited else None)


def running(name, *awaited, on="a", **fields):
    return job(name, "running", on=on, awaits_jobs=awaited, **{"n": 1} | fields)


def node(name, state="up", *, cards=(CARD,), slots=2, **record):
    profile = NodeProfile(slots, Resources(4000), ("command", "python", "js"), cards=cards)
    return {
        keys.node(name): NodeRecord(name, **{"profile": profile} | record),
        keys.session(name): Session(state, 1, 0, name),
    }


class Scene:
    """Its parts are jobs, and dictionaries of other records. The node `a` is there by default."""

    def __init__(self, *parts):
        self.state = stored({keys.LEVEL: Level(SCHEMA)} | node("a"))
        self.jobs: dict[str, Placed] = {}
        for part in parts:
            self.add(part)

    def add(self, part):
        if isinstance(part, dict):
            return store(self.state, part)
        name, record, spec, on, _ = self.jobs[part.name] = part
        records = {keys.job(name): record, keys.spec(name): spec}
        if on:
            permits = {}
            for limit in spec.concurrency:
                number = self.state.count(keys.permits_of(hash_of(limit)))
                permits[keys.permit(hash_of(limit), number)] = Permit(
                    limit.key, attempt(name), limit.per_ms
                )
            held = Attempt(
                on,
                0,
                "s",
                record.since_ms,
                tuple(permits),
                (GRANT,) if spec.gpu else (),
                spec.placement.pool or "",
            )
            records |= permits | {attempt(name): held}
        return store(self.state, records)

    def work(self, name):
        return load_job(self.state, name)

    def holders(self, on="a"):
        return {attempt(name): each for name, each in self.jobs.items() if each.node == on}

    def room(self, on="a", gone=()):
        idle = recorded_room(self.state, on)
        staying = [each for key, each in self.holders(on).items() if key not in gone]
        held = [
            Taken(e.spec.resources, (GRANT,) if e.spec.gpu else (), e.spec.type) for e in staying
        ]
        room = room_beside(idle.capacity, [each.card for each in idle.cards], held)
        return with_loans(room, [each.wait for each in staying if each.wait])

    @property
    def rooms(self):
        sessions = self.state.scan(keys.SESSIONS)
        return [self.room(keys.last(key)) for key, entry in sessions if entry.record.state == "up"]

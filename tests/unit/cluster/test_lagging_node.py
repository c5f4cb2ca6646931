"""A node that lags answers every change as if it did not.

In each case `a` has answered just now, and `b` has applied nothing of it when it is asked next.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from actors import addresses
from actors.core import dag
from actors.core.cluster.session import open_session
from actors.core.files.bundle import bundle
from actors.core.files.listing import build_listing
from actors.core.files.packs import MARKER
from actors.core.files.times import encode_times
from actors.core.job import accept, claim
from actors.core.security.invite_text import parse_node_invite, parse_person_invite
from actors.core.store.txn import Txn
from actors.core.topic.requests import Describe, Described, Fetch, Fetched
from actors.errors import (
    Conflict,
    Forbidden,
    InvalidInput,
    InvalidSpec,
    NotFound,
    PreconditionFailed,
    Unauthenticated,
)
from actors.files.keeper import FileKeeper
from actors.folders.archives import TAR_END
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.dataset import Dataset
from actors.model.event import Event
from actors.model.file_set import FileSet, FileTimes
from actors.model.hook import Delivery
from actors.model.ids import make_id
from actors.model.job_files import ArtifactRecord
from actors.model.level import Level
from actors.model.node import NodeRecord
from actors.model.restore import Restore
from actors.model.workspace import Workspace
from actors.runtime import Context, Effects, LoopActor, Reply, handles
from jobd.api.routing.principal import LOCAL, Principal, authenticated
from jobd.api.table import operations
from tests.support.identity_providers import ScriptedProvider
from tests.unit.access import sign_ins
from tests.unit.cluster.doors import SPEC, Node, run
from tests.unit.cluster.lagging import refused, serves_tls
from tests.unit.memory.node import Elsewhere

JOB = {"name": "j", "type": "command", "shell": "true"}
TIMED = JOB | {"name": "s", "trigger": {"every": "1h"}}
PIPELINE = {"name": "p", "jobs": {"one": {"type": "command", "cmd": "one"}}}
OTHER = {"name": "p", "jobs": {"two": {"type": "command", "cmd": "two"}}}
GATED = {"name": "p", "jobs": {"gate": {"gate": {}}}}
HOOK = {"on": ["order:*"], "webhook": {"url": "https://example.com/x"}}
EMITS = {"webhook": {"path": "in", "auth": {"scheme": "none"}}, "emit": "got:it"}
KEY, OTHER_KEY = {"key": "5f" * 32}, {"key": "6f" * 32}

Case = Callable[[Node, Node], Awaitable[None]]
CASES: dict[str, Case] = {}


def case(act: Case) -> Case:
    """Register a case under the operation that it is named after."""
    CASES[act.__name__] = act
    return act


def seen(node: Node, key: str) -> Any:
    """Return what a key holds once all is applied, None without one."""
    node.replica.catch_up()
    entry = node.state.get(key)
    return entry.record if entry is not None else None


async def submitted(node: Node, **more: Any) -> str:
    job_id: str = (await node.ask("submit_job", JOB, **more)).value.id
    return job_id


async def ended(node: Node) -> str:
    """Return a job that has ended, old enough to be deleted."""
    long_ago = make_id(node.host.clock.now_ms() - 60_000, 1)
    job_id = await submitted(node, headers={"Idempotency-Key": long_ago})
    await node.ask("cancel_job", {}, id=job_id)
    return job_id


async def begun(node: Node, pipeline: Any = PIPELINE) -> str:
    """Return a run that has done its first step."""
    node.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await node.ask("put_pipeline", pipeline, name="p")
    run_id: str = (await node.ask("trigger_pipeline", {}, name="p")).value.run_id
    advance(node, run_id)
    return run_id


def advance(node: Node, run_id: str) -> None:
    now_ms = node.host.clock.now_ms()
    while txn := dag.advance(node.state, run_id, now_ms=now_ms, new_id=node.new_id):
        node.order.add(txn)


def joined(node: Node, name: str) -> None:
    """Have a node known."""
    record = NodeRecord(name)
    node.order.add(open_session(node.state, name, 1, name, 5, record=record))


# -- jobs


@case
async def submit_job(a: Node, b: Node) -> None:
    """A secret that was just put may be named."""
    await a.ask("put_secret", b"value", name="new")
    spec = JOB | {"environment": {"TOKEN": {"secret": "new"}}}
    assert (await b.ask("submit_job", spec)).value.id
    await a.ask("delete_schedule", name=(await scheduled(a)))
    event = TIMED | {"trigger": {"event": {"type": "x"}}}
    assert (await b.ask("submit_job", event)).value.defined == "trigger/s"


@case
async def submit_batch(a: Node, b: Node) -> None:
    await a.ask("put_secret", b"value", name="new")
    spec = JOB | {"environment": {"TOKEN": {"secret": "new"}}}
    made = await b.ask("submit_batch", {"jobs": [spec, spec]})
    assert all(item.id for item in made.value.items)


@case
async def record_call(a: Node, b: Node) -> None:
    """A call that is repeated at another node gets the same child."""
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    spec = {"name": "f", "type": "python", "code": "pass", "function": "f", "durable": True}
    job_id = (await a.ask("submit_job", spec)).value.id
    at = {"node": "n1", "session_revision": a.state.get(keys.session("n1")).revision, "slot": 0}
    a.order.add(
        claim(
            a.state,
            job_id,
            0,
            **at,
            supervisor="s",
            now_ms=a.host.clock.now_ms(),
            free_port=lambda: 0,
        )
    )
    b.replica.catch_up()
    call = {"attempt": 1, "number": 1, "digest": "", "action": JOB}
    first = await a.ask("record_call", call, id=job_id)
    assert (await b.ask("record_call", call, id=job_id)).value == first.value


@case
async def cancel_job(a: Node, b: Node) -> None:
    job_id = await submitted(a)
    assert (await b.ask("cancel_job", {}, id=job_id)).value.state == "cancelled"


@case
async def keep_job(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await b.ask("keep_job", {}, id=(job_id := await submitted(a)))
    assert (await b.ask("get_job", id=job_id)).value.is_kept


@case
async def unkeep_job(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    job_id = await submitted(a)
    b.replica.catch_up()
    await a.ask("keep_job", {}, id=job_id)
    await b.ask("unkeep_job", id=job_id)
    b.replica.catch_up()
    assert not (await b.ask("get_job", id=job_id)).value.is_kept


async def on_hold(a: Node, b: Node) -> str:
    """Return a job of whose hold only the first node knows."""
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    job_id = await submitted(a)
    b.replica.catch_up()
    await a.ask("hold_job", id=job_id)
    return job_id


async def released(a: Node, b: Node) -> str:
    """Return a job that the second node still takes to be on hold."""
    job_id = await on_hold(a, b)
    b.replica.catch_up()
    await a.ask("release_job", id=job_id)
    return job_id


@case
async def hold_job(a: Node, b: Node) -> None:
    await b.ask("hold_job", id=(job_id := await released(a, b)))
    b.replica.catch_up()
    assert (await b.ask("get_job", id=job_id)).value.held


@case
async def mark_job_seen(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await b.ask("mark_job_seen", id=(job_id := await submitted(a)))
    b.replica.catch_up()
    assert b.state.get(keys.SEEN_JOBS).record.ids == (job_id,)


@case
async def mark_run_seen(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await b.ask("mark_run_seen", id=(run_id := await begun(a)))
    b.replica.catch_up()
    assert b.state.get(keys.SEEN_JOBS).record.ids == (run_id,)


@case
async def release_job(a: Node, b: Node) -> None:
    await b.ask("release_job", id=(job_id := await on_hold(a, b)))
    b.replica.catch_up()
    assert not (await b.ask("get_job", id=job_id)).value.held


@case
async def start_job_next(a: Node, b: Node) -> None:
    assert not (await b.ask("start_job_next", id=await released(a, b))).value.held


@case
async def update_job(a: Node, b: Node) -> None:
    changed = (await b.ask("update_job", {"priority": 7}, id=await on_hold(a, b))).value
    assert (changed.priority, changed.held) == (7, True)


@case
async def retry_job(a: Node, b: Node) -> None:
    job_id = await submitted(a)
    b.replica.catch_up()
    tag = (await a.ask("cancel_job", {}, id=job_id)).etag
    assert (await b.ask("retry_job", id=job_id, headers={"If-Match": f'"{tag}"'})).value.id


@case
async def delete_job(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    kept_id = await ended(a)
    b.replica.catch_up()
    await a.ask("keep_job", {}, id=kept_id)
    with pytest.raises(Conflict, match="is kept"):
        await b.ask("delete_job", id=kept_id)
    job_id = await ended(a)
    await b.ask("delete_job", id=job_id)
    assert seen(a, keys.job(job_id)) is None


# -- pipelines


@case
async def put_pipeline(a: Node, b: Node) -> None:
    """What it was before is a change, though this node has not seen the one in between."""
    await a.ask("put_pipeline", PIPELINE, name="p")
    b.replica.catch_up()
    changed = await a.ask("put_pipeline", OTHER, name="p")
    back = await b.ask("put_pipeline", PIPELINE, name="p")
    assert back.value.revision > changed.value.revision
    assert "one" in (await b.ask("get_pipeline", name="p")).value.spec["jobs"]


@case
async def delete_pipeline(a: Node, b: Node) -> None:
    await a.ask("put_pipeline", PIPELINE, name="p")
    await b.ask("delete_pipeline", name="p")
    assert seen(a, keys.pipeline("p")) is None


@case
async def trigger_pipeline(a: Node, b: Node) -> None:
    """What runs is what was put last."""
    await a.ask("put_pipeline", PIPELINE, name="p")
    b.replica.catch_up()
    put = await a.ask("put_pipeline", OTHER, name="p")
    run_id = (await b.ask("trigger_pipeline", {}, name="p")).value.run_id
    assert seen(b, keys.run(run_id)).pipeline_revision == put.value.revision


async def broadcast(node: Node) -> Any:
    spec = {"name": "b", "type": "command", "cmd": "true"}
    return (await node.ask("start_broadcast", spec, query=(("wait", "0"),))).value


@case
async def start_broadcast(a: Node, b: Node) -> None:
    a.open_session()
    b.replica.catch_up()
    await a.ask("cordon_node", id=a.name)
    assert [node.reason for node in (await broadcast(b)).missing] == ["cordoned"]


@case
async def cancel_broadcast(a: Node, b: Node) -> None:
    a.open_session()
    group_id = (await broadcast(a)).group_id
    await b.ask("cancel_broadcast", {}, id=group_id)
    assert seen(a, keys.broadcast(group_id)).state == "cancelled"


@case
async def cancel_run(a: Node, b: Node) -> None:
    run_id = await begun(a)
    await b.ask("cancel_run", {}, id=run_id)
    assert seen(a, keys.run(run_id)).stop_ms


@case
async def set_retention(a: Node, b: Node) -> None:
    await a.ask("set_retention", {"logs": "1h"})
    await b.ask("set_retention", {"finished": "1h"})
    assert seen(a, keys.RETENTION).logs_ms == seen(a, keys.RETENTION).finished_ms


@case
async def delete_run(a: Node, b: Node) -> None:
    await a.ask("put_pipeline", PIPELINE, name="p")
    run_id = make_id(a.host.clock.now_ms() - 60_000, 1)  # old enough to be deleted
    a.order.add(dag.trigger(a.state, "p", run_id=run_id, inputs={}, now_ms=a.host.clock.now_ms()))
    b.replica.catch_up()
    await a.ask("cancel_run", {}, id=run_id)
    advance(a, run_id)
    await b.ask("delete_run", id=run_id)
    assert seen(a, keys.run(run_id)) is None


@case
async def rerun(a: Node, b: Node) -> None:
    run_id = await begun(a)
    b.replica.catch_up()
    await a.ask("cancel_run", {}, id=run_id)
    advance(a, run_id)
    assert (await b.ask("rerun", {}, id=run_id)).value.run_id


@case
async def answer_gate(a: Node, b: Node) -> None:
    run_id = await begun(a, GATED)
    await b.ask("answer_gate", {"approve": True}, id=run_id, step="gate")
    assert seen(a, keys.step(run_id, "gate")).state == "succeeded"


# -- schedules


async def scheduled(node: Node) -> str:
    await node.ask("put_schedule", TIMED, name="s")
    return "s"


@case
async def put_schedule(a: Node, b: Node) -> None:
    name = await scheduled(a)
    b.replica.catch_up()
    changed = await a.ask("put_schedule", TIMED | {"priority": 7}, name=name)
    tag = {"If-Match": f'"{changed.etag}"'}
    assert (await b.ask("put_schedule", TIMED, name=name, headers=tag)).revision
    assert seen(a, keys.template(name)).priority != 7


@case
async def put_definition(a: Node, b: Node) -> None:
    name = await scheduled(a)
    b.replica.catch_up()
    await a.ask("put_definition", TIMED | {"priority": 7}, name=name)
    assert (await b.ask("put_definition", TIMED, name=name)).revision
    assert seen(a, keys.template(name)).priority != 7


@case
async def give_new_defaults(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA - 1))),)))
    name = await scheduled(a)
    b.replica.catch_up()
    await a.ask("put_definition", TIMED | {"artifacts": ["out"]}, name=name)
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await b.ask("give_new_defaults", {"id": keys.schedule(name)})
    assert not seen(a, keys.template(name)).ignore


@case
async def delete_schedule(a: Node, b: Node) -> None:
    await b.ask("delete_schedule", name=await scheduled(a))
    assert seen(a, keys.schedule("s")) is None


@case
async def pause_schedule(a: Node, b: Node) -> None:
    assert (await b.ask("pause_schedule", name=await scheduled(a))).value.state == "paused"


@case
async def resume_schedule(a: Node, b: Node) -> None:
    name = await scheduled(a)
    b.replica.catch_up()
    await a.ask("pause_schedule", name=name)
    assert (await b.ask("resume_schedule", name=name)).value.state == "active"
    assert not seen(a, keys.schedule(name)).paused


@case
async def fire_schedule(a: Node, b: Node) -> None:
    assert (await b.ask("fire_schedule", {}, name=await scheduled(a))).value.id


@case
async def backfill_schedule(a: Node, b: Node) -> None:
    spec = TIMED | {"trigger": {"cron": "0 * * * *"}}
    await a.ask("put_schedule", spec, name="s")
    span = {"from": "2026-11-01T00:00:00Z", "to": "2026-11-01T03:00:00Z"}
    assert (await b.ask("backfill_schedule", span, name="s")).value.id


@case
async def cancel_backfill(a: Node, b: Node) -> None:
    await a.ask("put_schedule", TIMED | {"trigger": {"cron": "0 * * * *"}}, name="s")
    span = {"from": "2026-11-01T00:00:00Z", "to": "2026-11-01T03:00:00Z"}
    made = await a.ask("backfill_schedule", span, name="s")
    assert (await b.ask("cancel_backfill", id=made.value.id)).value.remaining == 4


# -- events, triggers and hooks


@case
async def emit_event(a: Node, b: Node) -> None:
    """The job that emits may be accepted just now."""
    job_id = await submitted(a)
    await b.ask("emit_event", {"type": "x"}, headers={"JobD-Job": job_id})
    assert b.order.txns[-1].events[0].cause.id == job_id  # type: ignore[union-attr]


@case
async def put_trigger(a: Node, b: Node) -> None:
    await a.ask("put_pipeline", PIPELINE, name="p")
    await b.ask("put_trigger", {"event": "x", "pipeline": "p"}, name="t")


@case
async def delete_trigger(a: Node, b: Node) -> None:
    await a.ask("put_trigger", EMITS, name="t")
    await b.ask("delete_trigger", name="t")


@case
async def put_hook(a: Node, b: Node) -> None:
    put = await a.ask("put_hook", HOOK, name="h")
    tag = {"If-Match": f'"{put.etag}"'}
    assert (await b.ask("put_hook", HOOK, name="h", headers=tag)).value.revision > put.etag


@case
async def delete_hook(a: Node, b: Node) -> None:
    await a.ask("put_hook", HOOK, name="h")
    await b.ask("delete_hook", name="h")


@case
async def send_hook_test(a: Node, b: Node) -> None:
    await a.ask("put_hook", HOOK, name="h")
    await b.ask("send_hook_test", name="h")


@case
async def redeliver(a: Node, b: Node) -> None:
    await a.ask("put_hook", HOOK, name="h")
    sent = Delivery(event=Event(7, 0, 1, "order:new", ""), state="failed", created_ms=1, due_ms=0)
    a.order.add(Txn((), ((keys.delivery("h", 7, 0), encode(sent)),)))
    await b.ask("redeliver", name="h", delivery="7-0")
    assert seen(a, keys.delivery("h", 7, 0)).state == "pending"


@case
async def receive_webhook(a: Node, b: Node) -> None:
    """Neither an old filter nor an old path decides."""
    filtered = {**EMITS["webhook"], "filter": {"body.n": 1}}  # type: ignore[dict-item]
    await a.ask("put_trigger", EMITS | {"webhook": filtered}, name="t")
    assert (await b.ask("receive_webhook", b'{"n": 1}', path="in")).value.result == "emitted"
    await a.ask("put_trigger", EMITS, name="t")
    assert (await b.ask("receive_webhook", b'{"n": 2}', path="in")).value.result == "emitted"


# -- file sets


def votes_alone(node: Node) -> None:
    """Spare the node copying its sets: these nodes can't reach each other."""
    node.peers.voters = lambda: (node.name,)  # type: ignore[method-assign]
    node.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    node.replica.catch_up()


@case
async def upload_archive(a: Node, b: Node) -> None:
    """The record that another node has just written is extended, not replaced."""
    for node in (a, b):
        votes_alone(node)
        digest = (await node.ask("upload_archive", TAR_END)).value.set
    assert seen(a, keys.file_set(digest)).holders == (a.name, b.name)


@case
async def put_file_set(a: Node, b: Node) -> None:
    """A set that has just expired elsewhere isn't reported as stored without a new record."""
    votes_alone(b)
    digest = (await b.ask("upload_archive", TAR_END)).value.set
    a.order.add(Txn((), ((keys.file_set(digest), None),)))
    assert (await b.ask("put_file_set", digest=digest)).value.state == "stored"
    assert seen(a, keys.file_set(digest)).holders == (b.name,)


@case
async def send_file_set(a: Node, b: Node) -> None:
    votes_alone(b)
    summary, chunks = build_listing([])
    await b.ask("send_file_set", bundle(chunks.items()), digest=summary.digest)
    a.order.add(Txn((), ((keys.file_set(summary.digest), None),)))
    assert (await b.ask("send_file_set", b"", digest=summary.digest)).value.state == "stored"
    assert seen(a, keys.file_set(summary.digest)).holders == (b.name,)


@case
async def add_chunks(a: Node, b: Node) -> None:
    votes_alone(b)
    summary, chunks = build_listing([])
    await b.ask("add_chunks", bundle(chunks.items()), digest=summary.digest)
    assert (await b.ask("put_file_set", digest=summary.digest)).value.state == "stored"


@case
async def put_file_times(a: Node, b: Node) -> None:
    """Times that another node has just replaced aren't taken for unchanged."""
    votes_alone(b)
    digest, times = (await b.ask("upload_archive", TAR_END)).value.set, encode_times([])
    await b.ask("put_file_times", times, digest=digest)
    a.order.add(Txn((), ((keys.file_times(digest), encode(FileTimes(b"other"))),)))
    await b.ask("put_file_times", times, digest=digest)
    assert seen(a, keys.file_times(digest)).data == times


# -- workspaces

WORKSPACE = "0" * 26


@case
async def put_workspace(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await a.ask("put_workspace", {"folder": "first"}, id=WORKSPACE)
    await b.ask("put_workspace", {"folder": "second"}, id=WORKSPACE)
    assert seen(a, keys.workspace(WORKSPACE)).folder == "second"


@case
async def delete_workspace(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await a.ask("put_workspace", {}, id=WORKSPACE)
    await b.ask("delete_workspace", id=WORKSPACE)
    assert seen(a, keys.workspace(WORKSPACE)).deleting is not None


# -- datasets

NO_PACKS = build_listing([MARKER])


async def named(node: Node) -> str:
    """Make the dataset `d` from a job's artifacts, and return the job."""
    votes_alone(node)
    digest, job_id = (await node.ask("upload_archive", TAR_END)).value.set, await submitted(node)
    result = ArtifactRecord(set=digest, files=1, size_bytes=0)
    node.order.add(Txn((), ((keys.artifacts(job_id, 0), encode(result)),)))
    await node.ask("put_dataset", {"job": job_id}, name="d")
    return job_id


def receiving(node: Node) -> dict[str, Any]:
    """Open a session that the node has yet to see, and return the parameters of a push to it."""
    host = node.host
    host.spawn(lambda: FileKeeper(host, node.state, node.peers, node.files), addresses.FILES)
    node.order.add(open_session(node.state, node.name, 1, node.name, 5))
    return {"name": "d", "node": node.name}


@case
async def put_dataset(a: Node, b: Node) -> None:
    await b.ask("put_dataset", {"job": await named(a)}, name="e")
    assert seen(a, keys.dataset("e")).set == seen(a, keys.dataset("d")).set


@case
async def delete_dataset(a: Node, b: Node) -> None:
    await named(a)
    await b.ask("delete_dataset", name="d")
    assert seen(a, keys.dataset("d")) is None


@case
async def begin_push(a: Node, b: Node) -> None:
    await named(a)
    begun = await b.ask("begin_push", {"node": b.name}, **receiving(b))
    assert begun.value.replaces == seen(a, keys.dataset("d")).set


@case
async def offer_chunks(a: Node, b: Node) -> None:
    offer = {"digests": list(NO_PACKS.chunks)}
    assert (await b.ask("offer_chunks", offer, **receiving(b))).value.missing == offer["digests"]


@case
async def push_chunks(a: Node, b: Node) -> None:
    await b.ask("push_chunks", bundle(NO_PACKS.chunks.items()), **receiving(b))
    assert b.files.store.read(NO_PACKS.summary.digest)


@case
async def finish_push(a: Node, b: Node) -> None:
    await push_chunks(a, b)
    await named(a)
    end = {"set": NO_PACKS.summary.digest}
    await refused(b.ask("finish_push", end, name="d", node=b.name), Conflict)


# -- topics


async def topic_made(node: Node, partitions: int = 1) -> None:
    await node.ask("put_topic", {"partitions": partitions}, topic="t")


@case
async def put_topic(a: Node, b: Node) -> None:
    """What it was before is a change, though this node has not seen the one in between."""
    await topic_made(a)
    b.replica.catch_up()
    await a.ask("put_topic", {"compact": True}, topic="t")
    await b.ask("put_topic", {"compact": False}, topic="t")
    assert not seen(a, keys.topic("t")).compact


@case
async def delete_topic(a: Node, b: Node) -> None:
    await topic_made(a)
    await b.ask("delete_topic", topic="t")
    assert seen(a, keys.topic("t")) is None


@case
async def produce_records(a: Node, b: Node) -> None:
    """The topic is found: what is refused is the record."""
    await topic_made(a)
    await refused(b.ask("produce_records", {"records": [{}]}, topic="t"), InvalidInput)


@case
async def produce_batch(a: Node, b: Node) -> None:
    await topic_made(a)
    await refused(b.ask("produce_batch", b"no batch", topic="t"), InvalidInput)


async def consuming(node: Node) -> None:
    await node.ask("submit_job", JOB | {"trigger": {"stream": {"topic": "t"}}})


@case
async def pause_trigger(a: Node, b: Node) -> None:
    await consuming(a)
    await b.ask("pause_trigger", name="j")
    assert seen(a, keys.trigger("j")).paused


@case
async def fire_trigger(a: Node, b: Node) -> None:
    await consuming(a)
    assert (await b.ask("fire_trigger", {}, name="j")).value.id


@case
async def resume_trigger(a: Node, b: Node) -> None:
    await consuming(a)
    b.replica.catch_up()
    await a.ask("pause_trigger", name="j")
    await b.ask("resume_trigger", name="j")
    assert not seen(a, keys.trigger("j")).paused


@case
async def commit_batch(a: Node, b: Node) -> None:
    """The job is found: what is refused is that it has no batch."""
    job_id = await submitted(a)
    await refused(b.ask("commit_batch", {"token": f"{job_id}:1"}, id=job_id), Conflict)


@case
async def redrive_group(a: Node, b: Node) -> None:
    await consuming(a)
    assert (await b.ask("redrive_group", topic="t", group="j")).value.records == 0


# -- groups of consumers

GROUP: dict[str, Any] = {"topic": "t", "group": "g"}
MEMBER = GROUP | {"member": "m"}


class Router(LoopActor):
    """Every partition has ten records."""

    @handles(Describe)
    def describe(self, message: Describe, context: Context) -> Effects:
        return [Reply(context.reply, Described(0, 10, 10, 0, ()))]

    @handles(Fetch)
    def fetch(self, message: Fetch, context: Context) -> Effects:
        return [Reply(context.reply, Fetched(b"", message.offset, 0, 10))]


async def group_made(a: Node, b: Node, *, joined: bool = False) -> None:
    for node in (a, b):
        node.host.spawn(Router, addresses.TOPIC_ROUTER)
    await topic_made(a)
    await a.ask("put_group", {"start_from": {"0": 3}}, **GROUP)
    if joined:
        await a.ask("join_group", {}, **MEMBER)


@case
async def put_group(a: Node, b: Node) -> None:
    await group_made(a, b)
    moved = await b.ask("put_group", {"start_from": "latest", "dry_run": True}, **GROUP)
    assert moved.value.partitions[0].before == 3


@case
async def skip_records(a: Node, b: Node) -> None:
    await group_made(a, b)
    assert (await b.ask("skip_records", {"partition": 0}, **GROUP)).value.partitions[0].after == 4


@case
async def delete_group(a: Node, b: Node) -> None:
    await group_made(a, b, joined=True)
    b.replica.catch_up()
    await a.ask("leave_group", **MEMBER)
    await b.ask("delete_group", **GROUP)


@case
async def join_group(a: Node, b: Node) -> None:
    await group_made(a, b)
    assert (await b.ask("join_group", {}, **MEMBER)).value.partitions[0].offset == 3


@case
async def leave_group(a: Node, b: Node) -> None:
    await group_made(a, b, joined=True)
    await b.ask("leave_group", **MEMBER)


@case
async def commit_offsets(a: Node, b: Node) -> None:
    """What is committed already by an old view is fenced by a reset."""
    await group_made(a, b, joined=True)
    b.replica.catch_up()
    await a.ask("put_group", {"start_from": "earliest"}, **GROUP)
    commit = {"generation": 1, "offsets": [{"partition": 0, "offset": 3}]}
    await refused(b.ask("commit_offsets", commit, **MEMBER), Conflict)
    await a.ask("join_group", {}, **MEMBER)
    await b.ask("commit_offsets", commit | {"generation": 3}, **MEMBER)


# -- values, secrets and tokens


@case
async def put_value(a: Node, b: Node) -> None:
    put = await a.ask("put_value", b"1", namespace="n", key="k")
    tag = {"If-Match": f'"{put.etag}"'}
    await b.ask("put_value", b"2", namespace="n", key="k", headers=tag)
    await a.ask("delete_value", namespace="n", key="k")
    await b.ask("put_value", b"3", namespace="n", key="k", headers={"If-None-Match": "*"})
    assert seen(a, keys.kv("n", "k")) == b"3"


@case
async def delete_value(a: Node, b: Node) -> None:
    await a.ask("put_value", b"1", namespace="n", key="k")
    await b.ask("delete_value", namespace="n", key="k")
    assert seen(a, keys.kv("n", "k")) is None


@case
async def put_secret(a: Node, b: Node) -> None:
    put = await a.ask("put_secret", b"1", name="x")
    tag = {"If-Match": f'"{put.revision}"'}
    assert (await b.ask("put_secret", b"2", name="x", headers=tag)).revision


@case
async def delete_secret(a: Node, b: Node) -> None:
    await a.ask("put_secret", b"1", name="x")
    await b.ask("delete_secret", name="x")


@case
async def create_token(a: Node, b: Node) -> None:
    """A repeat at another node finds what the first has made."""
    body, key = {"name": "ci", "scopes": ["read"]}, {"Idempotency-Key": "k"}
    first = await a.ask("create_token", body, headers=key)
    assert (await b.ask("create_token", body, headers=key)).value.id == first.value.id


@case
async def update_token(a: Node, b: Node) -> None:
    made = await a.ask("create_token", {"name": "ci", "scopes": ["run"]})
    await b.ask("update_token", {"host": True}, id=made.value.id)


@case
async def revoke_token(a: Node, b: Node) -> None:
    made = await a.ask("create_token", {"name": "ci", "scopes": ["read"]})
    await b.ask("revoke_token", id=made.value.id)


async def caller(node: Node, token: str) -> Principal:
    found = await authenticated(node.gateway, f"Bearer {token}", node.host.clock.now_ms)
    assert found is not None
    return found


async def login_code(node: Node, token: str) -> dict[str, str]:
    link = await node.ask("create_login_link", principal=await caller(node, token))
    return {"code": link.value.code}


@case
async def create_login_link(a: Node, b: Node) -> None:
    """A node that has only seen the link accepts the session that it became."""
    made = await a.ask("create_session", await login_code(b, a.mint()))
    assert (await caller(b, made.value.token)).session == made.value.id


@case
async def create_session(a: Node, b: Node) -> None:
    """A link works at any node, and at one only."""
    await b.ask("create_session", await login_code(a, a.mint()))
    code = await login_code(b, a.mint())
    await a.ask("create_session", code)
    with pytest.raises(Unauthenticated):
        await b.ask("create_session", code)


@case
async def end_session(a: Node, b: Node) -> None:
    made = await a.ask("create_session", await login_code(a, a.mint()))
    session = await caller(b, made.value.token)
    await a.ask("end_session", principal=session)
    with pytest.raises(Unauthenticated):
        await b.ask("put_value", b"1", namespace="n", key="k", principal=session)


# -- the cluster


@case
async def upgrade_node(a: Node, b: Node) -> None:
    """A release that was just uploaded may be named."""
    record = FileSet(1, 1, (a.name,))
    a.order.add(Txn((), ((keys.file_set("a" * 64), encode(record)),)))
    body = {"release": {"set": "a" * 64, "digest": "b" * 64}}
    assert (await b.ask("upgrade_node", body, id=b.name)).value.change


@case
async def configure_node(a: Node, b: Node) -> None:
    """A node that has just joined may be named."""
    joined(a, "n4")
    b.host.routes["n4"] = Elsewhere("n4", b.asked)
    await b.ask("configure_node", {"unset": ["node.slots"]}, id="n4")
    assert b.asked


@case
async def delete_workspace_paths(a: Node, b: Node) -> None:
    joined(a, "n4")
    on_n4 = encode(Workspace(folder="", used_ms=0, node="n4"))
    a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))), (keys.workspace(WORKSPACE), on_n4))))
    b.host.routes["n4"] = Elsewhere("n4", b.asked)
    await b.ask("delete_workspace_paths", {"paths": ["old"]}, id=WORKSPACE)
    assert b.asked


@case
async def prune_node(a: Node, b: Node) -> None:
    joined(a, "n4")
    b.host.routes["n4"] = Elsewhere("n4", b.asked)
    await b.ask("prune_node", {"dry_run": True}, id="n4")
    assert b.asked


@case
async def restart_node(a: Node, b: Node) -> None:
    joined(a, "n4")
    b.host.routes["n4"] = Elsewhere("n4", b.asked)
    await b.ask("restart_node", id="n4")
    assert b.asked


@case
async def cordon_node(a: Node, b: Node) -> None:
    await a.ask("cordon_node", id="n3")
    b.replica.catch_up()
    await a.ask("uncordon_node", id="n3")
    assert (await b.ask("cordon_node", id="n3")).value.cordoned
    assert seen(a, keys.node("n3")).cordoned


@case
async def pause_gpus(a: Node, b: Node) -> None:
    await a.ask("pause_gpus", {}, id="n3")
    b.replica.catch_up()
    await a.ask("resume_gpus", id="n3")
    assert (await b.ask("pause_gpus", {}, id="n3")).value.paused
    assert seen(a, keys.node("n3")).gpus_paused_until_ms


@case
async def resume_gpus(a: Node, b: Node) -> None:
    await a.ask("pause_gpus", {}, id="n3")
    assert not (await b.ask("resume_gpus", id="n3")).value.paused
    assert not seen(a, keys.node("n3")).gpus_paused_until_ms


@case
async def uncordon_node(a: Node, b: Node) -> None:
    await a.ask("cordon_node", id="n3")
    assert not (await b.ask("uncordon_node", id="n3")).value.cordoned
    assert not seen(a, keys.node("n3")).cordoned


@case
async def drain_node(a: Node, b: Node) -> None:
    joined(a, "n4")
    await b.ask("drain_node", {"mode": "requeue"}, id="n4")
    assert seen(a, keys.node("n4")).drain == "requeue"


@case
async def release_cluster(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.RESTORE, encode(Restore({}, with_hold=True, awaited=()))),)))
    await b.ask("release_cluster")
    assert seen(a, keys.RESTORE).awaited is None


@case
async def adopt_node(a: Node, b: Node) -> None:
    joined(a, "n4")
    await b.ask("adopt_node", id="n4")


@case
async def add_member(a: Node, b: Node) -> None:
    """Refused for another reason than that the node is not known."""
    joined(a, "n4")
    with pytest.raises(Exception, match="is not responding"):
        await b.ask("add_member", {"node": "n4"})


@case
async def remove_member(a: Node, b: Node) -> None:
    joined(a, "n4")
    a.order.add(Txn((), ((keys.session("n4"), None),)))
    await b.ask("remove_member", id="n4")
    assert seen(a, keys.node("n4")) is None


@case
async def create_join_token(a: Node, b: Node) -> None:
    key = {"Idempotency-Key": "k"}
    first = await a.ask("create_join_token", {}, headers=key)
    assert (await b.ask("create_join_token", {}, headers=key)).value.id == first.value.id


@case
async def revoke_join_token(a: Node, b: Node) -> None:
    made = await a.ask("create_join_token", {})
    await b.ask("revoke_join_token", id=made.value.id)


@case
async def create_invite(a: Node, b: Node) -> None:
    serves_tls(a)
    made = await b.ask("create_invite", {"name": "ada", "scopes": ["read"]})
    assert parse_person_invite(made.value.invite).addresses == ("n1:8443",)


@case
@sign_ins.with_provider
async def sign_in(a: Node, b: Node, idp: ScriptedProvider) -> None:
    await b.ask("sign_in", await sign_ins.redirect(a, idp))
    body = await sign_ins.redirect(a, idp)
    await a.ask("sign_in", body)
    await refused(b.ask("sign_in", body), Unauthenticated)


@case
@sign_ins.with_provider
async def put_provider(a: Node, b: Node, idp: ScriptedProvider) -> None:
    made = await a.ask("sign_in", {"id_token": idp.id_token()})
    await sign_ins.put(b, idp, rules=[])
    assert seen(a, keys.token(made.value.token_id)).has_expired(a.host.clock.now_ms())


@case
@sign_ins.with_provider
async def delete_provider(a: Node, b: Node, idp: ScriptedProvider) -> None:
    await b.ask("delete_provider", name="ci")
    assert seen(a, keys.provider("ci")) is None


@case
async def accept_invite(a: Node, b: Node) -> None:
    serves_tls(a)
    made = await a.ask("create_invite", {"name": "ada", "scopes": ["read"]})
    secret = parse_person_invite(made.value.invite).secret.hex()
    body = {"id": made.value.id, "secret": secret, "token_hash": "7a" * 32} | KEY
    assert (await b.ask("accept_invite", body)).value.scopes == ("read",)
    await a.ask("revoke_token", id=made.value.id)
    await refused(b.ask("accept_invite", body), Unauthenticated)


@case
async def create_node_invite(a: Node, b: Node) -> None:
    a.order.add(Txn((), ((keys.node("n1"), encode(NodeRecord("n1", "n1:7800"))),)))
    made = await b.ask("create_node_invite", {})
    assert ("n1:7800", b"") in parse_node_invite(made.value.invite).nodes


@case
async def replace_ca(a: Node, b: Node) -> None:
    serves_tls(a)
    a.order.add(Txn((), ((keys.certificate("n1"), None),)))
    made = await b.ask("replace_ca")
    assert seen(a, keys.AUTHORITY).fingerprint.hex() == made.value.fingerprint


@case
async def revoke_session(a: Node, b: Node) -> None:
    token = (await a.ask("create_token", {"name": "t", "scopes": ["read"]})).value
    owner = Principal(token.id, ("read",))
    b.replica.catch_up()  # a node admits only tokens that it knows; it still lacks the link
    login_id = (await a.ask("create_login_link", principal=owner)).value.code.partition("_")[0]
    await refused(a.ask("revoke_session", id=login_id), NotFound)  # of another token
    await b.ask("revoke_session", id=login_id, principal=owner)
    assert seen(a, keys.login(login_id)) is None


@case
async def put_client_key(a: Node, b: Node) -> None:
    await a.ask("put_client_key", KEY, name="x")
    b.replica.catch_up()
    await a.ask("put_client_key", OTHER_KEY, name="x")
    await b.ask("put_client_key", KEY, name="x")
    assert seen(a, keys.client_key("x")).key.hex() == KEY["key"]


@case
async def delete_client_key(a: Node, b: Node) -> None:
    await a.ask("put_client_key", KEY, name="x")
    await b.ask("delete_client_key", name="x")


@case
async def put_module(a: Node, b: Node) -> None:
    """It is put over one that was just put, and may be named at once."""
    await a.ask("put_module", {"code": "export const run = () => 1;"}, module="m.js")
    last = {"code": "export const run = () => 2;"}
    await b.ask("put_module", last, module="m.js")
    named = {"name": "j", "type": "js", "module": "m.js"}
    assert (await b.ask("submit_job", named)).value.id
    b.replica.catch_up()
    assert (await b.ask("get_module", module="m.js")).value.code == last["code"]


@case
async def delete_module(a: Node, b: Node) -> None:
    await a.ask("put_module", {"code": "1;"}, module="m.js")
    await b.ask("delete_module", module="m.js")
    assert seen(a, keys.module("m.js")) is None


def app_with(function: str) -> dict[str, Any]:
    base = {"name": "f", "type": "python", "code": "pass", "function": function}
    return {"bases": [base], "functions": {function: {}}}


async def deployed(node: Node) -> None:
    """Deploy the app `shop`, in a cluster whose schema is high enough for its calls."""
    node.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    await node.ask("put_app", app_with("f"), name="shop")


@case
async def put_app(a: Node, b: Node) -> None:
    await deployed(b)
    await a.ask("put_app", app_with("g"), name="shop")
    assert (await b.ask("put_app", app_with("f"), name="shop")).value.version == 3


@case
async def deploy_app(a: Node, b: Node) -> None:
    await deployed(a)
    assert (await b.ask("deploy_app", app_with("g"), name="shop")).value.version.version == 2


@case
async def roll_back_app(a: Node, b: Node) -> None:
    await deployed(a)
    await a.ask("put_app", app_with("g"), name="shop")
    assert (await b.ask("roll_back_app", {"version": 1}, name="shop")).value.version.version == 3


@case
async def delete_app(a: Node, b: Node) -> None:
    await deployed(a)
    await b.ask("delete_app", name="shop")
    assert seen(a, keys.app("shop")) is None


@case
async def call_function(a: Node, b: Node) -> None:
    await deployed(a)
    assert (await b.ask("call_function", {}, name="shop", function="f")).value.id


NO_WAIT = (("wait", "0"),)


@case
async def call_and_wait(a: Node, b: Node) -> None:
    await deployed(a)
    assert (await b.ask("call_and_wait", {}, query=NO_WAIT, name="shop", function="f")).value.id


@case
async def call_with_file(a: Node, b: Node) -> None:
    votes_alone(b)
    await deployed(a)
    asked = b.ask("call_with_file", b"a", query=NO_WAIT, name="shop", function="f", parameter="p")
    assert (await asked).value.id


@case
async def cancel_app_calls(a: Node, b: Node) -> None:
    await deployed(a)
    await a.ask("call_function", {}, name="shop", function="f")
    assert (await b.ask("cancel_app_calls", {}, name="shop")).value.cancelled == 1


@case
async def retry_app_calls(a: Node, b: Node) -> None:
    await deployed(a)
    a.run((await a.ask("call_function", {}, name="shop", function="f")).value.id, code=1)
    assert (await b.ask("retry_app_calls", name="shop")).value.retries


async def ticker(node: Node) -> dict[str, str]:
    """Return a registration for the module of a new job."""
    job = await node.ask("submit_job", {"name": "j", "type": "js", "code": "function tick() {}"})
    return {"job": job.value.id, "function": "tick", "cron": "0 * * * *"}


@case
async def put_registration(a: Node, b: Node) -> None:
    """One that was just deleted is not taken for unchanged."""
    wanted = await ticker(a)
    await b.ask("put_registration", wanted, name="r")
    await a.ask("delete_registration", name="r")
    await b.ask("put_registration", wanted, name="r")
    assert seen(a, keys.schedule("r")) is not None


@case
async def delete_registration(a: Node, b: Node) -> None:
    await a.ask("put_registration", await ticker(a), name="r")
    await b.ask("delete_registration", name="r")
    assert seen(a, keys.schedule("r")) is None


@case
async def put_recovery_key(a: Node, b: Node) -> None:
    serves_tls(a)
    await b.ask("put_recovery_key", {"seal_key": "5c" * 32, "verify_key": "a7" * 32})
    assert seen(a, keys.AUTHORITY).recovery.seal_key.hex() == "5c" * 32


@case
async def delete_backup(a: Node, b: Node) -> None:
    await a.ask("put_value", b"1", namespace="n", key="k")
    assert (await b.ask("delete_backup", id="gone")).value is None


@case
async def stage_backup(a: Node, b: Node) -> None:
    put = await a.ask("put_value", b"1", namespace="n", key="k")
    assert (await b.ask("stage_backup")).value.revision >= put.revision


def test_every_change_has_a_case() -> None:
    assert set(CASES) == {name for name, route in operations().items() if route.changes}


@pytest.mark.slow
@pytest.mark.parametrize("operation", CASES)
def test_a_change_is_decided_on_what_others_have_acknowledged(operation: str) -> None:
    async def scenario(a: Node, b: Node) -> None:
        for name in ("n1", "n2", "n3"):
            joined(a, name)
        b.replica.lags = True
        await CASES[operation](a, b)

    run(scenario)


# -- what would be accepted on an old copy


async def a_match_of_before(a: Node, b: Node) -> None:
    job_id = await submitted(a)
    b.replica.catch_up()
    tag = {"If-Match": f'"{b.state.revision}"'}
    await a.ask("cancel_job", {}, id=job_id)
    for operation in ("retry_job", "cancel_job"):
        await refused(b.ask(operation, id=job_id, headers=tag), PreconditionFailed)


async def a_secret_that_is_gone(a: Node, b: Node) -> None:
    await a.ask("put_secret", b"value", name="old")
    b.replica.catch_up()
    await a.ask("delete_secret", name="old")
    spec = JOB | {"environment": {"TOKEN": {"secret": "old"}}}
    await refused(b.ask("submit_job", spec), InvalidSpec)
    await refused(b.ask("put_schedule", spec | TIMED, name="s"), InvalidSpec)


async def a_pipeline_within_itself(a: Node, b: Node) -> None:
    await a.ask("put_pipeline", {"name": "q", "jobs": {"p": {"pipeline": "p"}}}, name="q")
    inner = {"name": "p", "jobs": {"q": {"pipeline": "q"}}}
    await refused(b.ask("put_pipeline", inner, name="p"), InvalidSpec)


async def a_late_repeat(a: Node, b: Node) -> None:
    """Its key is the id of a job that this node has not got, and too old for a new one."""
    long_ago, body = a.host.clock.now_ms() - 3_600_000, json.dumps(JOB).encode()
    job_id, digest = make_id(long_ago, 1), hashlib.sha256(body).hexdigest()
    a.order.add(accept(a.state, SPEC, job_id, now_ms=long_ago, principal="local", body_hash=digest))
    again = await b.ask("submit_job", body, headers={"Idempotency-Key": job_id})
    assert (again.status, again.value.id) == (200, job_id)


async def an_event_of_before(a: Node, b: Node) -> None:
    """A hook or a trigger begins with what happens next."""
    emitted = await a.ask("emit_event", {"type": "order:new"})
    await b.ask("put_hook", HOOK, name="h")
    assert seen(b, keys.hook("h")).after[0] >= emitted.revision
    emitted = await a.ask("emit_event", {"type": "order:new"})
    await b.ask("put_pipeline", PIPELINE | {"trigger": {"event": {"type": "order:*"}}}, name="p")
    assert seen(b, keys.trigger("p")).after[0] >= emitted.revision


async def a_dataset_that_is_gone(a: Node, b: Node) -> None:
    joined(a, a.name)
    await named(a)
    b.replica.catch_up()
    await a.ask("delete_dataset", name="d")
    await refused(b.ask("submit_job", JOB | {"files": [{"dataset": "d"}]}), NotFound)


async def a_trigger_that_is_gone(a: Node, b: Node) -> None:
    """A pipeline that is put again gets back what was deleted by itself."""
    timed = {"trigger": {"event": {"type": "order:*"}}}
    await a.ask("put_pipeline", PIPELINE | timed, name="p")
    b.replica.catch_up()
    await a.ask("delete_trigger", name="p")
    await b.ask("put_pipeline", OTHER | timed, name="p")
    assert seen(a, keys.trigger("p")) is not None


@pytest.mark.parametrize(
    "scenario",
    [
        a_match_of_before,
        a_secret_that_is_gone,
        a_pipeline_within_itself,
        a_late_repeat,
        an_event_of_before,
        a_trigger_that_is_gone,
        a_dataset_that_is_gone,
    ],
)
def test_nothing_is_accepted_for_what_was(scenario: Case) -> None:
    async def lagging(a: Node, b: Node) -> None:
        b.replica.lags = True
        await scenario(a, b)

    run(lagging)


async def a_schedule_of_host(a: Node) -> tuple[str, Any, dict[str, Any]]:
    return "delete_schedule", b"", {"name": await scheduled(a)}


async def a_trigger_of_host(a: Node) -> tuple[str, Any, dict[str, Any]]:
    await a.ask("put_trigger", JOB | {"trigger": {"event": "go"}}, name="j")
    return "submit_job", {"name": "j", "type": "js", "code": "1"}, {"query": (("trigger", "j"),)}


async def a_workspace_of_host(a: Node) -> tuple[str, Any, dict[str, Any]]:
    await a.ask("put_workspace", {}, id=WORKSPACE)
    await a.ask("submit_job", JOB | {"workspace": {"id": WORKSPACE}})
    return "put_workspace", {"folder": "his"}, {"id": WORKSPACE}


async def a_dataset_of_host(a: Node) -> tuple[str, Any, dict[str, Any]]:
    joined(a, "n3")
    held = {
        keys.dataset("d"): Dataset("a" * 64, 1, 1, "n3", 1),
        keys.file_set("a" * 64): FileSet(1, 1, ("n3",)),
    }
    a.commit(Txn((), tuple((key, encode(each)) for key, each in held.items())))
    await a.ask("put_schedule", TIMED | {"files": [{"dataset": "d"}]}, name="s")
    return "begin_push", {}, {"name": "d"}


@pytest.mark.parametrize(
    "prepare", [a_schedule_of_host, a_trigger_of_host, a_workspace_of_host, a_dataset_of_host]
)
def test_the_newest_work_of_host_is_closed_to_a_teammate(prepare: Any) -> None:
    async def lagging(a: Node, b: Node) -> None:
        a.order.add(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
        b.replica.catch_up()
        b.replica.lags = True
        operation, body, more = await prepare(a)
        teammate = Principal(LOCAL.token_id, ("read", "run", "write"))
        with pytest.raises(Forbidden, match="n't confined"):
            await b.ask(operation, body, principal=teammate, **more)

    run(lagging)


# -- reads


@pytest.mark.parametrize("operation", ["get_job", "list_attempts", "list_artifacts"])
def test_a_job_that_was_just_accepted_elsewhere_is_found(operation: str) -> None:
    async def lagging(a: Node, b: Node) -> None:
        b.replica.lags = True
        await b.ask(operation, id=await submitted(a))

    run(lagging)


def test_what_is_found_nowhere_costs_one_barrier_and_needs_no_majority() -> None:
    async def scenario(a: Node, b: Node) -> None:
        await refused(b.ask("get_value", namespace="n", key="k"), NotFound)
        assert b.replica.barriers == 1
        b.hears(False)
        b.replica.is_deaf = True
        await refused(b.ask("get_value", namespace="n", key="k"), NotFound)

    run(scenario)

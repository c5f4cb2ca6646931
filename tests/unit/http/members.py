"""Give a node in memory the other members of a cluster."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.cluster.heartbeat import CLOCK_SKEW, Heartbeat
from actors.core.consensus.group import GroupStatus
from actors.core.placement import NodeCapacity
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.epoch import Epoch, Member
from actors.model.level import Level
from actors.model.session import Session
from tests.unit.http.facade import Facade
from tests.unit.memory.node import TIMEOUT_MS, Elsewhere, LoneNode

EPOCH = Epoch(3, "c1", (Member("n1"), Member("n2", "n2:7800"), Member("n3")), 2)


def heartbeat(
    node: str, executed: int, *conditions: str, name: str = "", http: str = ""
) -> Heartbeat:
    name = name or f"name-{node}"
    capacity = NodeCapacity(
        node, 4, 4, 4000, 4000, 2**30, 2**30, frozenset({"command"}), {"zone": "b"}, name
    )
    return Heartbeat(
        node=node,
        incarnation=1,
        session=5,
        sent_ms=1,
        heard={},
        capacity=capacity,
        executed=executed,
        conditions=conditions,
        addresses={"http": http or f"{node}:8080"},
        version="9.9",
    )


def isolate(node: LoneNode, isolated_since_ms: int | None) -> None:
    node.peers.update(
        voters=EPOCH.nodes,
        alive=frozenset({"n1", "n2", "w1"}),
        leader="n1",
        isolated_since_ms=isolated_since_ms,
        conditions=(),
        keeps_time=True,
    )


def populate(n1: LoneNode, name: str = "", http: str = "") -> None:
    """Have n2, which is well, n3, which is lost, and w1, a worker, beside n1, which answers."""
    for node, state in (("n2", "up"), ("n3", "lost"), ("w1", "up")):
        session = Session(state, 1, n1.clock.time_ms, name or f"name-{node}")  # type: ignore[arg-type]
        n1.commit(Txn((), ((keys.session(node), encode(session)),)))
    n1.host.routes["n2"] = Elsewhere("n2", n1.asked)
    n1.peers.hear(
        heartbeat("n2", 97, CLOCK_SKEW, name=name, http=http), n1.clock.monotonic_ms - 400
    )
    n1.peers.hear(heartbeat("w1", 90, name=name), n1.clock.monotonic_ms - 700)
    isolate(n1, None)
    n1.order.epoch = EPOCH
    n1.group = GroupStatus(
        role="voter", epoch=EPOCH, index=95, fast=60, slow=30, recovered=5, lag=2, unstable_ms=8
    )


def moved(node: LoneNode, job_id: str, to: str) -> None:
    """Have a job's last attempt have run at another node."""
    job = node.state.get(keys.job(job_id))
    assert job is not None
    last = tuple(replace(summary, node=to) for summary in job.record.last)
    node.commit(Txn((), ((keys.job(job_id), encode(replace(job.record, last=last))),)))
    node.logs.delete(job_id)


def set_level(served: Facade, level: int) -> None:
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(level))),)))


def hears(served, *, majority):
    """Make a node one of three voters, which has or hasn't heard from a majority."""
    node = served.node
    served.do(
        node.peers.update,
        voters=("n1", "n2", "n3"),
        alive=frozenset({"n1"}),
        leader="n1",
        isolated_since_ms=None if majority else node.clock.monotonic_ms - TIMEOUT_MS,
        conditions=(),
        keeps_time=True,
    )

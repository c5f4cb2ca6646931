"""The job model with finishes that other nodes submit: `python -m tests.sim.jobs.handed`.

A slot may hand its finish over, and may submit it alone at any later time. Any node may then take
the message, late or repeatedly, and add a new job with its claim, as the next step of a run.
"""

from __future__ import annotations

import random
import sys
from typing import NamedTuple

from actors.core import hand_over
from actors.core import job as jobs
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn, as_read, with_checks
from actors.core.store.view import Entry
from actors.model import keys
from actors.model.ids import make_id
from actors.model.spec import JobSpec
from tests.sim.finishes import contains
from tests.sim.jobs import invariants
from tests.sim.jobs.bugs import NONE, Bug, without
from tests.sim.jobs.model import main
from tests.sim.jobs.node import SLOTS, Node
from tests.sim.jobs.search import JOBS
from tests.sim.jobs.store import Msg
from tests.sim.jobs.world import World
from tests.sim.violation import need

_NEXT_STEP = JobSpec(name="next", type="command")


class _Handed(NamedTuple):
    finish: Msg
    session: int
    seen: int


class _Node(Node):
    world: _World

    def boot(self) -> None:
        self._handed = set[str]()
        super().boot()

    def _submit_end(self, kind: str, key: str, outcome: str, txn: Txn | None) -> None:
        entry, world = self.view.get(key), self.world
        if kind != "finish" or outcome == "lost" or txn is None or entry is None:
            super()._submit_end(kind, key, outcome, txn)
        elif key not in self._handed:
            self._handed.add(key)
            finish = Msg(self.me, self.proc, kind, (key, entry.revision, outcome), self._bound(txn))
            world.hand_over(_Handed(finish, self.number, self.view.revision))
        elif "never_alone" not in world.flags and (world.has_settled or world.steps % 4 == 0):
            super()._submit_end(kind, key, outcome, txn)

    def _bound(self, finish: Txn) -> Txn:
        if "session_unchecked" in self.world.flags:
            return finish
        if "session_as_read" in self.world.flags:
            return with_checks(finish, [as_read(self.view, keys.session(self.name))])
        return hand_over.in_session(finish, self.name, self.number)

    def take(self, handed: _Handed) -> None:
        """Submit a finish in this node's session, if possible with the claim of a new job."""
        finish, job_id = handed.finish.txn, self.world.new_job_id()
        may_extend = hand_over.may_extend(self.view, finish, handed.seen)
        if may_extend and (both := self._with_claim(finish, job_id)):
            self.submit("claim", keys.attempt(job_id, 0, 1), both, f"{job_id}/0")
        else:
            self.submit("handed", handed.finish.about, finish, f"{job_id}/0")

    def _with_claim(self, finish: Txn, job_id: str) -> Txn | None:
        spec, now = self.world.spec_of[job_id], self.world.now
        used = self._used().difference(hand_over.ended_attempts(finish))
        if not self.host.alive or len(used) >= SLOTS:
            return None
        after = ViewAfter(self.view, finish)
        both = after.extend(
            jobs.accept(after, spec, job_id, now_ms=now, principal="p", body_hash="")
        )
        assert both is not None, "the transactions of the model are small"
        after = ViewAfter(self.view, both)
        claim = jobs.claim(
            after,
            job_id,
            0,
            node=self.name,
            session_revision=self.number,
            slot=0,
            supervisor=self.host.instance,
            now_ms=now,
            free_port=lambda: 0,
        )
        return after.extend(claim) if isinstance(claim, Txn) else None

    def _used(self) -> set[str]:
        used = super()._used()
        if "claim_given_up" in self.world.flags:
            flights = (flight.msg for flight in self.flight.values())
            used -= {
                e.about for e in flights if e.kind == "claim" and hand_over.ended_attempts(e.txn)
            }
        return used


class _World(World):
    node_type = _Node

    def __init__(self, seed: int, bugs: Bug = NONE, trace: list[str] | None = None) -> None:
        self._handed: list[_Handed] = []  # all of them, since each may arrive again
        self.has_settled = False
        super().__init__(seed, bugs, trace)
        self.claims_early = False  # only a single node does

    def hand_over(self, handed: _Handed) -> None:
        self._handed.append(handed)
        self.say(f"n{handed.finish.node} hands over {handed.finish.about}")

    def new_job_id(self) -> str:
        job_id = make_id(self.now, len(self.specs) + len(self.spec_of))
        self.spec_of[job_id] = _NEXT_STEP
        return job_id

    def step(self, kind: str, x: int, y: int, z: int) -> None:
        if kind != "take":
            super().step(kind, x, y, z)
            return
        node = self.nodes[x % len(self.nodes)]
        if self._handed and node.up and node.number > 0 and not node.cut:
            node.take(self._handed[-1 - z % min(len(self._handed), 3)])

    def settle(self, r: random.Random) -> None:
        self.has_settled = True
        super().settle(r)

    def judge(self, msg: Msg, before: dict[str, Entry | None]) -> None:
        if msg.kind in ("handed", "claim") and (ended := hand_over.ended_attempts(msg.txn)):
            found = [each for each in self._handed if each.finish.about[0] == ended[0]]
            self._judge_end(msg, [e for e in found if contains(msg.txn, e.finish.txn)], before)
        super().judge(msg, before)

    def _judge_end(self, msg: Msg, found: list[_Handed], before: dict[str, Entry | None]) -> None:
        need(bool(found), "I-l", f"n{msg.node} ends an attempt, but not as its slot has decided")
        finish = found[-1].finish
        session = self.store.truth.entries[keys.session(f"n{finish.node}")]
        is_current = any(each.session == session.revision for each in found)
        need(is_current, "I-l", f"the finish of {finish.about[0]} has outlived its session")
        invariants.ended(self, finish, before)
        self.cover("finish submitted by another node", msg.node != finish.node)
        self.cover("finish with the claim of the next job", msg.kind == "claim")


def _flag(name: str, what: str) -> Bug:
    return Bug(name, what, flags=frozenset((name,)))


_NO_FENCE = without("attempt/", "job/", "task/")
_BUGS = (
    _flag("session_unchecked", "a finish is handed over without at(session)"),
    _flag("session_as_read", "it checks whichever session its view has, even a lost one"),
    _flag("never_alone", "a slot waits for its hand-over forever"),
    _flag("claim_given_up", "a scheduler frees the slot of a claim whose result it doesn't know"),
    Bug("fence_dropped", "a receiver leaves out the checks of a finish", {"handed": _NO_FENCE}),
)
HANDED_JOBS = JOBS._replace(
    world=_World,
    weights=JOBS.weights | {"take": 10, "feed": 30, "deliver": 25},
    bugs={bug.name: bug for bug in _BUGS},
    not_seen={},
)

if __name__ == "__main__":
    sys.exit(main(model=HANDED_JOBS))

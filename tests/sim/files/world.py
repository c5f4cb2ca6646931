"""A seeded simulation of the rules for references and holders, on the product's decisions.

Three voters and a worker decide from views that lag by any amount. Their transactions are ordered
late and in any order, even after their node has crashed. Meanwhile pins expire, disks are swept,
sets are evicted or expire early, and one voter may be removed. The checks, after every step:

F1  Every reference has its set.
F2  Every holder has the set's chunks.
F3  A set that an accepted job names is on a majority of the voters, less the one removed.

And once everything has settled:

F4  Every set in use has all its copies again.
F5  After the last job has gone, no record and no chunk is left.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, field

from actors import limits
from actors.core.files import holders, references
from actors.core.files.listing import Summary
from actors.core.store.txn import Committed, Txn, at, with_checks
from actors.errors import NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from tests.sim.jobs.store import AppliedView, Store
from tests.sim.violation import ViolationError

SETS = ("a" * 64, "b" * 64)
DAY_MS = limits.FILE_SET_KEEP_S * 1000


@dataclass
class Node:
    name: str
    view: AppliedView = field(default_factory=AppliedView)
    chunks: set[str] = field(default_factory=set)
    pinned: set[str] = field(default_factory=set)
    marked: set[str] = field(default_factory=set)
    changing: set[str] = field(default_factory=set)
    session: int = 0  # the revision of its key; 0 after a crash, until the next one is open


class World:
    def __init__(self, seed, is_crowded=False):
        self.is_crowded = is_crowded
        self.rng = random.Random(seed)
        self.store = Store()
        self.nodes = [Node(name) for name in ("n1", "n2", "n3", "w")]
        self.voters = ("n1", "n2", "n3")
        self.now_ms = 1
        self.under_way = []  # transactions, each with what its node does with the result
        self.removed = 0
        self.accepted = 0
        self.expired_early = 0
        self._checked = None
        for node in self.nodes:
            self.open_session(node)

    def run(self, steps):
        weights = {
            self.upload: 5,
            self.promise: 5,
            self.submit_job: 5,
            self.end_job: 2,
            self.expire: 5,
            self.evict: 6,
            self.keep_up: 4,
            self.sweep: 4,
            self.catch_up: 14,
            self.order: 12,
            self.let_a_day_pass: 1,
            self.crash: 0.5,
            self.remove_voter: 0.1,
        }
        if self.is_crowded:
            weights |= {self.expire_early: 3, self.let_minutes_pass: 2}
        for step in self.rng.choices(list(weights), list(weights.values()), k=steps):
            step(self.rng.choice(self.nodes), self.rng.choice(SETS))
            self.check()
        self.settle()
        self.check_copies("F4", 0)
        for key in list(self.store.truth.of["fileref"]):
            self.store.apply(Txn((), ((key, None),)))
        self.settle()
        if self.store.truth.of["fileset"] or any(node.chunks for node in self.nodes):
            raise ViolationError("F5", "something is left")

    # -- the store

    def open_session(self, node):
        self.store.apply(Txn((), ((keys.node(node.name), encode(NodeRecord(node.name))),)))
        node.session = self.store.state.revision

    def submit(self, node, txn, then=lambda is_committed: None):
        if not node.session:
            self.open_session(node)
        fenced = with_checks(txn, [at(keys.node(node.name), node.session)])
        self.under_way.append((fenced, node, node.session, then))

    def order(self, *_):
        if self.under_way:
            txn, node, session, then = self.under_way.pop(self.rng.randrange(len(self.under_way)))
            result, _ = self.store.apply(txn)
            if node.session == session:
                then(isinstance(result, Committed))

    def catch_up(self, node, _=None):
        for ops in self.store.log[node.view.revision :]:
            node.view.apply(ops)

    def change(self, node, digest, txn, *, unmarks=False):
        """Submit a holder's transaction, of which only one is under way for each set."""

        def then(is_committed):
            node.changing.discard(digest)
            if is_committed and unmarks:
                node.marked.discard(digest)

        if txn is not None:
            node.changing.add(digest)
            self.submit(node, txn, then)

    # -- what nodes do

    def upload(self, node, digest):
        if digest not in node.changing:
            for on_disk in (node.pinned, node.chunks, node.marked):
                on_disk.add(digest)
            txn = holders.hold(node.view, Summary(digest, 1, 1), node.name, self.now_ms)
            self.change(node, digest, txn)

    def promise(self, node, digest):
        if digest not in node.changing and holders.record_of(node.view, digest) is not None:
            self.change(node, digest, holders.promise(node.view, digest, self.voters, self.now_ms))

    def submit_job(self, node, digest):
        try:
            owner = keys.job(f"{self.rng.getrandbits(32):x}")
            change = references.gain(node.view, owner, [digest], sent=True)
        except NotFound:
            return
        self.submit(node, Txn(*change), self.count_job)

    def count_job(self, is_committed):
        self.accepted += is_committed

    def end_job(self, node, digest):
        for key, _ in list(node.view.scan(keys.file_references_of(digest))):
            self.submit(node, Txn((), references.drop(key.split("/", 2)[2], [digest])))

    def expire(self, node, digest):
        if (txn := references.expire(node.view, digest, self.now_ms)) is not None:
            self.submit(node, txn)

    def expire_early(self, node, digest):
        """Any node may take any set for the surplus, because its view may be old."""
        txn = references.expire(node.view, digest, self.now_ms, is_early=True)
        if txn is not None and references.expire(node.view, digest, self.now_ms) is None:
            self.submit(node, txn, self.count_early_expiry)

    def count_early_expiry(self, is_committed):
        self.expired_early += is_committed

    def evict(self, node, digest):
        if digest in node.marked - node.changing:
            txn = holders.release(node.view, digest, node.name, self.voters, self.now_ms)
            self.change(node, digest, txn, unmarks=True)

    def keep_up(self, node, digest):
        if digest in node.changing:
            return
        alive = {each.name for each in self.nodes}
        duty = holders.duty(node.view, digest, node.name, is_marked=digest in node.marked)
        if duty == "hold":
            self.upload(node, digest)
        elif duty == "forget":
            self.evict(node, digest)
        elif duty == "give up":
            self.change(node, digest, holders.give_up(node.view, digest, node.name, self.now_ms))
        elif holders.repair_delay_ms(node.view, digest, node.name, self.voters, alive) == 0:
            sources = references.holders_of(node.view, digest)
            if any(each.name in sources and digest in each.chunks for each in self.nodes):
                self.upload(node, digest)

    def sweep(self, node, digest):
        node.pinned.discard(digest)
        node.chunks &= node.pinned | node.marked

    def let_minutes_pass(self, *_):
        self.now_ms += limits.FILE_PIN_S * 1000

    def let_a_day_pass(self, *_):
        self.now_ms += DAY_MS

    def crash(self, node, _):
        node.session = 0
        node.changing.clear()

    def remove_voter(self, node, _):
        if not self.removed and node.name in self.voters:
            self.removed = 1
            self.nodes.remove(node)
            self.voters = tuple(each.name for each in self.nodes)
            self.store.apply(Txn((), ((keys.node(node.name), None),)))

    def settle(self):
        for _ in range(4):
            self.let_a_day_pass()
            for step in (self.expire, self.keep_up, self.sweep):
                for node in self.nodes:
                    while self.under_way:
                        self.order()
                    self.catch_up(node)
                    for digest in SETS:
                        step(node, digest)
            self.check()

    # -- checks

    def check(self):
        truth = self.store.truth
        # The removal of a voter is a commit too.
        if self._checked == (truth.revision, [node.chunks for node in self.nodes]):
            return
        self._checked = truth.revision, [set(node.chunks) for node in self.nodes]
        for digest in SETS:
            if references.is_referenced(truth, digest) and not truth.get(keys.file_set(digest)):
                raise ViolationError("F1", "a reference has lost its set")
            listed = references.holders_of(truth, digest)
            if any(node.name in listed and digest not in node.chunks for node in self.nodes):
                raise ViolationError("F2", "a holder lacks the chunks")
        self.check_copies("F3", self.removed)

    def check_copies(self, number, excused):
        for digest in SETS:
            copies = sum(node.name in self.voters and digest in node.chunks for node in self.nodes)
            if references.is_referenced(self.store.truth, digest) and copies < 2 - excused:
                raise ViolationError(number, f"a job's set has {copies} copies")

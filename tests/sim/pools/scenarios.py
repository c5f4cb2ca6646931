"""Directed schedules for the races that few random schedules come across."""

from __future__ import annotations

import random

from actors.core.cluster import node_state
from actors.core.job import cancel
from actors.model.spec import JobSpec, NodeLost
from tests.sim.jobs.bugs import Bug
from tests.sim.pools.world import PoolWorld

GATEWAY = 0  # the seed of a world with a gateway


class Story:
    """A pool that node 0 holds, and one job that is given up as soon as its node is lost."""

    def __init__(self, seed: int, bug: Bug, places=("a", "a", "a"), then="fail") -> None:
        self.world = world = PoolWorld(seed, bug)
        world.gone, world.specs = (
            {},
            [JobSpec(name="story", type="command", node_lost=NodeLost(0, then))],
        )
        for node, place in zip(world.nodes, places, strict=True):
            world.restart_with(node, place)
        self.go_on(0)
        self.go_on(0, 1, 2)
        world.nodes[0].submit_job(0, 1)

    def go_on(self, *nodes: int, reach_pool: bool = True) -> None:
        """Let these nodes and their supervisors do all that they can, without faults."""
        for turn in range(12):
            for node in (self.world.nodes[n] for n in nodes):
                node.feed(1 << 30)
                node.agent(0)
                node.lease(has_problem=False)
                while node.host.chan:
                    node.host.take_frame()
                node.slot(0)
                node.schedule(0)
                node.host.work(turn)
            self.deliver()
            for _ in range(4 if reach_pool else 0):
                self.world.step("request", turn, 0, 0)

    def deliver(self) -> None:
        while self.world.net:
            self.world.step("deliver", 0, 0, 1)
        while self.world.replies:
            self.world.step("reply", 0, 0, 1)

    def lose_holder(self) -> None:
        self.world.nodes[1].declare_lost(0)
        self.deliver()

    def stall_holder(self):
        """Let node 0 claim the job, and hold back its request to start the attempt."""
        self.go_on(0, reach_pool=False)
        connection = self.world.hosts[0].connection
        connection.is_stalled = True
        return connection

    def end(self) -> PoolWorld:
        self.world.settle(random.Random(0))
        return self.world


def loss_arrives_after_takeover(bug: Bug) -> PoolWorld:
    """The attempt is given up for lack of a standby, which appears before that commits."""
    story = Story(GATEWAY, bug, ("a", None, None))
    world = story.world
    story.go_on(0, 1)
    story.lose_holder()
    story.go_on(1)
    world.nodes[1].homes()
    delayed = world.net.pop()
    world.restart_with(world.nodes[2], "a")
    story.go_on(2)
    world.deliver(delayed)
    return story.end()


def start_arrives_after_takeover(bug: Bug) -> PoolWorld:
    """The former holder's request reaches the gateway after the attempt was reported lost."""
    story = Story(GATEWAY, bug)
    connection = story.stall_holder()
    story.lose_holder()
    story.go_on(1)
    connection.is_stalled = False
    story.go_on()
    return story.end()


def lease_returns_unnoticed(bug: Bug) -> PoolWorld:
    """The pool goes to node 1 and comes back, while node 0's supervisor still has the attempt."""
    story = Story(GATEWAY, bug, ("a", "a", None))
    world = story.world
    story.stall_holder()
    world.hosts[0].disconnect()
    world.crash(world.nodes[0])
    story.lose_holder()
    story.go_on(1)
    world.nodes[0].boot()
    world.nodes[0].feed(1 << 30)
    world.nodes[0].agent(0)
    world.nodes[1].drain(2)
    story.go_on(1)
    world.nodes[0].feed(1 << 30)
    world.nodes[0].agent(0)
    world.hosts[0].take_frame()
    for _ in range(2):  # the runner connects and attaches before a slot can kill the attempt
        world.hosts[0].work(0)
        story.go_on()
    return story.end()


def new_holder_finds_a_stray(bug: Bug) -> PoolWorld:
    """A job is requeued while it runs, because its holder is removed. Then a new holder appears."""
    story = Story(GATEWAY, bug, ("a", None, None), then="requeue")
    world, operator = story.world, story.world.nodes[1]
    story.go_on(0, 1)
    story.lose_holder()
    story.go_on(1)
    removal = node_state.drain(operator.view, "n0", "requeue", by_ms=0, now_ms=world.now)
    operator.submit("drain", "n0", removal, "n0")
    story.go_on(1)
    operator.homes()
    world.restart_with(world.nodes[2], "a")
    story.go_on(2, reach_pool=False)
    story.go_on()
    story.go_on(2, reach_pool=False)
    story.go_on()
    return story.end()


def _holder_lets_go_unnoticed(bug: Bug) -> Story:
    """Node 0 restarts without the pool, and again with it, before it has passed the lease on."""
    story = Story(GATEWAY, bug, ("a", None, None))
    world, holder = story.world, story.world.nodes[0]
    story.go_on(0)
    world.restart_with(holder, None)
    for _ in range(3):
        holder.feed(1 << 30)
        holder.agent(0)
        story.deliver()
    while holder.host.chan:
        holder.host.take_frame()
    assert not holder.host.regs, "its supervisor has let go"
    world.restart_with(holder, "a")
    return story


def pool_loses_an_abandoned_attempt(bug: Bug) -> PoolWorld:
    """The gateway restarts before the holder follows its attempt again."""
    story = _holder_lets_go_unnoticed(bug)
    story.world.engines["a"].restart()
    story.go_on(0)
    return story.end()


def abandoned_attempt_is_cancelled(bug: Bug) -> PoolWorld:
    """The job is cancelled before the holder follows its attempt again."""
    story = _holder_lets_go_unnoticed(bug)
    story.go_on(1)
    operator = story.world.nodes[1]
    txn = cancel(operator.view, story.world.job_id(0), "user", story.world.now)
    operator.submit("cancel", story.world.job_id(0), txn, "cancel")
    story.deliver()
    story.go_on(0)
    return story.end()

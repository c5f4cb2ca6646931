"""The tasks of one job cost a node no more work than as many single jobs."""

from __future__ import annotations

import pytest

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.job import task_set
from actors.core.placement import NodeCapacity
from actors.execution.agent import ClaimsAllowed
from actors.execution.slot import Begin, Look
from actors.runtime import LoopActor, SimHost, handles
from actors.store.replica import Nudge
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.gpu_node import CommittingReplica
from tests.unit.jobs.scheduling import new_scheduler

pytestmark = pytest.mark.slow

ATTEMPTS = 400


class Slot(LoopActor):
    @handles(Begin, Look)
    def take(self, message, context):
        return None


class Node:
    """A scheduler with a slot for each attempt."""

    def __init__(self):
        self.given, self.host = Given(), SimHost(1)
        total = NodeCapacity(NODE, ATTEMPTS, ATTEMPTS, 0, 0, 0, 0, frozenset({"command"}))
        scheduler = new_scheduler(self.given.state, Peers(NODE), total=total, slots=ATTEMPTS)
        self.host.spawn(lambda: CommittingReplica(self.given), addresses.REPLICA)
        self.host.spawn(lambda: scheduler, addresses.SCHEDULER)
        for index in range(ATTEMPTS):
            self.host.spawn(Slot, addresses.slot(index))
        self.host.tell(addresses.SCHEDULER, ClaimsAllowed("command", self.given.session, "s1"))

    def submit(self, jobs, tasks):
        for _ in range(jobs):
            job_id = self.given.accept(tasks=tasks)
            while txn := task_set.advance(self.given.state, job_id, self.given.now):
                self.given.commit(txn)
        return job_id

    def messages_to_slots(self):
        """Let the scheduler catch up, and return how many messages the slots have handled."""
        for _ in range(2):  # for the new work, then for its claims
            self.host.tell(addresses.SCHEDULER, Nudge())
            self.host.run_for(1)
        return sum(row.handled for row in self.host.inspect() if row.cls == "Slot")


def messages_for(jobs, tasks):
    """Return the messages that it takes to start all attempts, and to end them one by one."""
    node = Node()
    node.submit(jobs, tasks)
    to_start = node.messages_to_slots()
    attempts = [key for key, _ in node.given.state.scan("attempt/")]
    assert len(attempts) == ATTEMPTS
    for attempt in attempts[:10]:
        node.given.finish(attempt)
        total = node.messages_to_slots()
    return to_start, total - to_start


def test_tasks_take_no_more_messages_than_single_jobs():
    of_tasks, of_jobs = messages_for(1, ATTEMPTS), messages_for(ATTEMPTS, 1)
    assert of_tasks[0] <= of_jobs[0]
    assert of_tasks[1] <= of_jobs[1]


def test_a_change_of_the_job_still_reaches_all_its_tasks():
    node = Node()
    job_id = node.submit(1, ATTEMPTS)
    before = node.messages_to_slots()
    node.given.put_job(job_id, stop=True)
    assert node.messages_to_slots() - before == ATTEMPTS

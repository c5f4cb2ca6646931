"""With a backlog, a scheduler leaves alone the jobs that another node is already claiming."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors import addresses
from actors.core.cluster import session
from actors.core.placement import Candidate, NodeRoom, Shape, place
from actors.core.scheduling.vacancies import Vacancies
from actors.execution.scheduler import Scheduler
from actors.execution.slot import SlotFree
from actors.model import keys
from actors.model.spec import Checkpoint, JobSpec, Placement
from tests.unit.jobs.capacities import capacity, two_nodes
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GpuNode
from tests.unit.jobs.scheduling import new_scheduler

PLAIN = JobSpec(name="job", type="command", argv=("true",))


def nodes_of(specs: list[JobSpec], ends: str) -> tuple[str, str]:
    """Return each job's node by the ranking alone, and after attempts have ended in this order."""
    vacancies, filled = Vacancies(), set[Shape]()
    for revision, node in enumerate(ends, 1):
        vacancies.opened(node, revision)
    candidates = [Candidate(str(number), 0, spec) for number, spec in enumerate(specs)]
    placed = place(candidates, [NodeRoom(capacity(node)) for node in "ab"], 4, filled)
    ordered = vacancies.in_order(placed, lambda job_id: specs[int(job_id)], filled)
    assert [each.job_id for each in ordered] == [each.job_id for each in placed]
    return "".join(each.nodes[0] for each in placed), "".join(each.nodes[0] for each in ordered)


@pytest.mark.parametrize(
    ("ends", "nodes"), [("bbaa", "bbaa"), ("abba", "abba"), ("bbbaabb", "aabb"), ("aa", "bbaa")]
)
def test_the_first_job_takes_the_slot_that_became_free_first(ends: str, nodes: str) -> None:
    assert nodes_of([PLAIN] * 5, ends)[1] == nodes


@pytest.mark.parametrize("ends", ["aabb", "bbaa"])
def test_jobs_that_leave_slots_free_keep_their_ranking(ends: str) -> None:
    ranked, ordered = nodes_of([PLAIN] * 3, ends)
    assert ordered == ranked


def test_jobs_that_ask_to_be_spread_keep_their_ranking() -> None:
    ranked, ordered = nodes_of([replace(PLAIN, placement=Placement(spread=True))] * 5, "aabb")
    assert ordered == ranked


def test_a_job_never_trades_places_with_a_job_of_another_shape() -> None:
    pinned = replace(PLAIN, placement=Placement(node="b"))
    assert nodes_of([pinned, *[PLAIN] * 4], "aabb")[1] == "baab"


class NodeBesideB(GpuNode):
    """Has two slots, like its peer `b`."""

    def _scheduler(self) -> Scheduler:
        return new_scheduler(self.given.state, two_nodes()[1], total=capacity(NODE), slots=4)


def test_a_job_keeps_its_place_on_the_node_that_has_its_checkpoint() -> None:
    node = NodeBesideB()
    given = node.given
    resumed = node.submit(checkpoint=Checkpoint(wait_ms=30_000), priority=100)
    given.commit(session.open_session(given.state, "b", 1, "b", given.now))
    for _ in range(6):
        given.accept(argv=("true",))
    attempt = keys.attempt(resumed, 0, 1)
    given.finish(attempt, "preempted", "evicted")
    node.host.tell(addresses.SCHEDULER, SlotFree(0, attempt))
    node.settle()
    assert resumed in node.running()


def test_nodes_that_come_and_go_are_forgotten() -> None:
    vacancies = Vacancies()
    for revision in range(5000):
        vacancies.opened(f"node {revision}", revision)
    assert len(vacancies._ends) < 2000

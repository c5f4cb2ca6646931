"""The scheduler of a node with GPUs: what it grants is in the store, and is kept for who waits."""

from __future__ import annotations

from actors.model.gpu import GpuGrant, GpuRequest
from actors.model.spec import JobSpec, Resources
from tests.unit.jobs.gpu_node import GIB, GpuNode, card


def shared(gib: int, count: int = 1) -> GpuRequest:
    return GpuRequest(count, gib * GIB, "shared")


def test_the_claim_is_the_grant_and_a_restart_finds_it() -> None:
    node = GpuNode(card(0, 24), card(1, 8))
    small, large = node.submit(gpu=shared(6)), node.submit(gpu=shared(20))
    assert node.running() == {
        small: (GpuGrant("GPU-1", 6 * GIB),),
        large: (GpuGrant("GPU-0", 20 * GIB),),
    }
    waits = node.submit(gpu=shared(6))
    node.restart()
    assert waits not in node.running()
    assert [room.free_bytes for room in node.scheduler.room.cards] == [4 * GIB, 2 * GIB]
    node.end(small)
    assert node.running()[waits] == (GpuGrant("GPU-1", 6 * GIB),)


def test_two_claims_at_once_share_no_room() -> None:
    node = GpuNode(card(0, 10))
    jobs = [node.given.accept(argv=("true",), gpu=shared(4)) for _ in range(5)]
    node.settle()
    assert list(node.running()) == jobs[:2]


def test_who_would_be_before_a_new_one() -> None:
    node = GpuNode(card(0, 10))
    for _ in range(4):
        node.submit(gpu=shared(4))
    node.submit(priority=40, gpu=shared(9))
    node.submit(resources=Resources(cpu_milli=10**6))
    asks = JobSpec(name="new", type="command", gpu=shared(1))
    assert node.scheduler.explainer.before_new(asks) == 2
    assert node.scheduler.explainer.before_new(JobSpec(name="new", type="command")) == 0


def test_foreign_use_makes_wait_and_its_end_starts() -> None:
    node = GpuNode(card(0, 10, foreign_bytes=8 * GIB))
    job = node.submit(gpu=shared(4))
    assert not node.running()
    node.measure("GPU-0", foreign_bytes=0)
    assert job in node.running()


def test_a_large_request_gets_room_among_small_ones_that_never_stop() -> None:
    node = GpuNode(card(0, 10))
    running = [node.submit(gpu=shared(4)) for _ in range(2)]
    large = node.submit(gpu=GpuRequest())
    for _ in range(40):
        node.settle(20)
        running.append(node.submit(gpu=shared(4)))
        node.end(next(job for job in running if job in node.running()))
        if large in node.running():
            return
    raise AssertionError("the large one starved")


def test_a_service_that_never_ends_does_not_idle_its_card_for_good() -> None:
    node = GpuNode(card(0, 10))
    service = node.submit(gpu=shared(4))
    node.submit(gpu=GpuRequest())
    node.settle(70)
    small = node.submit(gpu=shared(4))
    assert list(node.running()) == [service]
    node.settle(60)
    assert list(node.running()) == [service, small]

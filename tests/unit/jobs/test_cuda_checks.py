"""Which check of CUDA lets a job start, and what becomes of a job that waits for one."""

import pytest
from msgspec.structs import replace

from actors.core.gpu.admission import card_rooms, lack
from actors.core.gpu.cards import Cards, under_check
from actors.core.gpu.cuda_checks import PassedCheck, start_obstacle
from actors.model.gpu import Card, GpuGrant, GpuRequest

CARD = Card("GPU-0", 0, "a card", 2**33)
CORDONED = replace(CARD, state="cordoned", reason="restart the machine")


@pytest.mark.parametrize(
    ("submitted_s", "now_s", "counts"),
    [(100, 108, True), (0, 113, True), (100.1, 108, False), (0, 113.1, False)],
)
def test_a_check_counts_briefly_for_the_jobs_that_came_before_it(submitted_s, now_s, counts):
    assert PassedCheck(100, 108).counts_for(submitted_s, now_s) == counts


@pytest.mark.parametrize(
    ("cards", "said"),
    [
        ([CARD, replace(CORDONED, uuid="GPU-1")], ""),
        ([under_check(CARD, "a slow check")], ""),
        ([replace(CARD, state="yielding")], ""),
        ([CORDONED], "GPU 0 is cordoned: restart the machine"),
        ([], "its node didn't see its GPU"),
    ],
)
def test_a_job_returns_to_the_queue_only_if_its_gpu_has_a_fault(cards, said):
    obstacle = start_obstacle([GpuGrant("GPU-0", 1)], cards)
    assert obstacle.subject.endswith(said) if said else obstacle is None


@pytest.mark.parametrize("wanted", [GpuRequest(2), GpuRequest(1, 2**30, model=("H200",))])
def test_a_gpu_that_was_never_measured_may_suit_any_request(wanted):
    cards = Cards(headroom_bytes=0, foreign="wait")
    cards.assume(())
    cards.unmeasured("restart the machine", 0)
    found = lack(wanted, card_rooms(cards.present, ()))
    assert found.text.endswith("restart the machine") and not found.permanent

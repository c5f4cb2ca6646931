"""A job gives way on its GPU: it ends, costs nothing, and starts again."""

from __future__ import annotations

import msgspec
import pytest

from actors.core import job
from actors.core.gpu.eviction import gives_way
from actors.core.job.attempt.launch import ending
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model.end_cause import Interruption
from actors.model.gpu import GpuGrant, GpuRequest
from tests.unit.jobs.given import Given
from tests.unit.jobs.gpu_node import GIB, card

HELD = (GpuGrant("GPU-0", GIB),)
WANTED = Interruption("gpu_reclaimed", "GPU 0 is yielding: game.exe uses 6.0 GiB")


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({}, None),
        ({"state": "cordoned", "reason": "it is hot"}, None),
        ({"state": "yielding", "reason": "game.exe uses 6.0 GiB"}, None),
        ({"state": "yielding", "reason": "game.exe uses 6.0 GiB", "evicts": True}, WANTED),
        (
            {"state": "lost", "reason": "GPU is lost"},
            Interruption("gpu_lost", "GPU 0 is lost: GPU is lost"),
        ),
    ],
)
def test_who_gives_way(changes: dict[str, object], why: Interruption | None) -> None:
    measured = msgspec.structs.replace(card(0, 8), **changes)
    assert gives_way(HELD, [card(1, 8, state="lost"), measured]) == why


def test_an_idempotent_job_that_gives_way_starts_again_and_counts_nothing() -> None:
    given = Given()
    job_id = given.accept(gpu=GpuRequest(1, GIB, "shared"), idempotent=True)
    attempt = given.claim(job_id, gpus=HELD)
    running = job.HeldAttempt("running")
    action = job.slot_action(
        given.state, attempt, running, "s1", now_ms=given.now, gives_way=WANTED
    )
    assert isinstance(action, job.SendKill)
    spec = given.state.get(f"spec/{job_id}")
    assert spec is not None
    killed = ExitRecord(reason="killed", code=0, kill_reason=action.reason)  # it caught the signal
    given.commit(
        job.finish(
            given.state, attempt, ending(killed, spec.record, None), now_ms=given.now, rand=0
        )
    )
    again = given.job(job_id)
    assert (again.state, again.fails, again.reason, again.detail) == (
        "pending",
        0,
        "evicted",
        WANTED.subject,
    )

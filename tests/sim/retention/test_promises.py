"""Promises that few simulated years put to the test."""

from __future__ import annotations

import asyncio

import pytest

from tests.sim.retention.cluster import Cluster
from tests.sim.retention.disk import Disk
from tests.sim.retention.facts import DAY_MS, GB
from tests.sim.retention.jobs import Program, Run

pytestmark = pytest.mark.slow


async def submit(cluster, machine, **program) -> Run | None:
    run = Run(cluster, machine, Program(name="train", hours=1, **program))
    return run if await run.submit() else None


@pytest.mark.parametrize("checkpoint", [0, GB])
def test_the_sent_files_of_a_failure_stay_as_long_as_its_checkpoint(checkpoint) -> None:
    async def has_room_after_15_days() -> bool:
        cluster = Cluster()
        pc = cluster.join("pc", Disk(500 * GB, other_data=0))
        failure = await submit(cluster, pc, sent=6 * GB, checkpoint=checkpoint, fails=True)
        await failure.finish()
        cluster.wait(15 * DAY_MS)
        return await submit(cluster, pc, sent=6 * GB) is not None

    assert asyncio.run(has_room_after_15_days()) == (not checkpoint)


@pytest.mark.parametrize("is_drained", [False, True])
def test_a_voter_without_room_for_caches_still_copies_from_a_drained_node(is_drained) -> None:
    async def is_copied() -> bool:
        cluster = Cluster()
        pc = cluster.join("pc", Disk(500 * GB, other_data=0))
        training = await submit(cluster, pc, sent=8 * GB, artifacts=GB)
        if is_drained:
            cluster.drain(pc)
        await training.finish()
        return any(files.kind == "artifacts" for files in cluster.facts.on(cluster.cloud.name))

    assert asyncio.run(is_copied()) == is_drained


def test_an_evacuation_gives_its_room_to_a_model_before_aged_artifacts() -> None:
    async def evacuated() -> list[str]:
        cluster = Cluster()
        pc = cluster.join("pc", Disk(500 * GB, other_data=0))
        for name, hours in [("report", 0)] * 4 + [("train", 1)]:
            run = Run(cluster, pc, Program(name=name, hours=hours, artifacts=6 * GB))
            await run.submit()
            await run.finish()
        cluster.wait(8 * DAY_MS)
        cluster.drain(pc)
        await cluster.evacuate(pc)
        return [files.job.name for files in cluster.facts.on(cluster.cloud.name)]

    assert asyncio.run(evacuated()) == ["train"]

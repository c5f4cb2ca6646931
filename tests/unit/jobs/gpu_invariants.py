"""Requests for GPUs, and the invariants of granting them."""

from __future__ import annotations

import random
from collections import defaultdict

from actors.model.gpu import GpuGrant, GpuMode, GpuRequest
from tests.unit.jobs.gpu_node import GIB, GpuNode


def request(rng: random.Random) -> GpuRequest:
    if rng.random() < 0.2:
        return GpuRequest(rng.choice([1, 1, 2]))
    mode: GpuMode = "exclusive" if rng.random() < 0.2 else "shared"
    return GpuRequest(rng.choice([1, 1, 1, 2]), rng.choice([1, 2, 5, 9]) * GIB, mode)


def _held(node: GpuNode) -> dict[str, list[GpuGrant]]:
    held = defaultdict(list)
    for grants in node.running().values():
        for grant in grants:
            held[grant.uuid].append(grant)
    return held


def check(node: GpuNode, before: set[str]) -> None:
    """What was granted since `before` had room, and what is reserved is what is granted."""
    held = _held(node)
    new = {grant for job in node.running().keys() - before for grant in node.running()[job]}
    for grant in new:
        measured, grants = node.cards[grant.uuid], held[grant.uuid]
        used = measured.foreign_bytes + measured.unreturned_bytes + measured.over_bytes
        assert measured.state == "ok"
        assert sum(each.memory_bytes for each in grants) + used <= measured.memory_bytes
        assert len(grants) == 1 or not any(each.exclusive for each in grants)
    for room in node.scheduler.room.cards:
        grants = held[room.card.uuid]
        assert (room.granted_bytes, room.holders) == (
            sum(grant.memory_bytes for grant in grants),
            len(grants),
        )


def all_run_in_the_end(node: GpuNode, rng: random.Random) -> None:
    """Once the cards are well, all that fits them runs, though small jobs never stop coming."""
    for uuid in list(node.cards):
        node.measure(uuid, foreign_bytes=0, unreturned_bytes=0, over_bytes=0, state="ok")
    sizes = sorted(each.memory_bytes for each in node.cards.values())

    def fits(job_id: str) -> bool:
        asked = node.spec(job_id).gpu
        assert asked is not None
        return len([size for size in sizes if size >= asked.memory_bytes]) >= asked.count

    waiting = {job for job in node.pending() if fits(job)}
    for _ in range(400):
        if not waiting & node.pending():
            return
        before = set(node.running())
        node.submit(gpu=GpuRequest(1, GIB, "shared"))
        node.settle(20)
        for job in sorted(node.running()):
            if rng.random() < 0.3:
                node.end(job)
        check(node, before)
    raise AssertionError(f"{len(waiting & node.pending())} jobs starved")

"""Whatever is asked, ended and measured: cards are never over-committed, and nobody starves."""

from __future__ import annotations

import random

import pytest

from actors.model.gpu import Card
from tests.unit.jobs.gpu_invariants import all_run_in_the_end, check, request
from tests.unit.jobs.gpu_node import GIB, GpuNode, card

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

SEQUENCES = 500
_STEPS = 20


def _measured(rng: random.Random, now: Card) -> dict[str, object]:
    """Something that a measurement may say next."""
    return rng.choice(
        [
            {"foreign_bytes": rng.choice([0, 0, 3, 8]) * GIB},
            {"unreturned_bytes": rng.choice([0, 1]) * GIB},
            {"over_bytes": rng.choice([0, 1]) * GIB},
            {"state": "ok" if now.state != "ok" else rng.choice(["lost", "yielding", "cordoned"])},
        ]
    )


@pytest.mark.parametrize("seeds", [range(i, i + 50) for i in range(0, SEQUENCES, 50)])
def test_random_sequences(seeds: range) -> None:
    for seed in seeds:
        _run(random.Random(seed), to_the_end=seed % 5 == 0)


def _run(rng: random.Random, *, to_the_end: bool) -> None:
    node = GpuNode(*[card(i, rng.choice([8, 10, 24])) for i in range(rng.choice([1, 2, 3]))])
    jobs: list[str] = []
    for _ in range(_STEPS):
        before = set(node.running())
        what = rng.random()
        if what < 0.5:
            jobs.append(node.submit(gpu=request(rng)))
        elif what < 0.75 and before:
            node.end(rng.choice(sorted(before)))
        elif what < 0.95:
            uuid = rng.choice(sorted(node.cards))
            node.measure(uuid, **_measured(rng, node.cards[uuid]))
        else:
            node.restart()
        check(node, before)
    if to_the_end:
        all_run_in_the_end(node, rng)

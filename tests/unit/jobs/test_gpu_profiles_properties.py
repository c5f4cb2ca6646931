"""The gate's random sequences on each kind of PC, with measurements from the driver's stand-in."""

from __future__ import annotations

import random
from collections.abc import Iterator

import pytest

from actors.core.gpu.cards import Cards
from actors.core.gpu.eviction import gives_way
from actors.core.gpu.owner import Running
from actors.model.spec import Checkpoint
from tests.support.nvml.machine import GIB, Machine
from tests.support.nvml.pc import Pc, loaded
from tests.support.nvml.profiles import BROWSER, GAME, GPU_IS_LOST, PROFILES, UNKNOWN_ERROR, Program
from tests.unit.jobs.gpu_invariants import all_run_in_the_end, check, request
from tests.unit.jobs.gpu_node import GpuNode

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

SEQUENCES = 20
_STEPS = 25
_STEP_MS = 3_000
_GAME = GAME._replace(memory_bytes=16 * GIB)


@pytest.fixture(scope="module")
def nvml(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    with loaded(tmp_path_factory.mktemp("nvidia")) as machine:
        yield machine


class _Sequence:
    """The scheduler of a node, with jobs that use less or more than they asked for."""

    def __init__(self, pc: Pc, rng: random.Random) -> None:
        self.pc, self.rng, self.node = pc, rng, GpuNode()
        self.cards = Cards(headroom_bytes=GIB // 4, foreign="evict")
        self.programs: tuple[Program, ...] = ()
        self.jobs: dict[tuple[str, int], Program] = {}
        self.error = self.now_ms = self.evictions = 0
        self.played_ms = -(10**9)
        self.measure()

    def _attempts(self) -> Iterator[tuple[Program, Running]]:
        for job_id, grants in self.node.running().items():
            attempt, number = (job_id, self.node.given.job(job_id).n), len(self.jobs) + 1
            size = max(grants[0].memory_bytes // GIB // 2 * self.rng.choice([1, 2, 3]), 1) * GIB
            program = Program(4000 + number, "python", size, 90, (1 << 61) + number)
            has_checkpoint = self.node.spec(job_id).checkpoint is not None
            yield self.jobs.setdefault(attempt, program), Running(job_id, grants, has_checkpoint)

    def measure(self) -> None:
        self.now_ms += _STEP_MS
        attempts = dict(self._attempts())
        measured = self.pc.measure(*attempts, *self.programs, error=self.error)
        self.cards.measured(measured, {p.mark: each for p, each in attempts.items()}, self.now_ms)
        (card,) = self.cards.present
        if _GAME in self.programs:
            self.played_ms = self.now_ms
        if self.node.cards.get(card.uuid) != card:
            before = set(self.node.running())
            self.node.cards[card.uuid] = card
            self.node.measure(card.uuid)
            check(self.node, before)
        for each in attempts.values():
            if gives_way(each.grants, [card]):
                is_played = self.now_ms - self.played_ms <= 600_000
                assert card.state == "lost" or is_played, card
                assert self.error != UNKNOWN_ERROR or card.state == "lost", card
                self.evictions += 1
                self.node.end(each.job_id, "preempted")

    def step(self) -> None:
        rng, node, before = self.rng, self.node, set(self.node.running())
        what = rng.random()
        if what < 0.35:
            node.submit(gpu=request(rng), checkpoint=rng.choice([None, Checkpoint()]))
        elif what < 0.55 and before:
            node.end(rng.choice(sorted(before)))
        elif what < 0.8:
            self.programs = rng.choice([(), (BROWSER,), (BROWSER,), (_GAME,)])
        elif what < 0.95:
            self.error = rng.choice([0, 0, 0, UNKNOWN_ERROR, UNKNOWN_ERROR, GPU_IS_LOST])
        else:
            node.restart()
        check(node, before)
        for _ in range(rng.choice([1, 1, 8, 45])):
            self.measure()

    def rest(self) -> None:
        """With only the desktop left, the GPU takes jobs again."""
        self.programs, self.error = (), 0
        for _ in range(220):
            self.measure()
        assert [card.state for card in self.cards.present] == ["ok"]


@pytest.mark.parametrize("profile", PROFILES)
def test_random_sequences(nvml: Machine, profile: str) -> None:
    pc, evictions = Pc(nvml, PROFILES[profile]), 0
    for seed in range(SEQUENCES):
        sequence = _Sequence(pc, random.Random(f"{profile}/{seed}"))
        for _ in range(_STEPS):
            sequence.step()
        evictions += sequence.evictions
        if seed % 5 == 0:
            sequence.rest()
            all_run_in_the_end(sequence.node, sequence.rng)
    assert evictions

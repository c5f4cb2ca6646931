"""What a node decides on real kinds of PCs, from the driver's answers to the state of the GPU."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator

import pynvml
import pytest

from actors.backends.gpu.driver import Driver
from actors.backends.gpu.recording import record
from actors.core.gpu.cards import Cards
from actors.core.gpu.eviction import SELF_EVICTIONS, gives_way
from actors.core.gpu.foreign import Thresholds
from actors.core.gpu.owner import Running
from actors.model.gpu import Card, GpuGrant
from tests.support.nvml.machine import GIB, GPU, RTX_4090, Machine
from tests.support.nvml.pc import Pc, loaded, replay
from tests.support.nvml.profiles import (
    BROWSER,
    GAME,
    GPU_IS_LOST,
    LEAK,
    LOADING_GAME,
    PROFILES,
    UNKNOWN_ERROR,
    Program,
)

pytestmark = pytest.mark.sampled

MINUTE = 60
LARGE_GAME = GAME._replace(memory_bytes=20 * GIB)  # a large share of 120 GiB, too
OLLAMA = Program(3001, "ollama", 6 * GIB, 95)


@pytest.fixture(scope="module")
def nvml(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    with loaded(tmp_path_factory.mktemp("nvidia")) as machine:
        yield machine


class Node:
    """A node with `foreign: evict` that has watched its idle desktop for a moment."""

    def __init__(self, nvml: Machine, profile: str, **thresholds: int) -> None:
        self.pc = Pc(nvml, PROFILES[profile])
        self.cards = Cards(headroom_bytes=0, foreign="evict", thresholds=Thresholds(**thresholds))
        self.running: dict[int, Running] = {}
        self.states: set[str] = set()
        self.evictions = self.now_ms = 0
        self.job = Program(4001, "python", 0, 0, 1 << 61)
        self.see(2)

    def start(self, uses_gib: int, *, grant_gib: int = 0, checkpoint: bool = False) -> None:
        """Start the next attempt of a job. Without `grant_gib`, it has the whole GPU."""
        mark = self.job.mark + 1
        self.job = Program(4001, "python", uses_gib * GIB, 95 if uses_gib else 0, mark)
        grant = GpuGrant(GPU, grant_gib * GIB, exclusive=not grant_gib)
        self.running = {mark: Running("train", (grant,), checkpoint)}

    def see(self, seconds: int, *programs: Program, error: int = 0) -> Card:
        for _ in range(seconds):
            self.now_ms += 1000
            measured = self.pc.measure(*[self.job] * len(self.running), *programs, error=error)
            self.cards.measured(measured, self.running, self.now_ms)
            (card,) = self.cards.present
            self.states.add(card.state)
            if any(gives_way(each.grants, [card]) for each in self.running.values()):
                self.running, self.evictions = {}, self.evictions + 1
        return card


@pytest.mark.parametrize("profile", PROFILES)
def test_a_desktop_with_steam_and_a_browser_blocks_nothing(nvml: Machine, profile: str) -> None:
    node = Node(nvml, profile)
    node.see(2 * MINUTE, BROWSER)
    node.start(16, checkpoint=True)
    node.see(3 * MINUTE)
    node.see(3 * MINUTE, BROWSER)
    assert (node.states, node.evictions) == ({"ok"}, 0)


@pytest.mark.parametrize("profile", PROFILES)
def test_a_game_keeps_new_jobs_away_until_it_ends(nvml: Machine, profile: str) -> None:
    node = Node(nvml, profile)
    node.see(10, LOADING_GAME)
    assert node.see(20, LARGE_GAME).state == "yielding"
    assert node.see(30 * MINUTE, LARGE_GAME).state == "yielding"
    assert node.see(MINUTE + 1).state == "ok"


@pytest.mark.parametrize("profile", PROFILES)
def test_only_the_error_for_a_lost_gpu_ends_a_job(nvml: Machine, profile: str) -> None:
    node = Node(nvml, profile)
    node.start(8)
    card = node.see(5 * MINUTE, error=UNKNOWN_ERROR)
    assert (card.state, card.reason) == ("cordoned", "its usage can't be measured: Unknown Error")
    assert (node.see(1).state, node.evictions) == ("ok", 0)
    assert (node.see(1, error=GPU_IS_LOST).state, node.evictions) == ("lost", 1)


def test_the_idle_level_follows_a_desktop_that_grows(nvml: Machine) -> None:
    node = Node(nvml, "desktop")
    assert node.see(1).verdict == (
        "other programs use 1.9 GiB at 2% load (idle level 1.9 GiB); "
        "the GPU counts as in use after 15 s with 4.3 GiB at 25% load"
    )
    heavy_page = BROWSER._replace(memory_bytes=1500 << 20, load_percent=60)
    grown = LEAK._replace(memory_bytes=2 * GIB, load_percent=1)
    assert Node(nvml, "desktop").see(MINUTE, grown, heavy_page).state == "yielding"
    assert "idle level 3.9 GiB" in node.see(21 * MINUTE, grown).verdict
    node.see(MINUTE, grown, heavy_page)
    assert node.states == {"ok"}


def test_busy_seconds_do_not_keep_the_idle_level_from_following(nvml: Machine) -> None:
    node = Node(nvml, "wsl")
    grown = LEAK._replace(memory_bytes=2600 << 20, load_percent=1)
    busy = grown._replace(load_percent=30)
    for _ in range(7):
        node.see(3 * MINUTE, grown)
        node.see(1, busy)
    node.see(MINUTE, busy)
    assert node.states == {"ok"}
    assert node.see(20, grown, GAME).state == "yielding"


def test_a_game_that_was_paused_for_an_hour_is_still_a_game(nvml: Machine) -> None:
    node = Node(nvml, "desktop")
    node.see(MINUTE, GAME)
    paused = GAME._replace(load_percent=2)
    assert node.see(9 * MINUTE, paused).state == "yielding"
    assert node.see(51 * MINUTE, paused).state == "ok"
    assert node.see(20, GAME).state == "yielding"


def test_bursts_do_not_add_up_but_a_game_may_stutter(nvml: Machine) -> None:
    for busy_s, quiet_s, states in ((10, 12, {"ok"}), (4, 1, {"ok", "yielding"})):
        node = Node(nvml, "desktop")
        for _ in range(10):
            node.see(busy_s, GAME)
            node.see(quiet_s, GAME._replace(load_percent=0))
        assert node.states == states


def test_a_resting_model_and_a_busy_browser_are_no_game(nvml: Machine) -> None:
    node = Node(nvml, "desktop")
    node.see(MINUTE, OLLAMA._replace(load_percent=0), BROWSER._replace(load_percent=60))
    assert node.states == {"ok"}


def test_a_game_is_seen_although_a_job_has_left_it_little_memory(nvml: Machine) -> None:
    node = Node(nvml, "desktop")
    node.start(20)
    node.see(20, GAME)
    assert node.evictions == 1


@pytest.mark.parametrize(
    ("thresholds", "program", "state"),
    [
        ({"memory_percent": 50}, GAME, "ok"),
        ({"load_percent": 100}, GAME, "ok"),
        ({"after_ms": 61_000}, GAME, "ok"),
        ({"memory_percent": 3}, BROWSER, "yielding"),
        ({"load_percent": 0}, GAME._replace(load_percent=0), "yielding"),
    ],
)
def test_the_thresholds_are_settings(
    nvml: Machine, thresholds: dict[str, int], program: Program, state: str
) -> None:
    assert Node(nvml, "desktop", **thresholds).see(MINUTE, program).state == state


@pytest.mark.parametrize(
    ("profile", "job", "evictions"),
    [
        ("wsl", {"grant_gib": 8}, 1),
        ("wsl", {"checkpoint": True}, 1),
        ("wsl", {}, 0),  # the growth might be the job's own, and it would lose all its work
        ("wsl without load", {"grant_gib": 8}, 0),
    ],
)
def test_a_game_that_starts_beside_a_job_under_wsl(
    nvml: Machine, profile: str, job: dict[str, int], evictions: int
) -> None:
    node = Node(nvml, profile)
    node.start(8, **job)
    node.see(3 * MINUTE)
    node.see(20, GAME)
    assert node.evictions == evictions


@pytest.mark.parametrize("uses_gib", [10, 18])
def test_a_job_that_exceeds_its_grant_under_wsl_is_not_evicted(
    nvml: Machine, uses_gib: int
) -> None:
    node = Node(nvml, "wsl")
    node.start(uses_gib, grant_gib=8)
    assert node.see(10 * MINUTE).foreign_bytes == (3 + uses_gib - 8) * GIB
    assert node.evictions == 0


def test_a_job_that_first_installs_its_packages_under_wsl_is_not_evicted(nvml: Machine) -> None:
    node = Node(nvml, "wsl")
    node.start(0, checkpoint=True)
    node.see(10 * MINUTE)
    node.job = node.job._replace(memory_bytes=16 * GIB, load_percent=95)
    node.see(10 * MINUTE)
    assert node.evictions == 0


def serve(node: Node, seconds: int, *programs: Program, uses_gib: int = 3, every_s: int = 3) -> str:
    """Give a worker with a whole GPU short calls until the GPU yields. Return the GPU's state."""
    grants = (GpuGrant(GPU, 0, exclusive=True),)
    for second in range(seconds):
        is_call, call = second % every_s == 0, f"call {node.now_ms - second % every_s * 1000}"
        node.job = node.job._replace(memory_bytes=uses_gib * GIB, load_percent=95 if is_call else 0)
        node.running = {node.job.mark: Running(call, grants, last_call=call)}
        if (state := node.see(1, *programs).state) != "ok":
            break
    return state


@pytest.mark.parametrize("every_s", [2, 5, 1000])
@pytest.mark.parametrize("warm_s", [0, 10, 3 * MINUTE])
def test_a_worker_under_wsl_gives_way_to_a_game(nvml: Machine, warm_s: int, every_s: int) -> None:
    node = Node(nvml, "wsl")
    if warm_s:
        assert serve(node, warm_s, every_s=every_s) == "ok"
    assert serve(node, 20, GAME, every_s=every_s) == "yielding"


@pytest.mark.parametrize("profile", ["wsl", "wsl without load"])
@pytest.mark.parametrize("programs", [(), (Program(3002, "video", GIB // 4, 40),)])
def test_a_worker_that_grows_under_wsl_is_no_game(
    nvml: Machine, profile: str, programs: tuple[Program, ...]
) -> None:
    node = Node(nvml, profile)
    node.see(2, *programs)
    assert serve(node, 3 * MINUTE, *programs) == "ok"
    assert serve(node, MINUTE, *programs, uses_gib=14) == "ok"


def _causes(node: Node, program: Program) -> Card:
    """Run a job that makes a program work, again and again while it is evicted."""
    for _ in range(SELF_EVICTIONS + 3):
        if not node.running:
            node.start(4, grant_gib=4)
            node.see(3 * MINUTE)
        for _ in range(MINUTE):
            card = node.see(1, *[program] * len(node.running))
        if not node.running:
            assert node.see(2 * MINUTE).state == "ok"
    return card


@pytest.mark.parametrize(("profile", "name"), [("desktop", "ollama"), ("wsl", "unseen programs")])
def test_evictions_that_a_job_causes_are_capped(nvml: Machine, profile: str, name: str) -> None:
    node = Node(nvml, profile)
    card = _causes(node, OLLAMA)
    assert node.evictions == SELF_EVICTIONS
    assert card.verdict.endswith(f"ignoring {name}: a running job causes that use")


def test_a_job_at_the_cap_still_gives_way_to_a_game(nvml: Machine) -> None:
    node = Node(nvml, "desktop")
    _causes(node, OLLAMA)
    node.see(20, OLLAMA, GAME)
    assert node.evictions == SELF_EVICTIONS + 1


@pytest.mark.parametrize("profile", ["desktop", "wsl"])
def test_games_never_reach_the_cap(nvml: Machine, profile: str) -> None:
    node = Node(nvml, profile)
    for _ in range(5):
        node.start(4, grant_gib=4)
        node.see(3 * MINUTE)
        node.see(2 * MINUTE, GAME)
        node.see(2 * MINUTE)
    assert node.evictions == 5


@pytest.mark.parametrize("record_bytes", [16, 24, 32])
def test_processes_are_read_whatever_the_size_of_their_records(
    nvml: Machine, record_bytes: int
) -> None:
    profile = PROFILES["desktop"]._replace(driver={"record_bytes": record_bytes})
    (card,) = Pc(nvml, profile).measure().cards
    found = [(each.pid, each.name, each.memory_bytes, each.busy_percent) for each in card.processes]
    assert found == [program[:4] for program in profile.desktop]


def test_odd_answers_are_understood(nvml: Machine) -> None:
    (wsl,) = Pc(nvml, PROFILES["wsl"]).measure().cards
    assert (wsl.name, wsl.processes) == ("NVIDIA GPU", None)
    (shared,) = Pc(nvml, PROFILES["shared memory"]).measure().cards
    assert (shared.memory_bytes, shared.used_bytes // GIB) == (120 * GIB, 7)


@pytest.mark.parametrize("nonsense", [{"used": 2**64 - 1}, {"uuid_hex": "f895"}])
def test_nonsense_is_no_reading(nvml: Machine, nonsense: dict[str, object]) -> None:
    driver = Driver(Pc(nvml, PROFILES["desktop"]))
    driver.measure()
    nvml.set(RTX_4090 | nonsense)
    measured = driver.measure()
    assert (measured.cards, measured.lost, list(measured.unread)) == ((), {}, [GPU])


@pytest.mark.parametrize("profile", PROFILES)
@pytest.mark.parametrize("error", [0, GPU_IS_LOST])
def test_a_recording_replays_as_it_was_measured(nvml: Machine, profile: str, error: int) -> None:
    pc = Pc(nvml, PROFILES[profile])
    pc.run(GAME, Program(4001, "python 3", GIB, 50, 1 << 61), error=error)
    measured, lines = Driver(pc).measure(), list(record(pc))
    nvml.set(driver="")
    assert list(replay(nvml, "\n".join(lines))) == [measured]


def test_the_probe_records_a_driver_that_does_not_start(nvml: Machine) -> None:
    nvml.set(RTX_4090, fail__nvmlInitWithFlags=18)
    probe = [sys.executable, "-m", "actors.backends.gpu", "--record", "1"]
    recording = subprocess.check_output(probe, env=os.environ | nvml.environment, text=True)
    nvml.set(RTX_4090)
    with pytest.raises(pynvml.NVMLError_LibRmVersionMismatch):
        next(replay(nvml, recording))

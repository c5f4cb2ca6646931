"""The process that measures GPUs: the real `pynvml`, over a driver that is made to fail."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from actors.backends.gpu import probe
from actors.backends.machine.proc import sees_all_processes
from actors.core.gpu.measurement import Measured, Process, Unmeasured
from tests.support.nvml.machine import GIB, GPU, RTX_4090, Machine
from tests.support.parts import need

Said = Measured | Unmeasured
WITHIN_S = 60


class Probing:
    """A probe, and what it says."""

    def __init__(self) -> None:
        self.said: asyncio.Queue[Said] = asyncio.Queue()
        self._probe = probe.Probe(asyncio.create_task, self.said.put_nowait)
        self.open, self.close = self._probe.open, self._probe.close

    async def until(self, holds: Callable[[Said], object]) -> Said:
        async with asyncio.timeout(WITHIN_S):
            while not holds(said := await self.said.get()):
                pass
            return said

    async def measured(self) -> Measured:
        self.open()
        said = await self.until(lambda said: isinstance(said, Measured))
        assert isinstance(said, Measured)
        return said

    async def trouble(self) -> str:
        said = await self.until(lambda said: isinstance(said, Unmeasured))
        assert isinstance(said, Unmeasured)
        return said.reason


@asynccontextmanager
async def probing(monkeypatch: pytest.MonkeyPatch, machine: Machine) -> AsyncIterator[Probing]:
    for name, value in machine.environment.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(probe, "_FIRST_PAUSE_S", 0.05)
    this = Probing()
    try:
        yield this
    finally:
        await this.close()


def test_it_says_of_a_card_what_the_driver_does(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    need(
        "processes", sees_all_processes(), "the processes of the whole machine, not of a container"
    )
    me = os.getpid()
    used = {
        "used": 3 * GIB,
        "process": [f"{me} {GIB}"],
        "graphics": [f"{me} {GIB}", "1 -"],
        "slowed": 0x40,
    }
    instance = {"uuid": "MIG-0", "name": "NVIDIA H200 MIG 1g.18gb", "total": 18 * GIB}
    machine.set(
        RTX_4090 | used, {"uuid": "GPU-1", "name": "NVIDIA H200", "mig": 1, "mig0": instance}
    )

    async def story() -> Measured:
        async with probing(monkeypatch, machine) as probe:
            return await probe.measured()

    measured = asyncio.run(story())
    gaming, divided = measured.cards
    assert measured.driver == "580.95.05"
    assert (gaming.uuid, gaming.memory_bytes, gaming.used_bytes) == (GPU, 24 * GIB, 3 * GIB)
    assert (gaming.compute, gaming.is_too_hot) == ((8, 9), True)
    assert gaming.processes is not None
    assert [process[:3] for process in map(_facts, gaming.processes)] == [
        (me, _name(me), GIB),  # once, though it computes and draws
        (1, _name(1), 0),
    ]
    assert (divided.uuid, divided.mig, divided.busy_percent) == ("MIG-0", "1g.18gb", None)


def test_a_driver_of_earlier_years_says_less(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    lacks = ("MemoryInfo_v2", "ComputeRunningProcesses_v3", "GraphicsRunningProcesses_v3")
    missing: dict[str, Any] = {f"fail__nvmlDeviceGet{name}": 13 for name in lacks}
    machine.set(RTX_4090 | {"used": GIB}, **missing)

    async def story() -> Measured:
        async with probing(monkeypatch, machine) as probe:
            return await probe.measured()

    (card,) = asyncio.run(story()).cards
    assert (card.reserved_bytes, card.used_bytes, card.processes) == (0, 3 * GIB // 2, None)


def _facts(process: Process) -> tuple[int, str, int]:
    return process.pid, process.name, process.memory_bytes


def _name(pid: int) -> str:
    return Path(f"/proc/{pid}/comm").read_text().rstrip("\n")


def test_a_lost_card_is_told_beside_those_that_answer(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    other = RTX_4090 | {"uuid": f"{GPU}-other"}
    machine.set(RTX_4090, other)

    async def story() -> tuple[Measured, Measured]:
        async with probing(monkeypatch, machine) as probe:
            await probe.measured()
            machine.set(RTX_4090 | {"fail": 15}, other, xid="1 48")
            lost = await probe.until(lambda said: isinstance(said, Measured) and said.lost)
            machine.set(RTX_4090, other)
            back = await probe.until(lambda said: isinstance(said, Measured) and not said.lost)
            assert isinstance(lost, Measured)
            assert isinstance(back, Measured)
            return lost, back

    lost, back = asyncio.run(story())
    assert lost.lost == {GPU: "GPU is lost"}
    assert [(card.uuid, card.xids) for card in lost.cards] == [(f"{GPU}-other", (48,))]
    assert len(back.cards) == 2


@pytest.mark.parametrize(
    ("failure", "reason"),
    [
        ({"hang__nvmlDeviceGetMemoryInfo_v2": "yes"}, "the NVIDIA driver is not responding"),
        (
            {"crash__nvmlDeviceGetMemoryInfo_v2": "yes"},
            "the process that queries the NVIDIA driver died (status -6)",
        ),
        ({"driver": ""}, "Driver Not Loaded"),
    ],
)
def test_a_driver_that_fails_is_told_and_measured_again_when_it_works(
    failure: dict[str, str], reason: str, machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    if "hang" in " ".join(failure):
        monkeypatch.setattr(probe, "_SILENT_S", 2.0)
    machine.set(RTX_4090)

    async def story() -> str:
        async with probing(monkeypatch, machine) as probe:
            await probe.measured()
            machine.set(RTX_4090, **failure)
            trouble = await probe.trouble()
            machine.set(RTX_4090)
            await probe.measured()
            return trouble

    assert asyncio.run(story()) == reason


def test_a_machine_without_room_for_a_process_is_told_and_measured_later(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.set(RTX_4090)
    spawn = os.posix_spawn

    def refuse(*_: Any, **__: Any) -> int:
        monkeypatch.setattr(os, "posix_spawn", spawn)
        raise BlockingIOError("no more processes")

    async def story() -> str:
        async with probing(monkeypatch, machine) as probe:
            monkeypatch.setattr(os, "posix_spawn", refuse)
            probe.open()
            trouble = await probe.trouble()
            await probe.measured()
            return trouble

    assert asyncio.run(story()) == "the measuring process failed: no more processes"


def test_a_card_is_of_one_node_of_a_machine(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.set(RTX_4090)

    async def story() -> tuple[Measured, Said]:
        async with AsyncExitStack() as life_of_first, probing(monkeypatch, machine) as second:
            first = await life_of_first.enter_async_context(probing(monkeypatch, machine))
            await first.measured()
            beside = await second.measured()
            await life_of_first.aclose()
            return beside, await second.until(_has_cards)

    beside, after = asyncio.run(story())
    assert not beside.cards
    assert _has_cards(after)


def _has_cards(said: Said) -> bool:
    return isinstance(said, Measured) and bool(said.cards)


def test_without_a_driver_no_process_is_started(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(probe, "has_driver", lambda environment: False)
    monkeypatch.setattr(os, "posix_spawn", lambda *_, **__: pytest.fail("it started one"))

    async def story() -> None:
        measures = probe.Probe(asyncio.create_task, lambda said: pytest.fail(f"it said {said}"))
        measures.open()
        await asyncio.sleep(0.05)
        await measures.close()

    asyncio.run(story())


def test_the_library_is_found_without_being_loaded(machine: Machine) -> None:
    assert probe.has_driver(machine.environment)
    assert not probe.has_driver({"LD_LIBRARY_PATH": "/none"})

"""Urgent actors run before the others, which wait one tick of the loop at most."""

from __future__ import annotations

import asyncio

from actors.runtime import Context, Effects, LoopActor, LoopHost, Tell, handles
from tests.unit.runtime.messages import Count


class Relay(LoopActor):
    def __init__(self, log: list[str], to: str = "") -> None:
        self._log, self._to = log, to

    @handles(Count)
    def count(self, message: Count, context: Context) -> Effects:
        self._log.append(self.address)
        return [Tell(self._to, message)] if self._to else None


class UrgentRelay(Relay):
    is_urgent = True


def _log_of_ticks(ticks: int, *, second_tells: str) -> list[str]:
    log: list[str] = []

    async def scenario() -> None:
        host = LoopHost()
        host.spawn(lambda: Relay(log), "/other")
        host.spawn(lambda: UrgentRelay(log, "/second"), "/first")
        host.spawn(lambda: UrgentRelay(log, second_tells), "/second")
        host.tell("/other", Count())
        host.tell("/first", Count())
        for _ in range(ticks):
            await asyncio.sleep(0)
            log.append("tick")
        await host.shutdown()

    asyncio.run(scenario())
    return log


def test_what_urgent_actors_send_each_other_is_handled_in_the_same_tick() -> None:
    assert _log_of_ticks(2, second_tells="") == ["/first", "/second", "tick", "/other", "tick"]


def test_urgent_actors_that_never_rest_hold_up_neither_the_others_nor_the_loop() -> None:
    log = [
        entry for entry in _log_of_ticks(2, second_tells="/first") if entry in ("tick", "/other")
    ]
    assert log == ["tick", "/other", "tick"]

"""What an event costs a node on which many wait for others: `scripts/bench events [TRIGGERS]`.

As many event triggers, and as many listeners (`/events/stream?types=…`), each for a glob of its
own; then events that none of them wants, one to a commit. Without consensus, disk and HTTP: what
is measured is the finding of who wants an event. CPU of the process.
"""

from __future__ import annotations

import asyncio
import sys
import time
from contextlib import ExitStack

import uvloop

from actors import addresses
from actors.controllers.triggers import Triggers
from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event
from actors.model.session import Session
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord
from actors.runtime import Context, Effects, LoopActor, LoopHost, handles
from actors.store.event_bus import EventBus
from actors.store.replica import Published, Subscribe
from jobd.api.base.event_tail import EventTails

_EVENTS = 500


class _Replica(LoopActor):
    """Has nothing to order."""

    @handles(Subscribe)
    def subscribe(self, message: Subscribe, context: Context) -> Effects:
        return None


def _state(triggers: int) -> State:
    state, template = State(), JobSpec(name="t", type="command", argv=("true",))
    state.apply(Txn((), ((keys.session("n"), encode(Session("up", 1, 1, "n"))),)))
    state.apply(Txn((), ((keys.template("t"), encode(template)),)))
    for number in range(triggers):
        source = EventSource((f"app{number}:*",))
        record = TriggerRecord(
            principal="p", created_ms=1, updated_ms=1,
            target=Target("job", "t"), events=source, after=(1, 0),
        )  # fmt: skip
        state.apply(Txn((), ((keys.trigger(f"t{number}"), encode(record)),)))
    return state


async def _cost(triggers: int, listeners: int) -> float:
    """Return the CPU of an event that nobody wants, in milliseconds."""
    host, state, tails = LoopHost(), _state(triggers), EventTails()
    with ExitStack() as stack:
        for number in range(listeners):
            stack.enter_context(tails.open((f"app{number}:*",), None))
        host.spawn(_Replica, addresses.REPLICA)
        host.spawn(lambda: EventBus(0, [], observe=tails.publish), addresses.EVENT_BUS)
        host.spawn(lambda: Triggers(state, Peers("n")), addresses.TRIGGERS)
        await asyncio.sleep(0.1)
        before_s = time.process_time()
        for number in range(_EVENTS):
            event = Event(state.revision + 1 + number, 0, 1, "order:made", "orders/1")
            host.tell(addresses.EVENT_BUS, Published((event,)))
            for _ in range(8):  # until the triggers have looked at it
                await asyncio.sleep(0)
        await asyncio.sleep(0.1)
        took_ms = (time.process_time() - before_s) * 1000 / _EVENTS
    await host.shutdown()
    return took_ms


def main() -> None:
    many = int(sys.argv[1]) if len(sys.argv) > 1 else 1_000
    for triggers, listeners in ((0, 0), (many, 0), (0, many), (many, many)):
        took_ms = uvloop.run(_cost(triggers, listeners))
        print(f"{triggers:>5} triggers, {listeners:>5} listeners: {took_ms:.3f} ms of CPU an event")


if __name__ == "__main__":
    main()

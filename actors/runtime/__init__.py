"""The actor runtime: JobD's own engine, on an event loop, in threads or in a seeded simulation.

The runtime knows nothing about jobs. Actors are written against the modules `effects`, `actor` and
`signals`, and a host runs them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from actors.lazy_names import export_lazily
from actors.runtime.messages.actor_row import ActorRow
from actors.runtime.messages.effects import (
    After,
    Ask,
    CancelTimer,
    Effect,
    Effects,
    Fail,
    Item,
    PassOn,
    Reply,
    ReplyTo,
    Stop,
    Tell,
    Watch,
)
from actors.runtime.messages.invoke import Invoke
from actors.runtime.messages.principal import Principal
from actors.runtime.messages.signals import (
    Answered,
    Failed,
    Inspect,
    Ping,
    StreamClosed,
    StreamCredit,
    Terminated,
)

if TYPE_CHECKING:
    from actors.runtime.engine.actor import Behaviour, Clock, Context, LoopActor, handles
    from actors.runtime.engine.engine import Engine
    from actors.runtime.engine.future import LoopFuture
    from actors.runtime.engine.outlet import Outlet
    from actors.runtime.engine.ref import ActorRef
    from actors.runtime.engine.stream import Stream
    from actors.runtime.engine.thread_actor import ThreadActor
    from actors.runtime.hosts.faults import Faults
    from actors.runtime.hosts.host import LoopHost
    from actors.runtime.hosts.sim_host import SimHost

# The client library uses the codec and the messages, but runs no actors.
export_lazily(
    __name__,
    {
        "engine.actor": "Behaviour Clock Context LoopActor handles",
        "engine.engine": "Engine",
        "engine.future": "LoopFuture",
        "engine.outlet": "Outlet",
        "engine.ref": "ActorRef",
        "engine.stream": "Stream",
        "engine.thread_actor": "ThreadActor",
        "hosts.faults": "Faults",
        "hosts.host": "LoopHost",
        "hosts.sim_host": "SimHost",
    },
)

__all__ = [
    "ActorRef",
    "ActorRow",
    "After",
    "Answered",
    "Ask",
    "Behaviour",
    "CancelTimer",
    "Clock",
    "Context",
    "Effect",
    "Effects",
    "Engine",
    "Fail",
    "Failed",
    "Faults",
    "Inspect",
    "Invoke",
    "Item",
    "LoopActor",
    "LoopFuture",
    "LoopHost",
    "Outlet",
    "PassOn",
    "Ping",
    "Principal",
    "Reply",
    "ReplyTo",
    "SimHost",
    "Stop",
    "Stream",
    "StreamClosed",
    "StreamCredit",
    "Tell",
    "Terminated",
    "ThreadActor",
    "Watch",
    "handles",
]

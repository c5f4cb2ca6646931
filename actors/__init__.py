"""JobD's actor system. Most of a node's stateful components are actors.

Six actors do the main work. Each one's file begins with its messages and an example.

    actor               file                           what it does
    scheduler           execution/scheduler.py         claims pending jobs for its node
    slot                execution/slot.py              sees one attempt through to its cleanup
    GPU gate            execution/gpus.py              says which of its node's GPUs jobs may use
    pipeline run        controllers/pipeline_run.py    starts each step once the step is ready
    stream partition    topics/partition.py            stores and replicates a topic's records
    replica             store/replica.py               commits transactions to the replicated store

A job begins as a transaction, which the API submits for a user, a pipeline run for a step, or a
consumer for a partition's records. The replica commits the transaction, and the job appears in the
change feed on every node. A scheduler with enough room claims the job in another transaction,
which creates an attempt. If two nodes claim the same job, the store accepts one claim. For a GPU
job, the scheduler chooses among the GPUs that the gate currently lists as usable.

The scheduler gives the attempt to a slot. A separate process, the job supervisor, runs the attempt
on the slot's behalf. The slot's last transaction ends the job or schedules a retry. If the job was
a step, its pipeline run then starts the steps that needed it. A finished job is copied to the
history, and `controllers/evictor.py` deletes it from the store after its retention.

The actors mostly pass messages. Their decisions are pure functions in `core`, and `addresses.py`
names a node's other actors. `docs/internals/job-path.md` follows a job through the code in detail.

This module is also the public API for writing your own actors and calling them from any process
(see `docs/guides/actors.md`):

    import actors

    @actors.remote
    class Counter:
        def __init__(self, start=0): self.n = start
        def add(self, k): self.n += k; return self.n

    counter = Counter.options(name="counter", max_restarts=3).remote(10)
    assert actors.get(counter.add.remote(5)) == 15

Names are loaded on first use (PEP 562), so importing one part of the package, as `jobctl` does,
doesn't load the rest.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from actors.errors import (
        ActorDied,
        ActorUnavailable,
        AskTimeout,
        Cancelled,
        Conflict,
        JobdError,
        MailboxFull,
        NotFound,
        TaskError,
    )
    from actors.user.actor_class import ActorClass, remote
    from actors.user.handle import ActorHandle
    from actors.user.method import method
    from actors.user.pool import ActorPool
    from actors.user.ref import Ref
    from actors.user.results import Results
    from actors.user.verbs import (
        cancel,
        connect,
        disconnect,
        get,
        get_actor,
        kill,
        put,
        wait,
    )

__all__ = [
    "ActorClass",
    "ActorDied",
    "ActorHandle",
    "ActorPool",
    "ActorUnavailable",
    "AskTimeout",
    "Cancelled",
    "Conflict",
    "JobdError",
    "MailboxFull",
    "NotFound",
    "Ref",
    "Results",
    "TaskError",
    "cancel",
    "connect",
    "disconnect",
    "get",
    "get_actor",
    "kill",
    "method",
    "put",
    "remote",
    "wait",
]

_ERRORS: Final = "actors.errors"
_VERBS: Final = "actors.user.verbs"
_PLACES: Final = {
    "ActorClass": "actors.user.actor_class",
    "ActorHandle": "actors.user.handle",
    "ActorPool": "actors.user.pool",
    "Ref": "actors.user.ref",
    "Results": "actors.user.results",
    "cancel": _VERBS,
    "connect": _VERBS,
    "disconnect": _VERBS,
    "get": _VERBS,
    "get_actor": _VERBS,
    "kill": _VERBS,
    "method": "actors.user.method",
    "put": _VERBS,
    "remote": "actors.user.actor_class",
    "wait": _VERBS,
}


if not TYPE_CHECKING:  # otherwise a type checker would accept any name as an attribute

    def __getattr__(name: str) -> Any:
        if name not in __all__:
            raise AttributeError(f"module 'actors' has no attribute {name!r}")
        value = getattr(importlib.import_module(_PLACES.get(name, _ERRORS)), name)
        globals()[name] = value
        return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})

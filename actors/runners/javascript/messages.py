"""Messages between the job supervisor and a worker, framed like the supervisor's own protocol.

A worker exits with the job supervisor that started it. But a job supervisor outlives an upgrade and
then starts workers of the new release, so workers must not send new kinds of message.
"""

from __future__ import annotations

from typing import Final, Literal

import msgspec

ABORT_HTTP: Final = "abort_http"  # the operation that ends the request with the same call number


# -- to a worker


class Run(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Run a job: `code` is the module or script that it begins with, by its name in `modules`.

    `given` is JSON: what `ctx` has, and the `function` to call, null for the usual ones.
    """

    code: str
    modules: dict[str, str]
    given: bytes
    avoids_node_branch: bool = False  # see `node_branch.py`


class Source(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The next piece of a module for the following `Run`, whose frame could not hold it."""

    name: str
    piece: str


class Answer(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """What a call came to, as JSON; a failure is `{name, message}`."""

    call: int
    is_good: bool
    value: bytes


class Abort(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The job is to end. SIGTERM says the same to a script that doesn't wait."""


ToWorker = Source | Run | Answer | Abort


# -- from a worker


class Ready(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """It takes jobs now; `lacks` says which protection this machine doesn't have."""

    lacks: str = ""


class Log(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Lines of stdout (1) or stderr (2), with their ends."""

    stream: Literal[1, 2]
    text: bytes


class Alive(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The script called `ctx.heartbeat`."""


class Listens(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The script listens to `ctx.signal`, so it may finish when it is to end."""


class Call(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The script asks for something outside; `arguments` are a JSON array."""

    call: int
    operation: str
    arguments: bytes


class Output(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The next piece of the job's output, which is JSON; sent once the job is done."""

    piece: bytes


class Ended(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """How the job ended. `error` is what a person reads: of a script's error, with its place."""

    how: Literal["done", "failed", "memory", "stopped"]
    error: str = ""
    cpu_ms: int = 0
    code: int = 1  # the exit code, if it has failed


FromWorker = Ready | Log | Alive | Listens | Call | Output | Ended

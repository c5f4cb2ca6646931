"""The response to `Inspect`."""

from __future__ import annotations

from typing import Literal, NamedTuple

State = Literal["starting", "running", "stopping", "stopped"]


class ActorRow(NamedTuple):
    """One row of `inspect()`."""

    address: str
    cls: str
    mailbox: int
    handled: int
    restarts: int
    state: State
    incarnation: int
    parent: str = ""  # the root's is ""
    seconds: float = 0.0  # in its handlers, over all incarnations
    last_error: str = ""  # of its last crash, or of the last failure that it isolated

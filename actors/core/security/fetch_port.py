"""An outgoing HTTP request of a node, and its response."""

from __future__ import annotations

from typing import NamedTuple


class Outgoing(NamedTuple):
    """One POST. `private_headers` go to the origin of the URL only, not to where it redirects.

    `secrets` are those of their values that are masked where an answer repeats them.
    """

    url: str
    headers: dict[str, str]
    private_headers: dict[str, str]
    body: bytes
    timeout_ms: int
    secrets: tuple[str, ...] = ()


class Received(NamedTuple):
    """The answer's status and the beginning of its body; 0 is none, and `detail` says why.

    `retry_after` is that header, as it came. An alert that has failed may still have `reached` some
    recipients, and `is_unconfirmed` if it may have reached others.
    """

    status: int
    detail: str
    retry_after: str = ""
    reached: tuple[str, ...] = ()
    is_unconfirmed: bool = False

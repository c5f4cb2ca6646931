"""The facts behind the advice to place a definition. They are sent to clients, and not stored."""

from __future__ import annotations

import msgspec


class Unpinned(msgspec.Struct, frozen=True):
    """A definition of some `kind` that names its machine, but has no placement.

    You can pin it to `node`. If `is_example`, JobD doesn't know which node has its files.
    """

    problem: str
    kind: str
    node: str
    is_example: bool

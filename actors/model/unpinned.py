"""Where a definition runs, and how to change that. These facts go to clients, and aren't stored."""

from __future__ import annotations

import msgspec


class Unpinned(msgspec.Struct, frozen=True, omit_defaults=True):
    """A definition or an app of some `kind` that has no placement.

    You can pin it to `node`. If `is_example`, JobD doesn't know which node has its files. If it
    `is_spread`, it already runs on any node.
    """

    problem: str
    kind: str
    node: str
    is_example: bool
    is_spread: bool = False


class RunsOn(msgspec.Struct, frozen=True, kw_only=True):
    """Where a definition will run, in a cluster of several nodes.

    `message` is the `text`, followed by the setting that pins the work if it has no placement.
    With `unpinned`, a client can give that setting in its own syntax.
    """

    text: str
    message: str
    usual_node: str | None = None
    unpinned: Unpinned | None = None

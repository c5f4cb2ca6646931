"""Where a definition runs, and how to change that. These facts go to clients, and aren't stored."""

from __future__ import annotations

import msgspec


class Unpinned(msgspec.Struct, frozen=True, omit_defaults=True):
    """A definition or an app of some `kind` that has no placement, and waits for its node.

    `problem` says where it runs. `node` is empty, and both flags are false.
    """

    problem: str
    kind: str
    node: str
    is_example: bool
    is_spread: bool = False


class RunsOn(msgspec.Struct, frozen=True, kw_only=True):
    """Where a definition will run, in a cluster of several nodes.

    `message` is the `text`, followed by the setting that allows any node if another one fits.
    With `unpinned`, a client can give that setting in its own syntax.
    """

    text: str
    message: str
    usual_node: str | None = None
    unpinned: Unpinned | None = None

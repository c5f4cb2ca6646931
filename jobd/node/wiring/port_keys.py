"""Authenticate connections to the cluster port: by key, or by user on loopback without keys."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

from actors.backends import bubblewrap
from actors.backends.machine.connection_user import may_be_isolated, user_at
from actors.core.store.view import View
from actors.errors import ConfigError, Forbidden
from actors.model.epoch import Epoch
from actors.runtime.engine.actor import Clock
from actors.runtime.transport.curve import Curve, public_of
from actors.runtime.transport.keys import Keys
from actors.runtime.transport.origin import Origin
from jobd.node.config.cluster import ClusterSection
from jobd.node.data.link_keys import LinkKeys
from jobd.node.serving.allow_list import AllowList

_REFUSED_S: Final = 1.0
_REFUSED_KEPT: Final = 256


def open_keys(
    data: Path,
    settings: ClusterSection,
    clock: Clock,
    view: View | None = None,
    epoch: Callable[[], Epoch] | None = None,
) -> Keys | None:
    """Return the keys of the cluster port, None for a node without. Raises ConfigError."""
    files = LinkKeys(data)
    own = files.own()
    if own is None:
        return None
    named = map(bytes.fromhex, settings.keys.values())
    return Keys(own, AllowList(files, clock, named, view, epoch).role_of)


class SameUserCheck:
    """Admits connections without a key only from this user or root, and not from isolated jobs.

    A refusal is good for a moment: the tables of the kernel are long on a busy machine, and who was
    refused may ask again and again.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._refused: dict[Origin, float] = {}  # when

    def check(self, origin: Origin) -> None:
        """Raise Forbidden for a connection of another user."""
        now_s = self._clock.monotonic_s()
        if now_s - self._refused.get(origin, -_REFUSED_S) >= _REFUSED_S:
            if _is_trusted(origin):
                return
            self._refused[origin] = now_s
            while len(self._refused) > _REFUSED_KEPT:
                del self._refused[next(iter(self._refused))]
        raise Forbidden(
            "without keys, a node can only connect to nodes that the same user runs on this "
            "machine",
            remedy="give each node keys: `jobd keys new`",
        )


def _is_trusted(origin: Origin) -> bool:
    user = user_at(origin.remote, origin.local)
    if user != os.geteuid():
        return user == 0
    return not (
        bubblewrap.find_tool(bubblewrap.NAME) and may_be_isolated(origin.remote, origin.local)
    )


def join_keys(keys: Keys | None, secret: str) -> tuple[bytes, str]:
    """Return the public key of a join token's secret, and this node's own as a text.

    Both are empty for a node without keys.
    """
    if keys is None:
        return b"", ""
    return public_of(bytes.fromhex(secret)), keys.own.public.hex()


def ticket_of(keys: Keys | None, secret: str, cluster_key: str) -> Curve | None:
    """Return the pair to join with, None where links are not encrypted. Raises ConfigError."""
    if bool(keys) != bool(cluster_key):
        raise ConfigError(
            "the cluster's links are encrypted, and this node has no key"
            if cluster_key
            else "this node has a key, and the cluster's links are not encrypted",
            remedy="create a key with `jobd keys new --data DIR` before the node's first start"
            if cluster_key
            else "create keys on every node of the cluster, or join without a key",
        )
    if not cluster_key:
        return None
    pair = bytes.fromhex(secret)
    return Curve(public_of(pair), pair)


def check_peers(keys: Keys | None, settings: ClusterSection, bound: str) -> None:
    """Check that a node with keys knows those of its peers. Raises ConfigError."""
    if keys is None:
        return
    own = {bound, settings.bind, settings.advertise}
    unknown = [
        peer for peer in settings.bootstrap_peers if peer not in settings.keys and peer not in own
    ]
    is_named = keys.own.public in map(bytes.fromhex, settings.keys.values())
    may_be_self = 0 if is_named or own & set(settings.bootstrap_peers) else 1
    if len(unknown) > may_be_self:
        raise ConfigError(
            f"cluster.keys has no key for {unknown[0]}",
            remedy="add the key that `jobd keys show` prints on that node",
        )

"""`node/<id>`: a node's name, addresses, keys and drain state, which outlast its sessions."""

from __future__ import annotations

import msgspec

from actors.model.gpu import Card
from actors.model.resources import Resources


class NodeProfile(msgspec.Struct, frozen=True, array_like=True):
    """What a node offers to jobs. Unlike its heartbeats, this is still known while it is away."""

    slots: int
    resources: Resources
    job_types: tuple[str, ...]
    labels: dict[str, str] = {}
    own_slots: dict[str, int] = {}  # of the executors that don't share the node's slots
    cards: tuple[Card, ...] = ()
    wait_ms: int = 0  # `node.wait_when_away`
    pools: dict[str, str] = {}  # the place of each pool in its configuration, held or not
    devices: tuple[str, ...] = ()  # as listed, connected or not
    is_on_windows_drive: bool = False  # its data directory, under WSL
    machine: str = ""  # as the clients on its machine state it when they save a definition
    has_no_vote: bool = False  # at present; the state doesn't list the voters


class EndedChange(msgspec.Struct, frozen=True, array_like=True):
    """How a remote upgrade, change of settings or restart has ended. The node has the details."""

    id: str
    kind: str
    state: str
    at_ms: int


class NodeSettings(msgspec.Struct, frozen=True, array_like=True):
    """The changed settings that a restored node inherits, and the keys of those that it doesn't."""

    values: dict[str, bool | int | str | tuple[str, ...]]
    named: tuple[str, ...]


class NodeRecord(msgspec.Struct, frozen=True, array_like=True):
    """A node's record. The node writes it when it joins or changes, and operators cordon it.

    `address` is where other nodes reach its cluster port, or "" if it only makes outgoing
    connections. `key` is its public CURVE key, and `seal_key` its public X25519 key, which is empty
    until it has one.

    `drain` is the mode of a drain in progress, and `drain_by_ms` its deadline, or 0 if there is
    none. Jobs stay off the node's GPUs until `gpus_paused_until_ms`.
    """

    name: str
    address: str = ""
    http: str = ""
    key: bytes = b""
    seal_key: bytes = b""
    cordoned: bool = False
    drain: str = ""  # "", "finish" or "requeue"
    drain_by_ms: int = 0
    level: int = 1  # the highest value schema that it reads
    worker: bool = False  # it is never to vote
    gpus_paused_until_ms: int = 0
    profile: NodeProfile | None = None
    kafka: str = ""  # where Kafka clients reach it: tcp://HOST:PORT or tls://HOST:PORT
    version: str = ""  # of JobD
    remote_upgrades: bool = False  # its owner allows them, so the cluster's level waits for it
    last_change: EndedChange | None = None
    wanted_ms: int = 0  # the time of its last `jobd:node:wanted`
    settings: NodeSettings | None = None
    is_leaving: bool = False  # its drain is a part of its removal
    pause_lets_finish: bool = False  # the pause of its GPUs waits for jobs that can't restart

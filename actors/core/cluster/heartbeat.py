"""The heartbeat: the status that each node periodically sends to every other node.

A heartbeat is only a hint, and its contents never enter the store. A node that acts on a heartbeat
makes its transaction conditional on the revisions that it read.
"""

from __future__ import annotations

from typing import Final

import msgspec

from actors.core.placement import NodeCapacity, Offer, PoolRoom
from actors.model.devices import NodeDevices
from actors.model.gpu import Card, GpuWorker
from actors.model.wait import Cap, Wait

# Conditions: what keeps a node from all that it could do.
CLOCK_SKEW: Final = "clock_skew"  # its clock is off: it decides nothing that depends on time
DISK_LOW: Final = "disk_low"  # it deletes caches and old logs early
DISK_STAYS_LOW: Final = "disk_stays_low"  # cleaning has left it low
DISK_SHORT: Final = "disk_short"  # it has no room for files, and only an admin can make some
ENGINE_AWAY: Final = "engine_away"  # its container engine doesn't answer any more
ISOLATED: Final = "isolated"  # no majority of voters is in contact: it starts nothing new
NOT_READY: Final = "not_ready"  # it has not finished starting


class Heartbeat(msgspec.Struct, frozen=True, kw_only=True):
    """`sent_ms` is the sender's own wall clock, uncorrected: others make the cluster's of it.

    `session` is the revision of its session, 0 while it has none. `heard` is how long ago it heard
    each other node, in milliseconds. `revision` and `executed` say how far it has applied,
    `recorded` below which revision all that ended is durably in its history. `addresses` are by
    door: `http`, `cluster`. `zone_data` is the release of its time zones.
    `gpus` are its cards, of which `Attempt.gpus` says what is held. `offers` are by executor.
    `linked` lists the nodes to which the sender can forward requests, and `pools` the pools that it
    holds. `details` has the messages of those `conditions` whose text varies. `busy_servers`
    says what its servers are doing, by attempt. `warm_servers` are idle, but keep their room from
    the jobs that they interrupted. `overdue` describes its overdue results, if they are bulky.
    """

    node: str
    incarnation: int
    session: int
    sent_ms: int
    heard: dict[str, int]
    capacity: NodeCapacity
    revision: int = 0
    executed: int = 0
    recorded: int = 0
    conditions: tuple[str, ...] = ()
    addresses: dict[str, str] = {}
    version: str = ""
    zone_data: str = ""
    gpus: tuple[Card, ...] = ()
    offers: dict[str, Offer] = {}
    linked: tuple[str, ...] = ()
    pools: dict[str, PoolRoom] = {}
    details: dict[str, str] = {}
    busy_servers: dict[str, str] = {}
    devices: NodeDevices = NodeDevices()
    warm_servers: tuple[str, ...] = ()
    gpu_workers: tuple[GpuWorker, ...] = ()
    waits: tuple[Wait, ...] = ()
    overdue: str = ""
    caps: tuple[Cap, ...] = ()

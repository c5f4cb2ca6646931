"""Show nodes to Kafka clients as brokers.

Every node serves every partition and every group. Leaders and coordinators only spread the clients
over the nodes, and save a hop where a partition's owner has a listener.
"""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Collection

from actors.core.cluster.availability import is_up
from actors.core.store.view import View
from actors.model import keys
from jobd.discovery import is_loopback
from jobd.node.kafka.wire.cluster import Broker


def broker_id(node: str) -> int:
    """Return the number under which clients know a node."""
    return zlib.crc32(node.encode()) >> 1


def brokers_of(view: View, own: str, url: str) -> dict[str, Broker]:
    """Return the nodes that a client of the listener at `url` can use, by their ids.

    They are up, and agree with this listener about TLS. An address on loopback counts only if the
    nodes also reach each other on loopback, which means that they share a machine.
    """
    own_entry = view.get(keys.node(own))
    is_local = own_entry is not None and _is_local(own_entry.record.address)
    found = {own: _broker(own, url)}
    for key, entry in view.scan(keys.NODES):
        node, record = keys.last(key), entry.record
        scheme, _, address = record.kafka.partition("://")
        if node == own or not url.startswith(f"{scheme}://"):
            continue
        is_reachable = not _is_local(address) or (is_local and _is_local(record.address))
        if is_reachable and is_up(view, node):
            found[node] = _broker(node, record.kafka)
    return found


def chosen(name: str, nodes: Collection[str]) -> str:
    """Return the node that stands for a name. It changes only when that node comes or goes."""
    return max(nodes, key=lambda node: hashlib.sha256(f"{node} {name}".encode()).digest())


def _broker(node: str, url: str) -> Broker:
    host, _, port = url.partition("://")[2].rpartition(":")
    return Broker(id=broker_id(node), host=host.strip("[]"), port=int(port))


def _is_local(address: str) -> bool:
    return is_loopback(address.rpartition(":")[0])

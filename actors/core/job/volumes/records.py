"""Record which nodes have a named volume.

Rules:
- A claim adds its node, and checks the record. So of two jobs that would create a volume on
  different nodes at the same time, only one starts, and the other follows it.
- Each node also lists its own volumes regularly. That adds those that no job has created, and drops
  those that have been deleted.
- A volume that one of the node's attempts names counts as there, since it may not be created yet.
- A node that has left the cluster has no volumes.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import islice
from typing import Final

from actors import limits
from actors.core.cluster.adoption import is_member
from actors.core.job.work import put
from actors.core.records.content import Change
from actors.core.security.confinement import mounted_volumes
from actors.core.store.level import has_new_defaults
from actors.core.store.txn import Check, Op, Txn, as_read
from actors.core.store.view import View
from actors.core.supervisor.isolation import ISOLATED_HOMES, isolation_scope
from actors.core.supervisor.volume import is_name
from actors.model import keys
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.model.volume import CONTAINER, HOME, USER, VolumeNodes

_NAME_CHARS: Final = 255  # a volume is a directory
_ANONYMOUS: Final = re.compile("[0-9a-f]{64}")  # an engine may have thousands of these


def named_volumes(spec: JobSpec) -> list[Key[VolumeNodes]]:
    """Return the keys of the named volumes that a job would use on its node."""
    if "volumes" not in spec.backend or spec.placement.pool is not None:
        return []
    sources = (volume.get("source") or "" for volume in mounted_volumes(spec))
    return list(_keys_of(_scope_for(spec), sources))


def _scope_for(spec: JobSpec) -> str:
    if spec.type == "container":
        return CONTAINER
    return isolation_scope(spec) or (USER + spec.user if spec.user else HOME)


def _keys_of(scope: str, sources: Iterable[str]) -> Iterator[Key[VolumeNodes]]:
    for source in sources:
        if is_name(source) and len(source) <= _NAME_CHARS and not _ANONYMOUS.fullmatch(source):
            yield keys.volume(scope, source)


def _scope_of(volume: str) -> str:
    return volume.split("/")[1]


def nodes_with(view: View, volume: Key[VolumeNodes]) -> list[str]:
    """Return the nodes that have a volume, whether or not they are up."""
    entry = view.get(volume)
    return [node for node in entry.record.nodes if is_member(view, node)] if entry else []


def best_stocked(view: View, spec: JobSpec, nodes: Iterable[str]) -> list[str]:
    """Return those nodes that have the most of a job's volumes. Its first volume breaks a tie."""
    holders = [nodes_with(view, volume) for volume in named_volumes(spec)]
    stocks = {node: [node in each for each in holders] for node in nodes}
    best = max(stocks.values(), key=lambda stock: (sum(stock), stock), default=[])
    return [node for node, stock in stocks.items() if stock == best and any(stock)]


def created_by_claim(view: View, spec: JobSpec, node: str) -> Change:
    """Return the change by which a claim gives its node the job's volumes."""
    new = [volume for volume in named_volumes(spec) if node not in nodes_with(view, volume)]
    return _change(view, node, dict.fromkeys(new if has_new_defaults(view) else (), True))


def recorded_on(view: View, node: str) -> set[Key[VolumeNodes]]:
    """Return the volumes that a node has by their records."""
    return {key for key, entry in view.scan(keys.VOLUMES) if node in entry.record.nodes}


def scopes_to_list(view: View) -> set[str]:
    """Return the scopes that a node looks at. It searches no home that no job has used."""
    used = (_scope_of(key) for key, _ in view.scan(keys.VOLUMES))
    return {CONTAINER, HOME, *ISOLATED_HOMES, *used}


def report(
    view: View,
    node: str,
    listed: Mapping[str, Iterable[str]],
    unused: Collection[Key[VolumeNodes]],
    now_ms: int,
) -> Txn | None:
    """Return the transaction that makes the records agree with a node's listing, if they differ.

    `listed` has the names in each scope that could be read. `unused` are the node's recorded
    volumes that none of its attempts has named, either before the listing or after it.
    """
    found = {volume for scope, names in listed.items() for volume in _keys_of(scope, names)}
    gone = (volume for volume in unused if _scope_of(volume) in listed and volume not in found)
    wanted = dict.fromkeys(found - recorded_on(view, node), True) | dict.fromkeys(gone, False)
    change = _change(view, node, wanted)
    return Txn(change.checks, change.ops, now_ms=now_ms) if change.ops else None


def _change(view: View, node: str, wanted: Mapping[Key[VolumeNodes], bool]) -> Change:
    """Write as many of the records as fit into a transaction. Later reports write the others."""
    checks, ops = list[Check](), list[Op]()
    for volume, has_it in islice(wanted.items(), limits.MEMBERS_PER_TXN):
        checks.append(as_read(view, volume))
        others = [other for other in nodes_with(view, volume) if other != node]
        nodes = (*others, node) if has_it else tuple(others)
        ops.append(put(volume, VolumeNodes(nodes)) if nodes else (volume, None))
    return Change(tuple(checks), tuple(ops))

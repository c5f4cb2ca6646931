"""Warn on submission if a job's pool or the cluster's hardware doesn't fit it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from actors.core.alert.announce import destinations
from actors.core.cluster.node_names import is_known
from actors.core.gpu.admission import lack
from actors.core.scheduling.pool_report import pool_reasons
from actors.core.store.view import View
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

NO_ALERTS: Final = Notice("no_alerts", "nobody will be notified", "run `jobctl alert add`")


def fit_warnings(gateway: Gateway, spec: JobSpec) -> list[SpecWarning]:
    """Return warnings if the job would wait in an idle cluster, risk its work or notify nobody."""
    found = _placement_warnings(gateway, spec)
    if spec.notify and not destinations(gateway.view):
        found.append(SpecWarning("$.notify", NO_ALERTS))
    return found


def _placement_warnings(gateway: Gateway, spec: JobSpec) -> list[SpecWarning]:
    if spec.placement.pool is None:
        found = _gpu_warnings(gateway, spec) or _size_warnings(gateway, spec)
        return found + list(_node_warnings(gateway.view, spec))
    return [
        _waiting("$.placement.pool", reason["message"], "choose another pool, or set this one up")
        for reason in pool_reasons(gateway.view, list(gateway.rooms()), spec)
        if reason["code"] == "pool_unknown" or reason.get("problem") == "dataset"
    ]


def _node_warnings(view: View, spec: JobSpec) -> Iterator[SpecWarning]:
    """Yield the warnings about a job whose machine is unknown, or may vanish."""
    if (node := spec.placement.node) and not is_known(view, node):
        remedy = "choose another node, or add this one"
        yield _waiting("$.placement.node", f"there is no node {node}", remedy)
    has_copies = spec.checkpoint is not None and spec.checkpoint.copy_every_ms
    if spec.is_resumable and has_copies and spec.artifacts is None:
        notice = Notice(
            "unnamed_results",
            "when the job succeeds, its copies are deleted and only its node has its files",
            "name its results with --get (`artifacts`), so that they reach another machine",
        )
        yield SpecWarning("$.checkpoint.copy_every", notice)


def _gpu_warnings(gateway: Gateway, spec: JobSpec) -> list[SpecWarning]:
    if spec.gpu is None:
        return []
    lacks = [(room, lack(spec.gpu, room.cards)) for room in gateway.known_rooms() if room.cards]
    never = [(room, found) for room, found in lacks if found is not None and found.permanent]
    if len(never) < len(lacks):
        return []
    why = "no node has a GPU"
    if never:
        room, found = never[0]
        why = f"on node {room.capacity.name}, it {found.text}"
    return [_waiting("$.resources.gpu", why, "add a suitable GPU, or change the request")]


def _size_warnings(gateway: Gateway, spec: JobSpec) -> list[SpecWarning]:
    asked = spec.resources
    if not asked.kinds or any(
        not asked.beyond(room.capacity.total) for room in gateway.known_rooms()
    ):
        return []
    nodes = (room.capacity for room in gateway.known_rooms())
    largest = min(nodes, key=lambda node: asked.share_of(node.total), default=None)
    if largest is None:
        return []
    kind = asked.beyond(largest.total)[0]
    has = largest.total.text(kind)
    why = f"it needs {asked.text(kind)} {kind}, but node {largest.name} has {has}"
    return [_waiting(f"$.resources.{kind}", why, "add a larger node, or change the request")]


def _waiting(path: str, why: str, remedy: str) -> SpecWarning:
    return SpecWarning(path, Notice("no_fitting_node", f"the job will wait: {why}", remedy))

"""Give the spec of a submitted job another node or pool."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from actors.core.cluster.node_names import is_known
from actors.core.job.origin.input import whole
from actors.core.job.origin.shared_code import with_shared_code
from actors.core.scheduling.pool_report import pool_reasons
from actors.core.spec import job_from_mapping
from actors.errors import InvalidInput, NotFound
from actors.model.spec import JobSpec, Placement, Trigger
from jobd.api.jobs.written_job import written_job

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


def placed(spec: JobSpec, placement: Placement) -> JobSpec:
    """Return a spec in another place. In a pool, it loses the keys that have no effect there."""
    if placement.pool is None:
        return replace(spec, placement=placement)
    backend = {key: value for key, value in spec.backend.items() if key not in ("reuse", "idle_ms")}
    return replace(spec, placement=placement, preempt=False, backend=backend)


def placed_anew(gateway: Gateway, node: str | None, pool: str | None, spec: JobSpec) -> JobSpec:
    """Return the spec, if the new place would accept it. Raises InvalidSpec, NotFound."""
    view, placement = gateway.view, Placement(node=node, pool=pool)
    if node is not None and not is_known(view, node):
        raise NotFound(f"there is no node {node}", remedy="`jobctl node list` shows the nodes")
    plain = replace(with_shared_code(view, spec), placement=placement, trigger=Trigger())
    written = written_job(whole(view, replace(plain, module_digest="")))
    if job_from_mapping(written, now_ms=0, is_stored=True).placement.pool != pool:
        raise InvalidInput("a durable function runs on a node", remedy="give it a node")
    spec = placed(spec, placement)
    if pool is None:
        return spec
    gateway.check_pool(spec)
    for reason in pool_reasons(view, list(gateway.rooms()), spec):
        if reason["code"] == "pool_unknown":
            raise NotFound(reason["message"], remedy="`jobctl pool list` shows the pools")
    return spec

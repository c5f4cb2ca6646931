"""Decide what confined work may do. Work is confined if its submitter lacks the scope `host`.

The mark is a part of the spec, so it holds whoever starts or repeats the work. A confined command
or Python job is isolated, a confined container gets nothing of its node but the shared folders,
and the token of a confined job lacks `host`. Only `host` can change work without the mark.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.supervisor.isolation import GET_HOST, has_artifacts_in_cwd
from actors.core.supervisor.volume import is_name, volumes_of
from actors.errors import Forbidden
from actors.model.spec import JobSpec

_VOLUME_PREFIX: Final = "jobd-confined-"
_PLAIN_NETWORKS: Final = ("bridge", "none")


def needs_host(action: str, instead: str = "") -> Forbidden:
    """Return the error for an action that only the scope `host` allows."""
    remedy = f"{instead}, or {GET_HOST}" if instead else GET_HOST
    return Forbidden(f"{action} needs the scope host", remedy=f"{remedy[0].upper()}{remedy[1:]}.")


def check_confined(spec: JobSpec) -> None:
    """Raise Forbidden if a confined job asks for more of a node than confinement gives."""
    if spec.confined and spec.placement.pool is None:
        for key in _privileges(spec):
            raise needs_host(f"a job with {key}", "leave that out")


def _privileges(spec: JobSpec) -> Iterator[str]:
    if spec.is_isolated and spec.user is not None:
        yield "`user`"
    if has_artifacts_in_cwd(spec):
        yield "artifacts in its `cwd`"
    if "build" in spec.backend:  # a Dockerfile reaches more of the machine than a container
        yield "`build`"
    if spec.devices:
        yield "`devices`"
    if (network := spec.backend.get("network", "bridge")) not in _PLAIN_NETWORKS:
        yield f"`network: {network}`"
    if any(volume.get("selinux") for volume in volumes_of(spec.backend)):
        yield "an SELinux label"


def mounted_volumes(spec: JobSpec) -> list[dict[str, Any]]:
    """Return a job's volumes. A confined container has names of its own, and only reads paths."""
    volumes = volumes_of(spec.backend)
    if spec.confined and spec.type == "container" and spec.placement.pool is None:
        return list(map(_confined_volume, volumes))
    return volumes


def _confined_volume(volume: dict[str, Any]) -> dict[str, Any]:
    if is_name(source := volume["source"]):
        return volume | {"source": _VOLUME_PREFIX + source}
    return volume | {"read_only": True}

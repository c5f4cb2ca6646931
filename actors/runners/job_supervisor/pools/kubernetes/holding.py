"""Take hold of a namespace: check the cluster's version and permissions, and fence older holders.

A Lease object in the namespace keeps the newest epoch. A holder raises it before it looks at any
Pod, and reads it again between creating a Pod and releasing that Pod. A Pod that an older holder
releases therefore existed when the newer holder listed the Pods.
"""

from __future__ import annotations

import asyncio
import re
from typing import Final

from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.api import ROLE_REMEDY, Api
from actors.runners.job_supervisor.pools.kubernetes.manifest import Holder
from actors.runners.job_supervisor.pools.kubernetes.pod import EPOCH_ANNOTATION, Fields, Metadata

_OLDEST: Final = (1, 30)  # the first release in which scheduling gates can't be turned off
_LEASES: Final = "/apis/coordination.k8s.io/v1/namespaces/{}/leases"
_REVIEWS: Final = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
PERMISSIONS: Final = {
    ("", "pods"): ("create", "get", "list", "watch", "patch", "delete"),
    ("", "pods/log"): ("get",),
    ("", "pods/exec"): ("create", "get"),
    ("", "secrets"): ("create",),
    ("", "events"): ("list",),
    ("coordination.k8s.io", "leases"): ("create", "get", "update"),
}


class _Version(Fields, frozen=True):
    git_version: str


class _Verdict(Fields, frozen=True):
    allowed: bool


class _Review(Fields, frozen=True):
    status: _Verdict


class _Lease(Fields, frozen=True):
    metadata: Metadata


class Holding:
    """One holder's claim on a pool. All methods raise PoolError and RejectedError."""

    def __init__(self, api: Api, holder: Holder) -> None:
        self._api = api
        self._holder = holder
        self._name = f"jobd-{holder.label}"

    async def take(self) -> str:
        """Check that the pool can be used, raise the epoch, and return the cluster's version."""
        version = (await self._api.call("GET", "/version", _Version)).git_version
        if tuple(map(int, re.findall(r"\d+", version)[:2])) < _OLDEST:
            oldest = ".".join(map(str, _OLDEST))
            raise PoolError(
                "unusable",
                f"the cluster runs Kubernetes {version}; upgrade it to {oldest} or later",
            )
        await self._check_permissions()
        await self.confirm()
        return version

    async def renew(self) -> None:
        """Check the epoch, and the permissions if a request has lacked one."""
        if self._api.was_forbidden:
            await self._check_permissions()
        await self.confirm()

    async def confirm(self) -> None:
        """Make sure that the namespace has this holder's epoch, and no newer one."""
        epoch, path = self._holder.epoch, f"{_LEASES}/{self._name}"
        found = await self._api.find(path, _Lease)
        if found is not None and found.metadata.epoch > epoch:
            raise PoolError(
                "fenced", "another node has taken the pool over; this node will let go of it"
            )
        if found is not None and found.metadata.epoch == epoch:
            return
        metadata = {
            "name": self._name,
            "resourceVersion": found.metadata.resource_version if found else "",
            "annotations": {EPOCH_ANNOTATION: str(epoch)},
        }
        method, path = ("PUT", path) if found else ("POST", _LEASES)
        try:
            await self._api.call(method, path, _Lease, {"metadata": metadata})
        except RejectedError as error:
            if error.status == 409:  # another holder was faster
                await self.confirm()
            elif error.status == 404 and not found:
                raise PoolError(
                    "unusable",
                    f"the namespace {self._api.namespace} doesn't exist; create it, or correct the "
                    "pool's `namespace`",
                ) from None
            else:
                raise

    async def _check_permissions(self) -> None:
        self._api.was_forbidden = False
        wanted = [(*place, verb) for place, verbs in PERMISSIONS.items() for verb in verbs]
        allowed = await asyncio.gather(*(self._may(*each) for each in wanted))
        missing = [
            f"{verb} {resource}"
            for (_, resource, verb), is_allowed in zip(wanted, allowed, strict=True)
            if not is_allowed
        ]
        if missing:
            lacks = "any permissions" if len(missing) == len(wanted) else ", ".join(missing)
            raise PoolError(
                "credential",
                f"the pool's user lacks {lacks} in the namespace {self._api.namespace}; check the "
                f"pool's `namespace`, and {ROLE_REMEDY}",
            )

    async def _may(self, group: str, resource: str, verb: str) -> bool:
        resource, _, subresource = resource.partition("/")
        attributes = {"group": group, "resource": resource, "subresource": subresource}
        attributes |= {"verb": verb, "namespace": self._api.namespace}
        body = {"spec": {"resourceAttributes": attributes}}
        return (await self._api.call("POST", _REVIEWS, _Review, body)).status.allowed

"""The Pods of a pool: one watch keeps a copy of them all, so an idle attempt costs no request."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import msgspec

from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes.api import RESPONSE_S, Api
from actors.runners.job_supervisor.pools.kubernetes.manifest import Holder, Json
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    GATE,
    INSTALL,
    PODS,
    POOL_LABEL,
    Fields,
    Pod,
)

_WATCH_S: Final = 15  # the server then ends the watch, which shows that the connection is alive
_INSTALLER_LINES: Final = "1000"
_PAGE: Final = "500"


class _ListMetadata(Fields, frozen=True):
    resource_version: str
    next_page: str = msgspec.field(name="continue", default="")


class _PodList(Fields, frozen=True):
    metadata: _ListMetadata
    items: tuple[Pod, ...] = ()


class _Change(Fields, frozen=True):
    type: str
    object: msgspec.Raw


class _Event(Fields, frozen=True):
    message: str = ""
    last_timestamp: str | None = None


class _EventList(Fields, frozen=True):
    items: tuple[_Event, ...] = ()


class Pods:
    """Requests raise PoolError and RejectedError.

    `changed` gets the last known version of each Pod that may have changed, and the type of the
    watch's event. The type is empty after a listing, which may have skipped versions.
    """

    def __init__(self, api: Api, holder: Holder, changed: Callable[[Pod, str], None]) -> None:
        self.by_key: dict[str, Pod] = {}
        self._api = api
        self._holder = holder
        self._changed = changed
        self._selector = {"labelSelector": f"{POOL_LABEL}={holder.label}"}
        self._version = ""  # from which the watch continues; empty if the copy is outdated
        self._open_line = b""

    async def load(self) -> None:
        """Replace the copy with the current Pods."""
        found: dict[str, Pod] = {}
        query = self._selector | {"limit": _PAGE, "continue": ""}
        while True:
            page = await self._api.call("GET", PODS, _PodList, query=query)
            found |= {pod.key: pod for pod in page.items if self._is_own(pod)}
            query["continue"] = page.metadata.next_page
            if not query["continue"]:
                break
        before, self.by_key, self._version = self.by_key, found, page.metadata.resource_version
        for pod in (before | found).values():
            self._changed(pod, "")

    async def watch(self) -> None:
        """Keep the copy current for a few seconds."""
        query = self._selector | {"watch": "1", "allowWatchBookmarks": "1"}
        query |= {"resourceVersion": self._version, "timeoutSeconds": str(_WATCH_S)}
        self._open_line = b""
        await self._api.stream(PODS, query, 2 * _WATCH_S, self._take)
        if not self._version:
            await self.load()

    def _take(self, data: bytes) -> None:
        *lines, self._open_line = (self._open_line + data).split(b"\n")
        for line in lines:
            change = msgspec.json.decode(line, type=_Change)
            if change.type == "ERROR":  # the server no longer has the changes since that version
                self._version = ""
                return
            pod = msgspec.json.decode(change.object, type=Pod)
            self._version = pod.metadata.resource_version
            if not self._is_own(pod):
                continue
            if change.type == "DELETED":
                self.by_key.pop(pod.key, None)
            else:
                self.by_key[pod.key] = pod
            self._changed(pod, change.type)

    def _is_own(self, pod: Pod) -> bool:
        """A copy of a Pod, as `kubectl debug` makes one, has another name."""
        return pod.metadata.name == self._holder.name_of(pod.key)

    async def find(self, key: str) -> Pod | None:
        """Return an attempt's Pod. Only the server can say that there is none."""
        path = f"{PODS}/{self._holder.name_of(key)}"
        return self.by_key.get(key) or await self._api.find(path, Pod)

    async def create(self, path: str, manifest: Json) -> None:
        """Create a Pod or its Secret, unless an earlier request has."""
        try:
            await self._api.call("POST", path, Fields, manifest, {"fieldValidation": "Strict"})
        except RejectedError as error:
            if error.status != 409 or "already exists" not in str(error):
                raise

    async def release(self, pod: Pod) -> None:
        """Let this Pod be scheduled, but no other Pod with its name."""
        await self._patch(pod, {"schedulingGates": [{"name": GATE, "$patch": "delete"}]})

    async def expire(self, pod: Pod) -> None:
        """Have the kubelet stop all containers. Unlike a deletion, this keeps the log."""
        await self._patch(pod, {"activeDeadlineSeconds": 1})

    async def _patch(self, pod: Pod, spec: Json) -> None:
        body = {"metadata": {"uid": pod.metadata.uid}, "spec": spec}
        await self._api.call("PATCH", pod.path, Fields, body)

    async def delete(self, pod: Pod, grace_s: int, *, if_unchanged: bool = False) -> bool:
        """Delete this Pod, but no other Pod with its name. Return False if it has changed."""
        conditions = {"uid": pod.metadata.uid}
        if if_unchanged:
            conditions["resourceVersion"] = pod.metadata.resource_version
        body = {"preconditions": conditions, "gracePeriodSeconds": grace_s}
        try:
            await self._api.call("DELETE", pod.path, Fields, body)
        except RejectedError as error:
            if error.status not in (404, 409):
                raise
            return error.status == 404
        return True

    async def installer_log(self, pod: Pod) -> bytes:
        """Return the end of the output of a Pod's installation."""
        log, query = bytearray(), {"container": INSTALL, "tailLines": _INSTALLER_LINES}
        await self._api.stream(f"{pod.path}/log", query, RESPONSE_S, log.extend)
        return bytes(log)

    async def warning(self, pod: Pod) -> str:
        """Return the newest warning about a Pod. A kubelet reports some problems only as events."""
        query = {"fieldSelector": f"involvedObject.uid={pod.metadata.uid},type=Warning"}
        found = await self._api.call("GET", "/api/v1/namespaces/{}/events", _EventList, query=query)
        # The scheduler's events, which are outdated by now, have no such timestamp.
        dated = [(each.last_timestamp, each.message) for each in found.items if each.last_timestamp]
        return max(dated, default=("", ""))[1]

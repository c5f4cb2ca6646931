"""Submit jobs that differ only in their input, without sending the rest of the spec each time."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from actors.errors import InvalidInput, NotFound
from jobd.api.base.exchange import BASE_HEADER
from jobd.api.views.job_views import Accepted
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.json_value import json_of
from jobd.client.operation import as_it_is, decoded


class RepeatedSpec:
    """Remembers the last spec, if a node has offered to recognize it. Threads may share it."""

    def __init__(self) -> None:
        self._known: tuple[object, str] = (None, "")

    def submit(
        self,
        spec: Mapping[str, Any],
        key: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Flow[Accepted]:
        """Submit a spec that has no local paths and no `timedelta`."""
        keys = dict(spec)
        own = {"input": keys.pop("input")} if "input" in keys else {}
        # The caller may change a nested value in place, so only the code is compared as it is.
        shared = (keys.get("code"), json_of(keys | {"code": ""}), bool(own))
        request, (known, base) = Ops.submit_job().with_key(key), self._known
        request = request.with_headers(headers) if headers else request
        if shared == known:
            with suppress(NotFound, InvalidInput):  # this node may not know the base
                short = request.with_query(base=base).with_body(json_of(own))
                accepted: Accepted = yield short.into(Accepted)
                return accepted
        reply = yield request.with_body(json_of(keys | own)).reading(as_it_is)
        base = reply.headers.get(BASE_HEADER, "")
        self._known = (shared if base else None, base)
        return decoded(reply, Accepted)

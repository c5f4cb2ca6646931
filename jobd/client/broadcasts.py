"""The methods of `client.broadcasts`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

import msgspec

from actors.model.broadcast import BROADCAST_TERMINAL
from jobd.api.views.broadcast_views import BroadcastDetail, BroadcastPage, BroadcastView
from jobd.client.flow import Flow, Items, mint_key, pages, until
from jobd.client.jobs import JobLike, id_of
from jobd.client.operation import Operation, Spec, operation, read, reads_as
from jobd.client.sent_files import sent_document
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Broadcasts(Section[C]):
    """Run a job on every node. Pass a broadcast as its id, or as the result of `start`."""

    @verb
    def start(self, spec: Spec, *, idempotency_key: str | None = None) -> Flow[BroadcastDetail]:
        """Start a broadcast from a mapping, YAML text or a path. Raises InvalidSpec, Conflict."""
        body = yield from sent_document(spec)
        answer: BroadcastDetail = yield operation(
            "start_broadcast",
            reads_as(BroadcastDetail),
            query={"wait": 0},
            body=body,
            key=mint_key(idempotency_key),
        )
        return answer

    @verb
    def get(self, broadcast: JobLike) -> Operation[BroadcastDetail]:
        """Return a broadcast with its nodes and its result. Raises NotFound."""
        return _get(broadcast, 0)

    @verb
    def wait(self, broadcast: JobLike, *, timeout_s: float | None = None) -> Flow[BroadcastDetail]:
        """Wait until a broadcast has finished. Raises AskTimeout on timeout."""
        return until(
            BROADCAST_TERMINAL, lambda wait_s: _get(broadcast, wait_s), "broadcast", timeout_s
        )

    @listing
    def list(self, *, name: str | None = None, state: Sequence[str] = ()) -> Items[BroadcastView]:
        """Yield broadcasts, newest first."""
        return pages("list_broadcasts", BroadcastPage, query={"name": name, "state": state})

    @verb
    def cancel(self, broadcast: JobLike, reason: str = "") -> Operation[BroadcastDetail]:
        """Cancel a broadcast and its jobs. Raises NotFound."""
        params, body = {"id": id_of(broadcast)}, msgspec.json.encode({"reason": reason})
        return operation("cancel_broadcast", reads_as(BroadcastDetail), params=params, body=body)


def _get(broadcast: JobLike, wait_s: float) -> Operation[BroadcastDetail]:
    params, query = {"id": id_of(broadcast)}, {"wait": f"{int(wait_s * 1_000)}ms"}
    return read(
        "get_broadcast", reads_as(BroadcastDetail), params=params, query=query, takes_s=wait_s
    )

"""The methods of `client.broadcasts`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

from actors.model.broadcast import BROADCAST_TERMINAL
from jobd.api.views.broadcast_views import BroadcastDetail, BroadcastPage, BroadcastView
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages, until
from jobd.client.jobs import JobLike, id_of
from jobd.client.operation import Operation, Spec
from jobd.client.sent_files import with_spec
from jobd.client.verb import Section, listing, verb
from jobd.client.work_notices import log_notices

C = TypeVar("C")


class Broadcasts(Section[C]):
    """Run a job on every node. Pass a broadcast as its id, or as the result of `start`."""

    @verb
    def start(self, spec: Spec, *, idempotency_key: str | None = None) -> Flow[BroadcastDetail]:
        """Start a broadcast from a mapping, YAML text or a path. Raises InvalidSpec, Conflict."""
        operation = Ops.start_broadcast(wait=0).with_key(idempotency_key).into(BroadcastDetail)
        return with_spec(operation, spec)

    @verb
    def get(self, broadcast: JobLike) -> Operation[BroadcastDetail]:
        """Return a broadcast with its nodes and its result. Raises NotFound."""
        return _get(broadcast)

    @verb
    def wait(self, broadcast: JobLike, *, timeout_s: float | None = None) -> Flow[BroadcastDetail]:
        """Wait until a broadcast has finished, and log its warnings. Raises AskTimeout."""
        ended = yield from until(BROADCAST_TERMINAL, _get(broadcast), "broadcast", timeout_s)
        log_notices(ended, f"{ended.name} (broadcast {ended.id})")
        return ended

    @listing
    def list(self, *, name: str | None = None, state: Sequence[str] = ()) -> Items[BroadcastView]:
        """Yield broadcasts, newest first."""
        return pages(Ops.list_broadcasts(name=name, state=state), BroadcastPage)

    @verb
    def cancel(self, broadcast: JobLike, reason: str = "") -> Operation[BroadcastDetail]:
        """Cancel a broadcast and its jobs. Raises NotFound."""
        return Ops.cancel_broadcast(id_of(broadcast), body={"reason": reason}).into(BroadcastDetail)


def _get(broadcast: JobLike) -> Operation[BroadcastDetail]:
    return Ops.get_broadcast(id_of(broadcast), wait=0).into(BroadcastDetail)

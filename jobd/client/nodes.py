"""The methods of both clients for events, nodes, actors and the history."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from os import PathLike
from pathlib import Path
from typing import Any, TypeVar

from actors.core.history.query_result import QueryResult
from actors.errors import InvalidInput
from actors.limits import QUERY_ROWS
from actors.runtime.messages.actor_row import ActorRow
from actors.runtime.messages.signals import Inspect, Ping
from jobd.api.base.exchange import last_event_id
from jobd.api.base.message import ApiReply
from jobd.api.views.cluster_views import ClusterView, DoomedResults, RetentionView
from jobd.api.views.diagnosis_views import Diagnosis, NodeLog, NodeLogLine
from jobd.api.views.disk_views import DiskReport
from jobd.api.views.event_views import Emitted, EventView
from jobd.api.views.gpu_views import GpuPage, GpuPause, GpuView
from jobd.api.views.machine_views import BegunChange, NodeChange, NodeMachine
from jobd.api.views.node_views import (
    ActorPage,
    ActorView,
    DrainMode,
    NodePage,
    NodeStatus,
    NodeView,
    SoleCopies,
)
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.event_pages import event_pages
from jobd.client.flow import Flow, Items, pages
from jobd.client.follow import Follow, Gap
from jobd.client.json_value import json_of
from jobd.client.lost_data import is_from_oldest
from jobd.client.operation import Again, Operation, as_it_is, decoded, json_body
from jobd.client.queries import check_complete
from jobd.client.sent_files import sent_release
from jobd.client.short_ids import full_subject
from jobd.client.verb import Verbs, listing, verb

C = TypeVar("C")


def filters_of(where: Mapping[str, Any] | None) -> list[str]:
    """Return values that data must have, by path, as the filters of a query."""
    return [f"{path}={json_of(at).decode()}" for path, at in (where or {}).items()]


def list_nodes() -> Operation[list[NodeView]]:
    """Return the nodes."""
    return Ops.list_nodes().into_items(NodePage)


class EventVerbs(Verbs[C]):
    """What can be done with events."""

    @listing
    def events(
        self,
        *types: str,
        after: str | None = None,
        subject: str | None = None,
        where: Mapping[str, Any] | None = None,
        follow: bool = True,
    ) -> Items[EventView | Gap]:
        """Yield events as they happen, or starting from the event id `after`.

        `types` are globs; without any, all events match. `where` filters on the event's data by
        path: `{"order.country": "de"}`. No events are lost if the connection breaks. A `Gap` marks
        events that are no longer stored. Without `follow`, iteration ends at the latest event,
        and then raises Incomplete if any since `after` are missing.
        """
        subject = yield from full_subject(subject)
        query = {"types": types, "subject": subject, "filter": filters_of(where)}
        if follow:
            # With a place from the beginning nothing is lost if the link breaks before the first.
            begin = after or last_event_id((yield _status()).revision)
            stream = Ops.stream_events(**query)
            yield Follow(stream, {"event": EventView}, after=begin)
        else:
            listed = Ops.list_events(**query)
            yield from event_pages(listed, after, from_oldest=is_from_oldest(after))

    @verb
    def emit(
        self,
        type_: str,
        data: Mapping[str, Any] | None = None,
        *,
        subject: str = "",
        idempotency_key: str | None = None,
    ) -> Operation[Emitted]:
        """Emit a custom event. Retries don't duplicate it."""
        body = json_of({"type": type_, "subject": subject, "data": data or {}})
        return Ops.emit_event(body=body).with_key(idempotency_key).into(Emitted)


class NodeVerbs(Verbs[C]):
    """What can be done with nodes, and with what a node has: actors, the history, its API."""

    @verb
    def status(self) -> Operation[NodeStatus]:
        """Return the node's status."""
        return _status()

    @verb
    def cluster(self) -> Operation[ClusterView]:
        """Return the members of the cluster, and the state of its consensus."""
        return Ops.get_cluster().into(ClusterView)

    @verb
    def retention(self) -> Operation[RetentionView]:
        """Return how long finished jobs and runs, logs and artifacts are kept."""
        return Ops.get_retention().into(RetentionView)

    @verb
    def preview_retention(
        self, *, finished: str | None = None, logs: str | None = None, artifacts: str | None = None
    ) -> Operation[DoomedResults]:
        """Return the results of costly work that `set_retention` would delete at once."""
        preview = Ops.preview_retention(finished=finished, logs=logs, artifacts=artifacts)
        return preview.into(DoomedResults)

    @verb
    def set_retention(
        self,
        *,
        finished: str | None = None,
        logs: str | None = None,
        artifacts: str | None = None,
        budget: str | None = None,
    ) -> Operation[None]:
        """Change some ages, such as `30d`, or the budget, such as `128MiB`. It needs `admin`."""
        body = json_of(
            {"finished": finished, "logs": logs, "artifacts": artifacts, "budget": budget}
        )
        return Ops.set_retention(body=body)

    @verb
    def list_nodes(self) -> Operation[list[NodeView]]:
        """Return the nodes, including those that are lost or have left."""
        return list_nodes()

    @verb
    def list_gpus(self) -> Operation[list[GpuView]]:
        """Return the GPUs of all nodes, with the jobs that hold them."""
        return Ops.list_gpus().into_items(GpuPage)

    @verb
    def pause_gpus(self, node: str, *, duration: str | None = None) -> Operation[GpuPause]:
        """Free a node's GPUs for a duration such as `3h`, or until you resume. Raises NotFound."""
        return Ops.pause_gpus(node, body={"duration": duration}).into(GpuPause)

    @verb
    def resume_gpus(self, node: str) -> Operation[GpuPause]:
        """Let jobs use a node's GPUs again. Raises NotFound."""
        return Ops.resume_gpus(node).into(GpuPause)

    @verb
    def get_node(self, node: str) -> Operation[NodeView]:
        """Return one node."""
        return Ops.get_node(node).into(NodeView)

    @verb
    def diagnose_node(self, node: str) -> Operation[Diagnosis]:
        """Run the checks of `jobd doctor` on a node. Raises NotFound, NodeUnreachable."""
        return Ops.diagnose_node(node).into(Diagnosis)

    @verb
    def node_disk(self, node: str) -> Operation[DiskReport]:
        """Return a node's free space, and the items that fill its disks. Raises NodeUnreachable."""
        return Ops.get_node_disk(node).into(DiskReport)

    @verb
    def prune_node(
        self,
        node: str,
        *,
        volumes: Sequence[str] | None = None,
        images: Sequence[str] | None = None,
        folders: Sequence[str] | None = None,
        checkpoints: Sequence[str] | None = None,
        caches: Sequence[str] | None = None,
        build_cache: bool = False,
        dry_run: bool = False,
        even_if_kept: bool = False,
    ) -> Flow[DiskReport]:
        """Delete the named items on a node. Without any list, delete all that can be recreated.

        The result lists the deleted `items`. Check its `problems` for items that had to stay, such
        as the folders of a kept job. If your lists are empty, so is the result.
        """
        lists = {"volumes": volumes, "images": images, "folders": folders}
        lists |= {"checkpoints": checkpoints, "caches": caches}
        has_lists = any(names is not None for names in lists.values())
        if has_lists and not (any(lists.values()) or build_cache):
            return DiskReport([], [], 0, [])
        flags = {"build_cache": build_cache, "dry_run": dry_run, "even_if_kept": even_if_kept}
        asked = {key: value for key, value in (lists | flags).items() if value}
        report: DiskReport = yield Ops.prune_node(node, body=json_of(asked)).into(DiskReport)
        return report

    @verb
    def node_logs(
        self, node: str, *, after: int | None = None, limit: int = 100
    ) -> Operation[list[NodeLogLine]]:
        """Return the last messages of a node's own log, or those whose `seq` is above `after`."""
        return Ops.get_node_logs(node, after=after, limit=limit).into_items(NodeLog)

    @verb
    def node_machine(self, node: str) -> Operation[NodeMachine]:
        """Return a node's release, remote settings and last change. Raises NodeUnreachable."""
        return Ops.get_node_machine(node).into(NodeMachine)

    @verb
    def upgrade_node(
        self, node: str, archive: str | PathLike[str] | None = None, *, extras: Sequence[str] = ()
    ) -> Flow[NodeChange | None]:
        """Begin to upgrade a node to a release's archive, or else to the connected node's release.

        Returns None if the node already runs it. `node_machine` shows the progress and the outcome.
        """
        release = None if archive is None else (yield from sent_release(Path(archive)))
        body = json_of({"release": release, "extras": extras})
        begun: NodeChange | None = yield _begin(Ops.upgrade_node(node, body=body))
        return begun

    @verb
    def configure_node(
        self, node: str, settings: Mapping[str, Any] | None = None, *, unset: Sequence[str] = ()
    ) -> Operation[NodeChange | None]:
        """Begin to restart a node with changed settings, such as `{"node.slots": 4}`."""
        body = json_of({"set": settings or {}, "unset": unset})
        return _begin(Ops.configure_node(node, body=body))

    @verb
    def restart_node(self, node: str) -> Operation[NodeChange | None]:
        """Begin to restart a node. Its running jobs continue."""
        return _begin(Ops.restart_node(node))

    @verb
    def cordon(self, node: str) -> Operation[NodeView]:
        """Keep new jobs off a node. Its running jobs continue. Raises NotFound."""
        return Ops.cordon_node(node).into(NodeView)

    @verb
    def uncordon(self, node: str) -> Operation[NodeView]:
        """Let a cordoned or drained node take new jobs again. Raises NotFound."""
        return Ops.uncordon_node(node).into(NodeView)

    @verb
    def drain(
        self,
        node: str,
        mode: DrainMode = "finish",
        *,
        deadline: str | None = None,
        evacuate: bool = False,
    ) -> Operation[NodeView]:
        """Cordon a node, and let its jobs finish or requeue them. Raises NotFound.

        With `evacuate`, other nodes then fetch the data that `sole_copies` lists.
        """
        body = {"mode": mode, "deadline": deadline, **({"evacuate": True} if evacuate else {})}
        return Ops.drain_node(node, body=json_of(body)).into(NodeView)

    @verb
    def sole_copies(self, node: str) -> Operation[SoleCopies]:
        """Return the data that would be lost with a node. Raises NotFound."""
        return Ops.get_sole_copies(node).into(SoleCopies)

    @listing
    def list_actors(self, prefix: str = "", *, node: str | None = None) -> Items[ActorView]:
        """Yield the running actors of the connected node, or of `node`."""
        return pages(Ops.list_actors(prefix=prefix, node=node), ActorPage)

    @verb
    def query(
        self,
        sql: str,
        parameters: Sequence[Any] | Mapping[str, Any] = (),
        *,
        timeout_s: float = 10.0,
        max_rows: int | None = None,
    ) -> Operation[QueryResult]:
        """Run one SELECT over the history. Raises TooLarge unless every row, or `max_rows`, fit.

        `parameters` are values for the query's `$1` or `$name`.
        """

        def complete(reply: ApiReply) -> QueryResult:
            result = decoded(reply, QueryResult)
            check_complete(len(result.rows), max_rows, is_truncated=result.truncated)
            return result

        asked = {"sql": sql, "parameters": parameters, "timeout_s": timeout_s}
        body = json_of(asked | {"max_rows": QUERY_ROWS if max_rows is None else max_rows})
        return Ops.run_query(body=body).reading(complete)._replace(takes_s=timeout_s)

    @verb
    def inspect(self, address: str) -> Operation[ActorRow]:
        """Return the state that one of the node's actors, such as `/scheduler`, reports."""
        return Operation(Inspect(), lambda row: ActorRow(*row), to=_of_the_node(address))

    @verb
    def ping(self, address: str) -> Operation[int]:
        """Return an actor's incarnation. The actor itself responds, so a hung actor won't."""
        return Operation(Ping(), int, to=_of_the_node(address))

    @verb
    def api(
        self,
        name: str,
        params: Mapping[str, str] | None = None,
        *,
        query: Mapping[str, Any] | None = None,
        body: bytes = b"",
        headers: Mapping[str, str] | None = None,
        again: Again = "once",
        takes_s: float = 0.0,
    ) -> Operation[ApiReply]:
        """Call any operation in openapi.json and return the raw response.

        Pass `again="safe"` if the request can safely be sent twice. `takes_s` is how long the node
        is expected to wait before it responds. An error response raises its error.
        """
        request = endpoint_named(name).request(name, dict(params or {}), dict(query or {}), body)
        operation = Operation(request, json_body, again, takes_s)
        return operation.with_headers(headers or {}).reading(as_it_is)


def _begin(change: Operation[Any]) -> Operation[NodeChange | None]:
    return change.reading(lambda reply: decoded(reply, BegunChange).change)


def _status() -> Operation[NodeStatus]:
    return Ops.get_status().into(NodeStatus)


def _of_the_node(address: str) -> str:
    if not address.startswith("/"):
        raise InvalidInput(
            f"{address!r} is not the address of an actor on a node",
            remedy="Use an address such as /scheduler.",
        )
    return address

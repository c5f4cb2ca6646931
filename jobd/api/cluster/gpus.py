"""Handlers for GPUs: list their users and their free capacity, and pause or resume them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.gpu_pause import UNTIL_RESUMED, paused
from actors.core.gpu.admission import CardRoom
from actors.core.job.display.display_name import display_name
from actors.core.job.stopping.interrupted import may_start_again
from actors.core.placement import NodeRoom
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms
from actors.core.store.view import View
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.reports import CardReport
from jobd.api.base.stamp import stamp_or_none
from jobd.api.cluster.cluster import node_in_path
from jobd.api.gateway.actor_reports import NoReport
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.gpu_views import ForeignProcess, GpuHolder, GpuPage, GpuPause, GpuView

ROUTES: Final = Routes()


class GpuPauseBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """How long to pause the GPUs, such as `3h`. By default, the pause lasts until you resume.

    With `let_finish`, the pause keeps new jobs off the GPUs, but stops the running jobs only once
    all of them allow a restart.
    """

    duration: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] | None = None
    let_finish: bool = False


class GpuQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `node`, only the GPUs of the node with that id or name are listed."""

    node: str = ""


@ROUTES.add("GET", "/gpus", "read", "List GPUs", returns=GpuPage)
async def list_gpus(call: Call[GpuQuery, None]) -> Reply:
    """List the GPUs of all nodes, with each job's reservation and measured use."""
    node = call.query.node and call.gateway.cluster.node_id(call.query.node)
    rooms = [r for r in call.gateway.rooms() if r.cards and node in ("", r.node)]
    rooms.sort(key=lambda room: (room.capacity.name, room.node))
    lists = await asyncio.gather(*[_gpus_of(call, room) for room in rooms])
    return Reply(GpuPage([gpu for each in lists for gpu in each], None))


async def _gpus_of(call: Call[GpuQuery, None], room: NodeRoom) -> list[GpuView]:
    """Only a GPU's own node has its measurements. Without them, the last heartbeat must do."""
    gateway = call.gateway
    until_ms = gateway.stopping.pause_end_ms(room.node, call.clock())
    gpus = [_shown(gateway.view, room, card, until_ms) for card in room.cards]
    try:
        report = await gateway.reports.of_all_gpus(room.node)
    except NoReport:
        return gpus
    cards = {card.uuid: card for card in report.cards}
    return [_measured(gpu, cards[gpu.uuid]) if gpu.uuid in cards else gpu for gpu in gpus]


def _measured(gpu: GpuView, card: CardReport) -> GpuView:
    uses = {(each.job, each.task, each.attempt): each.use for each in card.holders}
    return replace(
        gpu,
        jobs=[
            replace(each, use=uses.get((each.job, each.task, each.attempt))) for each in gpu.jobs
        ],
        load_percent=card.load_percent,
        used_bytes=card.used_bytes,
        temperature_c=card.temperature_c,
    )


@ROUTES.add(
    "POST",
    "/nodes/{id}/gpus/pause",
    "write",
    "Pause a node's GPUs",
    example={"duration": "3h"},
    returns=GpuPause,
)
async def pause_gpus(call: Call[ChangeQuery, GpuPauseBody]) -> Reply:
    """Free a node's GPUs for other programs, such as a game.

    Jobs that hold a GPU get their stop signal and grace period. Those that allow it restart later,
    and the others end as interrupted. A new pause replaces the current one.
    """
    until_ms, duration = UNTIL_RESUMED, call.body.duration
    if duration is not None:
        left_ms = duration_ms(duration)
        if not left_ms or left_ms > limits.DURATION_MS:
            raise InvalidInput(
                f"a pause can't last {duration!r}",
                remedy="Give a duration such as 3h, or none to pause until you resume.",
            )
        until_ms = call.clock() + left_ms
    return await _pause_until(call, until_ms, lets_finish=call.body.let_finish)


@ROUTES.add("POST", "/nodes/{id}/gpus/resume", "write", "Resume a node's GPUs", returns=GpuPause)
async def resume_gpus(call: Call[ChangeQuery, None]) -> Reply:
    """End the pause of a node's GPUs, so that jobs can use them again."""
    return await _pause_until(call, 0)


async def _pause_until(
    call: Call[ChangeQuery, Any], until_ms: int, *, lets_finish: bool = False
) -> Reply:
    node = node_in_path(call)
    stopping = call.gateway.stopping
    revision = await stopping.pause_gpus(node.id, until_ms, call.clock(), lets_finish=lets_finish)
    if not (recorded := revision is not None):
        until_ms = stopping.pause_end_ms(node.id, call.clock())
    running = stopping.gpu_holders(node.id)
    pause = GpuPause(node.id, node.name, bool(until_ms), _end_of(until_ms), running, recorded)
    return Reply(pause, revision=revision)


def _end_of(until_ms: int) -> str | None:
    return None if until_ms == UNTIL_RESUMED else stamp_or_none(until_ms)


def _shown(view: View, node: NodeRoom, room: CardRoom, until_ms: int) -> GpuView:
    card = paused(room.card, until_ms)  # the node's next heartbeat will say the same
    return GpuView(
        node=node.node,
        node_name=node.capacity.name,
        uuid=card.uuid,
        index=card.index,
        name=card.name,
        mig=card.mig,
        compute=".".join(map(str, card.compute)),
        driver=card.driver,
        memory_bytes=card.memory_bytes,
        free_bytes=max(room.free_bytes, 0),
        reserved_bytes=room.granted_bytes,
        foreign_bytes=card.foreign_bytes,
        unreturned_bytes=card.unreturned_bytes,
        state=card.state,
        reason=card.reason,
        since=stamp_or_none(card.since_ms),
        jobs=list(_holders(view, node, card.uuid)),
        foreign=[ForeignProcess(p.pid, p.name, p.memory_bytes or None) for p in card.foreign],
        verdict=card.verdict,
        paused=bool(until_ms),
        paused_until=_end_of(until_ms),
    )


def _holders(view: View, node: NodeRoom, uuid: str) -> Iterator[GpuHolder]:
    attempts = ((key, entry.record) for key, entry in view.scan(keys.ATTEMPTS))
    held = [(key, each.gpus, False) for key, each in attempts if each.node == node.node]
    for key, grants, is_idle in (*held, *((each.call, each.gpus, True) for each in node.workers)):
        for grant in (each for each in grants if each.uuid == uuid):
            job_id, task, attempt = keys.attempt_parts(key)
            job = view.get(keys.job(job_id))
            name, shown = (job.record.name, display_name(job.record)) if job else ("", "")
            spec = view.get(keys.spec(job_id))
            yield GpuHolder(
                job_id,
                name,
                task,
                attempt,
                grant.memory_bytes,
                grant.exclusive,
                display_name=f"{name} (idle worker)".lstrip() if is_idle else shown,
                idle_worker=is_idle,
                restarts=is_idle or spec is None or may_start_again(spec.record),
            )

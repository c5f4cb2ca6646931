"""The handler for /attention: the one list of what needs a person (`actors/core/attention`)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.attention.failures import PastFailures, is_settled_by_deletion
from actors.core.attention.held_runs import held_runs_item
from actors.core.attention.inherited_host import inherited_host_items
from actors.core.attention.item import Item
from actors.core.attention.lost_results import LostResults
from actors.core.attention.pauses import is_paused, is_settled_by_pause
from actors.core.attention.standing import (
    failing_delivery,
    rejected_request,
    standing_items,
)
from actors.core.attention.usual_waits import wait_item
from actors.core.health.node_waits import node_wait_of
from actors.core.health.nodes import DISK_PROBLEMS
from actors.core.history.history_port import ListJobs
from actors.core.store.view import View, walk
from actors.errors import Unavailable
from actors.model import keys
from actors.model.ids import make_id
from actors.model.job import Job
from actors.model.run import RUN_SUCCEEDED
from jobd.api.base.pacing import paced
from jobd.api.base.stamp import stamp_or_none
from jobd.api.gateway.gateway import Gateway
from jobd.api.jobs.job_filter import JobList
from jobd.api.overview import live_problems as live
from jobd.api.overview.earlier_work import earlier_work_items
from jobd.api.overview.unread_partitions import of_groups
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.view_builders.staying import place_items
from jobd.api.views.health_views import AttentionItem, AttentionList

_FAILED: Final = JobList(state=["failed", "expired"])
_FIRST: Final = ("node", "run")  # then definitions, whose failures nobody may have seen
_LAST: Final = ("job", "map")

ROUTES: Final = Routes()


@ROUTES.add("GET", "/attention", "read", "List what needs attention", returns=AttentionList)
async def list_attention(call: Call[ReadQuery, None]) -> Reply:
    """List what needs attention, the most urgent first.

    The list has every problem that alerts report, the failures of the last day that no retry has
    repaired, the runs that need approval, and the problems of nodes, pools, topics and the queue.
    It also has the days that a schedule has skipped, and the records that a trigger has left
    unprocessed. Apart from those records, it leaves out paused definitions.
    """
    gateway, now_ms = call.gateway, call.clock()
    from_ms = now_ms - limits.ATTENTION_S * 1000
    view = gateway.view
    if gateway.gate and gateway.gate.waits_for:  # nothing watches the work yet
        own = gateway.node()
        closed = Item(keys.node(own.id), own.name, "not ready", gateway.health()[1])
        items = [closed, *live.of_nodes(gateway), *live.of_level(gateway)]
        return Reply(AttentionList(list(map(_view, items)), len(items), partial=False))
    failures = PastFailures(view, from_ms)
    items = [each async for each in _read_health(gateway, failures, now_ms)]
    is_whole = await _read_jobs(gateway, failures, now_ms, from_ms)
    gates = [each async for each in _read_runs(gateway, failures)]
    is_whole &= await _read_history(gateway, failures, from_ms)
    failing = {each.subject for each in items if each.failures and not is_paused(view, each)}
    past = [each for each in failures.items() if each.subject not in failing]
    past = [each for each in past if not is_settled_by_deletion(view, each)]
    known = {key for each in (*items, *past) for key in (each.subject, each.work)}
    lost = {each.subject for each in items if each.problem == "lost"}
    items += (each for each in live.of_nodes(gateway) if each.subject not in lost)
    items += live.of_level(gateway)
    items += [each async for each in _of_hooks(gateway, from_ms) if each.subject not in known]
    has_disk_item = any(each.problem.replace(" ", "_") in DISK_PROBLEMS for each in items)
    stuck = [each for each in items if each.problem == "stuck"]
    queued = live.of_queue(gateway, now_ms, stuck, has_disk_item=has_disk_item)
    items += [each async for each in queued if each.subject not in known]
    items += [each async for each in _of_webhooks(gateway, from_ms)]
    items += await place_items(view, now_ms)
    items += await _of_usual_waits(gateway, now_ms)
    items += [each async for each in live.of_topics(gateway)]
    items += [each async for each in of_groups(gateway, now_ms)]
    items = [each for each in items if not is_paused(view, each)]
    items += (each for each in past if not is_settled_by_pause(view, each))
    items += [each async for each in live.of_consumers(gateway, now_ms)]
    items += await _of_deletions(gateway, from_ms)
    items += gateway.retention.bulky()
    items += await earlier_work_items(view, gateway.definitions.verdicts)
    items += inherited_host_items(view, now_ms) if call.principal.may("admin") else ()
    items += [each async for each in _of_workspaces(view)]
    items += [*gates, *live.of_pools(gateway), *await live.of_pool_waits(gateway)]
    try:
        items += [each async for each in live.of_maps(gateway, now_ms, from_ms)]
    except Unavailable:
        is_whole = False
    shown = sorted(items, key=_rank)[: limits.LIST_ITEMS]
    return Reply(AttentionList(list(map(_view, shown)), len(items), partial=not is_whole))


@ROUTES.add("POST", "/jobs/{id}/seen", "run", "Mark a job as seen", status=204)
async def mark_job_seen(call: Call[ChangeQuery, None]) -> Reply:
    """Keep the failure of a job that you have started by hand out of `GET /attention`.

    `jobctl` does this when it shows the failure.
    """
    return Reply(revision=await call.gateway.jobs.mark_seen(keys.job(call.path("id"))))


@ROUTES.add("POST", "/runs/{id}/seen", "run", "Mark a run as seen", status=204)
async def mark_run_seen(call: Call[ChangeQuery, None]) -> Reply:
    """Keep the failure of a run that you have started by hand out of `GET /attention`."""
    return Reply(revision=await call.gateway.jobs.mark_seen(keys.run(call.path("id"))))


async def _read_jobs(gateway: Gateway, failures: PastFailures, now_ms: int, from_ms: int) -> bool:
    """Read the store's failed jobs and their repairs. Return whether no recent one is left out."""
    view = gateway.view
    failed = await live.newest_jobs(gateway, _FAILED, now_ms)
    async for key, job in paced(failed):
        if spec := view.get(keys.spec(keys.last(key))):
            failures.add_failure(key, job, spec.record)
    repairs = gateway.job_index.repairs()[-limits.ATTENTION_JOBS :]
    succeeded: list[tuple[str, Job]] = [
        (key, entry.record) for key in repairs if (entry := view.get(key))
    ]
    if failures.job_names:
        namesakes = JobList(state=["succeeded"], name=list(failures.job_names))
        succeeded += await live.newest_jobs(gateway, namesakes, now_ms)
    async for key, job in paced(succeeded):
        if spec := view.get(keys.spec(keys.last(key))):
            failures.add_success(key, job, spec.record)
    return len(failed) < limits.ATTENTION_JOBS or failed[-1][1].since_ms <= from_ms


async def _read_runs(gateway: Gateway, failures: PastFailures) -> AsyncIterator[Item]:
    """Read the finished runs, and yield those that need approval."""
    async for key, entry in paced(walk(gateway.view, keys.RUNS)):
        if entry.record.state == "failed":
            failures.add_failure(key, entry.record)
        elif entry.record.state in RUN_SUCCEEDED:
            failures.add_success(key, entry.record)
        elif entry.record.state == "running" and (item := live.of_run(gateway.view, key, entry)):
            yield item


async def _read_health(
    gateway: Gateway, failures: PastFailures, now_ms: int
) -> AsyncIterator[Item]:
    """Read the recorded failures, and yield the problems that last."""
    async for key, entry in paced(walk(gateway.view, keys.HEALTH)):
        subject = key.removeprefix(keys.HEALTH)
        failures.add_recorded(subject, entry.record)
        for item in standing_items(gateway.view, subject, entry.record, now_ms):
            yield item


async def _read_history(gateway: Gateway, failures: PastFailures, from_ms: int) -> bool:
    """Read the recent jobs that have left the store. Return whether the history had all of them."""
    oldest = make_id(max(from_ms, 0), 0)
    try:
        wanted = ListJobs(oldest=oldest, limit=limits.LIST_ITEMS, states=tuple(_FAILED.state))
        page = await gateway.past.promptly(gateway.past.list(wanted))
        async for each in paced(page.jobs):
            if gateway.view.get(keys.job(each.id)) is None:
                failures.add_failure(keys.job(each.id), each.job, each.spec)
        if names := tuple(failures.job_names):
            wanted = replace(wanted, states=("succeeded",), names=names)
            async for each in paced((await gateway.past.promptly(gateway.past.list(wanted))).jobs):
                failures.add_success(keys.job(each.id), each.job, each.spec)
    except Unavailable:
        return False
    return not page.more


async def _of_hooks(gateway: Gateway, from_ms: int) -> AsyncIterator[Item]:
    for key, entry in walk(gateway.view, keys.HOOKS):
        if item := failing_delivery(gateway.view, key, entry.record, from_ms):
            yield item
        await asyncio.sleep(0)  # a hook may have many deliveries


async def _of_webhooks(gateway: Gateway, from_ms: int) -> AsyncIterator[Item]:
    async for key, entry in paced(walk(gateway.view, keys.TRIGGERS)):
        trigger = gateway.webhooks.counts.added_to(keys.last(key), entry)
        if item := rejected_request(key, trigger, from_ms):
            yield item


async def _of_usual_waits(gateway: Gateway, now_ms: int) -> Iterable[Item]:
    """Return an item for the oldest job of each definition that waits for an absent node."""
    view, items = gateway.view, dict[str, Item]()
    if not (view.count("place") or view.count("usual")):
        return ()
    async for key, _ in paced(await live.newest_jobs(gateway, JobList(state=["pending"]), now_ms)):
        wait = node_wait_of(view, keys.last(key), now_ms)
        if wait is not None and wait.trouble and not _is_stuck(view, wait.tie.subject):
            items[wait.tie.subject] = wait_item(view, wait)
    return items.values()


def _is_stuck(view: View, subject: str) -> bool:
    health = view.get(keys.health(subject))
    return bool(health and health.record.problem and health.record.problem.state == "stuck")


async def _of_deletions(gateway: Gateway, from_ms: int) -> Iterable[Item]:
    lost = LostResults(gateway.view, from_ms)
    async for key, entry in paced(walk(gateway.view, keys.DELETIONS)):
        lost.add(key, entry.record)
    return lost.items()


async def _of_workspaces(view: View) -> AsyncIterator[Item]:
    async for _, entry in paced(walk(view, keys.WORKSPACES)):
        if item := held_runs_item(view, entry.record):
            yield item


def _rank(item: Item) -> tuple[bool, bool, bool, int]:
    kind = keys.kind(item.subject)
    return kind not in _FIRST, item.level == "warning", kind in _LAST, -item.since_ms


def _view(item: Item) -> AttentionItem:
    kind, _, id_ = item.subject.partition("/")
    return AttentionItem(
        kind=kind,
        id=id_,
        name=item.name,
        level=item.level,
        problem=item.problem,
        detail=item.detail,
        since=stamp_or_none(item.since_ms),
        work=item.work or None,
        failures=item.failures,
    )

"""The problems that no health record has: of nodes, pools, topics, gates, maps and the queue."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import aclosing, suppress
from itertools import islice
from typing import Final

from actors import limits
from actors.core.attention.item import Item
from actors.core.health.unprocessed import record_problems
from actors.core.job.display.display_name import display_name
from actors.core.job.display.notices import job_notices
from actors.core.job.work import is_queued
from actors.core.placement import DISK_FULL
from actors.core.python.map_progress import MAP, has_failed_items, map_of
from actors.core.scheduling.stalls import BEHIND_WAITERS, Stalls
from actors.core.store.view import Entry, View, walk
from actors.core.supervisor.pools.waits import fits_no_machine
from actors.core.topic.unprocessed import measured, survey, unprocessed_of
from actors.errors import NotFound
from actors.model import keys
from actors.model.job import Job
from actors.model.run import Run
from jobd.api.base.pacing import paced
from jobd.api.gateway.gateway import Gateway
from jobd.api.gateway.node_view import OUTDATED
from jobd.api.jobs.job_details import explanation_of
from jobd.api.jobs.job_filter import JobList, matching_jobs
from jobd.api.jobs.maps import find_map
from jobd.api.jobs.pools import jobs_waiting_in_pools
from jobd.api.streams.topics import all_topics
from jobd.api.view_builders.runs import run_view

_NAMES: Final = 20  # explaining a job and counting a map are slow
_NEVER_STARTS: Final = ("no_node", "executor", "pool_unknown", "pool_unfit", BEHIND_WAITERS)


async def newest_jobs(gateway: Gateway, query: JobList, now_ms: int) -> list[tuple[str, Job]]:
    """Return the keys and records of the newest `ATTENTION_JOBS` matching jobs in the store."""
    found: list[tuple[str, Job]] = []
    async with aclosing(matching_jobs(gateway, query, now_ms)) as jobs:
        async for job_id, entry in jobs:
            found.append((keys.job(job_id), entry.record))
            if len(found) == limits.ATTENTION_JOBS:
                break
    return found


def of_nodes(gateway: Gateway) -> Iterator[Item]:
    """Yield the nodes that are lost or silent."""
    for member in gateway.cluster.view().members:
        key, session = keys.node(member.id), gateway.view.get(keys.session(member.id))
        if member.state == "lost" and session:
            yield Item(
                key, member.name, "lost", f"this {member.role} is offline", session.record.since_ms
            )
        elif member.state == "up" and not member.alive:
            yield Item(key, member.name, "silent", level="warning")


def of_level(gateway: Gateway) -> Iterator[Item]:
    """Yield the members for whose upgrade the cluster schema version waits."""
    for node in gateway.cluster.nodes():
        for each in node.conditions:
            if each.type == OUTDATED:
                yield Item(keys.node(node.id), node.name, OUTDATED, each.message, level="warning")


def of_pools(gateway: Gateway) -> Iterator[Item]:
    """Yield the pools that take no attempts."""
    for pool in gateway.pools():
        if pool.problem == "connecting":
            yield Item(f"pool/{pool.name}", pool.name, "connecting", pool.detail, level="warning")
        elif pool.problem:
            yield Item(f"pool/{pool.name}", pool.name, "unavailable", pool.detail)


def of_run(view: View, key: str, entry: Entry[Run]) -> Item | None:
    """Return an item if a run needs approval."""
    run = run_view(view, keys.last(key), entry)
    if not run.gates:
        return None
    gates = (f"{e.step}: {e.description}" if e.description else e.step for e in run.gates)
    detail = "; ".join(filter(None, (*gates, run.inputs_summary)))
    return Item(
        key, run.pipeline, "needs approval", detail, entry.record.created_ms, "approval", key
    )


async def of_topics(gateway: Gateway) -> AsyncIterator[Item]:
    """Yield the topics with faulty partitions. Those whose nodes are only slow share one item."""
    topics, slow = await all_topics(gateway), []
    alive = {each.id for each in gateway.cluster.view().members if each.alive}
    for topic in topics:
        name, grants = topic.name, gateway.view.scan(keys.partition(topic.id))
        faults = {"unavailable": topic.unavailable, "damaged": topic.damaged}
        if topic.unavailable and all(alive.issuperset(each.record.copies) for _, each in grants):
            slow.append(name)
            del faults["unavailable"]
        facts = _facts({f"partition% {word}": n for word, n in faults.items()})
        facts += _facts({"partition% with replicas that are behind": topic.lagging})
        if facts:
            is_bad = any(faults.values())
            yield Item(
                keys.topic(name), name, ", ".join(facts), level="error" if is_bad else "warning"
            )
    if slow:
        others = f" and {len(slow) - 1} more" if slow[1:] else ""
        detail = (
            f"the node of this topic{others} didn't answer within {limits.TOPIC_DESCRIBE_S}s; "
            "it may only be busy, so try again"
        )
        yield Item(keys.topic(slow[0]), slow[0], "no answer in time", detail, level="warning")


async def of_consumers(gateway: Gateway, now_ms: int) -> AsyncIterator[Item]:
    """Yield the triggers' unprocessed records. If a partition is slow, they are as last stored."""
    view = gateway.view
    triggers = [each async for each in paced(walk(view, keys.TRIGGERS))]
    surveys = {key: survey(view, e.record.stream) for key, e in triggers if e.record.stream}
    questions = [each for asked in surveys.values() for each in asked.questions]
    answers = iter(await gateway.topics.describe(questions))
    async for key, asked in paced(surveys.items()):
        own = [each for each in islice(answers, len(asked.questions)) if each is not None]
        is_answered = len(own) == len(asked.questions)
        known = (
            measured(view, asked, own, now_ms)
            if is_answered
            else unprocessed_of(view, asked.source)
        )
        for problem, detail, at_ms, job in record_problems(view, key, known):
            work = keys.job(job) if job else ""
            yield Item(key, keys.last(key), problem, detail, at_ms, "warning", work)


def _facts(counts: dict[str, int]) -> list[str]:
    """Put each count that isn't 0 before its text, in which `%` stands for the plural's s."""
    facts = []
    for text, count in counts.items():
        if count:
            ending = "" if count == 1 else "s"
            facts.append(f"{count} {text.replace('%', ending)}")
    return facts


def _warnings(view: View, job_id: str, job: Job) -> str:
    """Return a job's notices in one line."""
    groups = job_notices(view, job_id, job, reads_tasks=False)
    shown = (group.first for group in groups if not group.is_ignored)
    return "; ".join(notice.line for notice in shown)


async def of_queue(
    gateway: Gateway, now_ms: int, stuck: Iterable[Item], *, has_disk_item: bool
) -> AsyncIterator[Item]:
    """Yield the unfinished jobs with warnings, and the oldest of each name if it can't start.

    Room that waiting jobs keep gets one item, unless the item of some `stuck` work is about it.
    """
    obstacles = _NEVER_STARTS if has_disk_item else (*_NEVER_STARTS, DISK_FULL)
    stalls = Stalls(gateway.view, list(gateway.rooms()), now_ms)
    told = {stall.kept for each in stuck if (stall := stalls.of(keys.last(each.work)))}
    oldest: dict[str, tuple[str, Job]] = {}
    for state in ("running", "waiting", "pending"):
        for key, job in await newest_jobs(gateway, JobList(state=[state]), now_ms):
            if detail := _warnings(gateway.view, keys.last(key), job):
                yield Item(key, display_name(job), "has a warning", detail, level="warning")
            elif is_queued(job) or job.tasks > 1:  # a fan-out runs even if no task can start
                oldest[job.name] = key, job
    for key, job in sorted(oldest.values(), key=lambda each: each[0])[:_NAMES]:
        if stall := stalls.of(keys.last(key)):
            if stall.kept in told:
                continue
            told.add(stall.kept)
        with suppress(NotFound):
            reasons = explanation_of(gateway, keys.last(key))["reasons"]
            if never := [each["message"] for each in reasons if each["code"] in obstacles]:
                yield Item(
                    key, display_name(job), "cannot start", never[0], job.since_ms, "warning"
                )
        await asyncio.sleep(0)


async def of_pool_waits(gateway: Gateway) -> list[Item]:
    """Return the oldest job of each name that no machine of its pool can fit."""
    oldest: dict[str, Item] = {}
    for job_id, why in sorted((await jobs_waiting_in_pools(gateway)).items()):
        key = keys.job(job_id)
        if fits_no_machine(why) and (entry := gateway.view.get(key)) is not None:
            job = entry.record
            item = Item(key, display_name(job), "cannot start", why, job.since_ms, "warning")
            oldest.setdefault(job.name, item)
    return list(oldest.values())[:_NAMES]


async def of_maps(gateway: Gateway, now_ms: int, from_ms: int) -> AsyncIterator[Item]:
    """Yield each function's latest map, if items have failed. Raises Unavailable."""
    latest: dict[str, str] = {}
    failed: dict[str, Job] = {}
    for _, job in await newest_jobs(gateway, JobList(label=[MAP]), now_ms):
        is_latest = (map_id := map_of(job)) and latest.setdefault(job.name, map_id) == map_id
        has_failed = job.state in ("failed", "expired") or has_failed_items(job)
        if is_latest and has_failed and job.since_ms > from_ms:
            failed.setdefault(map_id, job)
    for map_id, job in list(failed.items())[:_NAMES]:
        with suppress(NotFound):
            found = await find_map(gateway, map_id, now_ms)
            done = found.failed + found.succeeded
            if found.failed or not done:  # clients of version 0.2.0 don't count items
                problem = (
                    f"{found.failed} of {found.total or done} items failed" if done else "failed"
                )
                yield Item(f"map/{map_id}", job.name, problem, since_ms=job.since_ms)

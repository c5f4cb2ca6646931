"""Recognize the job's spec that `apply` submits or `diff` previews."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import parse_qsl

import msgspec

from actors.core.job.applied import (
    AppliedJob,
    Applying,
    already_applied,
    is_first,
    outcome_of,
    recorded_jobs,
)
from actors.core.scheduling.waiting import spec_of
from actors.errors import InvalidInput, NotFound
from actors.model.ids import NAME_RE
from actors.model.job_defaults import with_earlier_defaults
from actors.model.mark import APPLIED_HEADER
from actors.model.project import Project
from actors.model.spec import JobSpec
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.history.past_jobs import merged_jobs, view_of
from jobd.api.jobs.job_filter import JobList, matching_jobs, past_filter
from jobd.api.routing.call import Call
from jobd.api.routing.submitter import claim_in
from jobd.api.view_builders.jobs import find_job, normal_form
from jobd.api.views.job_views import JobView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_NAMESAKES: Final = 20  # the newest jobs of a name that may count as applied without an entry


async def applying_of(call: Call[Any, bytes], spec: JobSpec) -> Applying | None:
    """Return what a request applies, or None if it only submits. Raises InvalidInput."""
    text = call.headers.get(APPLIED_HEADER, "")
    if not text or call.principal.is_isolated:
        return None
    values, claim = dict(parse_qsl(text)), claim_in(call)
    namesakes = values.pop("namesakes", "").split()
    if not all(map(NAME_RE.fullmatch, values.values())):
        raise InvalidInput(f"the values in {APPLIED_HEADER} must be names, such as that of a set")
    await catch_up_of_request().by(call.gateway.barrier)  # another node may have just applied it
    applying = Applying(
        spec.name,
        (hashlib.sha256(call.body).hexdigest(), _digest(spec)),
        claim.project if claim else Project(""),
        values.get("set", ""),
        values.get("relative", ""),
        values.get("file", ""),
        values.get("written", ""),
        tuple(namesakes),
    )
    view = call.gateway.view
    if not is_first(view, applying) or already_applied(view, applying):
        return applying
    return applying._replace(retained=await _retained(call.gateway, applying, spec, call.clock()))


async def _retained(
    gateway: Gateway, applying: Applying, spec: JobSpec, now_ms: int
) -> AppliedJob | None:
    """Return the entry for the newest job that was submitted directly, and with this spec."""
    query = JobList(name=[spec.name])
    present = partial(matching_jobs, gateway, query, now_ms)
    jobs = (await merged_jobs(gateway, present, past_filter(query, now_ms, _NAMESAKES), "")).items
    digests = {*applying.digests, _digest(with_earlier_defaults(spec))}
    recorded = recorded_jobs(gateway.view, spec.name)
    for listed in (each for each in jobs if each.id not in recorded):
        if listed.retry_of or (listed.cause and listed.cause.kind != "job"):
            continue
        with suppress(NotFound):  # it has just been deleted
            view = await view_of(gateway, listed.id)
            job = find_job(view, listed.id).record
            is_equal = digests & {job.body_hash, _digest(spec_of(view, listed.id))}
            if is_equal and (outcome := outcome_of(job)) != "withdrawn":
                retries = _retries(jobs, listed.id)
                outcome = "done" if "succeeded" in retries.values() else outcome
                return AppliedJob(applying.digests, listed.id, tuple(retries), outcome)
    return None


def _retries(jobs: list[JobView], job_id: str) -> dict[str, str]:
    """Return the states of a job's retries and of theirs, from a list with the newest first."""
    states: dict[str, str] = {}
    for job in reversed(jobs):
        if job.retry_of == job_id or job.retry_of in states:
            states[job.id] = job.state
    return states


def _digest(spec: JobSpec) -> str:
    return hashlib.sha256(msgspec.json.encode(normal_form(spec), order="sorted")).hexdigest()

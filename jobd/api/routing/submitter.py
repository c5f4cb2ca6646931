"""Identify the job or the folder from which a request comes, for the work that it creates.

A process inside a job names that job in the `JobD-Job` header, which `jobctl` and the client
library set automatically. Like `traceparent`, the header is taken on trust and grants no access.
The same holds for `JobD-Origin`, `JobD-Project`, `JobD-Machine` and `JobD-Node`, and for
`JobD-Attempt`, with which a job claims a call as its own.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any, Final
from urllib.parse import parse_qsl

from msgspec.structs import replace

from actors.core.cluster.node_names import id_of
from actors.core.define.job_project import project_of_job
from actors.core.define.request import DefineRequest
from actors.core.job import job_span, within
from actors.core.job.apps.isolated_children import as_isolated_child
from actors.core.places.saver import saver_on
from actors.core.python.variables import REMOTE_MODULE
from actors.core.security.confinement import check_confined, needs_host
from actors.core.spec.job_types.js import JS
from actors.core.supervisor.isolation import ISOLATED_JOBS
from actors.errors import JobdError
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import is_id
from actors.model.mark import APPLIED_HEADER, given_name
from actors.model.origin import Origin
from actors.model.project import NO_PROJECT, Claim, ProjectMark
from actors.model.saved_place import Saver
from actors.model.spec import JobSpec
from actors.runtime.messages.trace import CURRENT
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.base.origin_header import ORIGIN_HEADER, read_origin
from jobd.api.base.project_header import PROJECT_HEADER, read_claim
from jobd.api.routing.call import Call
from jobd.system.machine import MACHINE_HEADER, NODE_HEADER

_NUMBER: Final = re.compile("[0-9]{1,9}")


def calling_job(call: Call[Any, Any]) -> str:
    """Return the id of the job that a request's token or header names, or ""."""
    if call.principal.attempt:
        return keys.attempt_parts(call.principal.attempt)[0]
    job_id = call.headers.get("JobD-Job", "")
    return job_id if is_id(job_id) else ""


def claiming_attempt(call: Call[Any, Any], cause: Cause | None) -> str:
    """Return the attempt of `submitter_of` if the request says that a call is its own, or ""."""
    numbers = call.headers.get("JobD-Task", "0"), call.headers.get("JobD-Attempt", "")
    if cause is None or cause.kind != "job" or not all(map(_NUMBER.fullmatch, numbers)):
        return ""
    return call.principal.attempt or keys.attempt(cause.id, *map(int, numbers))


def permitted(call: Call[Any, Any], spec: JobSpec) -> JobSpec:
    """Return a spec as its submitter may have it. Raises Forbidden, NotFound."""
    if spec.backend.get("module") == REMOTE_MODULE:  # its input has the globals of a program
        spec = replace(spec, withheld=True)
    if call.principal.is_isolated:
        return as_isolated_child(call.gateway.view, spec, calling_job(call))
    is_deployed = spec.app_call is not None and spec.app_call.version  # by a token with its rights
    if is_deployed or not call.principal.is_confined:
        return spec
    spec = replace(spec, confined=True)
    check_confined(spec)
    call.gateway.check_pool(spec)
    if spec.is_isolated and spec.app_call is None and not _can_isolate(call):
        raise needs_host(
            "no node can isolate jobs, so a command or a Python job",
            "install bubblewrap on a node and restart that node",
        )
    return spec


def _can_isolate(call: Call[Any, Any]) -> bool:
    return any(ISOLATED_JOBS in room.capacity.executors for room in call.gateway.known_rooms())


def saved_by(call: Call[Any, Any], request: DefineRequest) -> DefineRequest:
    """Return a definition with its sender's node and rights. Raises Forbidden."""
    request = request._replace(saver=saver_of(call))
    if not call.principal.is_confined:
        return request
    if request.job is not None and call.principal.may("run"):  # or the request is refused anyway
        permitted(call, request.job)
    return request._replace(is_confined=True)


def origin_in(call: Call[Any, Any]) -> Origin | None:
    """Return a request's origin. Raises InvalidInput."""
    text = call.headers.get(ORIGIN_HEADER)
    return read_origin(text) if text else None


def claim_in(call: Call[Any, Any]) -> Claim | None:
    """Return the project from which a request saves a definition."""
    claim = read_claim(call.headers.get(PROJECT_HEADER, ""))
    return None if claim is None or claim.is_for_scripts else claim


def with_project(call: Call[Any, Any], spec: JobSpec) -> JobSpec:
    """Return the spec of a script that runs once with the project of its request or its parent."""
    if spec.type != JS.name or spec.trigger.defines:
        return spec
    claim, parent = read_claim(call.headers.get(PROJECT_HEADER, "")), calling_job(call)
    named_set = given_name(dict(parse_qsl(call.headers.get(APPLIED_HEADER, ""))).get("set", ""))
    # Each job has another folder, so only a repository or a set makes another project.
    if claim and (not parent or named_set or claim.project.repository):
        return replace(spec, project_mark=ProjectMark(claim.project, named_set))
    if parent and (inherited := project_of_job(call.gateway.view, parent)) != NO_PROJECT:
        return replace(spec, project_mark=inherited)  # the child may outlast its parent
    return spec


def saver_of(call: Call[Any, Any]) -> Saver:
    """Return the node from which a request saves a definition, or for which it does so."""
    gateway, machine = call.gateway, call.headers.get(MACHINE_HEADER, "")
    if answer := id_of(gateway.view, call.headers.get(NODE_HEADER, "")):
        return Saver(answer, is_on_machine=True, is_answer=True)
    return saver_on(gateway.view, machine, gateway.node_id)


def with_origin(call: Call[Any, Any], spec: JobSpec) -> JobSpec:
    """Return a spec with its request's origin. Raises InvalidInput."""
    return replace(spec, origin=origin) if (origin := origin_in(call)) else spec


async def submitter_of(call: Call[Any, Any]) -> Cause | None:
    """Return the job that a request comes from, and go on in its trace; None for any other."""
    job_id = calling_job(call) if call.principal.is_isolated else call.headers.get("JobD-Job", "")
    cause = within(call.gateway.view, job_id)
    if cause is None and is_id(job_id):  # it may run at another node, and this one lag
        with suppress(JobdError):
            await catch_up_of_request().by(call.gateway.barrier)
        cause = within(call.gateway.view, job_id)
    entry = call.gateway.view.get(keys.job(job_id)) if cause is not None else None
    if entry is not None and "traceparent" not in call.headers:
        CURRENT.set(job_span(job_id, entry.record.trace).traceparent)
    return cause

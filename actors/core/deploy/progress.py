"""Advance a deploy. The controller of deploys submits these decisions.

Rules:
- A version becomes current only once no check is left. A check is skipped only if no fitting node
  is awake, and the deploy may not wait. The version is unchecked then.
- The transaction that accepts a check's job records its id, so a check has one job at a time. The
  checks run in turn, so that an installation takes only one slot.
- A failed or cancelled check ends the deploy, and changes nothing else.
- The classes and schedules follow the version, one in each transaction. One that can't be stored
  becomes the deploy's problem, and doesn't stop the others.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.deploy import definitions
from actors.core.deploy.contents import checked_functions
from actors.core.deploy.imports import (
    missing_everywhere,
    missing_in_functions,
    report_in,
    with_report,
)
from actors.core.deploy.notices import judged, warned
from actors.core.deploy.records import stored_app, with_current, write
from actors.core.deploy.unfit import why_unfit
from actors.core.job import accept
from actors.core.job.apps.deployed import code_of, fitting_nodes, stored_spec, written_spec
from actors.core.job.output import output_of
from actors.core.job.stopping.failure_text import failure_text
from actors.core.job.work import Work, brief, load_job
from actors.core.placement import NodeRoom
from actors.core.python.app_check import check_of, unchecked_version, warnings_in
from actors.core.spec.job import template_from_mapping
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model import keys
from actors.model.deploy import Check, Deploy
from actors.model.job import TERMINAL
from actors.model.notice import Notice
from actors.model.saved_place import NO_SAVER

_ORPHAN_MS: Final = 3_600_000  # for which a first deploy is kept after it has failed


def due_at(view: View, name: str, rooms: Sequence[NodeRoom]) -> int | None:
    """Return from when `advance` has a decision for an app, or None. `rooms` are the live nodes."""
    if (entry := view.get(keys.deploy(name))) is None:
        return None
    deploy = entry.record
    if deploy.state == "checking":
        has_news = not deploy.checks or _observed(view, deploy, rooms) != deploy
        return deploy.since_ms if has_news or _next_check(view, deploy) else None
    if deploy.state == "storing":
        return deploy.since_ms
    return None if view.get(keys.app(name)) else deploy.since_ms + _ORPHAN_MS


def advance(
    view: View, name: str, rooms: Sequence[NodeRoom], now_ms: int, new_id: Callable[[], str]
) -> Txn | None:
    """Return the next step of an app's deploy, or None."""
    entry, due_ms = view.get(keys.deploy(name)), due_at(view, name, rooms)
    if entry is None or due_ms is None or due_ms > now_ms:
        return None
    if entry.record.state == "storing":
        return _store(view, name, entry.record, now_ms)
    if entry.record.state != "checking":
        return write(view, name, None, None, now_ms)
    app, deploy = stored_app(view, name), _observed(view, entry.record, rooms)
    if found := _next_check(view, deploy):
        check, node = found
        started = replace(check, job=new_id())
        checks = tuple(started if each == check else each for each in deploy.checks)
        try:
            accepted = _accept(view, name, deploy, started, node, now_ms)
            return write(view, name, app, replace(deploy, checks=checks), now_ms, accepted)
        except JobdError as error:
            deploy = _failed(deploy, error.message)
    if deploy.state == "checking" and not deploy.checks:
        app = with_current(app, replace(deploy.version, deployed_ms=now_ms))
        deploy = _warned(view, deploy, missing_everywhere(deploy))
        deploy = replace(deploy, missing_imports=(), found_imports=())
        deploy = replace(deploy, version=app.versions[0], state="storing")
    return write(
        view, name, app, deploy if deploy.checks else replace(deploy, since_ms=now_ms), now_ms
    )


def _observed(view: View, deploy: Deploy, rooms: Sequence[NodeRoom]) -> Deploy:
    """Return a deploy with the results of its jobs, and with the checks that have become late."""
    left = []
    for check in deploy.checks:
        work = load_job(view, check.job) if check.job else None
        if work is not None and work.job.state == "succeeded":
            deploy = _with_findings(view, deploy, work)
        elif work is not None and work.job.state == "cancelled":
            return replace(deploy, state="cancelled", checks=(), failed_job=work.job_id)
        elif work is not None and work.job.state in TERMINAL:
            cause = failure_text(work.job) or work.job.reason
            return replace(_failed(deploy, cause), failed_job=work.job_id)
        else:
            nodes = fitting_nodes(view, deploy.version, check)
            is_pinned = _is_pinned(view, deploy, check)
            # A check whose nodes have gone away loses its job, and gets a new job when a fitting
            # node is up.
            can_run = work and (work.spec.placement.node in nodes if is_pinned else nodes)
            job = check.job if can_run else ""
            left.append(replace(check, is_late=check.is_late or not nodes, job=job))
    deploy = replace(deploy, checks=tuple(left))
    if not any(each.is_late for each in left):
        return deploy
    if deploy.may_wait:
        return replace(deploy, has_waited=True)
    cause = why_unfit(view, deploy, rooms) or "no fitting node is awake"
    deploy = _warned(view, deploy, unchecked_version(cause))
    unchecked = replace(deploy.version, is_checked=False)
    checks = tuple(each for each in left if not each.is_late)
    return replace(deploy, version=unchecked, checks=checks)


def _is_pinned(view: View, deploy: Deploy, check: Check) -> bool:
    """A check reserves no resources, so only its placement can lead it to a node that has them."""
    written = written_spec(code_of(view, deploy.version), check.function, check.index)
    return bool(written.get("resources")) and not (written.get("placement") or {}).get("pool")


def _next_check(view: View, deploy: Deploy) -> tuple[Check, str] | None:
    """Return a check to start, and a node. A late check holds calls up, so it has its own turns."""
    running = {each.is_late for each in deploy.checks if each.job}
    for check in (each for each in deploy.checks if each.is_late not in running):
        if nodes := fitting_nodes(view, deploy.version, check):
            return check, nodes[0]
    return None


def _accept(view: View, name: str, deploy: Deploy, check: Check, node: str, now_ms: int) -> Txn:
    code = code_of(view, deploy.version)
    written = written_spec(code, check.function, check.index)
    functions = checked_functions(code, check)
    own = {"idempotent": True, "timeout": f"{limits.APP_CHECK_S}s"}
    spec = template_from_mapping(
        check_of(name, written, deploy.trial, deploy.python, functions) | own, is_stored=True
    )
    spec = replace(spec, confined=code.confined)
    if _is_pinned(view, deploy, check):
        spec = replace(spec, placement=replace(spec.placement, node=node))
    principal = deploy.version.principal
    return accept(view, spec, check.job, now_ms=now_ms, principal=principal, body_hash="")


def _with_findings(view: View, deploy: Deploy, work: Work) -> Deploy:
    output = output_of(view, work.job_id, 0)
    value = msgspec.json.decode(output.json) if output is not None and output.json else None
    warnings = warnings_in(value)
    report = report_in(value)
    code = code_of(view, deploy.version)
    missing = [judged(code, notice, name) for name, notice in missing_in_functions(report)]
    return warned(_warned(view, with_report(deploy, report), *warnings), missing)


def _warned(view: View, deploy: Deploy, *notices: Notice | None) -> Deploy:
    """Add warnings about the whole app."""
    found = (judged(code_of(view, deploy.version), notice) for notice in notices if notice)
    return warned(deploy, found)


def _failed(deploy: Deploy, cause: str) -> Deploy:
    return replace(deploy, state="failed", checks=(), problem=brief(cause))


def _store(view: View, name: str, deploy: Deploy, now_ms: int) -> Txn:
    app, declared = stored_app(view, name), code_of(view, deploy.version).definitions
    if declared and deploy.stored < len(declared):
        spec = stored_spec(view, deploy.version, "", deploy.stored)
        deploy = replace(deploy, stored=deploy.stored + 1)
        try:
            stored = definitions.store(
                view, name, spec, deploy.version.principal, now_ms, deploy.saver or NO_SAVER
            )
        except JobdError as error:
            problem = brief(f"{spec.name} can't be stored: {error.message}")
            return write(view, name, app, replace(deploy, problem=problem), now_ms)
        return write(view, name, app, deploy, now_ms, stored)
    if declared is not None:
        unwanted = _droppable(view, name, deploy) - {each["name"] for each in declared}
        if unwanted:
            dropped = definitions.remove(view, min(unwanted), now_ms)
            return write(view, name, app, deploy, now_ms, dropped)
    return write(view, name, app, replace(deploy, state="done", since_ms=now_ms), now_ms)


def _droppable(view: View, name: str, deploy: Deploy) -> set[str]:
    owned, app = set(definitions.owned(view, name)), stored_app(view, name)
    if deploy.prune or app is None:
        return owned
    undone = (code_of(view, each) for each in app.versions if each.digest == deploy.undoes)
    return owned & {each["name"] for code in undone for each in code.definitions or ()}

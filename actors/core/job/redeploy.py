"""Deploy and delete an app, and give its queued calls the new version.

Rules:
R1  One transaction replaces an app's record, its blob and its references to file sets. A job has
    references of its own, so a call that keeps its version keeps its files too.
R2  The job controller replaces the spec of an outdated call (P2 in `deployed.py`) while the job is
    queued. The same transaction rewrites the job, so that schedulers place it again.
R3  If that is impossible, the job fails with both versions in its detail, and a retry tries again.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files.references import drop, gain
from actors.core.job import cache
from actors.core.job.accept import keep_content
from actors.core.job.deployed import as_deployed, find_app, misfit, template_of
from actors.core.job.files import drop_files
from actors.core.job.states import move
from actors.core.job.work import Work, brief, put
from actors.core.records.content import Change, combined, hold, release
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import Busy, Conflict, InvalidInput, InvalidSpec, JobdError, Problem
from actors.model import keys
from actors.model.app import App, AppCode
from actors.model.spec import JobSpec, Trigger

OUTDATED: Final = "version"  # the reason of a call that doesn't fit its app's new version


def templates_of(code: AppCode) -> list[JobSpec]:
    """Return the specs of all functions and queues. Raises InvalidSpec, TooLarge."""
    return [spec for name in code.functions for spec in _templates(code, name)]


def _templates(code: AppCode, name: str) -> Iterator[JobSpec]:
    function, path = code.functions[name], f"$.functions.{name}"
    for base in {function.base, *function.queues.values()}:
        if base >= len(code.bases):
            raise InvalidSpec([Problem(path, 0, 0, f"there is no base {base}")])
        try:
            spec = template_of(code, function, base, is_stored=False)
        except InvalidSpec as error:
            problems = [each._replace(path=path + each.path[1:]) for each in error.problems]
            raise InvalidSpec(problems, remedy=error.remedy) from None
        is_call = spec.type == "python" and "function" in spec.backend and not spec.has_input
        if not is_call or spec.fanned_out or spec.trigger != Trigger():
            text = "expected a Python function without `input`, `tasks` and `trigger`"
            raise InvalidSpec([Problem(path, 0, 0, text)])
        yield spec


def put_app(
    view: View,
    name: str,
    code: AppCode,
    templates: list[JobSpec],
    *,
    principal: str,
    is_checked: bool,
    now_ms: int,
) -> Txn | None:
    """Return the transaction that makes this code current, or None if it is current (R1).

    Raises TooLarge, NotFound for an unknown file set, and Busy.
    """
    key = keys.app(name)
    entry = view.get(key)
    if entry is None and view.count("app") >= limits.APPS:
        raise Busy(
            f"the limit of {limits.APPS} apps has been reached (APPS)",
            remedy="Delete the apps that you no longer need.",
        )
    digest, held = hold(view, key, "the app", msgspec.json.encode(code))
    sets = tuple(sorted({each.set for spec in templates for each in spec.files if each.set}))
    app, old = App(1, digest, sets, now_ms, principal, is_checked), Change((absent(key),))
    if entry is not None and entry.noun.digest == digest:
        app = replace(
            entry.noun, principal=principal, is_checked=is_checked or entry.noun.is_checked
        )
        if app == entry.noun:
            return None
        old = Change((at(key, entry.revision),))
    elif entry is not None:
        app, old = replace(app, version=entry.noun.version + 1), _released(view, name)
    change = combined(old, held, gain(view, key, sets), Change(ops=(put(key, app),)))
    return Txn(*change, now_ms=now_ms)


def delete_app(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes an app. Raises NotFound, Conflict."""
    change = _released(view, name)
    calling = [
        keys.last(key)
        for key, entry in view.scan(keys.TEMPLATES)
        if entry.noun.app_call is not None and entry.noun.app_call.app == name
    ]
    if calling:
        raise Conflict(
            f"the app {name} still has schedules: {', '.join(calling)}",
            remedy=f"Delete them first, as with `jobctl schedule delete {calling[0]}`.",
        )
    return Txn(change.checks, (*change.ops, (keys.app(name), None)), now_ms=now_ms)


def _released(view: View, name: str) -> Change:
    key, entry = keys.app(name), find_app(view, name)
    files = Change((at(key, entry.revision),), drop(key, entry.noun.sets))
    return combined(files, release(view, key, entry.noun.digest, ()))


def update_call(view: View, work: Work, now_ms: int) -> Txn:
    """Return the transaction that gives an outdated call the current version (R2, R3)."""
    call = work.spec.app_call
    assert call is not None, "only a call by name is outdated"
    key = keys.app(call.app)
    app = view.get(key)
    checks = (*work.checks(), absent(key) if app is None else at(key, app.revision))
    try:
        current = as_deployed(view, work.spec)
        assert app is not None, "its function was found"
        if current.cache is not None:  # its result must go under the key of the new code
            lookup = cache.look_up(view, cache.refreshing(current), work.job)
            current = replace(current, cache_lookup=lookup)
        spec, held = keep_content(view, work.job_id, current, is_step=True)
    except JobdError as error:
        detail = f"the app {call.app} has been deleted"
        if app is not None:
            is_input = isinstance(error, InvalidInput)
            detail = brief(misfit(call, app.noun.version, error.message, of_arguments=is_input))
        failed = move(work.job, "redeploy", "failed", now_ms=now_ms, reason=OUTDATED, detail=detail)
        return Txn(checks, (put(work.key, failed),), (work.ended(failed),), now_ms)
    owner = keys.spec(work.job_id)
    unused = {work.spec.input_digest, work.spec.module_digest}
    unused -= {"", spec.input_digest, spec.module_digest}
    job = replace(work.job, principal=app.noun.principal, reservation=None, cache_lookup=None)
    if job.priority == work.spec.priority:  # or else a user has changed it
        job = replace(job, priority=spec.priority)
    change = combined(
        Change(checks, drop_files(view, owner)),
        *(release(view, owner, digest, ()) for digest in sorted(unused)),
        held,
        Change(ops=(put(owner, spec), put(work.key, job))),
    )
    return Txn(*change, now_ms=now_ms)

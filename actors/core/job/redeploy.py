"""Give the queued calls of an app its new version.

Rules:
- The job controller replaces the spec of an outdated call (see `deployed.py`) while the job is
  queued. The same transaction rewrites the job, so that schedulers place it again.
- If that is impossible, the job fails with both versions in its detail, and a retry tries again.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.job.accept import keep_content
from actors.core.job.apps.deployed import as_deployed, misfit
from actors.core.job.caching import cache
from actors.core.job.files.file_sets import drop_files
from actors.core.job.states import move
from actors.core.job.work import Work, brief, put
from actors.core.records.content import Change, combined, release
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import InvalidInput, JobdError
from actors.model import keys

OUTDATED: Final = "version"  # the reason of a call that doesn't fit its app's new version


def update_call(view: View, work: Work, now_ms: int) -> Txn:
    """Return the transaction that gives an outdated call the current version."""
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
            detail = brief(misfit(call, app.record.version, error.message, of_arguments=is_input))
        failed = move(work.job, "redeploy", "failed", now_ms=now_ms, reason=OUTDATED, detail=detail)
        return Txn(checks, (put(work.key, failed),), (work.ended(failed),), now_ms)
    owner = keys.spec(work.job_id)
    unused = {work.spec.input_digest, work.spec.module_digest}
    unused -= {"", spec.input_digest, spec.module_digest}
    job = replace(work.job, principal=app.record.principal, reservation=None, cache_lookup=None)
    if job.priority == work.spec.priority:  # or else a user has changed it
        job = replace(job, priority=spec.priority)
    change = combined(
        Change(checks, drop_files(view, owner)),
        *(release(view, owner, digest, ()) for digest in sorted(unused)),
        held,
        Change(ops=(put(owner, spec), put(work.key, job))),
    )
    return Txn(*change, now_ms=now_ms)

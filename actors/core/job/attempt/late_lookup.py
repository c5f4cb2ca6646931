"""Look a job up in the cache once its attempt has resolved its Git refs."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.job.caching import cache
from actors.core.job.finish import Ending, finish
from actors.core.job.work import load, put
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.cache import CACHED


def look_up_late(view: View, attempt: str, now_ms: int) -> Txn | None:
    """Return the transaction that records a miss, or finishes an unstarted attempt after a hit."""
    job_id, index, n = keys.attempt_parts(attempt)
    work, attempt_key = load(view, job_id, index), keys.attempt(job_id, index, n)
    if work is None or work.stopping or view.get(attempt_key) is None:
        return None
    if not cache.awaits_commits(work.spec, work.job):
        return None
    lookup = cache.look_up_again(view, work, now_ms)
    if not lookup.parts:
        return None
    if lookup.origin:
        hit = Ending("succeeded", CACHED, detail=cache.hit_detail(lookup))
        return finish(view, attempt_key, hit, now_ms=now_ms, rand=0)
    looked_up = put(work.key, replace(work.job, cache_lookup=lookup))
    return Txn(work.checks(), (looked_up,), now_ms=now_ms)

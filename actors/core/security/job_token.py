"""The API token of an attempt, which acts for the job's submitter while the attempt runs.

    jobd_job.<job>.<task>.<attempt>_<secret>
    jobd_isolated.<job>.<task>.<attempt>_<secret>     of an isolated job, without any scope

Nothing is stored for it. Its secret is derived from the attempt's record and from the stored hash
of the submitter's token, so every node can check it, and it ends with either of the two records.
It survives a handover of the submitter's work to another token (`succession.py`).

A stored token would add a record to every claim and finish, although few jobs use the API. Anyone
who can read the store's files can compute these tokens, but the admin token lies next to them.
"""

from __future__ import annotations

import hashlib
import hmac
import re
from typing import Final, NamedTuple

from actors.core.security.expired_tokens import has_ended
from actors.core.security.succession import attempt_key, standing
from actors.core.store.view import View
from actors.model import keys
from actors.model.token import format_token

_ID: Final = re.compile(r"(job|isolated)\.([0-9a-z]{1,64})\.([0-9]{1,5})\.([0-9]{1,9})")


class Holder(NamedTuple):
    """An attempt's key, its submitter's token and scopes, and the secret of its own token."""

    attempt: str
    token_id: str
    scopes: tuple[str, ...]
    secret: str


def job_token(view: View, attempt: str, *, is_isolated: bool = False) -> str:
    """Return the token of a running attempt, or "" if its submitter has no token any more."""
    kind = "isolated" if is_isolated else "job"
    holder = _holder(view, kind, attempt)
    if holder is None:
        return ""
    return format_token("{}.{}.{}.{}".format(kind, *keys.attempt_parts(attempt)), holder.secret)


def find_holder(view: View, token_id: str, secret: str, now_ms: int) -> Holder | None:
    """Return the running attempt that a token belongs to, or None if there is none."""
    holder = genuine_holder(view, token_id, secret)
    return None if holder is None or has_ended(view, holder.token_id, now_ms) else holder


def genuine_holder(view: View, token_id: str, secret: str) -> Holder | None:
    """Like `find_holder`, even if the submitter's token has expired. This must grant no access."""
    named = _ID.fullmatch(token_id)
    holder = named and _holder(view, named[1], keys.attempt(named[2], int(named[3]), int(named[4])))
    if not holder:
        return None
    is_same = hmac.compare_digest(holder.secret.encode(), secret.encode(errors="replace"))
    return holder if is_same else None


def _holder(view: View, kind: str, attempt: str) -> Holder | None:
    job_id, task, n = keys.attempt_parts(attempt)
    running, job = view.get(keys.attempt(job_id, task, n)), view.get(keys.job(job_id))
    submitter = standing(view, job.record.principal) if job is not None else None
    if running is None or job is None or submitter is None:
        return None
    about = f"{attempt} {running.revision} {running.record.supervisor}".encode()
    key = attempt_key(view, job.record.principal, running.revision)
    person, scopes = (
        (b"jobd-job-token", submitter.scopes) if kind == "job" else (b"jobd-isolated", ())
    )
    secret = hashlib.blake2b(about, key=key, digest_size=32, person=person).hexdigest()
    return Holder(attempt, job.record.principal, scopes, secret)

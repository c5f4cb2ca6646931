"""Cancel a job together with the job that submitted it, if its label `jobd.owner` asks for that.

With the value `<job>`, it is cancelled once that job is asked to stop. With
`<job>/<task>/<attempt>`, it is also cancelled when that attempt ends, for whatever reason.

Neither condition is ever undone, so the cancellation checks only the child. The label counts only
if it names the job's cause: then the owner was in this cluster's store before the child.

The child of a durable function needs no label, and is cancelled once its parent has finished.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from actors.core.job.children.calls import is_needed
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import OWNER, TERMINAL, Job

_VALUE: Final = re.compile(r"(\w+)(?:/([0-9]{1,9})/([0-9]{1,9}))?")


class _Owner(NamedTuple):
    job_id: str
    attempt: tuple[int, int] | None  # its task and its number


def _owner_of(job: Job) -> _Owner | None:
    """Return the owner of a job that can still be cancelled."""
    if job.cancel_ms or job.state in TERMINAL:
        return None
    if job.parent:
        return _Owner(job.parent, None)
    if job.cause is None or job.retry_of is not None:
        return None
    named = _VALUE.fullmatch(job.labels.get(OWNER, ""))
    if named is None or (job.cause.kind, job.cause.id) != ("job", named[1]):
        return None
    return _Owner(named[1], (int(named[2]), int(named[3])) if named[2] else None)


def why_abandoned(view: View, job: Job) -> str:
    """Return why a job must be cancelled because of its owner, or ""."""
    owner = _owner_of(job)
    if owner is None:
        return ""
    if job.parent:
        return "" if is_needed(view, job) else f"its parent, job {job.parent}, has finished"
    parent = view.get(keys.job(owner.job_id))
    if parent is not None and parent.record.cancel_ms:
        return f"job {owner.job_id}, which submitted it, was stopped"
    if owner.attempt and view.get(keys.attempt(owner.job_id, *owner.attempt)) is None:
        return f"the attempt of job {owner.job_id} that submitted it has ended"
    return ""


class Owned:
    """An index of the unfinished jobs that have an owner."""

    def __init__(self) -> None:
        self._owners: dict[str, str] = {}
        self._children: dict[str, dict[str, None]] = {}

    def update(self, job_id: str, job: Job | None) -> None:
        """Take note of a job that is new, has changed or is gone."""
        if (before := self._owners.pop(job_id, None)) is not None:
            del self._children[before][job_id]
            if not self._children[before]:
                del self._children[before]
        if job is not None and (owner := _owner_of(job)) is not None:
            self._owners[job_id] = owner.job_id
            self._children.setdefault(owner.job_id, {})[job_id] = None

    def by(self, owner_id: str) -> Iterable[str]:
        """Return the children of a job."""
        return self._children.get(owner_id, ())

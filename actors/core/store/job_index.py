"""An index of the stored jobs by their state, and of the finished jobs by their terms.

Most stored jobs have finished. With this index, an actor that rescans needn't decode them, and a
list decodes only those that may pass its filters.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from itertools import chain
from typing import Final, get_args

import msgspec

from actors import limits
from actors.core.store.job_terms import JobTerms
from actors.model.codec import is_readable
from actors.model.job import TERMINAL, Job, JobState
from actors.model.keys import Key, last

_DECODER: Final = msgspec.msgpack.Decoder(Job)


class _Groups:
    """Jobs by a name, of which each has only one."""

    def __init__(self) -> None:
        self.names: dict[Key[Job], str] = {}
        self.members: dict[str, dict[Key[Job], None]] = {}

    def add(self, key: Key[Job], name: str) -> None:
        self.names[key] = sys.intern(name)
        self.members.setdefault(name, {})[key] = None

    def discard(self, key: Key[Job]) -> None:
        if (name := self.names.pop(key, None)) is not None:
            del self.members[name][key]
            if not self.members[name]:
                del self.members[name]


class JobIndex:
    """`State` keeps it up to date. Like a scan, it omits jobs of a newer schema."""

    def __init__(self) -> None:
        self._revisions: dict[str, dict[Key[Job], int]] = {each: {} for each in get_args(JobState)}
        self._principals: dict[Key[Job], str] = {}  # of the unfinished jobs
        self._callers: dict[Key[Job], str] = {}  # of the unfinished calls by name
        self._calls = Counter[str]()
        self._originals: dict[str, str] = {}  # of the retries of jobs that have a caller
        self._retries: dict[str, set[Key[Job]]] = {}
        self._repairs: set[Key[Job]] = set()
        self._children = _Groups()  # by the id of their parent
        self._unsuccessful = _Groups()  # the calls by name that have a parent, by their request
        self.terms = JobTerms()

    def add(self, key: Key[Job], revision: int, value: bytes) -> None:
        """Add a job that isn't in the index."""
        try:
            if value and is_readable(value):
                job = _DECODER.decode(value[1:])
                self._revisions[job.state][key] = revision
                if job.caller and job.original:
                    self._originals[key] = job.original
                    self._retries.setdefault(job.original, set()).add(key)
                if job.submitter or job.parent:
                    self._children.add(key, job.submitted_by)
                    if job.caller and job.state not in ("succeeded", "cancelled"):
                        self._unsuccessful.add(key, job.body_hash)
                if job.state == "succeeded" and job.repeats:
                    self._repairs.add(key)
                if job.state in TERMINAL:
                    self.terms.add(key, job)
                else:
                    self._principals[key] = sys.intern(job.principal)
                    if job.caller:
                        self._callers[key] = sys.intern(job.caller)
                        self._calls[job.caller] += 1
        except (msgspec.DecodeError, ValueError, RecursionError):
            return  # a commit must not fail; the error shows when the job is read

    def discard(self, key: Key[Job], value: bytes) -> None:
        """Remove a job that was added with this value, if it is in the index."""
        self._principals.pop(key, None)
        self._repairs.discard(key)
        if key in self._children.names:
            self._children.discard(key)
            self._unsuccessful.discard(key)
        if original := self._originals.pop(key, ""):
            self._retries[original].remove(key)
            if not self._retries[original]:
                del self._retries[original]
        if caller := self._callers.pop(key, ""):
            self._calls -= Counter([caller])
        for state, jobs in self._revisions.items():
            if jobs.pop(key, None) is not None:
                if state in TERMINAL:
                    self.terms.remove(key, _DECODER.decode(value[1:]))
                return

    def counts(self) -> dict[str, int]:
        """Return the number of jobs in each state that has any."""
        return {state: len(jobs) for state, jobs in self._revisions.items() if jobs}

    def unfinished(self) -> list[Key[Job]]:
        """Return the keys of the unfinished jobs, in order."""
        states = self._revisions.keys() - TERMINAL
        return sorted(key for state in states for key in self._revisions[state])

    def tokens(self) -> Iterator[tuple[Key[Job], str]]:
        """Yield the key of each unfinished job with its principal, and again with any caller."""
        yield from self._principals.items()
        yield from self._callers.items()

    def calls(self) -> list[Key[Job]]:
        """Return the keys of the unfinished calls by name, in order."""
        return sorted(self._callers)

    def calls_of(self, caller: str) -> int:
        """Return the number of a token's unfinished calls by name."""
        return self._calls[caller]

    def retried_by(self, job_id: str) -> str | None:
        """Return the id of the newest retry of a job that has a caller, if there is any."""
        return last(max(self._retries[job_id])) if job_id in self._retries else None

    def newest_retry(self, job_id: str) -> str:
        """Follow the retries of a call by name to the last, which may be the job itself."""
        seen = {job_id}  # a client can name any job as the one that it retries
        while (retry := self.retried_by(job_id)) and retry not in seen:
            seen.add(job_id := retry)
        return job_id

    def children(self, job_id: str) -> Collection[Key[Job]]:
        """Return the keys of the calls that belong to a job."""
        return self._children.members.get(job_id, ())

    def unsuccessful_calls(self, body_hash: str) -> Collection[Key[Job]]:
        """Return the keys of the unfinished or failed calls by name that parents have made."""
        return self._unsuccessful.members.get(body_hash, ())

    def original_of(self, key: str) -> str:
        """Return the id of the job that a job with a caller has run again, or ""."""
        return self._originals.get(key, "")

    def failed(self) -> list[Key[Job]]:
        """Return the keys of the jobs that have failed or expired, in order."""
        return sorted((*self._revisions["failed"], *self._revisions["expired"]))

    def repairs(self) -> list[Key[Job]]:
        """Return the keys of the successful jobs that retry or resume another job, in order."""
        return sorted(self._repairs)

    def finished(self) -> Iterator[tuple[int, Key[Job]]]:
        """Yield the revision and the key of each finished job, in no particular order."""
        for state, jobs in self._revisions.items():
            if state in TERMINAL:
                yield from zip(jobs.values(), jobs, strict=True)

    def candidates(
        self, states: Collection[str], filters: Iterable[Iterable[str]], finished_from: int = 0
    ) -> list[Key[Job]] | None:
        """Return sorted keys that include all wanted jobs, or None if they would be too many.

        A wanted job is in one of the `states`, unless there are none, and has a term of each
        filter. If it has finished, its revision is at least `finished_from`.
        """
        wanted = set(states or self._revisions)
        unfinished = [self._revisions[state] for state in wanted - TERMINAL]
        finished = [self._revisions[state] for state in wanted & TERMINAL]
        choices: list[Iterable[Collection[Key[Job]]]] = [finished]
        choices += map(self.terms.buckets, filters)
        if finished_from:
            choices.append([[k for k, at in e.items() if at >= finished_from] for e in finished])
        parts = [*unfinished, *min(choices, key=_size)]
        if _size(parts) > limits.SORTED_JOBS:
            return None
        return sorted(dict.fromkeys(chain(*parts)))  # unlike a set, it keeps the sorted runs


def _size(parts: Iterable[Collection[str]]) -> int:
    return sum(map(len, parts))

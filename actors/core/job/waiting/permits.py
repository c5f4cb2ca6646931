"""Enforce concurrency keys with permits: the store keys `permit/<hash of the key>/<i>`, i < max.

Rules:
- A claim takes one permit for each key in its spec, and checks `absent(permit)`. So two claims
  never hold the same permit, and the whole cluster holds at most `max`.
- The transaction that deletes an attempt also deletes its permits, so none can leak. The permits of
  rate limits expire instead (`rates`).
- There is no counter: the permits that are held are those in the view.
"""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Callable, Container, Iterable, Iterator
from typing import NamedTuple, TypeVar

from sortedcontainers import SortedList

from actors.core.job.waiting.priority import rank_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, Permit
from actors.model.spec import Concurrency, JobSpec

_Limits = tuple[Concurrency, ...]
_Name = TypeVar("_Name")


def key_hash(key: str) -> str:
    """Return the hash by which a concurrency key stands in the store: 128 bits in hex."""
    return hashlib.blake2b(key.encode(), digest_size=16, person=b"jobd-permit").hexdigest()


def hash_of(limit: Concurrency) -> str:
    """Return the hash of a limit's permits. Each window of a key has its own permits."""
    return f"{key_hash(limit.key)}-{limit.per_ms}" if limit.per_ms else key_hash(limit.key)


def take(view: View, spec: JobSpec, attempt: str) -> dict[str, Permit]:
    """Return a free permit for each limit of a spec, by its store key. No limit may be full."""
    taken: dict[str, Permit] = {}
    for limit in spec.concurrency:
        if limit.per_ms:  # many claims are made at once, and would conflict on the lowest permit
            free = _free(view, limit, (), first=zlib.crc32(attempt.encode()))
        else:
            free = _free(view, limit, taken)
        assert free is not None, "a limit that isn't full has a free permit"
        taken[free] = Permit(limit.key, attempt, limit.per_ms)
    return taken


def first_full(view: View, spec: JobSpec) -> Concurrency | None:
    """Return the spec's first limit that has no free permit."""
    return next(all_full(view, spec), None) if spec.concurrency else None


def all_full(view: View, spec: JobSpec) -> Iterator[Concurrency]:
    """Yield the spec's limits that have no free permit."""
    taken: list[str] = []
    for limit in spec.concurrency:
        if limit.per_ms:
            if is_full(view, limit):
                yield limit
        elif free := _free(view, limit, taken):
            taken.append(free)
        else:
            yield limit


def is_full(view: View, limit: Concurrency) -> bool:
    """Return whether a limit has no free permit."""
    return in_use(view, limit) >= limit.max and bool(limit.per_ms or not _free(view, limit, ()))


def in_use(view: View, limit: Concurrency) -> int:
    """Return how many permits of a limit are held."""
    return view.count(keys.permits_of(hash_of(limit)))


def holders(view: View, limit: Concurrency) -> Iterator[Permit]:
    """Yield the permits of a limit that are held, in their order."""
    for _, entry in view.scan(keys.permits_of(hash_of(limit))):
        yield entry.record


def _free(view: View, limit: Concurrency, taken: Container[str], first: int = 0) -> str | None:
    hashed = hash_of(limit)
    for i in range(first, first + limit.max):
        key = keys.permit(hashed, i % limit.max)
        if key not in taken and view.get(key) is None:
            return key
    return None


class _Waiter(NamedTuple):
    priority: int  # negated: the highest first
    tie: int
    job_id: str


class Waiters:
    """The jobs whose state may have to change when a key becomes free or full, best first.

    The job controller keeps this index, so that it needn't walk over all jobs. The index doesn't
    decide which job gets a permit: the scheduler does (`actors/core/scheduling/blocked.py`).
    """

    def __init__(self) -> None:
        self._by_hash: dict[str, SortedList] = {}
        self._by_limits: dict[_Limits, SortedList] = {}
        self._leaders: dict[str, SortedList] = {}  # by hash: the first job of each set of limits
        self._of_job: dict[str, tuple[_Waiter, _Limits]] = {}

    def __len__(self) -> int:
        return len(self._of_job)

    def add(self, job_id: str, job: Job, spec: JobSpec) -> None:
        """Add a waiting job under each of its keys; a job that is there already is placed again."""
        self.discard(job_id)
        priority, tie = rank_of(job, job)
        waiter = _Waiter(-priority, tie, job_id)
        self._of_job[job_id] = (waiter, spec.concurrency)
        self._change(_enter, waiter, spec.concurrency)

    def discard(self, job_id: str) -> None:
        """Take a job out, if it is there."""
        if found := self._of_job.pop(job_id, None):
            self._change(_leave, *found)

    def first(self, hashed: str, count: int) -> list[str]:
        """Return the next jobs of a key, given by its hash, best first."""
        return [waiter.job_id for waiter in self._by_hash.get(hashed, ())[:count]]

    def candidates(self, hashed: str, count: int) -> list[str]:
        """Return the next jobs of a key, and the first jobs of `count` different sets of limits.

        So a backlog that waits for another key, however long, can't hide the jobs behind it.
        """
        leaders = [waiter.job_id for waiter in self._leaders.get(hashed, ())[:count]]
        return list(dict.fromkeys(self.first(hashed, count) + leaders))

    def _change(self, apply: Callable[..., None], waiter: _Waiter, limits: _Limits) -> None:
        hashes = set(map(hash_of, limits))
        if alike := self._by_limits.get(limits):
            _leave(self._leaders, hashes, alike[0])
        apply(self._by_hash, hashes, waiter)
        apply(self._by_limits, [limits], waiter)
        if alike := self._by_limits.get(limits):
            _enter(self._leaders, hashes, alike[0])


def _enter(queues: dict[_Name, SortedList], names: Iterable[_Name], waiter: _Waiter) -> None:
    for name in names:
        queues.setdefault(name, SortedList()).add(waiter)


def _leave(queues: dict[_Name, SortedList], names: Iterable[_Name], waiter: _Waiter) -> None:
    for name in names:
        queues[name].remove(waiter)
        if not queues[name]:
            del queues[name]

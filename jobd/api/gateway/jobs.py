"""Submit and change jobs for the API. Each idempotency key creates at most one job."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import msgspec

from actors.core.attention.seen import mark_seen
from actors.core.job import KeyUse, accept, cancel, evict, held_by, retry_job, within
from actors.core.job.accept import with_current_version
from actors.core.job.applied import (
    Applying,
    already_applied,
    check_outcome,
    dismiss_failure,
    record_applied,
    record_unchanged,
)
from actors.core.job.apps.deployed import as_deployed
from actors.core.job.apps.parents import Claim
from actors.core.job.caching.cache import forget
from actors.core.job.children.calls import record_call
from actors.core.job.children.inheritance import as_child
from actors.core.job.children.repeated_calls import (
    is_left_to_parent,
    repeated_children,
    replaced_call,
)
from actors.core.job.work import Work, load_job
from actors.core.records import buckets
from actors.core.security.succession import key_owner
from actors.core.store.state import State
from actors.core.store.txn import Txn, merged, with_checks
from actors.core.store.view import Entry, View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.cache_lookup import CacheLookup
from actors.model.call import CallRecord
from actors.model.cause import Cause
from actors.model.idempotency import hash_key
from actors.model.ids import is_id
from actors.model.job import TERMINAL, Attempt, Job
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.runtime.messages.trace import CURRENT
from jobd.api.gateway import Submitted
from jobd.api.gateway.eviction import evict_now
from jobd.api.gateway.known_specs import KnownSpecs
from jobd.api.gateway.repeats import Repeats, check_body, check_room, is_recent_id, ttl_s_of
from jobd.api.gateway.secrets import SpecCheck
from jobd.api.gateway.writer import check_match
from jobd.api.view_builders.jobs import revision_of

Steering = Callable[[View, Work, int], Txn | None]  # a function of `actors.core.job.steering`
Latest = Callable[[View, str, Job, JobSpec, Any], JobSpec]  # see `jobd/api/jobs/overrides.py`
Edit = Callable[[View, JobSpec], JobSpec]  # likewise; its `repr` identifies the request


class _Identity(msgspec.Struct, frozen=True):
    """Identifies a submission: the new job's id, the key in the response, and the keys to store."""

    job_id: str
    key: str
    uses: list[KeyUse]


def _uses_of(spec: JobSpec) -> list[KeyUse]:
    """Return a spec's own idempotency key, if it has one."""
    if spec.idempotency_key is None:
        return []
    return [KeyUse("spec", hash_key(spec.idempotency_key), spec.idempotency_ttl_ms)]


class Jobs:
    """Accepts, cancels and deletes jobs."""

    def __init__(self, repeats: Repeats, check: SpecCheck) -> None:
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._new_id = repeats.new_id
        self._check = check
        self.specs = KnownSpecs()

    def ordered_ids(self, count: int) -> list[str]:
        """Return ids for a batch. The queue orders jobs of the same millisecond by their ids."""
        return sorted(self._new_id() for _ in range(count))

    async def submit(
        self,
        spec: JobSpec,
        *,
        principal: str,
        idempotency_key: str | None,
        body_hash: str,
        retry_of: str | None = None,
        cause: Cause | None = None,
        submitter: str = "",
        has_priority: bool = False,
        may_start: bool = True,
        resumes: str = "",
        new_id: str = "",
        admit: Callable[[State], None] | None = None,
        applying: Applying | None = None,
    ) -> Submitted:
        """Accept a job durably. With `may_start`, it may be claimed in the same commit.

        A key that has the form of an id, and was generated within ten minutes of now, becomes the
        job's id and needs no record. Any other key is stored until it expires. `admit` may raise an
        error to refuse a job that isn't a repeat.

        Raises IdempotencyMismatch if the key was used with another body, Conflict if the first
        request is still in progress, and Busy, ReadOnly or OutcomeUnknown.
        """
        now_ms = self._clock.now_ms()
        known_as = await self._identify(idempotency_key, principal, now_ms, new_id)
        spec = as_deployed(self._state, spec)
        if not resumes:  # the key would return the old job
            known_as.uses.extend(_uses_of(spec))

        def make() -> tuple[JobSpec, Txn]:
            if admit is not None:
                admit(self._state)
            return spec, accept(
                self._state,
                spec,
                known_as.job_id,
                now_ms=now_ms,
                principal=principal,
                body_hash=body_hash,
                idempotency=known_as.uses,
                retry_of=resumes or retry_of,
                resumes=resumes,
                trace=CURRENT.get() or "",
                cause=cause,
                claim=self._claim(submitter, body_hash, has_priority=has_priority),
            )

        decide: Callable[[], Txn | Submitted]
        decide = partial(self._decide, make, known_as, body_hash, now_ms)
        if applying is not None:
            decide = partial(self._unless_applied, decide, applying, known_as.job_id, now_ms)
        return await self._write(decide, known_as, principal, may_start=may_start)

    async def apply(
        self, spec: JobSpec, applying: Applying, *, principal: str, cause: Cause | None
    ) -> Submitted:
        """Accept a job unless its spec is unchanged. Raises Conflict if that spec's job failed."""
        record = partial(record_unchanged, self._state, applying, self._clock.now_ms())
        if record():
            await self._writer.write(record)
        return await self.submit(
            spec,
            principal=principal,
            idempotency_key=None,
            body_hash=applying.digests[0],
            cause=cause,
            applying=applying,
        )

    def _unless_applied(
        self, decide: Callable[[], Txn | Submitted], applying: Applying, job_id: str, now_ms: int
    ) -> Txn | Submitted:
        state = self._state
        if (entry := already_applied(state, applying)) and entry.job != job_id:
            check_outcome(state, applying.name, entry)
            return Submitted(entry.job, True, entry.job, state.revision)
        accepted = decide()
        if isinstance(accepted, Submitted):
            return accepted
        return merged(now_ms, accepted, record_applied(state, applying, job_id, now_ms))

    async def dismiss_failure(self, name: str, job_id: str) -> bool:
        """Keep a deleted job from failing `apply`, and return whether it did fail that."""

        def decide() -> Txn | None:
            return dismiss_failure(self._state, name, job_id, self._clock.now_ms())

        return decide() is not None and await self._writer.write(decide, frees=True) is not None

    def _claim(self, attempt: str, body_hash: str, *, has_priority: bool) -> Claim | None:
        if not attempt:
            return None
        return Claim(attempt, has_priority, replaced_call(self._state, attempt, body_hash))

    async def retry(
        self,
        job_id: str,
        *,
        principal: str,
        idempotency_key: str | None,
        if_match: int | None = None,
        cause: Cause | None = None,
        resume: bool = False,
        older_copy: bool = False,
        latest: Latest | None = None,
        given_input: Any = None,
        edit: Edit | None = None,
    ) -> Submitted:
        """Submit a finished job's spec, or with `latest` its current definition, as a new job.

        Raises NotFound, PreconditionFailed, or Conflict if the job hasn't finished.
        """
        now_ms = self._clock.now_ms()
        known_as = await self._identify(idempotency_key, principal, now_ms)
        asked = f"resume {job_id}" if resume else f"retry {job_id}"
        if older_copy:
            asked = f"older {asked}"
        if edit is not None:
            asked = f"{asked} with {edit!r}"
        body_hash = hash_key(f"{asked} latest {given_input!r}" if latest else asked)

        def make() -> tuple[JobSpec, Txn]:
            job, spec = self.find(job_id), self._state.get(keys.spec(job_id))
            assert spec is not None, "a job has its spec"
            check_match(revision_of(self._state, job_id, job), if_match)
            current = None
            if latest is not None:
                current = partial(latest, self._state, job_id, job.record, spec.record, given_input)
            txn = retry_job(
                self._state,
                job_id,
                known_as.job_id,
                now_ms=now_ms,
                principal=principal,
                body_hash=body_hash,
                idempotency=known_as.uses,
                trace=CURRENT.get() or "",
                cause=cause,
                resume=resume,
                older_copy=older_copy,
                latest=current,
                edit=partial(edit, self._state) if edit else None,
            )
            if txn is None:
                raise Conflict(
                    f"job {job_id} has not finished",
                    remedy="wait for it to finish, or cancel it first",
                )
            if current:
                return current(), txn
            return spec.record if resume else with_current_version(self._state, spec.record), txn

        decide = partial(self._decide, make, known_as, body_hash, now_ms)
        return await self._write(decide, known_as, principal)

    def is_left_to_parent(self, call: Job, is_repeated: Callable[[str], bool]) -> bool:
        """Return whether a parent may submit a failed call again, if some jobs are repeated."""
        return is_left_to_parent(self._state, call, is_repeated)

    def repeated_children(self, job_id: str) -> list[str]:
        """Return the name of each call that hasn't failed, but that a job's retry runs again."""
        return [child.name for child in repeated_children(self._state, job_id)]

    async def record_call(
        self,
        attempt: Key[Attempt],
        number: int,
        digest: str,
        options: dict[str, str],
        action: JobSpec | CallRecord | int,
        *,
        has_priority: bool,
    ) -> None:
        """Record a durable function's call, which is a child, a step or a sleep in milliseconds.

        A call that already has a record stays as it is. Raises NotFound, Conflict and TooLarge.
        """
        parent = keys.attempt_parts(attempt)[0]

        def decide() -> Txn | None:
            if self._state.get(keys.call(parent, number)) is not None:
                return None
            now_ms = self._clock.now_ms()
            if isinstance(action, CallRecord):
                return record_call(self._state, attempt, number, action, Txn((), (), now_ms=now_ms))
            if isinstance(action, int):
                call = CallRecord("sleep", digest, wake_ms=now_ms + action, options=options)
                return record_call(self._state, attempt, number, call, Txn((), (), now_ms=now_ms))
            child = as_child(self._state, action, parent)
            call = CallRecord(child.name, digest, self._new_id(), options=options)
            txn = accept(
                self._state,
                child,
                call.job,
                now_ms=now_ms,
                principal=self.find(parent).record.principal,
                body_hash=digest,
                trace=CURRENT.get() or "",
                cause=within(self._state, parent),
                parent=parent,
                claim=Claim(attempt, has_priority),
            )
            txn = with_checks(txn, self._check(child))
            return record_call(self._state, attempt, number, call, txn)

        await self._writer.write(decide, may_start=isinstance(action, JobSpec))

    def _decide(
        self,
        make: Callable[[], tuple[JobSpec, Txn]],
        known_as: _Identity,
        body_hash: str,
        now_ms: int,
    ) -> Txn | Submitted:
        """Accept a job, or return the job that one of its idempotency keys created earlier."""
        replayed = self._replay(known_as, body_hash, now_ms)
        if replayed is not None:
            return replayed
        spec, txn = make()
        for whose in {use.owner for use in known_as.uses}:
            check_room(self._state, whose, known_as.key, now_ms)
        return with_checks(txn, self._check(spec))

    async def _write(
        self,
        decide: Callable[[], Txn | Submitted],
        known_as: _Identity,
        principal: str,
        *,
        may_start: bool = True,
    ) -> Submitted:
        done = await self._writer.write(
            decide, owner=principal, key=known_as.key, job_id=known_as.job_id, may_start=may_start
        )
        if isinstance(done, Submitted):
            return done
        return Submitted(known_as.job_id, False, known_as.key, done)

    async def _identify(
        self, key: str | None, principal: str, now_ms: int, new_id: str = ""
    ) -> _Identity:
        """Choose the job's id, and the idempotency keys that need a record.

        A key that is a recent id, or the id of a job in the store, is used as the job's id and
        needs no record. Any other key gets a record, and the job gets a new id. So does a recent id
        whose whole hour is closed, which only a clock that was ahead can cause.
        """
        if key is None:
            minted = new_id or self._new_id()
            return _Identity(minted, minted, [])
        if is_id(key):
            young = is_recent_id(key, now_ms)
            if not young and self._state.get(keys.job(key)) is None:
                await self._writer.catch_up()
            if self._state.get(keys.job(key)) is not None:
                return _Identity(key, key, [])
            if young and self._state.get(buckets.buckets_of(key)[0]):
                raise Conflict(
                    f"the idempotency key {key} is too old for a new job",
                    remedy="its job may have been deleted; use a new key to run the job again",
                )
            if young and not buckets.is_closed(self._state, key):
                return _Identity(key, key, [])
        record_of = partial(keys.idempotency, key_hash=hash_key(key))
        owner = key_owner(self._state, principal, record_of, now_ms)
        use = KeyUse(owner, hash_key(key), ttl_s_of(self._state, owner, key, now_ms) * 1000)
        return _Identity(new_id or self._new_id(), key, [use])

    def _replay(self, known_as: _Identity, body_hash: str, now_ms: int) -> Submitted | None:
        """Return the job that a key created earlier. Raises IdempotencyMismatch for another body.

        A key in the spec identifies the work itself, so the rest of the spec may differ. If that
        work is a call by name, its newest retry takes its place.
        """
        entry = self._state.get(keys.job(known_as.job_id))
        if entry is not None:
            check_body(known_as.key, entry.record.body_hash, body_hash)
            return Submitted(known_as.job_id, True, known_as.key, entry.revision)
        for use in known_as.uses:
            held = self._state.get(keys.idempotency(use.owner, use.key_hash))
            if held is not None and held.record.expires_ms > now_ms:
                made = held.record.made
                if use.owner == "spec":
                    made = self._state.jobs.newest_retry(made)
                else:
                    check_body(known_as.key, held.record.body_hash, body_hash)
                return Submitted(made, True, known_as.key, held.revision)
        return None

    async def cancel(self, job_id: str, reason: str, if_match: int | None) -> int:
        """Cancel a job, or ask its slots to stop it, and return the revision.

        A finished job doesn't change. Raises NotFound, or PreconditionFailed if the job is not at
        the revision `if_match`.
        """
        return await self.steer(
            job_id, lambda view, _, now_ms: cancel(view, job_id, reason, now_ms), if_match
        )

    async def steer(self, job_id: str, change: Steering, if_match: int | None) -> int:
        """Change a job, and return the revision. Raises NotFound, PreconditionFailed, Conflict."""

        def decide() -> Txn | int:
            entry, work = self.find(job_id), load_job(self._state, job_id)
            assert work is not None, "a job has its spec"
            check_match(revision_of(self._state, job_id, entry), if_match)
            txn = change(self._state, work, self._clock.now_ms())
            return txn if txn is not None else entry.revision

        known = self._state.get(keys.job(job_id))
        if if_match is not None and known is not None and known.record.tasks > 1:
            await self._writer.catch_up()  # it is about the tasks, too, which no check names
        return await self._writer.write(decide, frees=True)

    async def mark_seen(self, key: str) -> int:
        """Note that somebody has watched work fail, and return the revision. Raises NotFound."""

        def decide() -> Txn | int:
            if self._state.get(key) is None:
                raise NotFound(f"there is no {keys.kind(key)} {keys.last(key)}")
            return mark_seen(self._state, key, self._clock.now_ms()) or self._state.revision

        return await self._writer.write(decide)

    async def delete(self, job_id: str, if_match: int | None = None) -> None:
        """Delete a terminal job with its log and output.

        Raises NotFound, Conflict, PreconditionFailed.
        """

        def decide() -> Txn | None:
            if (entry := self._state.get(keys.job(job_id))) is None:
                return None  # it was let go, or deleted by another, meanwhile
            check_match(revision_of(self._state, job_id, entry), if_match)
            if entry.record.state not in TERMINAL:
                raise Conflict(f"job {job_id} has not finished", remedy="cancel it first")
            if holder := held_by(self._state, entry.record):
                if entry.record.parent:
                    raise Conflict(
                        f"job {entry.record.parent} still needs the result of its child {job_id}",
                        remedy="wait for that job to finish, or cancel it first",
                    )
                what = "a step of run" if entry.record.run else "part of broadcast"
                raise Conflict(
                    f"job {job_id} is {what} {keys.last(holder)}",
                    remedy="the job is deleted together with its run (`jobctl runs delete`) or "
                    "broadcast",
                )
            return evict(self._state, [job_id], now_ms=self._clock.now_ms())

        await evict_now(self._repeats, keys.job(job_id), decide)

    async def uncache(self, job_id: str, lookup: CacheLookup) -> None:
        """Delete the result that a job produced from the cache."""

        def decide() -> Txn | None:
            return forget(self._state, job_id, lookup, self._clock.now_ms())

        await self._writer.write(decide, frees=True)

    def find(self, job_id: str) -> Entry[Job]:
        """Return the record of a job. Raises NotFound."""
        entry = self._state.get(keys.job(job_id))
        if entry is None:
            raise NotFound(f"there is no job {job_id}", remedy="`jobctl job list` shows the jobs")
        return entry

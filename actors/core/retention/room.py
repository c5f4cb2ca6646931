"""Free a file set that only finished work holds, for a node that needs the room.

Rules:
F1  A set is freed only if all of its references can go. Recent jobs and runs stay, as do those that
    the history lacks or a rerun is using, and artifacts that are recent or promised.
F2  Artifacts that only a failure holds go without their run, whose rerun then repeats that step.
F3  The set is then marked idle at once, so that the node may release the last copy.
F4  A cached result goes before its time, because its job can run again.
F5  Work that can be resumed stays, because its checkpoint would go with it. So does kept work.
F6  Costly artifacts go once they are overdue. If another node has a set, only this copy goes.
F7  A set that takes the record of costly work with it has the worth of that work's results.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cached_property, partial
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core import dag, job
from actors.core.dag.evict import in_use
from actors.core.dag.resumed_steps import steps_with_checkpoints
from actors.core.dag.reuses import Reuses
from actors.core.files import holders, references
from actors.core.job import cache
from actors.core.job.artifact_records import expires_ms, runs_of
from actors.core.job.checkpoint import awaits_resume
from actors.core.records.retention_policy import same_policy
from actors.core.retention.artifacts import deletion, result_of
from actors.core.retention.keep import kept_records
from actors.core.retention.unit import costly_results
from actors.core.store.txn import Txn, with_checks
from actors.core.store.view import View
from actors.core.worth import Result, Worth, worth_of
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import FOREVER_MS, Reason
from actors.model.keys import Key
from actors.model.run import RUN_TERMINAL

_MOST_OWNERS: Final = 1_000  # no set is worth more jobs, and reading them would stall the loop
_Step = Callable[[], Txn | None]


class Room:
    """Decides from one revision of a view. At a later one, `can_free` is only an estimate."""

    def __init__(
        self, view: View, recorded: int, now_ms: int, node: str = "", reason: Reason = "disk"
    ) -> None:
        self._node = node
        self._reason = reason
        self._view = view
        self._recorded = recorded
        self._now_ms = now_ms

    def can_free(self, digest: str) -> bool:
        """Return whether a set has references, all of which can go (F1)."""
        return self._first_step(digest) is not None

    def result(self, digest: str) -> Result | None:
        """Return a set that may go, as the newest costly result that it takes, or else as cheap."""
        if (record := holders.record_of(self._view, digest)) is None or not self.can_free(digest):
            return None
        inputs = [] if self._is_copy(digest) else self._inputs(digest)
        if inputs is None:
            return None
        cheap = Result(key=digest, name=digest, ended_ms=0, until_ms=FOREVER_MS)
        costly = inputs or self._overdue(digest)
        result = max(costly, key=lambda each: (each.ended_ms, each.key), default=cheap)
        return replace(result, key=digest, size_bytes=record.size_bytes, is_file_set=True)

    def _is_copy(self, digest: str) -> bool:
        return bool(self._node) and holders.has_other_holder(self._view, digest, self._node)

    def _inputs(self, digest: str) -> list[Result] | None:
        """Return the costly results whose records go with a set, or None if one is promised."""
        inputs = []
        for unit in {unit for owner in self._owners(digest) for unit in self._units(owner)}:
            for each in costly_results(self._view, unit, self._now_ms):
                if worth_of(each, self._now_ms) > Worth.OVERDUE:  # F7
                    return None
                inputs.append(replace(each, is_input=True))
        return inputs

    def _units(self, owner: str) -> Iterator[str]:
        """Yield the keys of the jobs and runs that go with a record."""
        if keys.is_under(owner, keys.DEFINITIONS):
            for user in self._users[keys.last(owner)]:
                yield from self._units(user)
        elif keys.is_under(owner, keys.SPECS):
            runs = runs_of(self._view, keys.last(owner))
            yield from map(keys.run, runs) if runs else [keys.job(keys.last(owner))]
        elif keys.is_under(owner, keys.RUNS):
            while (run := self._view.get(key := keys.run(keys.last(owner)))) is not None:
                yield key
                owner = keys.run(run.record.of_run)

    def free(self, digest: str) -> Txn | None:
        """Return the next transaction that frees a set, or None if it is idle or must stay."""
        if not references.is_referenced(self._view, digest):
            return references.expire(self._view, digest, self._now_ms)  # F3
        if (step := self._first_step(digest)) is None:
            return None
        if self._is_copy(digest):
            txn = holders.need_no_copies(self._view, digest, self._now_ms)  # F6
        else:
            txn = None if self._inputs(digest) is None else step()
        return txn and with_checks(txn, [same_policy(self._view)])

    def _first_step(self, digest: str) -> _Step | None:
        return _first_of_all([self._drop(owner) for owner in self._owners(digest)])

    def _owners(self, digest: str) -> list[str]:
        prefix = keys.file_references_of(digest)
        if self._view.count(prefix) > _MOST_OWNERS:
            return []
        return [key.removeprefix(prefix) for key, _ in self._view.scan(prefix)]

    def _overdue(self, digest: str) -> list[Result]:
        """Return the overdue artifacts that refer to a set, unless it has too many references."""
        owners = (e for e in self._owners(digest) if keys.is_under(e, keys.ARTIFACTS))
        records = ((each, entry.record) for each in owners if (entry := self._view.get(each)))
        results = (
            self._result(key, record)
            for key, record in records
            if expires_ms(self._view, record) <= self._now_ms
        )
        return [each for each in results if worth_of(each, self._now_ms) == Worth.OVERDUE]

    def _result(self, key: Key[ArtifactRecord], record: ArtifactRecord) -> Result:
        reuses = self._reuses if runs_of(self._view, keys.task_parts(key)[0]) else Reuses()
        return result_of(self._view, key, record, reuses, self._now_ms)

    def _drop(self, owner: str) -> _Step | None:
        """Return the next step towards deleting a record that refers to a set, if it may go."""
        view = self._view
        if keys.is_under(owner, keys.SPECS):
            return self._evict_job(keys.last(owner))
        if keys.is_under(owner, keys.RUNS):
            return self._evict_run(keys.last(owner))
        if keys.is_under(owner, keys.DEFINITIONS):
            return self._collect(keys.last(owner))
        if keys.is_under(owner, keys.CACHED):
            return partial(cache.delete, view, owner, self._now_ms)  # F4
        if keys.is_under(owner, keys.ARTIFACTS) and (entry := view.get(owner)) is not None:
            return self._delete_artifacts(owner, entry.record)
        return None

    def _delete_artifacts(self, key: Key[ArtifactRecord], record: ArtifactRecord) -> _Step | None:
        result = self._result(key, record)
        if result.is_costly:
            may_go = worth_of(result, self._now_ms) == Worth.OVERDUE  # F6
        elif worth_of(result, self._now_ms) == Worth.CHEAP:
            may_go = record.created_ms + limits.TERMINAL_KEEP_S * 1000 <= self._now_ms
        else:
            is_old = max(expires_ms(self._view, record), result.kept_until_ms) <= self._now_ms
            runs = runs_of(self._view, keys.task_parts(key)[0])
            may_go = is_old and bool(self._evict_run(next(iter(runs), "")))  # F2
        delete = partial(deletion, self._view, key, self._now_ms, self._reason, self._node)
        return delete if may_go else None

    def _collect(self, digest: str) -> _Step | None:
        users = self._users[digest]
        if any(key.startswith(keys.PIPELINES) for key in users):
            return None
        collect = partial(dag.collect, self._view, digest, self._now_ms)
        return _first_of_all([*(self._evict_run(keys.last(key)) for key in users), collect])

    def _evict_job(self, job_id: str) -> _Step | None:
        entry = self._view.get(keys.job(job_id))
        if entry is None or entry.record.state not in TERMINAL or keys.job(job_id) in self._exempt:
            return None
        if job.held_by(self._view, entry.record):
            return self._evict_run(entry.record.run)
        if not self._is_kept(entry.revision, entry.record.since_ms) or awaits_resume(
            self._view, job_id
        ):
            return None
        return partial(job.evict, self._view, [job_id], now_ms=self._now_ms)

    def _evict_run(self, run_id: str) -> _Step | None:
        view = self._view
        entry = view.get(keys.run(run_id))
        if entry is None or entry.record.state not in RUN_TERMINAL or run_id in self._in_use:
            return None
        if view.get(keys.run(entry.record.of_run)) is not None:
            return self._evict_run(entry.record.of_run)
        if not self._is_kept(entry.revision, entry.record.since_ms):
            return None
        if keys.run(run_id) in self._exempt or steps_with_checkpoints(view, run_id):
            return None
        return partial(dag.evict_runs, view, [run_id], now_ms=self._now_ms, reused=self._in_use)

    def _is_kept(self, revision: int, ended_ms: int) -> bool:
        is_recent = self._now_ms < ended_ms + limits.TERMINAL_KEEP_S * 1000
        return revision < self._recorded and not is_recent

    @cached_property
    def _exempt(self) -> set[str]:
        return kept_records(self._view)

    @cached_property
    def _reuses(self) -> Reuses:
        return Reuses.of(self._view)

    @cached_property
    def _in_use(self) -> dict[str, str]:
        return in_use(self._view)

    @cached_property
    def _users(self) -> defaultdict[str, list[str]]:
        """The keys of the pipelines and runs, by their definitions."""
        users = defaultdict[str, list[str]](list)
        for key, pipeline in self._view.scan(keys.PIPELINES):
            users[pipeline.record.definition].append(key)
        for run_key, run in self._view.scan(keys.RUNS):
            users[run.record.definition].append(run_key)
        return users


def _first_of_all(steps: list[_Step | None]) -> _Step | None:
    return steps[0] if steps and all(steps) else None

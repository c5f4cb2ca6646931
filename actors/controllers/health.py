"""The actor that records the health of recurring work and nodes (`actors/core/health`).

One voter does this for the whole cluster. It reads the change feed on a timer, so the commits of
jobs don't wake it, and it writes many subjects and their alerts in one transaction.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain, islice
from typing import ClassVar, Final, cast

import msgspec

from actors.core.alert.announce import announce
from actors.core.alert.news import may_have_news
from actors.core.cluster.heartbeat import CLOCK_SKEW
from actors.core.cluster.peers import Peers
from actors.core.consumer.consumer import trigger_of
from actors.core.health.assess import assess
from actors.core.health.gates import assess_gate, gates_of
from actors.core.health.losses import LOSSES, assess_losses
from actors.core.health.nodes import NodeProblem, assess_node, node_problems
from actors.core.health.places import refresh_place
from actors.core.health.references import REFERRED_KINDS
from actors.core.health.subjects import DEFINED_KINDS
from actors.core.health.work_index import SubjectWork, WorkIndex
from actors.core.ownership.homes import ranks
from actors.core.placement import DISK_FULL, NodeRoom
from actors.core.store.state import State
from actors.core.store.txn import Committed, Result, merged
from actors.core.store.view import Change, walk
from actors.core.timing.due import DueIndex
from actors.model import keys
from actors.model.health import HealthRecord
from actors.model.keys import Key
from actors.model.run import Run
from actors.runtime import After, Context, Effect, Effects, handles
from actors.store.store_actor import RETRY_FAILED_MS, StoreActor

_LOOK_S: Final = 1.0
_IDLE_S: Final = 5.0  # while nothing recurs
_PAUSE_S: Final = 0.004  # between two turns of a long look
_READ_PER_TURN: Final = 128
_SUBJECTS_PER_TURN: Final = 32
_RECHECK_MS: Final = 2_000  # of a subject with unfinished work
_NEWS_MS: Final = 30_000  # of a subject for which a reminder or delayed news may fall due
_GATHER_LOSSES_MS: Final = 60_000  # one cleaning deletes several results
_SPREAD_MS: Final = 10  # is added for each such subject, which bounds the rate of checks
_DEFINED: Final = tuple(f"{kind}/" for kind in DEFINED_KINDS)
_REFERRED: Final = tuple(f"{kind}/" for kind in REFERRED_KINDS)
_PLACES: Final = (keys.PLACES, keys.USUAL_NODES)
_ABOUT_SUBJECTS: Final = (keys.HEALTH, *_PLACES)
_FOLLOWED_KINDS: Final = ("health", "session", "cluster", "node", "level", "place", "usual")
_OTHER_KINDS: Final = ("template", "job", "run", "step", "deploy", "deleted", "group")
_READ_KINDS: Final = (*_FOLLOWED_KINDS, *DEFINED_KINDS, *REFERRED_KINDS, *_OTHER_KINDS)


class _Look(msgspec.Struct, frozen=True):
    pass


def _conditions_of(problems: Mapping[str, NodeProblem]) -> set[tuple[str, str]]:
    return {(subject, problem.condition) for subject, problem in problems.items()}


class HealthWatch(StoreActor):
    """One per node. `rooms` returns the live nodes, and `conditions` this node's conditions."""

    follows: ClassVar = _FOLLOWED_KINDS

    def __init__(
        self,
        state: State,
        peers: Peers,
        rooms: Callable[[], Sequence[NodeRoom]],
        conditions: Callable[[], Mapping[str, str]],
    ) -> None:
        super().__init__(state)
        self._state = state
        self._peers = peers
        self._rooms = rooms
        self._conditions = conditions
        self._is_owner = False
        self._looked_ms = 0
        self._awaited: set[str] = set()  # the submitted subjects that may have news later
        self._submitted: dict[str, int] = {}  # subject → the revision of its last counted result

    def on_start(self) -> Iterator[Effect]:
        """Follow the feed, and plan the first look."""
        yield from super().on_start()
        yield After(_LOOK_S, _Look(), key="look")

    def needed(self) -> tuple[str, ...]:
        """Read more kinds than those that wake the actor."""
        return _READ_KINDS if self._is_owner else self.follows

    def rescan(self) -> None:
        """Start a new index, which reads the state over the next turns."""
        self._index, self._due = WorkIndex(self._state), DueIndex()
        self._unscanned, self._unread = self._stored_keys(), deque[str]()
        self._unchecked = self._definitions()
        self._unrefreshed: Iterator[str] = iter(())
        self._node_problems: dict[str, NodeProblem] = {}
        if self.view.count("deleted"):
            self._due.set(LOSSES, 0)

    def _stored_keys(self) -> Iterator[str]:
        for prefix in (*_ABOUT_SUBJECTS, keys.RUNS):
            after = ""
            while row := next(self.view.scan(str(prefix), after), None):
                yield (after := row[0])
                if isinstance(run := row[1].record, Run):
                    yield from gates_of(self.view, keys.last(after), run)
        yield from [key for key, _ in self.view.scan(keys.DEPLOYS)]
        yield from self._state.jobs.unfinished()
        yield from [key for _, key in self._state.jobs.finished()]

    def _definitions(self) -> Iterator[str]:
        kinds = keys.SCHEDULES, keys.TRIGGERS, keys.HOOKS, keys.PIPELINES, keys.APPS
        return (key for kind in kinds for key, _ in walk(self.view, cast("Key[object]", kind)))

    def changed(self, change: Change) -> None:
        """Note the keys to read. A job without a subject is read only once, when it is new."""
        key = change.key
        if not self._is_owner:
            return
        if key.startswith(keys.JOBS):
            if self._index.is_open(key):
                self._unread.append(key)
        elif key.startswith(keys.SPECS):
            self._spec_changed(change)
        elif keys.kind(key) in _READ_KINDS:  # the feed also has the other keys of their commits
            self._other_changed(change)

    def _spec_changed(self, change: Change) -> None:
        job = keys.job(keys.last(change.key))
        if not change.deleted:
            self._unread.append(job)
        elif self.view.get(keys.health(job)) is not None:
            self._due.set(job, 0)

    def _other_changed(self, change: Change) -> None:
        key = change.key
        if keys.is_under(key, keys.DELETIONS) and self._due.get(LOSSES) is None:
            now_ms, deletion = self.clock.now_ms(), self.view.get(key)
            at_ms = now_ms if deletion is None else min(deletion.record.at_ms, now_ms)
            self._due.set(LOSSES, at_ms + _GATHER_LOSSES_MS)
        if keys.is_under(key, keys.GROUPS) and (group := self.view.get(key)):
            if trigger := trigger_of(self.view, group.record.topic, keys.last(key)):
                self._due.set(keys.trigger(trigger), 0)
        elif key.startswith(_PLACES):
            self._unread.append(key)
        elif key.startswith(keys.NODES):  # a node may have another name
            self._unrefreshed = (place for place, _ in walk(self.view, keys.PLACES))
        elif key == keys.LEVEL:  # the work of an earlier release may get its place now
            self._unchecked = self._definitions()
        if key.startswith((keys.RUNS, keys.STEPS)) and self._has_own_news(key):
            self._due.set(key, 0)
        if key.startswith(_REFERRED) and change.deleted:
            self._unchecked = self._definitions()
        elif key.startswith(_REFERRED):
            self._unread.extend(self._index.lacking(key))
        elif key.startswith(keys.TEMPLATES):
            self._unread.extend(filter(self.view.get, (of + keys.last(key) for of in _DEFINED)))
        if key.startswith((keys.RUNS, keys.DEPLOYS, *_DEFINED)):
            self._unread.append(key)

    def _has_own_news(self, key: str) -> bool:
        """Return whether a run or a step has a health record, or is a gate that may need one."""
        if self.view.get(keys.health(key)) is not None:
            return True
        step = self.view.get(key) if keys.is_under(key, keys.STEPS) else None
        return step is not None and step.record.needs_approval

    def decide(self) -> None:
        """Leave all decisions to the next look."""

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Iterator[Effect]:
        """Catch up with the state, and then assess the subjects that are due."""
        if self._is_owner != self._should_own():
            self._is_owner = not self._is_owner
            self.rescan()
        elif self.clock.now_ms() < self._looked_ms - _NEWS_MS:  # the clock has been set back
            self.rescan()
        self._looked_ms = self.clock.now_ms()
        yield from self.read_feed()
        is_busy = self._is_owner and not self._catch_up()
        if self._is_owner and not is_busy and not self.undecided(keys.HEALTH):
            subjects = self._due_subjects(self.clock.now_ms())
            yield from self._record(subjects, self.clock.now_ms())
            is_busy = len(subjects) == _SUBJECTS_PER_TURN
        recurs = any(map(self.view.count, DEFINED_KINDS))
        yield After(_PAUSE_S if is_busy else _LOOK_S if recurs else _IDLE_S, _Look(), key="look")

    def _should_own(self) -> bool:
        peers = self._peers
        voters = ranks(self.view, peers.voters(), keys.HEALTH)
        first = min(voters, key=self._is_impaired, default=None)
        return first == peers.node and peers.in_contact

    def _is_impaired(self, node: str) -> bool:
        own = self._conditions() if node == self._peers.node else ()
        return not {CLOCK_SKEW, DISK_FULL}.isdisjoint((*self._peers.conditions(node), *own))

    def _catch_up(self) -> bool:
        """Read some keys, and return whether the index is up to date."""
        unseen = chain(self._unchecked, self._unscanned, self._unrefreshed)
        batch = list(islice(unseen, _READ_PER_TURN))
        while self._unread and len(batch) < _READ_PER_TURN:
            batch.append(self._unread.popleft())
        for key in batch:
            if key.startswith((keys.JOBS, keys.RUNS)):
                for subject in self._index.read(key):
                    self._due.set(subject, 0)
            elif key.startswith((keys.DEPLOYS, keys.APPS)):
                self._due.set(keys.app(keys.last(key)), 0)
            elif key.startswith(_ABOUT_SUBJECTS):
                self._due.set(key.partition("/")[2], 0)
            else:
                subjects = self._index.last_subject(key), self._index.read_definition(key)
                for subject in filter(None, subjects):
                    self._due.set(subject, 0)
        return len(batch) < _READ_PER_TURN and self._cursor == self.view.revision

    def _due_subjects(self, now_ms: int) -> list[str]:
        problems = node_problems(self.view, self._peers, self._conditions(), now_ms)
        for subject, _ in _conditions_of(problems) ^ _conditions_of(self._node_problems):
            self._due.set(subject, 0)
        self._node_problems = problems
        return self._due.pop(now_ms, _SUBJECTS_PER_TURN)

    def _record(self, subjects: list[str], now_ms: int) -> Iterator[Effect]:
        rooms = self._rooms() if subjects else ()
        found: dict[str, HealthRecord | None] = {}
        places = []
        for subject in subjects:
            try:
                work = self._index.work_of(subject)
                found[subject] = self._assess(subject, work, rooms, now_ms)
                if change := refresh_place(self.view, subject, work, now_ms):
                    places.append(change)
            except Exception as error:
                self.report_failure(subject, error)
                self._due.set(subject, now_ms + RETRY_FAILED_MS)
        self._submitted = {subject: self._index.reach(subject) for subject in found}
        self._awaited = {key for key, each in found.items() if each and may_have_news(key, each)}
        txn = announce(self.view, found, now_ms)
        if places:
            txn = merged(now_ms, txn, *places)
        if txn is None:
            self._settle()
        yield from self.submit(keys.HEALTH, txn)

    def _assess(
        self, subject: str, work: SubjectWork, rooms: Sequence[NodeRoom], now_ms: int
    ) -> HealthRecord | None:
        if subject.startswith(keys.NODES):
            return assess_node(self.view, subject, self._node_problems.get(subject), now_ms)
        if subject == LOSSES:
            return assess_losses(self.view, now_ms)
        if subject.startswith(keys.STEPS):
            return assess_gate(self.view, subject)
        return assess(self.view, rooms, subject, work, now_ms)

    def _settle(self) -> None:
        """Forget the results that have been counted, and plan each subject's next check."""
        now_ms = self.clock.now_ms()
        later_ms = now_ms + len(self._due) * _SPREAD_MS
        for subject, revision in self._submitted.items():
            self._index.forget(subject, revision)
            if self._index.reach(subject) or self._due.get(subject) is not None:
                self._due.set(subject, now_ms)
            elif self._index.has_work(subject):
                self._due.set(subject, later_ms + _RECHECK_MS)
            elif subject in self._awaited:
                self._due.set(subject, later_ms + _NEWS_MS)

    def decided(self, entity: str, result: Result) -> Effects:
        """Continue at once if more subjects may be due."""
        if not isinstance(result, Committed):
            self.refused(entity)
            return None
        self._settle()
        is_behind = any(map(self._index.reach, self._submitted))
        if is_behind or len(self._submitted) == _SUBJECTS_PER_TURN:
            return [After(_PAUSE_S, _Look(), key="look")]
        return None

    def refused(self, entity: str) -> None:
        """Assess the subjects again in the next look."""
        for subject in self._submitted:
            self._due.set(subject, 0)

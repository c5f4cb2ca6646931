"""All the work that waits to be claimed, sorted by what it waits for.

A queued job or task is in the `backlog` if it waits for capacity, `blocked` if it waits for a
permit, or set aside until a node that has its files is up. It is nowhere while it is held, is
being claimed, or waits for its turn in a workspace.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator
from itertools import islice
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_state import is_alone
from actors.core.job.files.checkpoint_wait import Bound, bound_to, pinned, placed_there
from actors.core.job.files.file_sets import Holders, holders_for
from actors.core.job.files.workspace import awaited_run
from actors.core.job.usual_node.ties import may_be_tied, tie_of
from actors.core.job.usual_node.waits import usual_wait
from actors.core.job.volumes.waits import keys_behind_wait, volume_wait, wait_for_volume
from actors.core.job.waiting.permits import first_full, hash_of, is_full
from actors.core.job.waiting.priority import DEFAULT, URGENT, raising_attempt, rank_of
from actors.core.job.work import Work, is_queued, load, open_jobs, peek_spec
from actors.core.placement import (
    Candidate,
    NodeRoom,
    Shape,
    among,
    fits,
    keeps_until_ms,
    shape_of,
    without_slot,
)
from actors.core.scheduling.backlog import Backlog
from actors.core.scheduling.blocked import Blocked, Contenders, Line
from actors.core.scheduling.dependents import Dependents
from actors.core.scheduling.lending import is_child
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.revisits import Revisits
from actors.core.scheduling.unfetchable import Unfetchable
from actors.core.scheduling.watchers import Watchers
from actors.core.spec.machine_signs import is_unplaced
from actors.core.store.state import State
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, Task
from actors.model.keys import Key
from actors.model.spec import JobSpec

_WINDOW: Final = 256  # entries looked at in one pass
_DISK_CHECK_MS: Final = 30_000  # the scheduler doesn't follow the health of other nodes' disks
_PLACES: Final = ("place", "usual")
_ANYWHERE: Final = Holders()


class Asker(NamedTuple):
    """Work that lacks only room, with its spec as it is placed."""

    work: Work
    spec: JobSpec


class WaitingWork:
    """Derived from a view. `claiming` has the records whose claim is under way.

    `lending` are the executors that lend slots to child jobs.
    """

    def __init__(
        self,
        view: View,
        now_ms: Callable[[], int],
        *,
        claiming: Container[str],
        lending: Container[str],
    ) -> None:
        self._view = view
        self._now_ms = now_ms
        self._claiming = claiming
        self._lending = lending
        self.clear()

    def clear(self) -> None:
        """Forget all work, so that `fill` can find it again."""
        self.backlog = Backlog()
        self.blocked = Blocked()
        self.awaited: dict[str, Pending] = {}  # the servers that need no slot
        self.preemptors = Backlog()  # the work with `preempt`, by its declared priority
        self._reserving: dict[str, Pending] = {}
        self._contenders = Contenders()
        self._has_contest = False
        self._displaced: dict[str, None] = {}  # including the work that is still exiting
        self._dependents = Dependents()
        self._unfetchable = Unfetchable()
        self._revisits = Revisits()
        self._staying: dict[Key[Job | Task], str] = {}  # its node, until a watched key changes
        self._watchers = Watchers()
        self._is_alone = is_alone(self._view)
        self._children: dict[str, Pending] = {}  # those that may take a lent slot, the newest last

    def __len__(self) -> int:
        return len(self.backlog) + len(self.blocked) + len(self._unfetchable)

    @property
    def has_booked_room(self) -> bool:
        """Whether any work may have reserved or lent room."""
        return bool(self._reserving or self._displaced)

    # -- changes

    def fill(self, state: State) -> None:
        """Add all queued work, reading each job only once. Nothing may be waiting yet."""
        unbound: list[Key[Job | Task]] = []
        for key, job in open_jobs(state):
            if job.tasks > 1:
                for task, _ in state.scan(keys.tasks_of(keys.last(key))):
                    self.update(task)
            elif job.displaced_by:
                self.update(key)
            elif is_queued(job) and not job.is_held and key not in self._claiming:
                spec = peek_spec(state, key)
                binds_later = (
                    may_be_tied(job, spec)
                    and spec.checkpoint is None
                    and len(self.backlog) + len(self.blocked) >= limits.PLACED_AGAIN
                )
                self._add(key, job, job, spec, binds_later=binds_later)
                if binds_later:
                    unbound.append(key)
        if unbound:
            self._revisits.after_change(keys.JOBS, unbound)

    def job_changed(self, key: Key[Job]) -> None:
        """Update a job, or the pending tasks of a fan-out, which a user may have steered."""
        self.watched_changed(key)
        entry = self._view.get(key)
        if entry is None or entry.record.tasks == 1:
            self.update(key)
        elif entry.record.state == "running" and not entry.record.cancel_ms:
            for task, found in self._view.scan(keys.tasks_of(keys.last(key))):
                if found.record.state == "pending":
                    self.update(task)

    def update(self, key: Key[Job | Task]) -> None:
        """Keep a record waiting exactly while it is queued, and neither held nor claimed."""
        job_id, index = work_of(key)
        self.blocked.discard(job_id, index)
        self.withdraw(job_id, index)
        self._revisits.discard_time(key)
        self._staying.pop(key, None)
        if key in self._watchers.watched:
            self._watchers.remove(key)
        self._unfetchable.discard(job_id, index)
        self._children.pop(key, None)
        self.awaited.pop(key, None)
        self.preemptors.discard(job_id, index)
        self._reserving.pop(key, None)
        self._displaced.pop(key, None)
        self._dependents.discard(job_id, index)
        entry, job = self._view.get(key), None
        if entry and entry.record.displaced_by and entry.record.state in ("pending", "running"):
            self._displaced[key] = None
        if entry is not None and is_queued(entry.record) and key not in self._claiming:
            job = self._view.get(keys.job(job_id))
        if entry is None or job is None or job.record.is_held:
            return
        if job.record.tasks == 1 or keys.kind(key) == "task":
            self._add(key, entry.record, job.record, spec_of(self._view, job_id))

    def _add(
        self,
        key: Key[Job | Task],
        record: Job | Task,
        job: Job,
        spec: JobSpec,
        *,
        binds_later: bool = False,
    ) -> None:
        if job.workspace:
            self._watchers.add(key, [keys.workspace(job.workspace)])
            if other := awaited_run(self._view, keys.last(key), job):
                self._watchers.add(key, [keys.job(other)])
                return
        priority, tie = rank_of(record, job)
        if job.submitter and (holder := raising_attempt(self._view, job)):
            self._watchers.add(key, [holder])
            priority = max(priority, DEFAULT)
        place_ms = record.place_ms or record.eligible_ms
        if record.state == "waiting":
            place_ms = self._now_ms()
        waits = Pending(*work_of(key), priority, place_ms, tie)
        has_state = spec.checkpoint is not None or "volumes" in spec.backend
        if not binds_later and (has_state or may_be_tied(job, spec)):
            spec = self._bind(key, record, job, spec)
        if job.is_awaited:
            self.awaited[key], spec = waits, without_slot(spec)
        self._enter(waits, spec, self._line_for(job, spec))
        if spec.preempt:
            self.preemptors.add(Pending(*work_of(key), URGENT + job.priority, 0, tie), spec)
        if record.reservation is not None:
            self._reserving[key] = waits
        self._dependents.add(self._view, waits, job, spec)
        if is_child(job) and spec.executor in self._lending:
            self._children[key] = waits

    def _bind(self, key: Key[Job | Task], record: Job | Task, job: Job, spec: JobSpec) -> JobSpec:
        """Pin work to its checkpoint, its own node or its volume, and watch for the end of that."""
        job_id, index = work_of(key)
        now_ms = self._now_ms()
        saved = bound_to(self._view, job_id, job, index, record, spec)
        if saved is not None:
            self._watchers.add(key, (keys.session(saved.node), keys.node(saved.node)))
        tie = tie_of(self._view, job, spec)
        if tie is not None and self._is_alone and is_member(self._view, tie.node):
            tie = None
        if tie is not None and (tie.node or not self._is_alone):
            self._watchers.add(key, tie.read)
        for bound in (saved, Bound(tie.node, None) if tie and tie.node else None):
            if bound is not None and bound.holds(now_ms):
                if bound.until_ms is not None:
                    self._revisits.at(key, bound.until_ms)
                elif spec.checkpoint is None and spec.server is None:
                    self._staying[key] = bound.node
                return pinned(spec, bound.node)
        return self._bind_to_volume(key, job, spec) if "volumes" in spec.backend else spec

    def _bind_to_volume(self, key: Key[Job | Task], job: Job, spec: JobSpec) -> JobSpec:
        self._watchers.add(key, keys_behind_wait(self._view, spec))
        if (wait := wait_for_volume(self._view, job, spec)) is None:
            return spec
        if wait.fails_over:
            self._revisits.at(key, self._now_ms() + _DISK_CHECK_MS)
        return among(spec, wait.nodes)

    def watched_changed(self, key: str) -> None:
        """Update the work whose node or turn depends on a key."""
        watchers = self._watchers.of(key)
        if len(watchers) > limits.PLACED_AGAIN:
            self._revisits.after_change(key, watchers)
            return
        for work in watchers:
            self.update(work)

    def nodes_changed(self) -> None:
        """Bind the queue to its nodes when a second node joins. A lone node binds nothing."""
        was_alone, self._is_alone = self._is_alone, is_alone(self._view)
        if was_alone and not self._is_alone and any(map(self._view.count, _PLACES)):
            self._revisits.after_change(keys.NODES, self._records([*self.backlog, *self.blocked]))

    def _records(self, work: list[tuple[str, int]]) -> Iterator[Key[Job | Task]]:
        for job_id, index in work:
            is_stored = self._view.get(keys.spec(job_id))  # the view may be ahead of the queue
            yield record_of(self._view, job_id, index) if is_stored else keys.job(job_id)

    def holders_changed(self) -> None:
        """Update the work whose files can be fetched."""
        for job_id, index in self._unfetchable.fetchable(self._view):
            self.update(record_of(self._view, job_id, index))

    def revisit(self) -> int | None:
        """Place some work again whose node may have changed, or whose wait for a node is over.

        Return the milliseconds until more such work is due, or None.
        """
        now_ms = self._now_ms()
        for _ in range(limits.PLACED_AGAIN):
            if (key := self._revisits.take(now_ms)) is None:
                break
            self.update(key)
        return self._revisits.left_ms(now_ms)

    # -- choosing

    def wanted(self, job_id: str, index: int) -> JobSpec:
        """Return the spec of a job or task as it is to be placed now."""
        spec = spec_of(self._view, job_id)
        watched = self._watchers.watched
        key = record_of(self._view, job_id, index) if watched else None
        if key in self._staying and is_unplaced(spec):  # the view may be ahead of the queue
            return pinned(spec, self._staying[key])
        if key not in watched and spec.checkpoint is None and spec.server is None:
            return spec
        work = load(self._view, job_id, index)
        assert work is not None, "what is placed is in the view"
        return as_placed(self._view, work, self._now_ms())

    def can_start(self, entry: Pending, room: NodeRoom) -> bool:
        """Return whether an entry fits a node, and waits for nothing else."""
        asker = self._lacking_only_room(entry)
        return asker is not None and fits(asker.spec, room)

    def asker(self, work: Work) -> Asker | None:
        """Return work for the planner, or None unless it is queued and lacks only room."""
        if not is_queued(work.record) or work.stopping or work.job.is_held:
            return None  # the view may be ahead of the backlog
        if work.key in self._claiming or first_full(self._view, work.spec):
            return None
        if holders_for(self._view, work.spec).away:
            return None
        return Asker(work, as_placed(self._view, work, self._now_ms()))

    def listed_asker(self, work: Work) -> Asker | None:
        """Do the same as `asker`, for work in the backlog or in the line of a key."""
        place = work.job_id, work.task_index
        return self.asker(work) if place in self.backlog or self.blocked.place_of(*place) else None

    def first_askers(self) -> Iterator[Asker]:
        """Yield the best work of each shape, if it lacks only room."""
        return filter(None, map(self._lacking_only_room, self.backlog.heads()))

    def displaced(self) -> Iterator[Asker]:
        """Yield the interrupted work that is still exiting, or lacks only room."""
        for work in filter(None, (load(self._view, *work_of(key)) for key in self._displaced)):
            if work.record.state == "running":
                yield Asker(work, work.spec)
            elif asker := self.asker(work):
                yield asker

    def top_preemptor(self) -> Work | None:
        """Return the work with `preempt` that has the highest priority."""
        entries = self.preemptors.fitting(lambda spec: spec.local_gpu is None, self._now_ms())
        return next(filter(None, (load(self._view, e.job_id, e.task_index) for e in entries)), None)

    def dependents(
        self, is_wanted: Callable[[Work], bool], may_fit: Callable[[JobSpec], bool]
    ) -> Iterator[Asker]:
        """Yield the first of each wanted group of the work that another job may await."""
        for spec, entries in self._dependents.groups():
            askers = filter(None, map(self._lacking_only_room, islice(entries, _WINDOW)))
            if may_fit(spec) and (first := next(askers, None)) and is_wanted(first.work):
                yield first

    def reserving(self, node: str) -> Iterator[tuple[Work, Pending]]:
        """Yield the work that has reserved room on a node."""
        for entry in list(self._reserving.values()):
            work = load(self._view, entry.job_id, entry.task_index)
            if work is None or not is_queued(work.record) or work.key in self._claiming:
                continue
            if work.record.reservation is not None and work.record.reservation.node == node:
                yield work, entry

    def first_of_each_shape(
        self, queue: Backlog, may_fit: Callable[[JobSpec], bool]
    ) -> Iterator[Asker]:
        """Yield the first work without a reservation of each shape that may fit, in order."""
        seen = set[Shape]()
        entries = islice(queue.fitting(may_fit, self._now_ms(), seen), _WINDOW + queue.gpu_shapes)
        for asker in filter(None, map(self._lacking_only_room, entries)):
            if asker.work.record.reservation is None:
                seen.add(shape_of(asker.spec))
            if may_fit(asker.spec):
                yield asker

    def _lacking_only_room(self, entry: Pending) -> Asker | None:
        if (entry.job_id, entry.task_index) not in self.backlog:
            return None
        work = load(self._view, entry.job_id, entry.task_index)
        return self.asker(work) if work is not None else None

    def samples(self) -> Iterator[tuple[str, JobSpec]]:
        """Yield the id and the spec of a job of each shape, and of jobs that wait for files."""
        shapes = ((entry.job_id, entry.task_index) for entry in self.backlog.heads())
        for heads in (shapes, self._unfetchable.heads()):
            for job_id, index in islice(heads, _WINDOW):
                work = load(self._view, job_id, index)  # the view may be ahead of the queue
                if work is not None and is_queued(work.record):
                    yield job_id, self.wanted(job_id, index)

    def newest_children(self) -> list[Pending]:
        """Return the child jobs that may take a lent slot, the newest first."""
        return list(islice(reversed(self._children.values()), _WINDOW))

    def candidates(
        self,
        nodes: list[NodeRoom],
        looked: dict[tuple[str, int], Pending],
        full: list[Pending],
        hopeless: Container[Shape],
    ) -> Iterator[Candidate]:
        """Yield the best work that fits some node now; fill `looked`, and `full` with what waits.

        The first of a shape may leave no room for the others of that shape: then it is `hopeless`.
        """
        fitting = self.backlog.fitting(
            lambda spec: any(fits(spec, node) for node in nodes), self._now_ms(), hopeless
        )
        for entry in islice(fitting, _WINDOW + self.backlog.gpu_shapes):
            spec = self.wanted(entry.job_id, entry.task_index)
            if first_full(self._view, spec) is not None:
                full.append(entry)
                continue
            where = holders_for(self._view, spec) if spec.needs_files else _ANYWHERE
            if where.away:
                full.append(entry)
                continue
            looked[entry.job_id, entry.task_index] = entry
            keeps_room = spec.local_gpu is not None and self.keeps_for_ms(entry) > 0
            yield Candidate(entry.job_id, entry.task_index, spec, keeps_room, where.best)

    def keeps_for_ms(self, entry: Pending) -> int:
        """Return how much longer an entry keeps room that it waits for; 0: it doesn't."""
        if spec_of(self._view, entry.job_id).local_gpu is None:
            return 0
        work = load(self._view, entry.job_id, entry.task_index)
        return 0 if work is None else keeps_for_ms(work, self._now_ms())

    # -- behind concurrency keys (the rules are in `blocked.py`)

    def ahead_of(self, job_id: str, task_index: int) -> int | None:
        """Return how many entries go first, or None unless the entry waits for its turn.

        While a permit is free, the rest of a line follows the entries that compete for it.
        """
        now_ms = self._now_ms()
        if (place := self.blocked.place_of(job_id, task_index)) is None:
            return self.backlog.ahead_of(job_id, task_index, now_ms)
        line, before = place
        rivals = (work for each in self._contenders.of(line.hashed).values() for work in each)
        places = (self.backlog.ahead_of(*work, now_ms) for work in islice(rivals, _WINDOW))
        return max((each + 1 + before for each in places if each is not None), default=None)

    def set_aside(self, entry: Pending) -> None:
        """Take an entry out of the queue until a permit is free, or a holder of its files is up."""
        self.withdraw(entry.job_id, entry.task_index)
        if (work := load(self._view, entry.job_id, entry.task_index)) is None:
            return  # the view is ahead of the queue
        if line := self._line_for(work.job, as_placed(self._view, work, self._now_ms())):
            self.blocked.add(entry, line)
        else:
            self._unfetchable.add(entry.job_id, entry.task_index)

    def withdraw(self, job_id: str, task_index: int) -> None:
        """Take an entry out of the backlog, and offer the permits that it wanted to others."""
        self.backlog.discard(job_id, task_index)
        for limit in self._contenders.pop(job_id, task_index):
            if not is_full(self._view, limit):
                self._advance(hash_of(limit))

    def permit_changed(self, hashed: str, *, is_freed: bool) -> None:
        """Move work between the backlog and the lines of a key."""
        if is_freed:
            self._has_contest |= len(self.blocked.lines(hashed)) > 1
            self._advance(hashed)
        for limit, entries in list(self._contenders.of(hashed).items()):
            if is_full(self._view, limit):
                for entry in [each for work, each in entries.items() if work in self.backlog]:
                    self.set_aside(entry)

    def take_contest(self) -> bool:
        """Return whether a permit has been freed for work of several shapes since the last call."""
        has_contest, self._has_contest = self._has_contest, False
        return has_contest

    def _advance(self, hashed: str) -> None:
        """Let the first entry of each line of a key into the backlog, unless a key stops it."""
        now_ms = self._now_ms()
        for line in self.blocked.lines(hashed):
            while (entry := self.blocked.first(line)) is not None:
                self.blocked.discard(entry.job_id, entry.task_index)
                work = load(self._view, entry.job_id, entry.task_index)
                if work is None:
                    continue
                spec = as_placed(self._view, work, now_ms)
                next_line = self._line_for(work.job, spec)
                self._enter(replace(entry, place_ms=now_ms), spec, next_line)
                if next_line in (None, line):
                    break

    def _line_for(self, job: Job, spec: JobSpec) -> Line | None:
        full = first_full(self._view, spec)
        return Line(hash_of(full), full.max, (shape_of(spec), is_child(job))) if full else None

    def _enter(self, entry: Pending, spec: JobSpec, line: Line | None) -> None:
        if line is not None:
            self.blocked.add(entry, line)
            return
        self.backlog.add(entry, spec)
        if spec.concurrency:
            self._contenders.add(entry, spec.concurrency)


def keeps_for_ms(work: Work, now_ms: int) -> int:
    """Return how much longer work keeps the GPUs that it waits for (see `placement`), or 0."""
    if work.spec.local_gpu is None or work.record.state == "waiting":
        return 0
    waited_ms = now_ms - work.record.eligible_ms
    return (keeps_until_ms(waited_ms) or waited_ms) - waited_ms


def as_placed(view: View, work: Work, now_ms: int) -> JobSpec:
    """Return a spec that is pinned to its awaited node, or needs no slot, if that applies."""
    bound = bound_to(view, work.job_id, work.job, work.task_index, work.record, work.spec)
    spec = placed_there(work.spec, usual_wait(view, work, now_ms) or bound, now_ms)
    if volume := volume_wait(view, work, now_ms):
        spec = among(spec, volume.nodes)
    return without_slot(spec) if work.job.is_awaited else spec


def spec_of(view: View, job_id: str) -> JobSpec:
    """Return the spec of a job that is in the view."""
    entry = view.get(keys.spec(job_id))
    assert entry is not None, "a job has its spec"
    return entry.record


def record_of(view: View, job_id: str, index: int) -> Key[Job | Task]:
    """Return the key of a job, or of its task if the job is a fan-out."""
    return keys.task(job_id, index) if spec_of(view, job_id).fanned_out else keys.job(job_id)


def work_of(key: str) -> tuple[str, int]:
    """Return (job id, task index) of the key of a job, a task or an attempt."""
    parts = key.split("/")
    return parts[1], int(parts[2]) if parts[0] != "job" else 0

"""The oracle of the simulated year: the numbered rules of `docs/operations/retention.md`.

It sees what a user could see: which files are on which disk, the free space, and `jobctl status`.
It takes only the values of limits from the product, and never the reason for a deletion.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from enum import IntEnum

from actors import limits
from tests.sim.violation import need

GB, HOUR_MS, DAY_MS = 10**9, 3_600_000, 86_400_000
_AGE_DAYS = {"checkpoint": 14, "artifacts": 7, "logs": 7, "folder": 1}
_ROUNDING_MS = 3 * HOUR_MS  # a node counts its uptime in whole hours


class Class(IntEnum):
    """In the order of deletion."""

    EXPIRED = 0
    CACHE = 1
    OLD_INPUT = 2
    CHEAP = 3
    OVERDUE = 4
    SUPERSEDED = 5
    PROMISED = 6
    NEEDED = 7


@dataclass(eq=False)
class Job:
    id: str
    name: str
    node: str
    is_costly: bool
    is_scheduled: bool
    has_checkpoint: bool
    has_copy_every: bool
    has_succeeded: bool = False
    ended_ms: int = 0
    is_kept: bool = False
    has_record: bool = True


@dataclass(eq=False)
class Files:
    """`key` is their name on a disk. `up_ms` has each node's uptime at their creation."""

    kind: str
    key: str
    job: Job
    size: int
    keep_days: int = 0
    nodes: set[str] = field(default_factory=set)
    born_ms: int = 0
    fetchable_ms: int = 0
    up_ms: dict[str, int] = field(default_factory=dict, repr=False)


@dataclass
class Space:
    """A disk, with the thresholds of `disk.md`."""

    total: int
    free: int
    files: int

    @property
    def marks(self) -> tuple[int, int, int]:
        """The free space at which a node takes no work, takes no files, and is low."""
        floor = min(self.total // 20, 10 * 2**30)
        return floor, floor * 6 // 5, 3 * floor

    @property
    def room(self) -> int:
        return min(self.total // 2 - self.files, self.free - self.marks[1])

    @property
    def cache_room(self) -> int:
        return self.room - (self.files + self.room) // 4


@dataclass
class Step:
    """A node has done one of these: `trim`, `clean`, `prune`, `receive` and `cache`."""

    action: str
    node: str
    before: Space
    after: Space | None = None
    arriving: int = 0
    is_admitted: bool = False


class Ledger:
    def __init__(self, now_ms: int, voter: str) -> None:
        self.now_ms, self._voter = now_ms, voter
        self.up: set[str] = set()
        self._up_ms = Counter()
        self.files: list[Files] = []
        self.latest_costly_run: dict[str, Job] = {}
        self.seen = Counter()

    def add(self, files: Files, node: str) -> None:
        if not files.nodes:
            files.born_ms, files.up_ms = self.now_ms, self._up_ms.copy()
            self.files.append(files)
        files.nodes.add(node)

    def pass_time(self, ms: int) -> None:
        self.now_ms += ms
        self._up_ms.update(dict.fromkeys(self.up, ms))
        for files in self.files:
            if not self.up.isdisjoint(files.nodes):
                files.fetchable_ms += ms

    def on(self, node: str) -> list[Files]:
        return [files for files in self.files if node in files.nodes]

    # -- classes

    def _class(self, files: Files, node: str, *, surely: bool = False) -> Class:
        """A promise may last longer than it must. With `surely`, it has certainly ended."""
        job = files.job
        if files.kind == "input":
            return self._input_class(job, node)
        has_original = job.node in self.up and job.node in files.nodes
        if node != job.node and has_original and not (job.has_copy_every and job.has_record):
            return Class.CACHE
        if job.is_kept:
            return Class.NEEDED
        age_ms = (files.keep_days or _AGE_DAYS[files.kind]) * DAY_MS
        passed_ms = files.fetchable_ms
        if surely:
            passed_ms = self._up_ms[node] - files.up_ms[node] - _ROUNDING_MS
        if files.keep_days:
            return Class.PROMISED if self.now_ms - files.born_ms < age_ms else Class.EXPIRED
        if not job.is_costly:
            passed_ms = passed_ms if surely else self.now_ms - files.born_ms
            return Class.CHEAP if passed_ms < age_ms else Class.EXPIRED
        if passed_ms >= age_ms:
            return Class.OVERDUE if job.has_record or files.kind == "artifacts" else Class.EXPIRED
        has_successor = job.is_scheduled and self.latest_costly_run[job.name] is not job
        if has_successor and files.kind in ("folder", "checkpoint"):
            return Class.SUPERSEDED
        return Class.PROMISED

    def _input_class(self, job: Job, node: str) -> Class:
        if not job.has_record or node != self._voter:
            return Class.EXPIRED
        if job.is_kept or not job.ended_ms or (job.has_checkpoint and not job.has_succeeded):
            return Class.NEEDED
        wait_ms = HOUR_MS if job.has_succeeded else 14 * DAY_MS
        return Class.OLD_INPUT if self.now_ms - job.ended_ms >= wait_ms else Class.NEEDED

    def _having(self, node: str, *classes: Class) -> list[Files]:
        return [
            files for files in self.on(node) if self._class(files, node, surely=True) in classes
        ]

    # -- deletions

    def judge(self, step: Step, gone: list[tuple[Files, str]]) -> list[Files]:
        """Check the copies that a step has deleted. Return those that `status` must report."""
        classes = [self._class(files, node) for files, node in gone]
        before = list(self.files)
        is_crowded = bool(gone) and step.action == "trim" and self._is_crowded(step, surely=False)
        for files, node in gone:
            files.nodes.remove(node)
            if files.kind == "checkpoint":
                files.job.has_checkpoint = False
        self.files = [files for files in self.files if files.nodes]
        broken = []
        for (files, node), class_ in zip(gone, classes, strict=True):
            self.seen[node, files.kind, class_.name, step.action] += 1
            what = f"{node} deleted {class_.name} {files} in {step}"
            need(class_ != Class.NEEDED, "rule 6" if files.kind == "input" else "job keep", what)
            if class_ == Class.CACHE:
                self._check_cache(step, files, what)
            elif class_ == Class.OLD_INPUT and step.action == "cache":
                need(step.is_admitted and step.arriving > step.before.cache_room, "rule 6", what)
            elif class_ == Class.OLD_INPUT:
                need(self._admits(step) and not self._having(node, Class.CACHE), "rule 6", what)
            elif class_ == Class.EXPIRED or (class_ == Class.OVERDUE and is_crowded):
                continue
            elif step.action == "trim":
                self._check_limit(files, class_, before, what)
            else:
                self._check_room(step, class_, what)
            if class_ > Class.OVERDUE:
                broken.append(files)
        self._check_outcome(step)
        return broken

    def _check_cache(self, step: Step, files: Files, what: str) -> None:
        if step.action == "prune" or not files.nodes:  # then its original is judged
            return
        room = step.before.cache_room if step.action == "cache" else step.before.room
        need(step.arriving > room or step.before.free <= step.before.marks[2], "rule 4", what)
        others = self._having(step.node, Class.CACHE)
        need(all(other.born_ms >= files.born_ms for other in others), "rule 4", what)

    def _check_limit(self, files: Files, class_: Class, before: list[Files], what: str) -> None:
        need(files.kind != "logs" or class_ <= Class.OVERDUE, "rule 1", what)
        counted = [other for other in before if _limit_of(other) == _limit_of(files)]
        amount = sum(other.size for other in counted) if files.kind == "logs" else len(counted)
        need(amount > vars(limits).get(_limit_of(files), amount), "rule 1", what)
        for other in counted:
            if other.nodes:
                its = max(self._class(other, node, surely=True) for node in other.nodes)
                need(its >= min(class_, Class.SUPERSEDED), "rule 1", f"{what} before {other}")

    def _check_room(self, step: Step, class_: Class, what: str) -> None:
        need(class_ != Class.PROMISED, "rule 1", what)
        need(step.action in ("clean", "receive"), "rule 4", what)
        need(not self._having(step.node, Class.CACHE), "rule 4", what)
        free = step.before.free - step.arriving
        is_low = free <= step.before.marks[2]
        need(is_low or (self._admits(step) and class_ != Class.SUPERSEDED), "rule 2", what)
        if step.action == "receive" and not is_low:
            need(not self._having(step.node, Class.OLD_INPUT), "rule 6", what)
        if class_ >= Class.OVERDUE:
            ends_shortage = any(free <= mark < step.after.free for mark in step.before.marks)
            need(ends_shortage or self._admits(step), "rule 2", f"{what}, in vain")
        if class_ == Class.SUPERSEDED:
            need(not self._having(step.node, Class.OVERDUE), "rule 1", what)

    def _admits(self, step: Step) -> bool:
        return step.action == "receive" and step.is_admitted and step.arriving > step.before.room

    def _is_crowded(self, step: Step, *, surely: bool) -> bool:
        sizes = [
            files.size
            for files in self.on(step.node)
            if self._class(files, step.node, surely=surely) == Class.OVERDUE
        ]
        return len(sizes) > limits.OVERDUE_RESULTS

    # -- what should have been deleted

    def _check_outcome(self, step: Step) -> None:
        after = step.after
        if step.action == "prune":
            need(not self._having(step.node, Class.CACHE), "rule 4", f"caches outlast {step}")
        elif step.action == "cache" and step.is_admitted:
            need(after.cache_room >= 0, "rule 4", f"uploads lack their quarter after {step}")
        elif step.action == "cache":
            self.seen["not copied"] += 1
            room = after.cache_room + self._size(step.node, Class.CACHE, Class.OLD_INPUT)
            need(room < step.arriving, "rule 4", f"older caches could have admitted {step}")
        elif step.action == "receive" and not step.is_admitted:
            self.seen["refused"] += 1
            room = after.room + self._size(step.node, Class.CACHE, Class.OLD_INPUT)
            need(room < step.arriving, "rule 6", f"caches and inputs could have admitted {step}")
        elif step.action == "clean" and after.free <= after.marks[0]:
            self.seen["stopped"] += 1
            free = after.free + self._size(step.node, Class.CACHE, Class.OVERDUE, Class.SUPERSEDED)
            need(free <= after.marks[0], "rule 2", f"the shortage could have ended in {step}")

    def _size(self, node: str, *classes: Class) -> int:
        return sum(files.size for files in self._having(node, *classes))

    def trimmed(self, step: Step) -> None:
        """Check a node that has just applied all of its ages and limits."""
        need(not self._is_crowded(step, surely=True), "rule 2", f"too much is overdue in {step}")
        late = [files for files in self._having(step.node, Class.EXPIRED) if files.kind != "input"]
        need(not late, "rule 3", f"{late} should have gone")

    def evicted(self, job: Job) -> None:
        """Check a job whose record has left the store."""
        need(not job.is_kept, "job keep", f"{job} lost its record")
        is_old = self.now_ms - job.ended_ms >= 14 * DAY_MS
        need(is_old or not job.is_costly, "rule 1", f"{job} lost its record")
        job.has_record = False


def _limit_of(files: Files) -> str:
    """Return the name of the limit that counts some files, if there is one."""
    if files.kind == "folder":
        return "LEFT_FOLDERS" if files.job.is_costly else "KEPT_FOLDERS"
    return {"artifacts": "RESULTS", "logs": "LOG_KEEP_BYTES"}.get(files.kind, "")

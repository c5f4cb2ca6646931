"""What the owner of the simulated machines knows: his jobs, his commands, and each disk's files."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

GB, HOUR_MS, DAY_MS = 10**9, 3_600_000, 86_400_000
DEFAULT_DAYS = {"finished": 14, "artifacts": 7, "logs": 7}


@dataclass(eq=False)
class Job:
    """`asked_ages` are the cluster's ages at whose end the owner wants this job's files to go."""

    id: str
    name: str
    submitted_ms: int
    is_costly: bool
    has_checkpoint: bool
    has_copy_every: bool
    has_succeeded: bool = False
    ended_ms: int = 0
    is_kept: bool = False
    has_record: bool = True
    records_at_eviction: int = 0  # the overdue jobs in the store when this one left it
    is_evicted_on_request: bool = False  # by an age that the owner had set
    asked_ages: set[str] = field(default_factory=set)


@dataclass(eq=False)
class Files:
    """`key` is their name on a disk. `up_ms` has each node's uptime when the files came to it."""

    kind: str
    key: str
    job: Job
    size: int
    keep_days: int = 0
    has_artifacts: bool = False  # a folder from which they couldn't be collected
    maker: str = ""
    origin: str = ""  # the maker, or the node to which an evacuation has given the files
    nodes: set[str] = field(default_factory=set)
    born_ms: int = 0
    fetchable_ms: int = 0
    up_ms: dict[str, int] = field(default_factory=dict)

    def __repr__(self) -> str:
        return f"<{self.kind} of {self.job.name} {self.job.id}, {self.size} bytes on {self.nodes}>"

    @property
    def is_set(self) -> bool:
        return self.kind in ("artifacts", "output", "input")

    @property
    def copies(self) -> set[str]:
        """The nodes whose copies count. An evacuated folder replaces the one left behind."""
        return self.nodes if self.is_set else self.nodes & {self.origin}

    @property
    def is_costly_result(self) -> bool:
        return self.job.is_costly and self.kind not in ("input", "logs")


@dataclass
class Space:
    """A disk, with the thresholds of `disk.md`."""

    total: int
    free: int
    files: int
    empty_folders: int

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
    """A node has done one of these: `trim`, `clean`, `prune`, `receive`, `cache` and `take`."""

    action: str
    node: str
    before: Space
    after: Space | None = None
    arriving: int = 0
    is_admitted: bool = False

    @property
    def is_low(self) -> bool:
        return self.before.free - self.arriving <= self.before.marks[2]


class Facts:
    def __init__(self, now_ms: int, voter: str) -> None:
        self.now_ms, self.voter = now_ms, voter
        self.up: set[str] = set()
        self.drained: set[str] = set()
        self.up_ms = Counter()
        self.days = dict(DEFAULT_DAYS)
        self.raised_ms = dict.fromkeys(DEFAULT_DAYS, 0)  # since when an age exceeds its default
        self.jobs: dict[str, Job] = {}  # those in the store
        self.files: list[Files] = []
        self.last_backup: Job | None = None  # the last success of that quick schedule
        self.latest_costly_run: dict[tuple[str, str], Job] = {}  # by name and node

    def end(self, job: Job) -> None:
        job.ended_ms = self.now_ms
        job.asked_ages = {age for age, days in self.days.items() if days != DEFAULT_DAYS[age]}

    def set_age(self, age: str, days: int) -> None:
        """A shorter age asks for deletions. A longer one doesn't, and neither does the default."""
        for job in {*self.jobs.values(), *(files.job for files in self.files)}:
            if days == DEFAULT_DAYS[age]:
                job.asked_ages.discard(age)
            elif days < self.days[age]:
                job.asked_ages.add(age)
        if min(days, self.days[age]) <= DEFAULT_DAYS[age]:
            is_raised = self.days[age] == DEFAULT_DAYS[age] < days
            self.raised_ms[age] = self.now_ms if is_raised else 0
        self.days[age] = days

    def evict(self, job_ids: list[str]) -> None:
        aged_ms = self.now_ms - self.days["finished"] * DAY_MS
        overdue = sum(job.is_costly and job.ended_ms <= aged_ms for job in self.jobs.values())
        for job in map(self.jobs.pop, job_ids):
            job.has_record, job.records_at_eviction = False, overdue
            job.is_evicted_on_request = "finished" in job.asked_ages and job.ended_ms <= aged_ms

    def add(self, files: Files, node: str) -> None:
        if not files.nodes:
            files.maker, files.origin, files.born_ms = node, node, self.now_ms
            self.files.append(files)
        elif files.job.is_costly and not files.is_set:  # an evacuation brings its run to the node
            latest = self.latest_costly_run.setdefault((files.job.name, node), files.job)
            if latest.submitted_ms < files.job.submitted_ms:
                self.latest_costly_run[files.job.name, node] = files.job
        files.nodes.add(node)
        files.up_ms[node] = self.up_ms[node]

    def drop(self, copies: list[tuple[Files, str]]) -> None:
        for files, node in copies:
            files.nodes.remove(node)
        self.files = [files for files in self.files if files.nodes]

    def pass_time(self, ms: int) -> None:
        self.now_ms += ms
        self.up_ms.update(dict.fromkeys(self.up, ms))
        for files in self.files:
            if not self.up.isdisjoint(files.nodes):
                files.fetchable_ms += ms

    def is_last_backup(self, files: Files) -> bool:
        job = files.job
        is_newest = files.kind == "artifacts" and job is self.last_backup and job.has_record
        return is_newest and "artifacts" not in job.asked_ages

    def on(self, node: str) -> list[Files]:
        return [files for files in self.files if node in files.nodes]

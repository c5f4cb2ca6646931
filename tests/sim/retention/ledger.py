"""The oracle of the simulated year. It knows the manual's rules, and none of the product's code.

Invariants:
Y1  No promise is broken, apart from its two exceptions.
Y2  Nothing goes while something of less worth could, and no costly result goes in vain.
Y3  The store, the folders and the overdue results stay bounded.
Y4  JobD's own data never stops the node.
Y5  A spec's `keep` deletes on time, and each deletion of a costly result has an event.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from actors import limits
from tests.sim.violation import need

GB, HOUR_MS, DAY_MS = 10**9, 3_600_000, 86_400_000
DISK = 500 * GB
FLOOR = limits.DISK_FLOOR_BYTES
MARKS = (FLOOR, FLOOR * 6 // 5, 3 * FLOOR)  # no work, no files, low
GONE, CHEAP, OVERDUE, CHEAP_KEEP, PROMISED, KEPT = range(6)


@dataclass(eq=False)
class Item:
    """`pool` names the limit that counts it. It is promised for `age_ms`, by one of two clocks."""

    kind: str
    job: str
    name: str
    pool: str
    size: int
    is_costly: bool
    age_ms: int
    has_keep: bool = False
    born_ms: int = 0
    born_up_ms: int = 0


class Ledger:
    def __init__(self, now_ms: int) -> None:
        self.now_ms, self.up_ms = now_ms, 0
        self.items: dict[tuple[str, str], Item] = {}
        self.size = 0
        self.kept: set[str] = set()
        self.nights: list[str] = []  # the runs of the only schedule with costly work
        self.seen = Counter()

    def add(self, item: Item) -> None:
        item.born_ms, item.born_up_ms = self.now_ms, self.up_ms
        self.items[item.kind, item.job] = item
        self.size += item.size

    def tier(self, item: Item, slack_ms: int = 0) -> int:
        if item.job in self.kept:
            return KEPT
        age_ms = self.up_ms - item.born_up_ms
        if item.has_keep or (item.kind in ("artifacts", "logs") and not item.is_costly):
            age_ms = self.now_ms - item.born_ms
        if age_ms < item.age_ms + slack_ms:
            return PROMISED if item.is_costly else CHEAP_KEEP if item.has_keep else CHEAP
        return OVERDUE if item.is_costly and not item.has_keep else GONE

    def _surely(self, item: Item) -> int:
        """A node counts its uptime in whole hours, so it may promise a little longer."""
        return self.tier(item, 3 * HOUR_MS * item.is_costly)

    def _gives_way(self, item: Item) -> bool:
        is_folder = item.kind in ("folder", "checkpoint") and item.job not in self.kept
        return is_folder and item.name == "night" and item.job != self.nights[-1]

    def deleted(self, going: list[tuple[str, str, str]], free: int, records: set[str]) -> None:
        """Check one decision: the kind, job and reason of each deletion, at this free space."""
        before = list(self.items.values())
        gone = [(self.items.pop((kind, job)), reason) for kind, job, reason in going]
        freed = sum(item.size for item, _ in gone)
        self.size -= freed
        for item, reason in gone:
            tier, what = self.tier(item), f"{item} went for {reason}"
            self.seen[item.kind, tier, reason] += 1
            need(tier != KEPT, "Y1", what)
            if reason == "age":
                need(tier == GONE, "Y1", what)
            elif reason == "record":
                is_old = tier <= OVERDUE or self.up_ms - item.born_up_ms >= DAY_MS
                need(item.job not in records and is_old, "Y1", what)
            elif reason == "share":
                overdue = [e.size for e in before if self.tier(e) == OVERDUE and e.kind != "input"]
                is_full = len(overdue) > limits.OVERDUE_RESULTS or sum(overdue) > DISK // 10
                need(tier == OVERDUE and is_full, "Y1", what)
            elif reason == "limit":
                need(self._exceeds(item.pool, before), "Y1", what)
                rivals = [each for each in self.items.values() if each.pool == item.pool]
                need(all(self._surely(e) >= tier for e in rivals if e.job in records), "Y2", what)
            else:
                if tier == OVERDUE and item.kind != "artifacts" and item.job not in records:
                    tier = GONE  # an overdue folder or log goes with its record anyway
                need(free <= MARKS[-1] and (tier <= OVERDUE or self._gives_way(item)), "Y1", what)
                ends = any(free <= mark < free + freed for mark in MARKS)
                need(ends or tier <= CHEAP, "Y2", f"{what}, in vain")
                need(not self._lesser(min(tier, CHEAP_KEEP)), "Y2", what)

    def _lesser(self, tier: int) -> list[Item]:
        """Sets go only if they end a shortage, and sent files only with their job's results."""
        return [
            each
            for each in self.items.values()
            if self._surely(each) < tier and self.now_ms - each.born_ms >= HOUR_MS
            if each.kind != "input" and (each.kind != "artifacts" or self.tier(each) == OVERDUE)
        ]

    def _exceeds(self, pool: str, items: list[Item]) -> bool:
        sizes = sorted(each.size for each in items if each.pool == pool)
        count, size = {
            "failed": (limits.KEPT_FOLDERS, DISK),
            "left": (limits.LEFT_FOLDERS, DISK),
            "logs": (DISK, limits.LOG_KEEP_BYTES),
            "artifacts": (limits.RESULTS, DISK),
        }.get(pool, (DISK, DISK))
        return len(sizes) > count or sum(sizes) > size

    def evicted(self, jobs: list[str], cheap_records: int) -> None:
        """Check the eviction of records, after which this many of older cheap jobs are left."""
        for job in jobs:
            need(job not in self.kept, "Y1", f"the record of {job} went")
            files = (self.items.get((kind, job)) for kind in ("artifacts", "folder", "checkpoint"))
            if any(each and self.tier(each) == PROMISED for each in files):
                need(not cheap_records, "Y2", f"the record of {job} went before cheap records")

    def took_record(self, job: str) -> None:
        """Check a record that went with the files which were sent to its job."""
        for item in (each for each in self.items.values() if each.job == job):
            need(self.tier(item) <= OVERDUE, "Y1", f"{item} lost its record to make room")

    def cleaned(self, free: int, game: int) -> None:
        """Check a disk on which the node has done all it would."""
        if free <= MARKS[1]:
            need(bool(game), "Y4", f"only {free // GB} GB are free")
            spare = {*self._lesser(CHEAP_KEEP), *filter(self._gives_way, self.items.values())}
            spare_size = sum(e.size for e in spare if self.now_ms - e.born_ms >= HOUR_MS)
            mark = MARKS[free > MARKS[0]]
            need(free + spare_size <= mark, "Y4", f"{spare_size // GB} GB could end the shortage")
            self.seen["stopped"] += 1

    def trimmed(self) -> None:
        """Check a node that has just applied all of its ages and limits."""
        tiers = [(self._surely(each), each) for each in self.items.values()]
        overdue = [each.size for tier, each in tiers if tier == OVERDUE and each.kind != "input"]
        need(len(overdue) <= limits.OVERDUE_RESULTS, "Y3", f"{len(overdue)} results are overdue")
        need(sum(overdue) <= DISK // 10, "Y3", f"{sum(overdue) // GB} GB are overdue")
        late = [each for tier, each in tiers if tier == GONE]
        need(not late, "Y5", f"{late} should have gone")

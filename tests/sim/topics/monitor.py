"""What must hold of topics. A batch is *known* once a producer or a reader was told its offset.

T1  An offset has one batch, and a batch one offset, whoever is told.
T2  Whichever copies a takeover would seal now, the latest of their logs has every known batch that
    retention has not taken.
T3  A read skips nothing above the start of its partition.
T4  When the faults end, every partition takes records and is read to its end, and its copies
    become equal and are on voters only.
T5  No actor crashes.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import combinations

from actors.core.topic import batch
from actors.core.topic.requests import Fetched
from tests.sim.topics.cluster import Cluster
from tests.sim.violation import ViolationError, need


class Monitor:
    cluster: Cluster

    def __init__(self) -> None:
        self.known: dict[str, dict[int, int]] = defaultdict(dict)  # partition, base: the id
        self._places: dict[int, int] = {}
        self._changed: set[str] = set()

    def changed(self, partition: str) -> None:
        self._changed.add(partition)

    def told(self, partition: str, base: int, id_: int) -> None:
        known = self.known[partition]
        need(known.setdefault(base, id_) == id_, "T1", f"offset {base} has changed")
        need(
            self._places.setdefault(id_, base) == base, "T1", f"the batch at {base} is there twice"
        )
        self.changed(partition)

    def fetched(self, partition: str, offset: int, fetched: Fetched) -> None:
        at = max(offset, fetched.start)
        for header in batch.headers(fetched.batches):
            need(header.base <= at, "T3", f"a read skipped from {at} to {header.base}")
            self.told(partition, header.base, header.id)
            at = max(at, header.end)
        need(fetched.next <= at, "T3", f"a read skipped from {at} to {fetched.next}")

    def check(self) -> None:
        """Check the partitions that have changed."""
        while self._changed:
            self._check(self._changed.pop())

    def _check(self, partition: str) -> None:
        grant, known = self.cluster.grant(partition), self.known[partition]
        if grant is None or not known:
            return
        need(bool(grant.copies), "T2", "a record is known before the first copies are named")
        disks = [self.cluster.disks[node] for node in grant.copies]
        whole = [disk for disk in disks if disk.state(partition).is_whole]
        ends = {disk: ((log := disk.state(partition)).epochs[-1][0], log.end) for disk in whole}
        takeovers = combinations(whole, (len(disks) + 1) // 2)
        for best in dict.fromkeys(max(sealed, key=ends.__getitem__) for sealed in takeovers):
            has, start = best.ids[partition], best.state(partition).start
            if lost := [b for b, id_ in known.items() if b >= start and has.get(b) != id_]:
                raise ViolationError(
                    "T2", f"a takeover of {grant} could lose the offsets {lost[:3]}"
                )

    def is_settled(self, partition: str) -> bool:
        """Return whether the copies are as T4 wants them."""
        cluster, grant = self.cluster, self.cluster.grant(partition)
        assert grant is not None
        having = {node for node in cluster.nodes if partition in cluster.disks[node].states}
        disks = [cluster.disks[node] for node in having]
        start = max([disk.state(partition).start for disk in disks], default=0)
        logs = {
            tuple(stored for header, stored in disk.batches[partition] if header.base >= start)
            for disk in disks
        }
        return (
            having == set(grant.copies) <= set(cluster.voters)
            and len(having) == min(3, len(cluster.voters))
            and all(disk.state(partition).is_whole for disk in disks)
            and len(logs) == 1
        )

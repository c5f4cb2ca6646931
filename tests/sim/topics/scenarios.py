"""Faults at the very moments that the rules of copies are there for."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from actors import addresses, limits
from actors.core.store.txn import Txn
from actors.core.topic import batch
from actors.core.topic.requests import Describe, Fetch, Produce, Request
from actors.core.topic.topics import delete_topic
from actors.errors import Corrupt, Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from actors.model.topic import Cursor, Grant, Span, Topic
from actors.runtime import Faults
from actors.topics.partitions import ReleasePartitions
from tests.sim.cluster.host import at
from tests.sim.topics.cluster import FAILURE_TIMEOUT_S
from tests.sim.topics.simulation import Simulation


class _Scene(Simulation):
    """A settled partition: `a` owns it, `b` is the next to own it, `c` has the third copy."""

    def __init__(self, size: int = 3, retention_bytes: int = 0) -> None:
        super().__init__(0, size, Faults(), retention_bytes=retention_bytes)
        self.partition = self.partitions[0]
        self.acknowledge(1)
        self.run_for(0.5)
        self.a, self.b, self.c = self.grant.copies

    @property
    def grant(self) -> Grant:
        grant = self.cluster.grant(self.partition)
        assert grant is not None
        return grant

    def acknowledge(self, batches: int, within_s: float = 20) -> None:
        done: list[None] = []
        for _ in range(batches):
            self.produce(self.partition, lambda: done.append(None))
        assert self.run_until(lambda: len(done) == batches, within_s), "nothing is acknowledged"

    def attempt(self, batches: int) -> None:
        """Produce at the owner, until the producers give up."""
        self.doors = (self.a,)
        for _ in range(batches):
            self.produce(self.partition, lambda: None, repeats=False)
        self.run_for(2.5)
        self.doors = self.cluster.nodes

    def answer(self, request: Request) -> Any:
        future = self.host.ask(at(self.doors[0], addresses.TOPIC_ROUTER), request, timeout_s=20)
        assert self.run_until(lambda: future.done, 21)
        return future.get(timeout=0)

    def read_all(self, offset: int = 0) -> list[int]:
        """Return the base offsets of the batches up to the end, or up to the first `Corrupt`."""
        bases: list[int] = []
        with suppress(Corrupt):
            while (fetched := self.answer(Fetch(self.partition, offset, 1))).batches:
                self.monitor.fetched(self.partition, offset, fetched)
                bases += [header.base for header in batch.headers(fetched.batches)]
                offset = fetched.next
        return bases

    def damage_ten_batches(self, *damaged: tuple[int, ...]) -> tuple[list[Any], list[int]]:
        """Fill up to ten batches, and damage these at a, b and c. Return disks and base offsets."""
        self.acknowledge(9)
        self.run_for(0.5)
        disks = [self.cluster.disks[node] for node in (self.a, self.b, self.c)]
        bases = [header.base for header, _ in disks[0].batches[self.partition]]
        for disk, numbers in zip(disks, damaged, strict=True):
            disk.damaged.update((self.partition, bases[number]) for number in numbers)
        return disks, bases

    def cut(self, source: str, *targets: str) -> None:
        for target in targets:
            self.host.cut(source, target)

    def remove_files(self, node: str) -> None:
        self.cluster.kill(node)
        self.cluster.disks[node].remove(self.partition)
        self.cluster.start(node)

    def end(self, *dead: str) -> None:
        self.cluster.heal()
        for node in dead:
            self.cluster.start(node)
        self.doors = tuple(self.cluster.running)
        for partition in self.partitions:
            self.keep_producing(partition)
            self.keep_reading(partition, 0)
        self.check_progress()
        self.settle()


def the_next_owner_lags() -> None:
    s = _Scene()
    s.cut(s.a, s.b)
    s.acknowledge(5)
    s.cluster.kill(s.a)
    s.doors = (s.b, s.c)
    s.acknowledge(1, within_s=FAILURE_TIMEOUT_S + 1)
    s.end(s.a)


def an_old_owner_has_the_longest_log() -> None:
    s = _Scene()
    s.cluster.isolate(s.a)
    s.attempt(20)
    s.acknowledge(1)
    s.cluster.kill(s.b)
    s.cluster.heal()
    s.acknowledge(1)
    s.end(s.b)


def an_old_owner_does_not_hear_of_the_takeover() -> None:
    s = _Scene()
    s.cluster.cut_off.add(s.a)
    s.run_for(2 * FAILURE_TIMEOUT_S)
    s.doors = (s.b,)
    s.acknowledge(3)
    s.attempt(3)
    s.end()


def disks_are_slow() -> None:
    s = _Scene()
    s.host.faults = Faults(work_s=0.3)
    for _ in range(10):
        s.acknowledge(1)
    s.end()


def only_the_restarted_owner_has_a_record() -> None:
    s = _Scene()
    s.cut(s.a, s.b, s.c)
    s.attempt(1)
    s.cluster.kill(s.a)
    s.cluster.heal()
    s.cluster.start(s.a)
    assert s.run_until(lambda: s.cluster.disks[s.b].state(s.partition).promised > 1, 5)
    s.cut(s.a, s.b, s.c)
    s.doors = (s.a,)
    s.keep_reading(s.partition, 0)
    s.run_for(2)
    s.end()


def the_owner_forgets_what_it_has_sent() -> None:
    s = _Scene()
    s.cut(s.a, s.c)
    s.cut(s.b, s.a)
    s.cluster.disks[s.a].is_full = True
    s.attempt(1)
    s.cluster.disks[s.a].is_full = False
    s.cluster.heal()
    s.cut(s.a, s.b)
    s.acknowledge(1)
    s.end()


def the_owner_dies_before_it_answers() -> None:
    s = _Scene()
    s.keep_reading(s.partition, 0)
    s.cut(s.b, s.a)
    s.cut(s.c, s.a)
    s.doors = (s.a,)
    s.produce(s.partition, lambda: None)
    s.run_for(0.2)
    s.cluster.kill(s.a)
    s.doors = (s.b,)
    s.run_for(3)
    assert s.coverage["repeat"] == 1, "the repeat was not recognised"
    s.end(s.a)


def one_copy_loses_its_files_and_the_owner_dies() -> None:
    s = _Scene()
    s.cut(s.a, s.c)
    s.acknowledge(5)
    s.cluster.kill(s.a)
    s.remove_files(s.b)
    s.run_for(3)
    s.end(s.a)


def one_copy_loses_its_files_and_is_filled_again() -> None:
    s = _Scene()
    s.cut(s.a, s.c)
    s.acknowledge(30)
    s.remove_files(s.b)
    s.run_for(3)
    s.end()


def a_new_copy_is_cut_off_when_it_is_full() -> None:
    s = _Scene(size=4)
    [new] = set(s.cluster.nodes) - set(s.grant.copies)
    s.doors = (s.a,)
    s.cut(s.a, s.c)
    s.cluster.voters = (s.a, s.c, new)
    assert s.run_until(lambda: s.cluster.disks[new].state(s.partition).is_whole, 10)
    s.cut(s.a, new)
    s.cluster.cut_off.add(s.a)  # so that the record is acknowledged before the next grant
    s.acknowledge(1)
    s.cluster.cut_off.clear()
    s.run_for(1)
    s.end()


def a_new_copy_is_cut_off_before_it_has_caught_up() -> None:
    s = _Scene(size=4)
    [new] = set(s.cluster.nodes) - set(s.grant.copies)
    s.doors = (s.a,)
    s.acknowledge(5)
    s.cut(s.a, new)
    s.cluster.voters = (s.a, s.c, new)
    s.run_for(2)
    assert new in s.grant.next_copies and not s.grant.is_switching, "the owner did not wait"
    s.end()


def the_owner_finds_damage() -> None:
    s = _Scene()
    s.acknowledge(5)
    s.cluster.disks[s.a].damaged.add((s.partition, 0))
    s.monitor.known.clear()
    s.keep_reading(s.partition, 0)
    s.run_for(4)
    assert 0 in s.monitor.known[s.partition], "no other copy was read"
    assert not s.cluster.disks[s.a].damaged, "the copy was not mended"
    s.end()


def each_copy_has_another_damaged_batch() -> None:
    s = _Scene()
    disks, bases = s.damage_ten_batches((2,), (5,), (8,))
    assert s.read_all() == bases
    assert not disks[0].damaged, "the owner's copy was not mended"
    assert all(len(disk.batches[s.partition]) == 10 for disk in disks), "a copy was removed"
    s.end()


def a_batch_is_damaged_at_every_copy_and_its_neighbours_at_two() -> None:
    s = _Scene()
    disks, bases = s.damage_ten_batches((3, 4, 5), (3, 4), (4, 5))
    assert s.read_all() == bases[:4]
    assert s.read_all(bases[5]) == bases[5:]
    s.run_for(2 * limits.TOPIC_UPKEEP_S)
    assert [disk.damaged for disk in disks] == [{(s.partition, bases[4])}] * 3
    described = s.answer(Describe(s.partition))
    assert set(described.damaged) == {(node, bases[4], bases[5]) for node in s.grant.copies}
    s.settle()  # the damage stays, so no reader gets past it


def the_only_intact_batch_is_at_a_node_that_is_down() -> None:
    s = _Scene()
    s.acknowledge(3)
    s.run_for(0.5)
    s.cluster.kill(s.c)
    s.doors = (s.a,)
    s.run_for(2 * FAILURE_TIMEOUT_S)
    for node in (s.a, s.b):
        s.cluster.disks[node].damaged.add((s.partition, 0))
    assert s.read_all() == []
    s.cluster.start(s.c)
    s.run_for(2 * limits.TOPIC_UPKEEP_S)
    assert len(s.read_all()) == 4
    assert not any(disk.damaged for disk in s.cluster.disks.values())
    s.end()


def a_copy_lends_no_batch_that_was_never_acknowledged() -> None:
    s = _Scene()
    s.cluster.isolate(s.a)
    s.attempt(3)
    s.acknowledge(3)
    s.cluster.kill(s.a)
    s.cluster.heal()
    s.cut(s.b, s.a)
    s.cluster.start(s.a)
    s.run_for(0.3)
    s.cluster.kill(s.c)
    first = s.cluster.disks[s.a].batches[s.partition][0][0]
    asked = Fetch(s.partition, first.end, 1000, from_copy=True)
    lent = s.host.ask(at(s.a, addresses.partition(s.partition)), asked, timeout_s=1)
    assert s.run_until(lambda: lent.done, 2)
    with suppress(Unavailable):
        s.monitor.fetched(s.partition, first.end, lent.get(timeout=0))
    s.end(s.c)


def a_batch_that_must_be_kept_is_appended_again_after_retention() -> None:
    s = _Scene(retention_bytes=500)
    records = batch.with_id(batch.encode([batch.Record(0, 0, None, b"1")]), "letter", b"")
    plain, kept = Produce(s.partition, records), Produce(s.partition, records, must_be_kept=True)
    first = s.answer(kept)
    assert s.answer(kept).base == first.base
    s.acknowledge(30)
    s.run_for(limits.TOPIC_UPKEEP_S + 1)
    assert s.answer(plain).base == first.base
    again = s.answer(kept)
    assert again.base > 30
    assert s.answer(kept).base == again.base
    s.end()


def a_node_stops_and_another_drains() -> None:
    s = _Scene()
    for _ in range(5):
        s.keep_producing(s.partition)
    stopped = s.host.ask(at(s.a, addresses.PARTITIONS), ReleasePartitions())
    assert s.run_until(lambda: stopped.done, 1)
    assert s.grant.owner == s.b
    s.cluster.commit(Txn((), ((keys.node(s.b), encode(NodeRecord("b", drain="finish"))),)))
    s.run_for(1)
    assert (s.grant.owner, s.grant.copies) == (s.c, (s.a, s.b, s.c))
    s.cluster.kill(s.a)
    s.end(s.a)
    s.run_for(1)
    assert s.grant.owner == s.a


def retention_waits_for_a_job_and_passes_a_copy_that_is_away() -> None:
    s = _Scene(retention_bytes=500)
    cursor, key = Cursor(10, end=12, spans=(Span(10, 12, 2, "j"),)), keys.cursor(s.partition, "g")
    s.cluster.commit(Txn((), ((key, encode(cursor)),)))
    s.cluster.kill(s.c)
    s.acknowledge(30)
    s.run_for(limits.TOPIC_UPKEEP_S + 1)
    assert 7 < s.cluster.disks[s.b].state(s.partition).start <= 10
    s.cluster.commit(Txn((), ((key, encode(Cursor(12))),)))
    s.run_for(limits.TOPIC_UPKEEP_S + 1)
    assert s.cluster.disks[s.b].size_bytes(s.partition) <= 500
    s.end(s.c)


def a_topic_is_deleted_while_a_node_is_away() -> None:
    s = _Scene()
    s.cluster.kill(s.c)
    s.cluster.commit(delete_topic(s.cluster.store, "t", 0))
    s.cluster.start(s.c)
    s.run_for(1)
    assert not any(disk.states for disk in s.cluster.disks.values())


def a_deleted_topic_leaves_nothing_in_memory() -> None:
    s = _Scene()
    s.damage_ten_batches((0,), (0,), (0,))
    assert s.read_all() == []
    s.cut(s.a, s.b, s.c)
    s.attempt(1)
    owner = s.cluster.running[s.a]
    assert owner.damage and owner.unacknowledged_bytes
    s.cluster.commit(delete_topic(s.cluster.store, "t", 0))
    s.run_for(1)
    assert not owner.damage and not owner.unacknowledged_bytes
    s.run_for(limits.TOPIC_UPKEEP_S)
    assert s.host.cells[at(s.a, addresses.partition(s.partition))].is_idle()


def an_owner_that_cannot_repair_a_batch_leaves_the_read_to_its_heir() -> None:
    s = _Scene()
    disks, bases = s.damage_ten_batches((0,), (), ())
    disks[0].is_full = True
    s.cluster.cut_off.add(s.a)  # its new grant has to wait
    s.host.call_later(FAILURE_TIMEOUT_S / 2, s.cluster.heal)
    assert s.read_all() == bases
    assert s.grant.owner == s.b


def every_copy_compacts_what_is_acknowledged() -> None:
    s = _Scene()
    s.cluster.commit(Txn((), ((keys.topic("t"), encode(Topic("t", 2, 0, compact=True))),)))
    s.run_for(2 * limits.TOPIC_UPKEEP_S)
    end = s.answer(Describe(s.partition)).end
    assert [disk.compacted for disk in s.cluster.disks.values()] == [{s.partition: end}] * 3


SCENARIOS: dict[str, Callable[[], None]] = {
    scenario.__name__: scenario
    for scenario in (
        the_next_owner_lags,
        an_old_owner_has_the_longest_log,
        an_old_owner_does_not_hear_of_the_takeover,
        disks_are_slow,
        only_the_restarted_owner_has_a_record,
        the_owner_forgets_what_it_has_sent,
        the_owner_dies_before_it_answers,
        one_copy_loses_its_files_and_the_owner_dies,
        one_copy_loses_its_files_and_is_filled_again,
        a_new_copy_is_cut_off_when_it_is_full,
        a_new_copy_is_cut_off_before_it_has_caught_up,
        the_owner_finds_damage,
        each_copy_has_another_damaged_batch,
        a_batch_is_damaged_at_every_copy_and_its_neighbours_at_two,
        the_only_intact_batch_is_at_a_node_that_is_down,
        a_copy_lends_no_batch_that_was_never_acknowledged,
        a_batch_that_must_be_kept_is_appended_again_after_retention,
        a_node_stops_and_another_drains,
        retention_waits_for_a_job_and_passes_a_copy_that_is_away,
        a_topic_is_deleted_while_a_node_is_away,
        a_deleted_topic_leaves_nothing_in_memory,
        an_owner_that_cannot_repair_a_batch_leaves_the_read_to_its_heir,
        every_copy_compacts_what_is_acknowledged,
    )
}

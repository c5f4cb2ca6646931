"""The topic log against lists: as it runs, and after a fault at any operation of its disk."""

from __future__ import annotations

import errno
import itertools
import random
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from actors import limits
from actors.backends.topic_log import Sizes, TopicFiles
from actors.core.topic.batch import Record, decode, header, headers
from actors.errors import ReadOnly, StorageFailed
from tests.sim.node.disk import Killed
from tests.unit.topic_log.disk import ShadowedDisk
from tests.unit.topic_log.model import (
    PARTITIONS,
    Held,
    Model,
    check_reads,
    contents,
    expected,
    random_write,
    read_all,
    written,
)

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def small_bounds(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "TOPIC_JOURNAL_SPARE_BYTES", 2048)
    monkeypatch.setattr(limits, "TOPIC_OPEN_FILES", 3)
    monkeypatch.setattr(limits, "TOPIC_COMPACTION_KEYS", 6)
    monkeypatch.setattr("actors.backends.topic_log.segments._BLOCK", 2)


@pytest.fixture
def folder(memory_folder: Path) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(dir=memory_folder) as name:
        yield Path(name)


class Run:
    """A log and its model. A fault within a step may leave it `model` or `pending`."""

    def __init__(self, directory: Path, seed: int) -> None:
        self.rng = random.Random(seed)
        self.directory = directory / "topics"
        directory.mkdir(exist_ok=True)
        self.disk = ShadowedDisk()
        self.model: Model = {}
        self.pending: Model = {}
        self.compacting: tuple[str, int, int, int] | None = None
        self.now_ms = 1000
        self.log = self.open()

    def open(self) -> TopicFiles:
        return TopicFiles.open(self.directory, self.disk, sizes=Sizes(1200, 6000))

    def step(self) -> None:
        kind, partition = self.rng.random(), self.rng.choice(PARTITIONS)
        self.now_ms += self.rng.randrange(3)
        self.pending = self.model
        if kind < 0.72:
            writes = []
            for _ in range(self.rng.randint(1, 3)):
                writes.append(random_write(self.rng, self.pending))
                self.pending = written(self.pending, writes[-1], self.now_ms)
            self.log.write(writes, self.now_ms)
        elif kind < 0.75:
            self.pending = {name: held for name, held in self.model.items() if name != partition}
            self.log.remove(partition)
        elif kind < 0.85:
            self.log.tidy()
        elif kind < 0.96:
            self.compact(partition)
        else:
            self.log.close()
            self.log = self.open()
        self.model = self.pending

    def compact(self, partition: str) -> None:
        held = self.model.get(partition, Held())
        offsets = [held.state.end, *[record.offset for record in held.records()]]
        bounds = [self.rng.choice((held.state.end, self.rng.choice(offsets))) for _ in range(2)]
        self.compacting = (partition, bounds[0], bounds[1], self.now_ms - self.rng.randrange(20))
        self.log.compact(*self.compacting)
        self.take_compaction()

    def take_compaction(self) -> None:
        """Check that only records went which may go, and have the model lose them too."""
        if self.compacting is None:
            return
        (partition, below, tombstones_below, since_ms), self.compacting = self.compacting, None
        if partition not in self.model:
            return
        held, data = self.model[partition], read_all(self.log, partition)
        before, after = held.records(), decode(data, held.state.start)
        assert after == [record for record in before if record in after]
        appended = {header(batch)[:2]: ms for batch, ms in held.batches}
        for record in before:
            if record not in after and not _is_replaced(record, before, below):
                ms = next(ms for (_, end), ms in appended.items() if end > record.offset)
                assert record.key is not None and record.value is None
                assert record.offset < min(below, tombstones_below) and ms < since_ms
                assert not [r for r in after if r.key == record.key and r.offset < record.offset]
        found = list(headers(data))
        ends = itertools.accumulate(each.size for each in found)
        batches = [
            (data[end - each.size : end], appended[each[:2]])
            for each, end in zip(found, ends, strict=True)
        ]
        self.model = self.pending = {**self.model, partition: Held(held.state, tuple(batches))}

    def restart(self, *, loses_power: bool) -> None:
        """End the process without a further operation, start it, and see what it has."""
        self.disk.before = _raising(Killed())
        try:
            self.log._store.close()
        finally:
            self.disk.before = lambda what: None
        if loses_power:
            self.disk.lose_power(self.rng)
        self.log = self.open()
        self.take_compaction()
        if contents(self.log) == expected(self.pending):
            self.model = self.pending
        self.pending = self.model
        self.check()

    def check(self) -> None:
        assert contents(self.log) == expected(self.model)
        assert not (self.directory / "damaged").exists()


def _is_replaced(record: Record, records: list[Record], below: int) -> bool:
    later = [each.key for each in records if record.offset < each.offset < below]
    return record.key is not None and record.key in later


def _raising(error: BaseException, *, at: int = 0, only: str = "") -> Callable[[str], None]:
    """Return what fails one operation, by its number among all or among those of a kind."""
    numbers: Iterator[int] = itertools.count()

    def before(what: str) -> None:
        if only in ("", what) and next(numbers) == at:
            raise error

    return before


@pytest.mark.parametrize("seed", range(5))
def test_every_read_answers_as_the_model_does(folder: Path, seed: int) -> None:
    run = Run(folder, seed)
    for _ in range(120):
        run.step()
        partition = run.rng.choice(PARTITIONS)
        check_reads(run.rng, run.log, partition, run.model.get(partition, Held()))
    run.check()
    run.log.tidy()
    files = list(run.directory.glob("*/*"))
    assert len(files) == 2 * sum(len(copy.segments) for copy in run.log._store.copies.values())
    run.log.close()


def test_a_kill_at_every_operation_loses_nothing_that_was_durable(folder: Path) -> None:
    for at in itertools.count():
        run = Run(folder / str(at), seed=3)
        run.disk.before = _raising(Killed(), at=at)
        try:
            for _ in range(16):
                run.step()
        except Killed:
            run.rng.seed(at)
            run.restart(loses_power=at % 2 == 0)
            run.restart(loses_power=True)  # what it has served after a kill was durable
            run.log._store.close()
            shutil.rmtree(folder / str(at))
        else:
            break
    assert at > 100
    run.log._store.close()


@pytest.mark.parametrize("seed", range(6))
def test_faults_one_after_the_other_also_during_recovery(folder: Path, seed: int) -> None:
    run = Run(folder, seed)
    for _ in range(12):
        failed_sync = _raising(OSError(errno.EIO, "I/O"), at=run.rng.randrange(25), only="sync")
        run.disk.before = run.rng.choice(
            (_raising(Killed(), at=run.rng.randrange(90)), failed_sync)
        )
        try:
            for _ in range(40):
                run.step()
        except StorageFailed:
            with pytest.raises(StorageFailed):
                run.log.write([random_write(run.rng, run.model)], run.now_ms)
        except Killed:
            pass
        run.log._store.close()
        run.disk.before = _raising(Killed(), at=run.rng.randrange(12))
        with suppress(Killed):
            run.log = run.open()
        run.restart(loses_power=run.rng.random() < 0.5)
        if run.rng.random() < 0.5:
            run.restart(loses_power=True)
    run.log.close()


@pytest.mark.parametrize("seed", range(2))
def test_a_full_disk_refuses_whole_writes_and_they_resume(folder: Path, seed: int) -> None:
    run, refused = Run(folder, seed), 0
    for number in range(150):
        run.disk.is_full = number % 30 >= 20
        try:
            run.step()
        except ReadOnly:
            assert run.disk.is_full
            refused += 1
            run.pending = run.model
            run.take_compaction()
        run.check()
        if number % 30 == 29:
            run.disk.is_full = False
            run.restart(loses_power=True)
    assert refused > 10
    run.log.close()

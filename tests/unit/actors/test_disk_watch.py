"""At the floor a node takes no new work, and it resumes by itself."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from actors import addresses, limits
from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.segment_log import SegmentLog
from actors.backends.replica.state_memory import MemoryStateStore
from actors.core.cluster import session
from actors.core.disk.disk_users import Disks
from actors.core.disk.usage import DiskUsage
from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.errors import ReadOnly
from actors.execution.disks.disk_watch import DiskWatch
from actors.runtime import SimHost
from actors.store.image_backlog import ImageBacklog
from actors.store.image_writer import ImageWriter
from actors.store.log_writer import LogWriter
from actors.store.replica import ConsensusReplica, SubmitTxn
from tests.support.lone_group import alone

TOTAL = 1_000_000


class Disk:
    others = 0

    def measure(self) -> Disks:
        return Disks(DiskUsage(self.others, TOTAL))


@pytest.fixture
def disk() -> Disk:
    return Disk()


@pytest.fixture
def host(disk: Disk, tmp_path: Path) -> Iterator[SimHost]:
    state = State()
    log = SegmentLog.open(tmp_path / "log", 64 * 1024)
    events, image = EventSegments.open(tmp_path / "events"), MemoryStateStore.open()
    host = SimHost(1)

    def ignore(_: Any) -> None:
        """Nothing is fatal here."""

    host.spawn(lambda: LogWriter(log, fatal=ignore, observe_fsync=ignore), addresses.LOG)
    host.spawn(lambda: ImageWriter(image, events, applied_index=0, fatal=ignore), addresses.IMAGE)
    host.spawn(
        lambda: ConsensusReplica(alone("n"), state, node="n", backlog=ImageBacklog({}, [])),
        addresses.REPLICA,
    )
    host.spawn(lambda: DiskWatch(disk.measure, ignore, pytest.fail), addresses.DISK_WATCH)
    opening = session.open_session(state, "n", 1, "n", host.clock.now_ms())
    host.ask(addresses.REPLICA, SubmitTxn(opening, opens_session=True))
    host.run_for(1.0)
    yield host
    log.close()
    events.close()


def put(host: SimHost, *, grows: bool) -> Any:
    answer = host.ask(addresses.REPLICA, SubmitTxn(Txn((), (("kv/a/b", b"\1"),)), grows=grows))
    host.run_for(0.5)
    return answer.get(timeout=1)


@pytest.mark.limits("DISK_PERCENT")
def test_what_is_new_is_refused_while_there_is_little_room(host: SimHost, disk: Disk) -> None:
    disk.others = TOTAL * limits.DISK_PERCENT // 100
    host.run_for(10.0)
    with pytest.raises(ReadOnly, match="free space is below"):
        put(host, grows=True)
    assert isinstance(put(host, grows=False), Committed), "what runs may end"
    disk.others -= 1
    host.run_for(3.0)
    assert isinstance(put(host, grows=True), Committed)

"""What many records and steady load must not do to the actors of a store."""

from __future__ import annotations

from pathlib import Path

import pytest

from actors import addresses
from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.segment_log import SegmentLog
from actors.backends.replica.state_memory import MemoryStateStore
from actors.controllers.jobs import JobHome
from actors.core.cluster import session
from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.idempotency import IdempotencyKey
from actors.runtime import SimHost
from actors.store.image_backlog import ImageBacklog
from actors.store.image_writer import ImageWriter
from actors.store.log_writer import LogWriter
from actors.store.replica import ConsensusReplica, SubmitTxn
from tests.support.lone_group import alone
from tests.unit.jobs.given import Given

RECORDS = 1000


def ignore(_: object) -> None:
    pass


def test_a_reconcile_pass_finds_everything_and_takes_many_turns() -> None:
    state, host = State(), SimHost(1)
    later_ms = host.clock.now_ms() + 3_600_000
    for i in range(RECORDS):
        key = keys.idempotency("t", f"{i:032d}")
        state.apply(Txn((), ((key, encode(IdempotencyKey("j", "b", later_ms))),)))
    home = JobHome(state, Peers("n"), rooms=lambda: ())
    host.spawn(lambda: home, addresses.HOME)
    for key, _ in list(state.scan("idempotency/")):
        home._turns.set(key, None)  # as if the feed had been missed
    assert host.run_until(lambda: home.repairs > 0, limit_s=60)
    assert home.repairs < RECORDS / 2, "one turn took half of the state"
    host.run_for(1.0)
    assert home.repairs == len(home._turns._due) == RECORDS


def test_a_reconcile_pass_reads_only_the_unfinished_jobs(monkeypatch: pytest.MonkeyPatch) -> None:
    given, host, checked = Given(), SimHost(1), []
    given.finish(given.claim(given.accept()), "succeeded")
    queued = given.accept()
    home = JobHome(given.state, Peers("n"), rooms=lambda: ())
    monkeypatch.setattr(home, "check", lambda key, _: checked.append(key))
    host.spawn(lambda: home, addresses.HOME)
    host.run_for(45.0)
    assert {key for key in checked if key.startswith(keys.JOBS)} == {keys.job(queued)}


def test_what_the_feed_has_yet_to_tell_is_no_repair() -> None:
    """A node that was cut off has much to apply, and looks at everything at once."""
    state, host = State(), SimHost(1)
    home = JobHome(state, Peers("n"), rooms=lambda: ())
    host.spawn(lambda: home, addresses.HOME)
    host.run_for(1.0)
    record = IdempotencyKey("j", "b", host.clock.now_ms() + 3_600_000)
    state.apply(Txn((), ((keys.idempotency("t", "0" * 32), encode(record)),)))
    assert host.run_until(lambda: len(home._turns._due) > 0, limit_s=60)
    assert home.repairs == 0


def test_a_pass_that_takes_news_of_a_lost_node_begins_anew(monkeypatch: pytest.MonkeyPatch) -> None:
    """Else what is this node's now would wait for the next pass, half a minute."""
    state, host = State(), SimHost(1)
    record = encode(IdempotencyKey("j", "b", host.clock.now_ms() + 3_600_000))
    for i in range(RECORDS):
        state.apply(Txn((), ((keys.idempotency("t", f"{i:032d}"), record),)))
    home, first = JobHome(state, Peers("n"), rooms=lambda: ()), keys.idempotency("t", "0" * 32)
    host.spawn(lambda: home, addresses.HOME)
    home._turns.set(first, None)
    assert host.run_until(lambda: home.repairs > 0, limit_s=60)  # the pass has come by it
    state.apply(Txn((), ((keys.idempotency("t", "9" * 32), record),)))  # told of by no nudge
    moves = [True]

    def have_moved(now_ms: int) -> bool:
        return home._cursor == state.revision and bool(moves) and moves.pop()

    monkeypatch.setattr(home._turns, "have_moved", have_moved)
    home._turns.set(first, None)
    assert host.run_until(lambda: not moves, limit_s=5)
    host.run_for(5.0)
    assert first in home._turns


def test_the_image_is_written_while_commits_never_pause(tmp_path: Path) -> None:
    state, host = State(), SimHost(1)
    image = MemoryStateStore.open()
    log, events = SegmentLog.open(tmp_path / "log"), EventSegments.open(tmp_path / "events")
    host.spawn(lambda: LogWriter(log, fatal=ignore, observe_fsync=ignore), addresses.LOG)
    host.spawn(lambda: ImageWriter(image, events, applied_index=0, fatal=ignore), addresses.IMAGE)
    replica = ConsensusReplica(alone("n"), state, node="n", backlog=ImageBacklog({}, []))
    host.spawn(lambda: replica, addresses.REPLICA)
    opening = session.open_session(state, "n", 1, "n", host.clock.now_ms())
    host.ask(addresses.REPLICA, SubmitTxn(opening, opens_session=True))
    for i in range(100):
        txn = Txn((), ((keys.kv("n", f"{i}"), encode(b"v")),))
        host.ask(addresses.REPLICA, SubmitTxn(txn))
        host.run_for(0.02)  # the image waits five times as long for its rows
    assert image.load().revision > state.revision / 2
    log.close()

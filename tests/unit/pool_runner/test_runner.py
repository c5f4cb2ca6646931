"""The runner of pools: what it hands over, what it removes, and how it continues a log."""

from __future__ import annotations

import math
import random
from pathlib import Path
from unittest import mock

import pytest

from actors.backends.spool.spool import chunks_of
from actors.core.supervisor.launch import FolderTerms, InPool, Launch, SecretValues
from actors.core.supervisor.log_record import STDERR, STDOUT, SUPERVISOR, decode_record
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.pools import pooled
from actors.runners.job_supervisor.pools.port import End, left_behind
from actors.runners.job_supervisor.pools.runner import Pools
from actors.runners.job_supervisor.runner import Left

pytestmark = pytest.mark.sampled

KEY = "attempt/a/00000/0001"
SECRET = "hunter2-hunter2"
LAUNCH = Launch(argv=("true",), pool=InPool(), secrets=SecretValues({"KEY": SECRET}))


class Supervisor:
    """One life of a job supervisor. `pool` records what its runner asks of the pool."""

    def __init__(self, directory, launch=LAUNCH, left=None):
        self.pool, self.listener = mock.Mock(), mock.Mock()
        self.runner = Pools(mock.Mock(), mock.Mock(), lambda *_: self.pool)
        self.attempt = Attempt(KEY, launch, str(directory), self.listener)
        self.runner.recover([left] if left else [])
        self.configure(KEY)
        if left:
            self.attempt.log.chunks.resume()
        self.runner.start(self.attempt)
        self.events = self.runner._held[KEY]

    def configure(self, *attempts, epoch=1):
        settings = PoolSettings(ray=RaySettings(address="http://head"))
        frame = Configure(cluster="c", pool="p", settings=settings, epoch=epoch, attempts=attempts)
        self.runner.configure(frame, lambda _: None)

    def connect(self, instance="one"):
        """Return the handover that follows a connection."""
        self.runner.connected("1.0", instance)
        return self.pool.attach.call_args.args[0]

    @property
    def exit(self):
        return self.listener.ended.call_args.args[1]


def logged(directory: Path, stream: int) -> bytes:
    found = []
    for _, path in chunks_of(directory):
        chunk, offset = path.read_bytes(), 0
        while offset < len(chunk):
            record, offset = decode_record(chunk, offset)
            found += [record.data] * (record.stream == stream)
    return b"".join(found)


@pytest.mark.parametrize(
    ("first", "second", "was_restarted", "may_start"),
    [
        (None, "one", False, True),
        ("one", "one", False, True),
        ("one", "two", False, False),
        ("", "", False, False),
        (None, "one", True, False),
    ],
)
def test_a_successor_starts_an_attempt_only_if_it_cannot_have_run(
    tmp_path, first, second, was_restarted, may_start
):
    earlier = Supervisor(tmp_path)
    assert first is None or earlier.connect(first).may_start
    successor = Supervisor(tmp_path, left=Left(KEY, None, was_restarted))
    assert successor.connect(second).may_start is may_start


def test_an_adopted_attempt_is_never_started(tmp_path):
    adopted = Launch(argv=("true",), pool=InPool(is_adopted=True))
    assert not Supervisor(tmp_path, adopted).connect().may_start
    assert not Supervisor(tmp_path, left=Left(KEY, None)).connect().may_start


def test_an_attempt_without_its_launch_is_killed_in_the_pool(tmp_path):
    supervisor = Supervisor(tmp_path, Launch(argv=()))  # as for a kill after `LetGo`
    supervisor.runner.terminate(supervisor.attempt, "killed", "cancelled", 10)
    assert not supervisor.connect().may_start
    assert supervisor.pool.kill.call_args.args[0] == KEY


def test_an_attempt_that_has_left_the_store_is_not_handed_over_again(tmp_path):
    supervisor = Supervisor(tmp_path)
    assert supervisor.connect().may_start
    supervisor.configure(epoch=3)  # another holder has finished it, and the pool has forgotten it
    assert not supervisor.connect().may_start


def test_the_pool_forgets_strays_but_keeps_an_attempt_until_it_is_acknowledged(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.configure(KEY, "stored")
    supervisor.connect()
    supervisor.events.ended(End("exit", code=0))
    supervisor.runner.listed([KEY, "stored", "stray"])
    assert supervisor.pool.forget.call_args_list == [mock.call("stray")]
    supervisor.runner.problem("unreachable", "")
    supervisor.runner.acknowledged(KEY)
    supervisor.runner.listed([KEY])
    assert supervisor.pool.forget.call_args_list == [mock.call("stray"), mock.call(KEY)]


def test_letting_go_changes_nothing_at_the_pool(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.connect()
    supervisor.runner.let_go()
    assert [call[0] for call in supervisor.pool.method_calls] == ["attach", "close"]


def test_an_attempt_that_the_pool_never_got_is_cancelled_at_once(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.runner.terminate(supervisor.attempt, "killed", "cancelled", 10)
    assert (supervisor.exit.reason, supervisor.exit.kill_reason) == ("killed", "cancelled")


def test_a_late_kill_leaves_an_attempt_its_own_result(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.connect()
    supervisor.runner.terminate(supervisor.attempt, "timeout", "", 10)
    supervisor.events.ended(End("exit", code=0))
    assert (supervisor.exit.reason, supervisor.exit.code) == ("exit", 0)


@pytest.mark.parametrize("cause", [("timeout", ""), ("killed", "timeout:by hand")])
def test_a_kill_waits_for_the_pool_and_a_successor_learns_its_cause(tmp_path, cause):
    earlier = Supervisor(tmp_path)
    earlier.connect()
    earlier.runner.problem("unreachable", "")
    earlier.runner.terminate(earlier.attempt, *cause, 10)
    earlier.pool.kill.assert_not_called()
    earlier.connect()
    successor = Supervisor(tmp_path, left=Left(KEY, None))
    successor.events.ended(End("killed", kill_reason=earlier.pool.kill.call_args.args[1]))
    assert (successor.exit.reason, successor.exit.kill_reason) == cause


@pytest.mark.parametrize("has_started", [True, False])
def test_an_attempt_that_started_during_an_outage_does_not_expire(tmp_path, has_started):
    supervisor = Supervisor(tmp_path)
    supervisor.connect()
    supervisor.runner.problem("unreachable", "")
    supervisor.runner.terminate(supervisor.attempt, "killed", "schedule_timeout", 10)
    supervisor.connect()
    if has_started:
        supervisor.events.started(0)
    supervisor.events.waiting("no room")
    assert supervisor.pool.kill.called is not has_started


@pytest.mark.parametrize("is_timed", [True, False])
def test_only_one_side_enforces_a_timeout(tmp_path, is_timed):
    supervisor = Supervisor(tmp_path, Launch(argv=("true",), pool=InPool(), timeout_ms=1000))
    supervisor.connect()
    supervisor.events.started(0, is_timed=is_timed)
    assert (supervisor.attempt.due() == math.inf) is is_timed


def test_the_node_hears_of_a_wait_only_before_the_start(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.connect()
    supervisor.events.waiting("no room")
    supervisor.events.started(0)
    supervisor.events.waiting("repeated")
    assert supervisor.listener.waiting.call_args.args[1] == "no room"


def test_a_gap_in_the_pools_log_is_marked(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.connect()
    supervisor.events.wrote(0, STDOUT, b"a\n")
    supervisor.events.wrote(12, STDOUT, b"b\n")
    assert logged(tmp_path, STDOUT) == b"a\nb\n"
    assert b"10 bytes are missing" in logged(tmp_path, SUPERVISOR)


def test_without_its_launch_nothing_of_an_attempt_is_logged(tmp_path):
    supervisor = Supervisor(tmp_path, Launch(argv=()), Left(KEY, None))
    supervisor.connect()
    supervisor.events.wrote(0, STDOUT, SECRET.encode() + b"\n")
    assert logged(tmp_path, STDOUT) == b""


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_the_log_is_exact_wherever_supervisors_are_killed(tmp_path, monkeypatch, seed):
    monkeypatch.setattr(pooled, "_TRAIL_BYTES", 60)
    draw = random.Random(seed)
    words = [b"\n", b"\n", b"\xff\x00", b"word ", b"\r\n", b" " + SECRET.encode() + b" "]
    streams = {stream: b"".join(draw.choices(words, k=200)) for stream in (STDOUT, STDERR)}
    pieces, rest, position = [], dict(streams), 0
    while left := [stream for stream in rest if rest[stream]]:
        stream, size = draw.choice(left), draw.randint(1, 40)
        pieces.append((position, stream, rest[stream][:size]))
        position, rest[stream] = position + len(pieces[-1][2]), rest[stream][size:]
    asked = []
    for life, count in enumerate([*draw.sample(range(len(pieces)), 5), len(pieces)]):
        supervisor = Supervisor(tmp_path, left=Left(KEY, None) if life else None)
        asked.append(supervisor.connect().position)
        tails = dict.fromkeys(streams, b"")
        for position, stream, data in pieces[:count]:
            supervisor.events.wrote(position, stream, data)
            tails[stream] = (tails[stream] + data)[-3:]
            # A flush shows up to three bytes that may be the start of a secret.
            if draw.random() < 0.3 and b"h" not in b"".join(tails.values()):
                supervisor.attempt.flush()
        supervisor.attempt.log.chunks.close()
    supervisor.events.ended(End("exit", code=0))
    for stream, data in streams.items():
        assert logged(tmp_path, stream) == data.replace(SECRET.encode(), b"***")
    assert asked == sorted(asked)
    assert asked[-1] > 0


@pytest.mark.parametrize(
    ("ran_ms", "has_returned", "is_warned"),
    [(60_000, False, True), (60_000, True, False), (50_000, False, False)],
)
def test_costly_work_is_warned_if_it_ends_without_a_last_copy(
    tmp_path, ran_ms, has_returned, is_warned
):
    launch = Launch(argv=("true",), pool=InPool(gpus=1, folder_terms=FolderTerms(60_000)))
    supervisor = Supervisor(tmp_path, launch)
    supervisor.events.started(ran_ms)
    supervisor.events.ended(End("lost", has_folder_terms=has_returned))
    assert bool(supervisor.exit.notices) is is_warned


def test_a_missing_checkpoint_fails_a_success_and_keeps_the_reason_of_a_failure():
    assert End("exit", code=0).without_state(LAUNCH, "full").artifacts_error
    assert not End("oom").without_state(LAUNCH, "full").artifacts_error


def test_files_that_stay_in_the_pool_become_a_notice(tmp_path):
    supervisor = Supervisor(tmp_path)
    supervisor.events.warned(left_behind(f"its folder can't be kept: {SECRET}"))
    supervisor.events.ended(End("exit", code=0))
    (notice,) = supervisor.listener.ended.call_args.args[1].notices
    assert notice[:2] == ("files_left_in_pool", "its folder can't be kept: ***")

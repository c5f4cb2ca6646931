"""The limits of an attempt, and when its unfinished lines are shown."""

from __future__ import annotations

import time
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pytest

from actors.backends.spool.spool import Spawned, chunks_behind
from actors.core.supervisor.launch import InPool, Launch, SecretValues
from actors.core.supervisor.log_record import STDERR, STDOUT, Torn, decode_record
from actors.core.supervisor.supervisor_protocol import NOT_STARTED_IN_TIME
from actors.runners.job_supervisor.attempt import Attempt, Limit
from actors.runners.job_supervisor.wasm.runner import restart_timeouts
from tests.unit.limits.reaching import refused


@pytest.mark.parametrize(("ran_s", "left_s"), [(0, 60), (50, 10), (90, -30)])
def test_a_timeout_counts_from_the_start(tmp_path: Path, ran_s: int, left_s: int) -> None:
    attempt = Attempt("a", Launch(argv=(), timeout_ms=60_000), str(tmp_path), mock.Mock())
    attempt.started(Spawned(0, 0, None), int((time.time() - ran_s) * 1000))
    assert attempt.timeout_at - time.monotonic() == pytest.approx(left_s, abs=1)


@pytest.mark.parametrize("saves", [True, False])
def test_a_save_counts_even_before_a_busy_supervisor_notes_the_start(tmp_path, saves):
    (checkpoint := tmp_path / "checkpoint").mkdir()
    (checkpoint / "earlier").touch()
    time.sleep(0.02)  # the clock of a file system is coarse
    listener = mock.Mock()
    attempt = Attempt("a", Launch(argv=(), checkpoint=str(checkpoint)), str(tmp_path), listener)
    time.sleep(0.02)
    if saves:
        (checkpoint / "step").touch()
    time.sleep(0.02)
    attempt.started(Spawned(0, 0, None))
    attempt.blame("killed", "evicted")
    attempt.ended("exit")
    assert listener.ended.call_args.args[1].has_saved is saves


@pytest.mark.parametrize("saves", [True, False])
def test_a_containers_save_counts_even_before_the_engine_confirms_the_start(tmp_path, saves):
    (checkpoint := tmp_path / "checkpoint").mkdir()
    listener = mock.Mock()
    attempt = Attempt("a", Launch(argv=(), checkpoint=str(checkpoint)), str(tmp_path), listener)
    time.sleep(0.02)  # the clock of a file system is coarse
    (checkpoint / "from the image").touch()
    time.sleep(0.02)
    attempt.starting(Spawned(0, 0, None))
    time.sleep(0.02)
    if saves:
        (checkpoint / "step").touch()
    time.sleep(0.02)
    attempt.started(Spawned(0, 0, None), int(time.time() * 1000))
    attempt.blame("killed", "evicted")
    attempt.ended("exit")
    assert listener.ended.call_args.args[1].has_saved is saves


def in_pool(tmp_path):
    launch = Launch(argv=(), timeout_ms=1, pool=InPool(start_within_ms=1000))
    return Attempt("a", launch, str(tmp_path), mock.Mock()), time.monotonic() + 60


def test_an_attempt_that_waits_too_long_in_its_pool_is_ended(tmp_path):
    attempt, later = in_pool(tmp_path)
    assert attempt.passed(later) is None, "an inherited attempt may be running"
    attempt.waiting("no machine has a GPU")
    assert attempt.due() < later
    assert attempt.passed(later) == Limit("killed", NOT_STARTED_IN_TIME)


def test_only_the_timeout_applies_once_the_pool_has_started_an_attempt(tmp_path):
    attempt, later = in_pool(tmp_path)
    attempt.waiting("")
    attempt.started(Spawned(0, 0, None))
    assert attempt.passed(later) == Limit("timeout")


def logged(tmp_path, writes, secret=""):
    """Return the records in the log of a running job that makes a write every 20 ms."""
    launch = Launch(argv=(), secrets=SecretValues({"S": secret} if secret else {}))
    attempt = Attempt("a", launch, str(tmp_path), mock.Mock())
    for step, (stream, data) in enumerate(writes):
        with mock.patch("time.monotonic", return_value=(now := step * 0.02)):
            attempt.wrote(stream, data)
        if now + 0.019 >= attempt.due():
            attempt.passed(now + 0.019)
    records = []
    for path in chunks_behind(tmp_path, 0):
        chunk, offset = path.read_bytes(), 0
        with suppress(Torn):
            while True:
                record, offset = decode_record(chunk, offset)
                records.append(record.data)
    attempt.log.close(0)
    return records


@pytest.mark.parametrize("secret", ["", "0123456789"])
@pytest.mark.parametrize("between", [b"", b"a line of the other stream\n"])
def test_a_progress_bar_that_never_pauses_is_shown(tmp_path, secret, between):
    writes = [each for i in range(9) for each in ((STDERR, b"\r%d/10" % i), (STDOUT, between))]
    assert b"\r0/10\r1/10\r2/1" in b"".join(logged(tmp_path, writes, secret))


def test_lines_that_arrive_in_pieces_stay_whole(tmp_path):
    writes = [(STDOUT, b"li"), *[(STDOUT, b"ne\nli")] * 20]
    assert logged(tmp_path, writes) == [b"line\n"] * 20


def test_a_busy_job_shows_nothing_of_a_secret_that_arrives_in_pieces(tmp_path):
    writes = [(STDOUT, b".hun"), *[(STDOUT, b"ter2-hunter3.hun")] * 20]
    assert set(b"".join(logged(tmp_path, writes, "hunter2-hunter3"))) == set(b".*")


def test_a_prompt_that_ends_like_the_start_of_a_secret_is_shown_whole(tmp_path):
    launch = Launch(argv=(), secrets=SecretValues({"S": ": hunter2"}))
    attempt = Attempt("a", launch, str(tmp_path), mock.Mock())
    attempt.wrote(STDOUT, b"Name: ")
    attempt.passed(attempt.due())
    assert b"Name: " in next(iter(chunks_behind(tmp_path, 0))).read_bytes()
    attempt.log.close(0)


@pytest.mark.limits(WASM_COMPILE_S=0)
def test_an_endless_compilation_ends_at_the_timeout(tmp_path):
    listener = mock.Mock()
    attempt = Attempt("a", Launch(argv=(), timeout_ms=1), str(tmp_path), listener)
    attempt.started(Spawned(0, 0, None))
    assert not restart_timeouts(attempt)
    attempt.ended("timeout")
    assert "compiling the module took more than 0 s" in listener.ended.call_args.args[1].detail


@pytest.mark.limits(ATTEMPT_CALL_BYTES=10)
def test_a_single_call_that_is_too_large_does_not_blame_other_calls(tmp_path):
    attempt = Attempt("a", Launch(argv=()), str(tmp_path), SimpleNamespace(called=print))
    large = refused("ATTEMPT_CALL_BYTES", lambda: attempt.call("emit_event", bytes(11), print))
    assert "several calls" in large.message
    attempt.call("emit_event", bytes(10), print)
    attempt.log.close(0)

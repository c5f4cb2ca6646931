"""Idle workers are bounded, expire, and give way when memory is short."""

from __future__ import annotations

import signal
import subprocess
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from actors.core.supervisor.launch import Reuse
from actors.limits import (
    REUSED_WORKER_CALLS,
    REUSED_WORKER_EXIT_S,
    REUSED_WORKER_FREE_PERCENT,
    REUSED_WORKER_IDLE_S,
    REUSED_WORKERS,
)
from actors.runners.job_supervisor.commands.spawn import Child
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.python.idle_workers import IdleWorkers
from actors.runners.job_supervisor.python.spare_memory import spare_bytes
from actors.runners.job_supervisor.python.worker import Worker
from actors.runners.job_supervisor.python.worker_history import NODE_STOPPED, WorkerHistory


@pytest.fixture
def held(tmp_path):
    """Like a worker, `cat` exits at the end of its input."""

    def add(*argv, calls=1, idle_s=REUSED_WORKER_IDLE_S):
        worker = Worker("key", SimpleNamespace(directory=str(tmp_path)), Reuse(b"key"))
        stack.enter_context(worker.channel)
        with worker.their_end as stdin:
            pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
            process = stack.enter_context(subprocess.Popen(argv or "cat", stdin=stdin, **pipes))
        stack.callback(process.kill)
        worker.child = Child(process.pid, process.stdout.fileno(), process.stderr.fileno())
        worker.calls, worker.idle_s = calls, idle_s
        made.idle.add(worker)
        return worker, process

    made = SimpleNamespace(add=add, spare=100, idle=IdleWorkers(Poller(), lambda: made.spare))
    with ExitStack() as stack:
        yield made


@pytest.mark.limits("REUSED_WORKERS")
def test_the_least_recently_used_worker_exits_at_the_limit(held):
    (_, first), *others = (held.add() for _ in range(REUSED_WORKERS + 1))
    assert first.wait(30) == 0
    assert not any(worker.is_spoiled for worker, _ in others)


@pytest.mark.limits("REUSED_WORKER_CALLS")
def test_a_worker_exits_after_its_last_call(held):
    assert held.add(calls=REUSED_WORKER_CALLS)[1].wait(30) == 0


@pytest.mark.limits("REUSED_WORKER_IDLE_S", "REUSED_WORKER_EXIT_S")
def test_an_unused_worker_is_asked_to_exit_and_then_killed(held):
    (_, willing), (_, stuck) = held.add(), held.add("sleep", "60")
    held.idle.on_time(now := time.monotonic() + REUSED_WORKER_IDLE_S)
    assert (willing.wait(30), stuck.poll()) == (0, None)
    held.idle.on_time(now + REUSED_WORKER_EXIT_S)
    assert stuck.wait(30) == -signal.SIGKILL


def test_workers_give_way_to_a_large_job_and_when_memory_runs_out(held):
    worker, process = held.add()
    held.idle.make_room(100)
    assert not worker.is_spoiled
    held.idle.make_room(101)
    assert process.wait(30) == 0
    (_, process), held.spare = held.add(), -1
    held.idle.on_time(held.idle.due_at)
    assert process.wait(30) == 0


@pytest.mark.limits("REUSED_WORKER_FREE_PERCENT")
def test_the_limit_of_an_outer_cgroup_counts_but_not_its_file_cache(tmp_path, monkeypatch):
    monkeypatch.setattr(f"{spare_bytes.__module__}.machine_memory", lambda: (2**30, 2**30))
    texts = {"max": "100\n", "current": "95\n", "stat": "inactive_file 20\nactive_file 5\n"}
    for name, text in texts.items():
        (tmp_path / f"memory.{name}").write_text(text)
    (tmp_path / "own").write_text("0::/service/main\n")
    assert spare_bytes(tmp_path, f"{tmp_path}/own") == 30 - REUSED_WORKER_FREE_PERCENT


def test_a_worker_stays_for_the_longest_idle_time_of_its_calls(held):
    worker, _ = held.add(idle_s=3600)
    held.idle.forget(worker)
    worker.idle_s = 1
    held.idle.add(worker)
    held.idle.on_time(time.monotonic() + 3000)
    assert not worker.is_spoiled
    held.idle.on_time(time.monotonic() + 3600)
    assert worker.end_reason.startswith("it had no call for")


@pytest.mark.parametrize("reason", ["of a game", None])
def test_the_next_job_supervisor_knows_why_a_worker_ended(held, tmp_path, reason):
    worker, _ = held.add()
    worker.folder = tmp_path / "spool/.workers/1"
    history, reuse = WorkerHistory(), Reuse(b"key", function="embed")
    assert history.explain_start(worker, reuse) == ""
    history.note_call(worker, reuse)
    if reason:
        worker.spoil(reason)
        history.note_end(worker)
    explained = WorkerHistory().explain_start(worker, Reuse(b"new key", function="embed"))
    assert explained == f"the last worker ended, because {reason or NODE_STOPPED}"

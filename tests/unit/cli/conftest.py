"""jobctl in this process, against the facade over the real store."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from actors.system.thread_stacks import frames_of
from jobd.system.process_tree import below
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade


@pytest.fixture
def served() -> Iterator[Facade]:
    with facade() as one:
        yield one


@pytest.fixture
def jobctl(
    served: Facade, monkeypatch: pytest.MonkeyPatch, capfdbinary: pytest.CaptureFixture[bytes]
) -> InProcess:
    """Run jobctl in this process against the facade."""
    monkeypatch.setenv("JOBD_URL", served.url)
    monkeypatch.setenv("JOBD_TOKEN", served.token)
    return InProcess(capfdbinary)


@pytest.fixture(autouse=True)
def no_process_left() -> Iterator[None]:
    """Kill the jobctl processes that a failed test leaves behind."""
    children = Path("/proc/thread-self/children")  # reading those of all threads takes milliseconds
    before = set(children.read_bytes().split())
    yield
    for child in map(int, set(children.read_bytes().split()) - before):
        for pid in (child, *below(child)):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


@pytest.fixture(autouse=True)
def no_thread_left() -> Iterator[None]:
    """Wait for the threads of a test's commands, whose messages would garble a later test's."""
    earlier = set(threading.enumerate())  # the tests of other folders share this process
    yield
    started = {thread.ident: thread for thread in set(threading.enumerate()) - earlier}
    for ident, frames in frames_of(started).items():
        if any(frame.f_globals["__name__"].startswith("jobd.cli.") for frame in frames):
            started[ident].join(20)
            assert not started[ident].is_alive(), "run a command that leaves a thread as a process"

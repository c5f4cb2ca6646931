"""jobctl in this process, against the facade over the real store."""

from __future__ import annotations

import os
import signal
import sys
import threading
import traceback
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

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
    yield
    stacks = sys._current_frames()
    for thread in threading.enumerate():
        frames = traceback.walk_stack(stacks[thread.ident]) if thread.ident in stacks else ()
        if any(frame.f_globals["__name__"].startswith("jobd.cli.") for frame, _ in frames):
            thread.join(20)
            assert not thread.is_alive(), "run a command that leaves a thread as a process"

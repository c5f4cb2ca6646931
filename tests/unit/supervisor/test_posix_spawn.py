"""Spawning through the C library, which needs nothing of how Python was built."""

from __future__ import annotations

import errno
import os
import signal
from pathlib import Path

import pytest

from actors.runners.job_supervisor.commands.posix_spawn import spawn_session


def output_of(tmp_path: Path, script: str, environment: dict[str, str]) -> tuple[int, list[str]]:
    """Return the pid of a shell, and what it said."""
    null = os.open(os.devnull, os.O_RDWR)
    said = os.open(tmp_path / "said", os.O_RDWR | os.O_CREAT)
    try:
        pid = spawn_session("/bin/sh", ("sh", "-c", script), environment, (null, said, null))
        assert os.waitpid(pid, 0) == (pid, 0)
    finally:
        os.close(null)
        os.close(said)
    return pid, (tmp_path / "said").read_text().splitlines()


def test_it_leads_a_session_with_the_given_files_and_environment(tmp_path: Path) -> None:
    script = 'read -r _ _ _ _ _ session _ < /proc/$$/stat; echo "$session $A"; echo lost >&2'
    pid, said = output_of(tmp_path, script, {"A": "ä = b\nc"})
    assert said == [f"{pid} ä = b", "c"]


def test_no_signal_is_ignored_or_blocked(tmp_path: Path) -> None:
    before = signal.signal(signal.SIGUSR1, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR2})
    try:
        _, said = output_of(tmp_path, "/bin/grep -E 'SigIgn|SigBlk' /proc/self/status", {})
    finally:
        signal.signal(signal.SIGUSR1, before)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGUSR2})
    blocked, ignored = (int(line.split()[1], 16) for line in said)
    assert (blocked, ignored & 0x7FFFFFFF) == (0, 0)  # 32 and 33 are the C library's own


def test_what_cannot_be_started_is_told() -> None:
    with pytest.raises(OSError, match="No such file") as refused:
        spawn_session("/no/such", ("such",), {}, ())
    assert refused.value.errno == errno.ENOENT
    with pytest.raises(ValueError, match="null byte"):
        spawn_session("/bin/true", ("true", "a\0b"), {}, ())


def test_no_arguments_and_no_environment(tmp_path: Path) -> None:
    assert output_of(tmp_path, "", {})[1] == []
    pid = spawn_session("/bin/true", (), {}, ())
    assert os.waitpid(pid, 0)[0] == pid

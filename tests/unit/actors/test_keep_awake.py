"""The node holds the lock against sleep while it has jobs, or while another actor asks for it."""

import os

import pytest

from actors.backends.machine.sleep_lock import LogindLock
from actors.execution.keep_awake import LINGER_S, RETRY_S, KeepAwake, StayAwake
from actors.runtime import SimHost
from tests.integration.node_process import until


class Machine:
    def __init__(self):
        self.has_jobs = self.is_locked = False
        self.refusal = ""
        self.host = SimHost(1)
        self.host.spawn(lambda: KeepAwake(self, lambda: self.has_jobs), "/awake")

    def hold(self):
        self.is_locked = not self.refusal
        return self.refusal

    def release(self):
        self.is_locked = False

    def is_locked_after(self, duration_s):
        self.host.run_for(duration_s)
        return self.is_locked


def test_the_lock_is_held_while_jobs_run_and_a_little_longer():
    machine = Machine()
    assert not machine.is_locked_after(5)
    machine.has_jobs = True
    assert machine.is_locked_after(2)
    assert machine.is_locked_after(3 * LINGER_S)
    machine.has_jobs = False
    assert machine.is_locked_after(LINGER_S - 2)
    assert not machine.is_locked_after(4)


def test_requests_of_other_actors_expire_and_can_be_withdrawn():
    machine = Machine()
    machine.host.tell("/awake", StayAwake("copying", 10))
    assert machine.is_locked_after(9)
    assert not machine.is_locked_after(3)
    for request in (StayAwake("copying"), StayAwake("uploading"), StayAwake("copying", 0)):
        machine.host.tell("/awake", request)
    assert machine.is_locked_after(1)
    machine.host.tell("/awake", StayAwake("uploading", 0))
    assert not machine.is_locked_after(1)


def test_a_refusal_is_logged_once_and_the_lock_is_requested_again(caplog):
    machine = Machine()
    machine.has_jobs, machine.refusal = True, "Access denied"
    assert not machine.is_locked_after(3 * RETRY_S)
    (record,) = caplog.records
    assert "Access denied" in record.getMessage()
    machine.refusal = ""
    assert machine.is_locked_after(RETRY_S + 2)


@pytest.fixture
def inhibit(tmp_path, monkeypatch):
    """Return a function that installs a script as `systemd-inhibit`, which needs logind."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")

    def install(script):
        program = tmp_path / "systemd-inhibit"
        program.write_text(f"#!/bin/sh\ncd {tmp_path}\n{script}\n")
        program.chmod(0o700)

    return install


def test_one_process_holds_the_sleep_lock_until_it_is_released(inhibit, tmp_path):
    inhibit('echo "$1 $2" >> taken; shift 4; "$@"; touch released')
    lock = LogindLock()
    assert lock.hold() == ""
    until((tmp_path / "taken").exists)
    assert lock.hold() == ""
    assert not (tmp_path / "released").exists()
    lock.release()
    until((tmp_path / "released").exists)
    assert (tmp_path / "taken").read_text() == "--what=sleep --mode=block\n"
    until(lambda: lock.release() or not lock._released)


def test_the_lock_has_no_terminal_on_which_it_could_ask_for_a_password(inhibit):
    inhibit("echo \"session $(cut -d ' ' -f 6 /proc/$$/stat) of $$\" >&2; exit 1")
    _, session, _, process = until(LogindLock().hold).split()
    assert session == process


def test_the_reason_for_a_refusal_is_passed_on(inhibit, monkeypatch):
    inhibit("echo 'Failed to inhibit: Access denied' >&2; exit 1")
    assert until(LogindLock().hold) == "Failed to inhibit: Access denied"
    monkeypatch.setenv("PATH", "")
    assert LogindLock().hold() == "systemd-inhibit is not installed"

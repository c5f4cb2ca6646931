"""The launcher's decisions outside the path of an ordinary trial, and its state on disk."""

from __future__ import annotations

import subprocess
import sys

import pytest

from actors import limits
from jobd.upgrade.output_tail import OutputTail
from jobd.upgrade.state import (
    Installation,
    Record,
    Setup,
    State,
    Trial,
    before_start,
    begun,
    on_trial,
    rolled_back,
)
from jobd.upgrade.state_file import forget_state, read_state, write_state
from jobd.upgrade.supervision import Ending, supervise, time_spent

OWN = Installation("original", 6)
REMOTE = State(OWN.stamp, Setup("remote", "settings.json", 6))
ON_TRIAL = on_trial(begun(REMOTE, "1", "upgrade"), Setup("next", "", 7), 6)


def start(state, own=OWN):
    return before_start(state, own, can_run=bool)


class Script:
    """A host whose nodes end in the given ways."""

    is_stopping = False
    can_run = bool

    def __init__(self, state, *endings):
        self.state, self.endings, self.started = state, list(endings), []

    def read(self):
        return self.state

    def write(self, state):
        self.state = state
        return ""

    def run(self, state):
        self.started.append(state.running.release)
        return self.endings.pop(0)

    def pause(self):
        pass


def test_only_another_local_release_replaces_the_remote_release():
    assert start(REMOTE) == REMOTE
    assert start(REMOTE, Installation("later", 6)).current == Setup(overlay="settings.json")
    assert start(REMOTE, Installation("too old for the data", 5)).current == REMOTE.current
    interrupted = start(ON_TRIAL, Installation("later", 6))
    assert (interrupted.running.release, interrupted.last.state) == ("", "rolled_back")


def test_an_environment_that_is_gone_is_not_started():
    state = before_start(ON_TRIAL, OWN, lambda release: release == "remote")
    assert (state.running, state.last.state) == (REMOTE.current, "rolled_back")
    state = before_start(REMOTE, OWN, lambda _: False)
    assert state.running == Setup(overlay="settings.json")
    assert "remote can't be run" in state.last.reason


@pytest.mark.limits("TRIAL_STARTS")
def test_a_trial_that_takes_the_machine_down_ends():
    state = ON_TRIAL
    for _ in range(limits.TRIAL_STARTS):
        assert (state := start(state)).running.release == "next"
    assert (state := start(state)).running == REMOTE.current
    assert state.last.reason == "the trial was interrupted 3 times"


@pytest.mark.parametrize("code", [0, 65, 73, 78])
def test_the_launcher_exits_with_a_node_that_a_restart_would_not_help(code):
    assert supervise(Script(REMOTE, Ending(-9), Ending(75), Ending(code)), OWN) == code


@pytest.mark.limits("TRIAL_S")
def test_a_node_that_returns_is_started_until_it_has_run_for_a_while():
    host = Script(ON_TRIAL, Ending(78, output="bad key"), Ending(73), Ending(73, limits.TRIAL_S))
    assert supervise(host, OWN) == 73
    assert host.started == ["next", "remote", "remote"]
    assert "code 78" in host.state.last.reason
    assert host.state.last.reason.endswith("bad key")


def test_a_trial_starts_afresh_after_a_sleep():
    assert time_spent(100, 0.5) == 100.5
    assert time_spent(100, 3600) == 0


@pytest.mark.limits("CHANGE_OUTPUT_LINES", "CHANGE_REASON_CHARACTERS")
def test_a_reason_keeps_its_cause_and_the_last_output():
    tail = OutputTail()
    for number in range(2_000):
        tail.add(b"line %d \xff\n\n" % number)
    assert (len(tail.lines), tail.lines[-1]) == (limits.CHANGE_OUTPUT_LINES, "line 1999 \ufffd")
    reason = rolled_back(ON_TRIAL, f"cause {'x' * 10_000} end").last.reason
    assert (len(reason), reason[:5], reason[-3:]) == (3_000, "cause", "end")


def test_only_recent_ids_are_remembered():
    state = State()
    for number in range(100):
        state = begun(state, str(number), "restart")
    assert sum(state.knows(str(number)) for number in range(100)) == limits.CHANGES_REMEMBERED + 1
    assert state.knows("98")


@pytest.mark.parametrize("damage", [b"", b"\0" * 99, b'{"current": {"release": "../x"}}'])
def test_a_damaged_state_is_read_from_its_copy(tmp_path, damage):
    write_state(tmp_path, ON_TRIAL)
    (tmp_path / "state.json").write_bytes(damage)
    assert read_state(tmp_path) == ON_TRIAL
    (tmp_path / "state.copy.json").write_bytes(damage)
    state = read_state(tmp_path)
    assert (state.running, "damaged" in state.last.reason) == (Setup(), True)
    forget_state(tmp_path)
    assert read_state(tmp_path) is None


def test_the_state_keeps_its_form_and_tolerates_later_additions(tmp_path):
    (tmp_path / "state.json").write_text("""{
        "installation": "i", "current": {"release": "a", "overlay": "b", "schema": 6, "new": 1},
        "trial": {"setup": {"release": "c"}, "seconds": 130, "starts": 1}, "new": {},
        "last": {"id": "2", "kind": "new", "state": "trial", "reason": "r"}, "earlier": ["1"]}""")
    trial, last = Trial(Setup("c"), 130, 1), Record("2", "new", "trial", "r")
    assert read_state(tmp_path) == State("i", Setup("a", "b", 6), trial, last, ("1",))


@pytest.mark.slow
def test_the_launcher_loads_no_part_of_a_node():
    code = "import sys, jobd.upgrade.launcher; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-I", "-c", code], text=True).split()
    assert not {"asyncio", "click", "yaml", "zmq", "jobd.node", "actors.runtime"} & set(loaded)

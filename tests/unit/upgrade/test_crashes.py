"""The launcher's real loop on a machine where anything can fail between any two steps.

Each run follows a list of choices, and the test goes through all lists with up to three faults.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress

import pytest

from actors import limits
from jobd.upgrade.state import (
    Installation,
    Record,
    Setup,
    State,
    advertised_schema,
    begun,
    confirmed,
    on_trial,
)
from jobd.upgrade.supervision import Ending, supervise

pytestmark = pytest.mark.slow

OWN = Installation("original", 6)
OLD, NEW = Setup("", "old.json", 6), Setup("new", "new.json", 7)
FAULTS = 3


class Killed(Exception):
    """The launcher and its node are gone, by kill -9 or a power loss."""


class Exited(Exception):
    """The node's process has ended."""


class Settled(Exception):
    """A node has its session, and no change is in progress."""


class Machine:
    """Implements `Host`. Its node makes the real node's transitions, and asks for one upgrade."""

    def __init__(self, choices: list[int], new_release: Ending | None) -> None:
        self.choices, self.options, self.faults = choices, [], []
        self.new_release = new_release  # how it ends, if it is broken
        self.disk = State(OWN.stamp, OLD)
        self.is_stopping = self.has_asked = False
        self.level, self.starts = 6, 0

    def fault(self, *faults: str) -> str:
        if len(self.faults) == FAULTS:
            return ""
        at = len(self.options)
        self.options.append(len(faults) + 1)
        fault = ("", *faults)[self.choices[at] if at < len(self.choices) else 0]
        self.faults += [fault] if fault else []
        self.is_stopping |= fault == "SIGTERM"
        if fault == "kill both":
            raise Killed
        return fault

    def read(self) -> State:
        return self.disk

    def write(self, state: State) -> str:
        if self.fault("kill both", "disk full", "SIGTERM") == "disk full":
            return "no space"
        self.disk = state
        self.fault("kill both")
        return ""

    def can_run(self, release: str) -> bool:
        return True

    def pause(self) -> None:
        self.fault("kill both", "SIGTERM")

    def run(self, state: State) -> Ending:
        self.starts += 1
        assert self.starts < 12, f"the launcher spins after {self.faults}"
        try:
            self.node(state)
        except Exited as exited:
            return exited.args[0]

    def step(self) -> None:
        if self.fault("kill both", "kill node", "SIGTERM") == "kill node":
            raise Exited(Ending(-9))
        if self.is_stopping:
            raise Exited(Ending(0))

    def node(self, state: State) -> None:
        setup = state.running
        assert setup.schema >= self.level, f"the node is stranded after {self.faults}"
        assert setup in (OLD, NEW), "a release and its overlay stay together"
        self.step()
        if setup == NEW and self.new_release is not None:
            assert state.trial is not None, f"a broken release was kept after {self.faults}"
            raise Exited(self.new_release)
        self.level = max(self.level, advertised_schema(state, setup.schema))
        self.step()
        if state.trial is not None:
            if self.write(state := confirmed(state)):
                raise Exited(Ending(-9, is_late=True))
            self.step()
            self.level = advertised_schema(state, setup.schema)
            self.step()
        if not self.has_asked:
            self.has_asked = True
            if not self.write(state := begun(state, "1", "upgrade")):
                self.step()
                if not self.write(on_trial(state, NEW, setup.schema)):
                    self.step()
                    raise Exited(Ending(0))
            state = State(current=OLD, last=Record("1", "upgrade", "failed", "no space"))
        raise Settled(state)

    def settle(self) -> State:
        """Play systemd, and the owner who starts a service that was stopped."""
        while True:
            self.is_stopping = False
            try:
                with suppress(Killed):
                    code = supervise(self, OWN)
                    assert self.is_stopping, f"the launcher gave up ({code}) after {self.faults}"
            except Settled as settled:
                return settled.args[0]


def every_run(new_release: Ending | None) -> Iterator[tuple[Machine, State]]:
    waiting: list[list[int]] = [[]]
    while waiting:
        choices = waiting.pop()
        machine = Machine(choices, new_release)
        yield machine, machine.settle()
        for at in range(len(choices), len(machine.options)):
            before = choices + [0] * (at - len(choices))
            waiting += [[*before, choice] for choice in range(1, machine.options[at])]


def outcomes(new_release: Ending | None) -> Counter[str]:
    found: Counter[str] = Counter()
    for machine, state in every_run(new_release):
        outcome = state.last.state if state.last else "never recorded"
        assert state.trial is None
        assert state.current == (NEW if outcome == "done" else OLD), machine.faults
        assert outcome in ("done", "never recorded") or state.last.reason, machine.faults
        if outcome == "rolled_back" and new_release is None:
            is_power_off = machine.faults == ["kill both"] * limits.TRIAL_STARTS
            assert is_power_off or {"kill node", "disk full"} & set(machine.faults), machine.faults
        found[outcome] += 1
    return found


def test_a_good_release_is_kept_or_rolled_back_with_a_reason():
    found = outcomes(None)
    assert set(found) == {"done", "failed", "rolled_back", "never recorded"}
    assert found.total() > 1_000


@pytest.mark.parametrize("ending", [Ending(78), Ending(-9, is_late=True)])
def test_a_broken_release_is_never_kept(ending):
    assert set(outcomes(ending)) == {"failed", "rolled_back", "never recorded"}

"""What a slot reports about its attempt, and what it does with the attempt's files."""

from __future__ import annotations

import random

import pytest

from actors.core import job
from actors.core.cluster.peers import Peers
from actors.core.job.outages.local_stops import LocalStops
from actors.core.store.txn import Committed
from actors.core.supervisor.supervisor_protocol import ExitRecord, Held
from actors.execution.attempt.finish_route import FinishRoute
from actors.execution.slot import Begin, CutOff, ExecutorSlot
from actors.execution.supervisor_link import HeldNow
from actors.model.job_files import Artifacts
from actors.runtime import Answered
from actors.runtime.hosts.clock import SystemClock
from tests.unit.files.nodes import on_loop
from tests.unit.files.working_directories import bench
from tests.unit.jobs.given import NODE, Given


class Attempt(Given):
    """A claimed attempt in a slot. A test plays the job supervisor and the store."""

    def __init__(self, directories=None, **spec):
        super().__init__()
        self.key = self.claim(self.accept(**spec))
        self.slot = ExecutorSlot(
            self.state,
            index=0,
            node=NODE,
            name=NODE,
            open_secret=str,
            cards=tuple,
            is_worker=bool,
            local_stops=LocalStops,
            route=FinishRoute(self.state, Peers(NODE), lambda: self.session),
            awaited=lambda *_: None,
            directories=directories,
        )
        self.slot.clock, self.slot.rng = SystemClock(), random.Random(0)
        list(self.slot.begin(Begin(self.key, 1), None))

    @property
    def phase(self):
        return self.slot.attempt.phase

    def hold(self, state, exit_=None):
        held = state and Held(self.key, 1, state, exit_)
        return list(self.slot.held_now(HeldNow(self.key, held, "s1", 1), None))


def test_a_slot_is_recording_from_the_exit_until_the_finish_has_committed():
    attempt = Attempt()
    attempt.hold("running")
    assert attempt.phase == "running"
    (finish,) = attempt.hold("exited", ExitRecord(reason="exit", code=0))
    assert attempt.phase == "recording"
    # The response can arrive before this node's view has the change.
    list(attempt.slot.answered(Answered(finish.tag, Committed(attempt.state.revision + 1)), None))
    assert attempt.phase == "releasing"


def test_a_slot_that_may_start_nothing_says_that_it_is_cut_off():
    attempt = Attempt()
    list(attempt.slot.cut_off(CutOff(True), None))
    attempt.hold(None)
    assert attempt.phase == "cut_off"


@pytest.mark.parametrize(
    ("output", "phase"), [(b"1", "recording"), (b'{"jobd.file": "plot.png"}', "collecting")]
)
@on_loop
async def test_the_files_that_a_call_returns_are_collected_before_its_finish(
    tmp_path, output, phase
):
    async with bench(tmp_path) as it:
        attempt = Attempt(it.service, type="python", backend={"function": "f", "code": ""})
        attempt.hold("exited", ExitRecord(reason="exit", code=0, output=output))
        assert attempt.phase == phase


@pytest.mark.parametrize(("exited", "reason"), [("spawn", "files"), ("timeout", "timeout")])
@on_loop
async def test_a_failed_preparation_is_the_reason_only_if_it_has_prevented_the_start(
    tmp_path, exited, reason
):
    async with bench(tmp_path) as it:
        attempt = Attempt(it.service, artifacts=Artifacts(("out",)))
        (prepare,) = attempt.hold(None)
        list(attempt.slot.answered(Answered(prepare.tag, ("the disk is full", ())), None))
        exit_, ending = ExitRecord(reason=exited), job.Ending("failed", exited)
        assert attempt.slot.attempt.files.ending(exit_, ending).reason == reason

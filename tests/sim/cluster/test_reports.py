"""Through crashes, cuts and lost messages, every actor can report, and its report can be worded."""

from __future__ import annotations

from collections import Counter

import pytest

from actors import addresses
from actors.core.scheduling.room import SILENT_MS
from actors.errors import ReadOnly
from actors.model import keys
from actors.model.reports import (
    REPORT_TYPES,
    ReplicaReport,
    Report,
    RunReport,
    SchedulerReport,
    SlotReport,
)
from actors.model.spec import Placement
from actors.runtime import PassOn
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.engine.letter import Letter
from actors.runtime.messages.address import node_of
from jobd.api.view_builders.reports import in_words
from tests.sim.cluster.hand_overs import Steps, chain, on
from tests.sim.cluster.host import at
from tests.sim.cluster.runs import ChainCampaign
from tests.sim.cluster.tempo_order import TempoOrder

pytestmark = pytest.mark.slow

_WORDS = Vocabulary(REPORT_TYPES)
_EVERY_STEPS = 150


def _report_of(actor, sim=None):
    """Ask between two turns, which leaves the simulation's schedule as it is."""
    (reply,) = actor.receive(Report(), Letter(Report()))
    if isinstance(reply, PassOn):
        address = next(key for key, cell in sim.host.cells.items() if cell.actor is actor)
        link = sim.host.cells[at(node_of(address), reply.to)].actor
        (reply,) = link.receive(reply.message, Letter(reply.message))
    return _WORDS.decode(*_WORDS.encode(reply.value))


def _states_in(sim, report):
    match report:
        case SlotReport():
            assert (report.job is None) == (report.phase == "free")
            if report.phase == "running":
                assert keys.attempt(report.job, report.task, report.attempt) in sim.monitor.spawns
            yield report.phase
        case SchedulerReport():
            yield report.idle_reason or "claiming"
        case RunReport():
            yield report.undecided
        case ReplicaReport():
            yield from (command.phase for command in report.pending)


def test_every_actor_reports_under_faults():
    seen = Counter()
    for seed in range(2):
        sim = ChainCampaign(seed, 3, TempoOrder).sim
        sim.boot()
        while sim.host.clock.elapsed_s < 25 and sim.step():
            for cell in sim.host.cells.values() if sim.steps % _EVERY_STEPS == 0 else ():
                if cell.state == "running" and Report in cell.actor._handlers:
                    report = _report_of(cell.actor, sim)
                    assert in_words(sim.monitor.truth, report).summary
                    seen.update(_states_in(sim, report))
    assert seen.keys() >= {"running", "recording", "claiming", "advance", "proposed", "committed"}


def test_a_run_reports_a_hand_over_whose_result_is_missing():
    sim = Steps()
    sim.begin(chain(on("b"), on("c")))
    held = sim.hold(at("c", addresses.SCHEDULER))
    sim.wait(lambda: held, 10)
    sim.run_for(0.2)
    report = _report_of(sim.host.cells[at("a", addresses.pipeline_run(sim.run_id))].actor)
    assert (report.rank, report.undecided) == (0, "hand_over") and 0.2 <= report.undecided_s < 0.5
    assert [step.name for step in report.steps] == ["s0"]


def test_a_slot_says_why_its_result_cannot_be_recorded():
    sim = Steps()
    sim.running(argv=("1000:0",), placement=Placement(node="b"))
    slot = sim.host.cells[at("b", addresses.slot(0))].actor
    replica = sim.host.cells[at("b", addresses.REPLICA)].actor
    replica._full = lambda grows: ReadOnly("the disk is full")
    sim.run_for(5)
    report = _report_of(slot)
    assert report.phase == "recording" and report.phase_s > 3
    assert "the last try failed: the disk is full" in in_words(sim.monitor.truth, report).summary


def test_a_scheduler_reports_the_node_that_has_missed_its_turn():
    sim = Steps()

    def skipped():
        reports = [_report_of(sim.host.cells[at(n, addresses.SCHEDULER)].actor) for n in "ab"]
        return [in_words(sim.monitor.truth, each).details.get("Skipped nodes") for each in reports]

    for node in "ab":  # the idle node ranks first
        sim.running(argv=("60000:0",), placement=Placement(node=node))
    assert skipped() == [None, None]
    sim.host.pause("c", 3)
    sim.running()
    assert ["c"] in skipped()
    sim.run_for(SILENT_MS / 1000)
    assert skipped() == [None, None]

"""When a job leaves the node that has its saved state."""

import msgspec
import pytest

from actors.core import job
from actors.core.cluster import node_state, session
from actors.core.files.holders import hold
from actors.core.files.listing import Summary
from actors.core.job.files import copies, moves
from actors.core.job.files.artifact_records import delete_artifacts
from actors.core.job.files.checkpoint import saved
from actors.core.job.files.checkpoint_wait import checkpoint_notices
from actors.core.job.work import load
from actors.core.retention.sole_copies import of_task
from actors.core.scheduling.waiting import as_placed
from actors.model import keys
from actors.model.checkpoint import Custody, StateCopy
from actors.model.codec import decode
from actors.model.ids import make_id
from actors.model.job_files import ArtifactRecord
from actors.model.spec import Checkpoint
from jobd.api.jobs.repeat_warnings import retry_warnings
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST, resume


class Drained(Given):
    def __init__(self, **spec):
        super().__init__()
        self.commit(NEWEST)
        self.commit(session.open_session(self.state, "n1", 1, "second", self.now))
        self.id = self.accept(**{"checkpoint": Checkpoint()} | spec)
        self.finish(self.claim(self.id), "preempted", "drained")
        assert self.place() == NODE
        self.commit(node_state.drain(self.state, NODE, "requeue", by_ms=0, now_ms=self.now))

    def place(self):
        return as_placed(self.state, load(self.state, self.id, 0), self.now).placement.node

    def claim_on(self, node):
        revision = self.state.get(keys.session(node)).revision
        return self.claim(self.id, node=node, session_revision=revision)


@pytest.mark.parametrize(
    ("spec", "place"),
    [({}, None), ({"checkpoint": Checkpoint(folder=True), "cwd": "/a"}, NODE)],
)
def test_a_job_leaves_a_drained_node_at_once_if_its_state_can(spec, place):
    given = Drained(**spec)
    assert given.place() == place


def test_a_job_that_continues_where_its_state_is_fetches_nothing():
    given = Drained()
    given.commit(node_state.uncordon(given.state, NODE, now_ms=given.now))
    assert given.place() == NODE
    assert moves.awaited_by(given.state, given.claim(given.id)) is None


@pytest.mark.parametrize("name", ["weights.csv", "step-{}.log"])
@pytest.mark.parametrize(
    ("percents", "older"), [((100, 100, 20, 60, 10, 90), 1), ((100, 40, 100, 99.9, 100), 3)]
)
def test_half_written_saves_that_are_named_like_logs_leave_a_whole_copy(name, percents, older):
    given, stamps = Given(), {"train.py": (9, 0)}
    given.commit(NEWEST)
    attempt = given.claim(job_id := given.accept(checkpoint=Checkpoint(copy_every_ms=1000)))
    for n, percent in enumerate(percents):
        stamps |= {name.format(n): (int(percent * 10**7), n), "output.log": (n * 1000, n)}
        copy = copies.copy_of(f"{n:064x}", n, stamps)
        given.commit(hold(given.state, Summary(copy.set, 1, 1), NODE, given.now))
        given.commit(copies.record_copy(given.state, attempt, copy, given.now))
    kept = copies.copies_of(given.state, job_id, given.job(job_id)).kept
    assert [each.taken_ms for each in kept] == [older, len(percents) - 1]


def test_the_last_quiet_copy_stays_beside_a_partial_copy():
    given = Given()
    attempt = given.claim(job_id := given.accept(checkpoint=Checkpoint(copy_every_ms=1000)))
    for n, busy in enumerate(("", "", "db", "db", "db")):
        copy = copies.copy_of(f"{n:064x}", n, {"last.pt": (9, n)}, busy)
        given.commit(hold(given.state, Summary(copy.set, 1, 1), NODE, given.now))
        given.commit(copies.record_copy(given.state, attempt, copy, given.now))
    of_job = given.state, job_id, given.job(job_id)
    assert [(each.taken_ms, each.busy) for each in copies.copies_of(*of_job).kept] == [
        (1, ""),
        (4, "db"),
    ]


def test_a_job_is_warned_while_its_copies_gain_nothing_because_of_a_busy_file():
    given = Given()
    attempt = given.claim(job_id := given.accept(checkpoint=Checkpoint(copy_every_ms=1000)))

    def warning_after(minute, busy, save=0):
        stamps = {"config.yaml": (9, save), "train.log": (minute, minute)}
        copy = copies.copy_of(f"{minute:064x}", minute * 60_000, stamps, busy)
        given.commit(hold(given.state, Summary(copy.set, 1, 1), NODE, given.now))
        given.commit(copies.record_copy(given.state, attempt, copy, given.now))
        notice = copies.copy_notice(given.state, job_id, given.job(job_id))
        return notice.text if notice else ""

    assert not any(
        warning_after(minute, "" if minute < 9 else "big.bin") for minute in range(1, 14)
    )
    assert "keeps changing big.bin" in warning_after(14, "big.bin")
    assert "keeps changing big.bin" in warning_after(15, "big.bin")
    assert not warning_after(16, "big.bin", save=1)


@pytest.mark.parametrize("end", ["copied", "expired"])
def test_copies_outlast_a_success_until_the_artifacts_are_safe(end):
    given = Drained()
    given.commit(hold(given.state, Summary("a" * 64, 1, 1), NODE, given.now))
    given.commit(hold(given.state, Summary("c" * 64, 1, 1), NODE, given.now))
    job_id = given.accept(checkpoint=Checkpoint(copy_every_ms=1000))
    given.commit(node_state.uncordon(given.state, NODE, now_ms=given.now))
    attempt = given.claim(job_id)
    given.commit(copies.record_copy(given.state, attempt, StateCopy("c" * 64, 1, ""), given.now))
    given.finish(attempt, artifacts=ArtifactRecord(set="a" * 64, files=1, size_bytes=1))
    assert copies.copies_of(given.state, job_id, given.job(job_id)).kept
    assert copies.drop_superseded(given.state, job_id, given.now) is None
    if end == "copied":
        given.commit(hold(given.state, Summary("a" * 64, 1, 1), "n1", given.now))
    else:
        given.commit(delete_artifacts(given.state, [keys.artifacts(job_id, 0)], given.now))
    given.commit(copies.drop_superseded(given.state, job_id, given.now))
    assert not copies.copies_of(given.state, job_id, given.job(job_id)).kept


def test_a_copy_of_an_earlier_release_counts_as_quiet():
    stored = bytes([8]) + msgspec.msgpack.encode(
        ["job", {}, [], {}, {}, [[["set", 1, "saves", 0]]]]
    )
    assert decode("custody", stored).copies.kept == (StateCopy("set", 1, "saves"),)


def test_a_failed_move_leaves_the_job_with_its_state_for_a_while():
    given = Drained()
    given.finish(given.claim_on("n1"), "preempted", "interrupted", cause="unmoved", detail="full")
    assert given.place() == NODE
    (notice,) = checkpoint_notices(given.state, given.id, given.job(given.id))
    assert notice.text == "full"
    assert saved(given.state, given.id) == {NODE: (0,)}
    given.now += 300_000
    assert given.place() is None


def test_a_node_that_is_lost_during_a_move_has_no_checkpoint_to_wait_for():
    given = Drained()
    attempt = given.claim_on("n1")
    given.commit(session.end_session(given.state, "n1", "lost", given.now))
    assert job.loss_due_at(given.state, attempt) < given.now + Checkpoint().wait_ms


def test_a_start_from_scratch_abandons_the_state_even_beyond_a_resume():
    given = Drained()
    given.lose_node()
    given.finish(given.claim_on("n1"), "failed")
    resume(given, given.id)
    assert moves.is_abandoned(given.state, NODE, given.id, 0)


def test_an_evacuation_moves_an_abandoned_state_on_without_making_it_the_newest():
    given = Drained()
    given.lose_node()
    given.claim_on("n1")
    for source, taker in ((NODE, "n1"), ("n1", "n2")):
        move = moves.earlier_move(given.state, given.id, 0, source)
        given.commit(moves.arrive(given.state, move, taker, given.now))
        assert moves.arrive(given.state, move, taker, given.now) is None
    given.finish(keys.attempt(given.id, 0, 2), "failed")
    owner = resume(given, given.id)
    assert kinds_on(given, owner) == {NODE: [], "n1": ["checkpoint"], "n2": ["abandoned"]}


def test_a_state_that_a_move_has_set_aside_is_still_listed():
    given = Drained()
    given.lose_node()
    given.finish(given.claim_on("n1"), "failed")
    given.commit(moves.arrive(given.state, moves.move_of(given.state, given.id, 0), NODE, 0))
    assert kinds_on(given, given.id) == {NODE: ["checkpoint", "abandoned"], "n1": [], "n2": []}


def kinds_on(given, job_id):
    found = {node: of_task(given.state, node, job_id, 0, given.now) for node in (NODE, "n1", "n2")}
    return {node: [each.kind for each in items] for node, items in found.items()}


def test_the_released_form_of_a_custody_is_read():
    old = msgspec.convert(["job", {NODE: [0]}, []], Custody)
    assert old.elsewhere == {}


@pytest.mark.parametrize("busy", ["", "db"])
def test_a_resume_warns_if_the_older_copy_is_partial_too(busy):
    given = Given()
    given.commit(NEWEST)
    attempt = given.claim(old := given.accept(checkpoint=Checkpoint(copy_every_ms=1000)))
    for n, its_busy in enumerate((busy, "db")):
        copy = copies.copy_of(f"{n:064x}", n, {"last.pt": (9, n)}, its_busy)
        given.commit(hold(given.state, Summary(copy.set, 1, 1), NODE, given.now))
        given.commit(copies.record_copy(given.state, attempt, copy, given.now))
    given.finish(attempt, "failed")
    new, spec = make_id(given.now, 99), load(given.state, old, 0).spec
    asked = {"principal": "", "body_hash": "", "resumes": old, "older_copy": True}
    given.commit(job.accept(given.state, spec, new, now_ms=given.now, **asked))
    warnings = list(retry_warnings(given.state, old, new, resume=True, latest=False))
    assert ["latest version of db" in each.message for each in warnings] == [True] * bool(busy)

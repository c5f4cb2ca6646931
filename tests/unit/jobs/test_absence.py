"""Attempts wait for a node that is away if no other node can run them, and `job why` says so."""

import pytest

from actors.core import job
from actors.core.cluster import node_state, restore, session
from actors.model import keys
from actors.model.codec import decode
from actors.model.gpu import Card, GpuRequest
from actors.model.node import NodeRecord
from actors.model.spec import Concurrency, NodeLost, Placement
from tests.unit.jobs.given import NODE
from tests.unit.jobs.home import CARD, DAY_MS, TRAINING, Home, profile


@pytest.mark.parametrize(
    ("spec", "wait_ms"),
    [
        (TRAINING, DAY_MS),
        ({"type": "container"}, DAY_MS),
        ({"placement": Placement(node="first")}, DAY_MS),
        (TRAINING | {"idempotent": True, "node_lost": NodeLost(0, "requeue")}, DAY_MS),
        ({}, 120_000),
        (TRAINING | {"node_lost": NodeLost(0, "fail")}, 0),
        (TRAINING | {"node_lost": NodeLost(0, "requeue")}, 0),
        (TRAINING | {"node_lost": NodeLost(2 * DAY_MS, "fail")}, 2 * DAY_MS),
    ],
)
def test_an_attempt_waits_only_if_nothing_else_fits_and_its_policy_is_the_default(spec, wait_ms):
    home = Home()
    assert home.wait_ms(home.away_with(**spec)) == wait_ms


@pytest.mark.parametrize("setting_ms", [0, 5_000])
def test_the_setting_never_shortens_the_wait(setting_ms):
    home = Home(setting_ms)
    assert home.wait_ms(home.away_with(**TRAINING)) == 120_000


def test_another_node_counts_only_while_it_could_take_the_job():
    home = Home()
    attempt = home.away_with(**TRAINING)
    home.join("second", profile(cards=[CARD], types=("container",)))
    assert home.wait_ms(attempt) == 120_000
    home.commit(node_state.cordon(home.state, "second", now_ms=home.now))
    assert home.wait_ms(attempt) == DAY_MS
    home.commit(node_state.uncordon(home.state, "second", now_ms=home.now))
    home.commit(session.end_session(home.state, "second", "lost", home.now))
    assert home.wait_ms(attempt) == DAY_MS


def test_the_attempt_keeps_its_permit_until_the_wait_is_over():
    home = Home()
    attempt = home.away_with(**TRAINING, concurrency=(Concurrency("training", 1),))
    assert (
        job.due(home.state, attempt, now_ms=home.now + DAY_MS - 1, rand=0, describe_call=str)
        is None
    )
    assert home.state.count("permit") == 1
    home.due(attempt)
    assert (home.job(home.job_id).reason, home.state.count("permit")) == ("node_lost", 0)


def test_a_cancel_and_the_total_timeout_end_the_wait():
    home = Home()
    attempt = home.away_with(**TRAINING)
    home.commit(job.cancel(home.state, home.job_id, "by hand", home.now))
    assert home.wait_ms(attempt) == 0
    home = Home()
    attempt = home.away_with(**TRAINING, total_timeout_ms=600_000)
    home.due(keys.job(home.job_id))
    assert home.wait_ms(attempt) < 0


def test_a_drain_and_a_restore_end_the_wait():
    home = Home()
    attempt = home.away_with(**TRAINING)
    home.commit(node_state.drain(home.state, NODE, "requeue", by_ms=0, now_ms=home.now))
    assert home.wait_ms(attempt) == 120_000
    home = Home()
    attempt = home.away_with(**TRAINING)
    times = {"made_ms": home.now, "now_ms": home.now}
    for txn in restore.starting_txns(home.state, cluster="c", backup=1, sealing=(), **times):
        home.commit(txn)
    assert home.wait_ms(attempt) == 120_000


def test_why_says_how_long_a_running_job_waits_for_its_node():
    home = Home()
    home.away_with(**TRAINING)
    (reason,) = home.why(home.job_id)["reasons"]
    assert "node first is away, and no other node can run the job" in reason["message"]
    assert reason["due_ms"] == home.now + DAY_MS


@pytest.mark.parametrize("state", ["lost", "left"])
def test_why_says_that_a_pending_job_waits_for_the_absent_node(state):
    home = Home(0)
    home.commit(session.end_session(home.state, NODE, state, home.now))
    (reason,) = home.why(home.accept(**TRAINING))["reasons"]
    assert (reason["code"], reason["nodes"]) == ("node_away", [NODE])
    assert reason["message"].startswith("waiting for node first, which is away")


def test_why_does_not_blame_the_absence_if_that_node_would_not_fit_either():
    home = Home(0)
    home.lose_node()
    why = home.why(home.accept(type="container", gpu=GpuRequest(model=("H100",))))
    assert [reason["code"] for reason in why["reasons"]] == ["no_node"]
    assert "is a RTX 4090" in why["nodes"][1]["reasons"][1]["message"]
    assert home.why(home.accept(type="js"))["reasons"][0]["code"] == "executor"
    assert home.why(home.accept())["reasons"][0]["code"] == "starting"


def test_measurements_and_a_new_session_leave_the_profile_as_it_is():
    busy = Card("GPU-1", 0, "RTX 4090", 24 * 2**30, foreign_bytes=2**33, state="yielding")
    assert profile(cards=[busy]) == profile(cards=[CARD])
    home = Home()
    assert node_state.describe(home.state, NODE, NodeRecord("first"), now_ms=1) is None


def test_a_record_without_a_profile_opens():
    assert decode("node", b"\x01\x91\xa2pc") == NodeRecord("pc")

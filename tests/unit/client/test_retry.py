"""When an operation is sent again, and when not."""

from __future__ import annotations

from contextlib import nullcontext, suppress
from typing import Any

import pytest

import jobd.client
from actors.errors import (
    ActorUnavailable,
    AskTimeout,
    Busy,
    InFlight,
    JobdError,
    NodeUnreachable,
    NoQuorum,
    NotFound,
    OutcomeUnknown,
    ReadOnly,
)
from jobd.client.endpoints import Ops
from jobd.client.failover import Nodes
from jobd.client.flow import until
from jobd.client.operation import Operation, mint_key
from jobd.client.retry import Patience, Retry, nodes_and_patience, outlasting, without_waiting
from jobd.discovery.choice import GIVEN, Found

REFUSED = ActorUnavailable("refused", maybe_executed=False)
LOST = ActorUnavailable("lost", maybe_executed=True)
PUT = Ops.put_value("a:1", "b:1")
LOOK = Ops.get_status()


def submission(key: str) -> Operation[None]:
    return Ops.submit_job().with_key(key)


def nodes_at(*addresses: str, reached: bool = True) -> Nodes:
    nodes = Nodes(lambda: Found(GIVEN, (), "", addresses=addresses))
    nodes.reached = reached
    return nodes


def again(operation: Operation[Any], error: JobdError, nodes: Nodes | None = None) -> bool:
    nodes = nodes or nodes_at("a:1")
    try:
        Retry(operation, nodes, Patience(30)).after(error, nodes.current)
    except JobdError:
        return False
    return True


@pytest.mark.parametrize("error", [REFUSED, LOST, Busy(""), AskTimeout(""), InFlight("")])
def test_what_only_looks_is_asked_again(error: JobdError) -> None:
    assert again(LOOK, error)


def test_a_change_is_repeated_only_when_it_was_not_made() -> None:
    assert again(PUT, REFUSED)
    assert again(PUT, Busy(""))
    for doubtful in (LOST, AskTimeout(""), OutcomeUnknown("", idempotency_key="", job_id="")):
        assert not again(PUT, doubtful)
        assert again(submission("k"), doubtful)


def test_what_can_not_pass_is_final_and_keeps_the_node() -> None:
    nodes = nodes_at("a:1", "b:1")
    assert not again(LOOK, NotFound(""), nodes)
    assert nodes.current == "a:1"


def test_every_address_is_tried_once_when_none_ever_answered() -> None:
    nodes = nodes_at("a:1", "b:1", reached=False)
    retry = Retry(LOOK, nodes, Patience(30))
    assert retry.after(REFUSED, "a:1") == 0
    assert nodes.current == "b:1"
    with pytest.raises(ActorUnavailable):
        retry.after(REFUSED, "b:1")


@pytest.mark.parametrize("error", [ReadOnly(""), NodeUnreachable.at("n3", "its log")])
def test_a_node_that_can_not_is_left_for_the_next_and_not_waited_for(error: JobdError) -> None:
    retry = Retry(PUT, nodes_at("a:1", "b:1"), Patience(30))
    assert retry.after(error, "a:1") == 0
    with pytest.raises(type(error)):
        retry.after(error, "b:1")


def test_an_actor_s_silent_node_is_not_tried_next() -> None:
    nodes = nodes_at("a:1", "frozen:1")
    assert not again(Ops.get_actor("slot/0"), NodeUnreachable("/slot/0 is stuck"), nodes)
    assert nodes.current == "a:1"
    assert again(Ops.get_actor("slot/0"), Busy(""), nodes)


def test_a_request_in_flight_is_asked_of_the_same_node() -> None:
    nodes = nodes_at("a:1", "b:1")
    Retry(submission("k"), nodes, Patience(30)).after(InFlight(""), "a:1")
    assert nodes.current == "a:1"


def test_only_who_failed_is_left() -> None:
    nodes = nodes_at("a:1", "b:1", "c:1")
    nodes.failed("a:1")
    nodes.failed("a:1")  # another thread that had used it too
    assert nodes.current == "b:1"


def test_pauses_grow_up_to_a_bound() -> None:
    retry = Retry(LOOK, nodes_at("a:1"), Patience(10_000))
    pauses = [retry.after(LOST, "a:1") for _ in range(30)]
    assert max(pauses[:2]) <= 0.2
    assert 0.2 < max(pauses) <= 2.0


def test_the_deadline_is_the_end() -> None:
    with pytest.raises(ActorUnavailable):
        Retry(LOOK, nodes_at("a:1"), Patience(0)).after(LOST, "a:1")


def test_only_a_job_s_default_client_waits_for_its_node_without_a_deadline(monkeypatch) -> None:
    monkeypatch.setenv("JOBD_ADDRESS", "a:1")
    monkeypatch.setenv("JOBD_TOKEN", "jobd_job.a.0.1_secret")

    def waits(asked: Operation[Any], error: JobdError, **arguments: Any) -> bool:
        with jobd.client.Client(**arguments) as client, suppress(JobdError):
            Retry(asked, client._runner.nodes, client._runner.patience._replace(timeout_s=0)).after(
                error, "a:1"
            )
            return True
        return False

    assert waits(PUT, REFUSED) and waits(LOOK, LOST) and waits(LOOK, NoQuorum(""))
    assert not waits(PUT, LOST) and not waits(LOOK, Busy(""))
    for own in ({"timeout_s": 30}, {"address": "b:1"}, {"token": "jobd_a_secret"}):
        assert not waits(LOOK, REFUSED, **own)


@pytest.mark.parametrize(("timeout_s", "waits"), [(None, True), (3600, True), (0, False)])
def test_a_job_waits_for_its_node_only_until_the_timeout_of_a_wait(timeout_s, waits) -> None:
    nodes = Nodes(lambda: Found(GIVEN, (), "jobd_job.a.0.1_secret", addresses=("a:1",)))
    retry = Retry(next(until((), LOOK, "job", timeout_s)), nodes, Patience(0, outlasts_all=True))
    with nullcontext() if waits else pytest.raises(ActorUnavailable):
        retry.after(LOST, "a:1")


@pytest.mark.parametrize(
    ("of_client", "of_wait", "waits"), [(None, None, True), (30, None, False), (None, 0, False)]
)
def test_a_wait_outlasts_an_outage_unless_it_has_a_timeout(of_client, of_wait, waits) -> None:
    nodes, patience = nodes_and_patience("a:1", "jobd_a_secret", of_client)
    nodes.reached = True
    retry = Retry(next(until((), LOOK, "job", of_wait)), nodes, patience._replace(timeout_s=0))
    with nullcontext() if waits else pytest.raises(ActorUnavailable):
        retry.after(LOST, "a:1")


def test_giving_up_in_doubt_tells_the_key() -> None:
    key = mint_key()
    with pytest.raises(OutcomeUnknown) as unknown:
        Retry(submission(key), nodes_at("a:1"), Patience(0)).after(LOST, "a:1")
    assert (unknown.value.idempotency_key, unknown.value.job_id) == (key, key)
    with pytest.raises(OutcomeUnknown) as unknown:
        Retry(submission("mine"), nodes_at("a:1"), Patience(0)).after(LOST, "a:1")
    assert (unknown.value.idempotency_key, unknown.value.job_id) == ("mine", "")
    with pytest.raises(ActorUnavailable):
        Retry(submission(key), nodes_at("a:1"), Patience(0)).after(REFUSED, "a:1")


def test_found_nodes_are_looked_for_again() -> None:
    places = iter([("old:1", "data"), ("new:2", "data"), ("wrong:3", "default")])

    def locate() -> Found:
        address, source = next(places, ("", ""))
        if not address:
            raise REFUSED
        return Found(source, (), "", addresses=(address,))

    nodes = Nodes(locate)
    for failed, then in (("old:1", "new:2"), ("new:2", "new:2"), ("new:2", "new:2")):
        nodes.failed(failed)
        assert nodes.current == then


def test_a_hint_does_not_wait_for_a_node_even_within_a_patient_block() -> None:
    with outlasting():
        with without_waiting():
            assert not again(LOOK, LOST)
        assert again(LOOK, LOST)

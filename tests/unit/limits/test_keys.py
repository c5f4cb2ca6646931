"""Idempotency keys, which accumulate for a day and then expire."""

from __future__ import annotations

import pytest

from actors import limits
from jobd.cli.triggers.trigger import _waits_for
from tests.integration.node_process import until
from tests.unit.limits.node import JOB
from tests.unit.limits.reaching import reach, states

KEYS = "IDEMPOTENCY_KEYS_PER_TOKEN"
pytestmark = pytest.mark.limits(IDEMPOTENCY_KEYS_PER_TOKEN=4)


def emit(node, key: str = "") -> bool:
    """Emit an event, and return whether it was a repeat."""
    before = node.node.state.revision
    node.call("POST", "/events", {"type": "a:b"}, headers={"Idempotency-Key": key} if key else {})
    return node.node.state.revision == before


def as_clients_generate(node) -> str:
    return node.do(node.node.new_id)


@pytest.mark.limits("IDEMPOTENCY_TTL_S")
def test_keys_expire(node) -> None:
    full = reach(KEYS, lambda n: emit(node, f"k{n}"))
    node.pass_time(limits.IDEMPOTENCY_TTL_S - 1)
    assert emit(node, "k0")
    with full.remedy("wait for older keys to expire"):
        node.pass_time(1)
    assert not emit(node, "k0")


def test_requests_with_generated_keys_still_succeed(node) -> None:
    reach(KEYS, lambda n: emit(node, f"k{n}")).advises("leave the key out")
    emit(node)
    emit(node, as_clients_generate(node))
    node.submit()
    other = node.do(node.node.mint)
    node.call("POST", "/events", {"type": "a:b"}, headers={"Idempotency-Key": "k"}, token=other)


@pytest.mark.slow
def test_a_client_that_emits_all_day_is_never_refused(node) -> None:
    first = as_clients_generate(node)
    emit(node, first)
    for _ in range(12):
        emit(node, key := as_clients_generate(node))
        assert emit(node, key)
        node.pass_time(3600)
    assert emit(node, first), "while there is room, a generated key is kept for a day"
    emit(node, "chosen")


@pytest.mark.slow
@pytest.mark.limits("CROWDED_KEY_TTL_S")
def test_a_client_that_submits_batches_all_day_is_never_refused(node) -> None:
    def submit(key: str) -> list[str]:
        reply = node.call(
            "POST", "/jobs/batch", {"jobs": [JOB] * 2}, headers={"Idempotency-Key": key}
        )
        return [item["id"] for item in reply["items"]]

    for _ in range(6):
        ids = submit(key := as_clients_generate(node))
        assert all(ids)
        node.pass_time(limits.CROWDED_KEY_TTL_S - 1)
        assert submit(key) == ids
        node.pass_time(1)


@pytest.mark.limits("MINTED_KEY_TTL_S")
def test_a_burst_of_generated_keys_is_refused_for_a_minute(node) -> None:
    with reach(KEYS, lambda _: emit(node), after=6).remedy("try again in a few minutes"):
        node.pass_time(limits.MINTED_KEY_TTL_S)


def test_keys_in_specs(node) -> None:
    full = reach(KEYS, lambda n: node.submit(idempotency={"key": f"k{n}", "ttl": "7d"}))
    assert node.submit(idempotency={"key": "k0"}) == full.made[0]
    with full.remedy("shorter `ttl`"):
        node.pass_time(7 * 24 * 3600)


def test_deliveries_of_a_webhook(node) -> None:
    node.call(
        "PUT",
        "/triggers/in",
        {"webhook": {"path": "in", "auth": {"scheme": "none"}}, "emit": "a:b"},
    )
    full = reach(
        KEYS,
        lambda n: node.call(
            "POST", "/webhooks/in", {}, headers={"X-GitHub-Delivery": f"d{n}"}, token=None
        ),
    )
    assert "this webhook" in full.message
    with full.remedy("wait"):
        node.pass_time(limits.IDEMPOTENCY_TTL_S)


@pytest.mark.parametrize("suffix", ["", ".0", ".invoice"])
def test_a_key_that_is_made_from_a_job_s_id_is_kept_for_a_day(node, suffix) -> None:
    emit(node, "k0")
    emit(node, "k1")
    emit(node, key := node.submit() + suffix)
    node.pass_time(limits.IDEMPOTENCY_TTL_S - 1)
    assert emit(node, key)


@pytest.mark.slow
@pytest.mark.limits(TRIGGERED_IDEMPOTENCY_KEYS=2)
def test_a_trigger_waits_for_older_keys_to_expire(node) -> None:
    def jobs_after(seconds: float) -> int:
        node.pass_time(seconds)
        return len(node.stored("job"))

    own_key = {"idempotency": {"key": "${input.event.data.n}", "ttl": "10m"}}
    node.call("POST", "/jobs", JOB | own_key | {"trigger": {"event": "a:b"}})
    node.call("POST", "/jobs", JOB | {"name": "without-key", "trigger": {"event": "c:d"}})
    for number in range(3):
        node.call("POST", "/events", {"type": "a:b", "data": {"n": number}})
        node.pass_time(0)
    assert jobs_after(60) == 2
    waiting, other = node.call("GET", "/triggers")["items"]
    assert states("TRIGGERED_IDEMPOTENCY_KEYS", waiting["waits"])
    assert "wait for older keys to expire" in waiting["waits"]
    assert _waits_for(waiting) == f"a:b ({waiting['waits']})"
    assert other["waits"] is None
    until(lambda: jobs_after(60) == 3)
    assert node.call("GET", "/triggers/test")["waits"] is None

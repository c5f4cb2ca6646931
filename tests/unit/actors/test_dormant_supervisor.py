"""A job supervisor that stays dormant until the node needs it."""

from __future__ import annotations

from actors import addresses
from actors.execution.supervisor_link import LinkLost
from actors.model import keys
from actors.model.spec import Placement
from tests.unit.pools.holder import Holder


def test_the_job_type_is_offered_and_its_first_job_starts_the_supervisor():
    node = Holder(is_unused=True)
    assert (node.local.links, "command" in node.scheduler.room.capacity.executors) == (0, True)
    job_id = node.submit(Placement())
    assert (node.local.links, list(node.local.launches)) == (1, [keys.attempt(job_id, 0, 1)])


def test_an_attempt_in_the_store_starts_the_supervisor():
    node = Holder(is_unused=True)
    attempt = node.given.claim(node.given.accept(), session_revision=node.session, supervisor="old")
    node.settle()
    assert (node.local.links, node.state.get(attempt)) == (1, None)


def test_the_offer_ends_if_the_supervisor_does_not_start():
    node = Holder(is_unused=True)
    node.local.open = lambda: None
    job_id = node.submit(Placement())
    node.host.tell(addresses.supervisor("command"), LinkLost())
    node.settle()
    assert "executor" in node.reasons(job_id)

"""Executors that offer slots of their own: in claims, and in heartbeats between releases."""

from __future__ import annotations

import pytest

from actors import addresses
from actors.core.cluster.heartbeat import ENGINE_AWAY
from actors.core.placement import Offer
from actors.execution.agent import ClaimsAllowed
from actors.execution.supervisor_link import Unreached
from tests.sim.cluster import nodes
from tests.unit.jobs.joint_commits import starts_at_once
from tests.unit.jobs.small_node import SmallNode


@pytest.mark.parametrize(
    ("full", "new"), [("command", "js"), ("js", "command"), ("js", "container")]
)
def test_one_commit_accepts_and_claims_a_job_while_others_wait_for_other_slots(full, new):
    node = SmallNode()
    assert [starts_at_once(node, type=name) for name in (full, full, new)] == [True, False, True]


def test_a_missing_engine_is_a_condition_until_its_own_executor_is_back():
    node = SmallNode()
    for message, conditions in [
        (Unreached("container", ENGINE_AWAY), (ENGINE_AWAY,)),
        (Unreached("container"), (ENGINE_AWAY,)),
        (ClaimsAllowed("js", 1, "s1"), (ENGINE_AWAY,)),
        (ClaimsAllowed("container", 1, "s1"), ()),
    ]:
        node.host.tell(addresses.SCHEDULER, message)
        node.settle()
        assert node.scheduler.conditions == conditions


def test_a_heartbeat_has_all_offers(monkeypatch):
    offers, report = {"js": Offer(3), "other": Offer(5)}, nodes.Node._report
    monkeypatch.setattr(nodes.Node, "_report", lambda node: report(node)._replace(offers=offers))
    cluster = nodes.Cluster(1)
    cluster.boot()
    cluster.run(3.0)
    heard = cluster.nodes["a"].peers.heartbeat("b")
    assert heard.offers == offers

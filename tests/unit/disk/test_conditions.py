"""A node that starts nothing gets no jobs, and other nodes can say why."""

import pytest
from msgspec.structs import replace

from actors import addresses
from actors.core.disk.disk_users import Disks
from actors.core.disk.usage import DiskUsage
from actors.core.scheduling.explain import forecast
from actors.core.scheduling.room import Room
from actors.execution.scheduler import DisksMeasured
from jobd.api.gateway.node_view import condition_details, other_view
from tests.unit.jobs.capacities import two_nodes
from tests.unit.jobs.joint_commits import starts_at_once
from tests.unit.jobs.small_node import SmallNode

EMPTY, LOW, FULL = (DiskUsage(used, 100) for used in (0, 90, 97))


def measure(node, disks):
    node.host.tell(addresses.SCHEDULER, DisksMeasured(disks))
    node.settle()


@pytest.mark.parametrize(
    ("disks", "condition", "job_type", "starts"),
    [
        (Disks(LOW), "disk_low", "command", True),
        (Disks(EMPTY, LOW), "disk_low", "container", True),
        (Disks(FULL), "disk_full", "js", False),
        (Disks(EMPTY, FULL), "engine_disk_full", "command", True),
        (Disks(EMPTY, FULL), "engine_disk_full", "container", False),
    ],
)
def test_jobs_wait_only_for_the_disks_that_they_need(disks, condition, job_type, starts):
    node = SmallNode()
    measure(node, disks)
    assert list(node.scheduler.room.conditions) == [condition]
    assert starts_at_once(node, type=job_type) == starts
    reasons = [
        reason["code"]
        for spec, _ in node.scheduler.queued
        for reason in forecast(node.given.state, spec, node.scheduler.rooms, 1)["reasons"]
    ]
    assert reasons == ([] if starts else ["disk_full"])
    measure(node, Disks(EMPTY))
    assert node.scheduler.queue_depth == 0


def test_heartbeats_carry_the_messages_of_conditions():
    state, peers = two_nodes()
    details = condition_details("its job supervisor", "the disk is full", {})
    said = replace(peers.heartbeat("b"), conditions=tuple(details), details=details, sent_ms=2**50)
    peers.hear(said, 1)
    assert [room.conditions for room in Room(state, peers).others()] == [details]
    shown = other_view(state, "b", said, None, role="worker", heard_ms=0).conditions
    assert [(each.type, each.message) for each in shown] == [
        ("not_ready", "waits for its job supervisor"),
        ("read_only", "the disk is full"),
    ]

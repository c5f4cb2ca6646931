"""Real nodes, one of them with a wrong clock: nothing fires early or twice, or ends too soon."""

from __future__ import annotations

import os
import time
from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

import pytest

from tests.cluster.cluster import TIMEOUT_S, Cluster, ClusterNode
from tests.cluster.network import Direct
from tests.integration.node_process import until

_HOUR_MS = 3_600_000
_NOW_MS = time.time_ns() // 1_000_000
_TO_2099_MS = 4_070_908_800_000 - _NOW_MS
_TO_1970_MS = 12_345 - _NOW_MS


def set_clock(node: ClusterNode, off_ms: int) -> None:
    """Have a node's wall clock be off: it reads this file at each look."""
    file = node.data.with_suffix(".offset")
    new = file.with_suffix(".new")
    new.write_text(str(off_ms))
    os.replace(new, file)  # noqa: PTH105


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    """Three nodes that are not started yet, of which the first is in 2099."""
    made = Cluster([tmp_path / f"n{number}" for number in (1, 2, 3)], network=Direct())
    for node in made.nodes:
        set_clock(node, _TO_2099_MS if node is made.nodes[0] else 0)
        offset = str(node.data.with_suffix(".offset"))
        node.program = ("-m", "tests.integration.bad_input.stepped", offset)
    try:
        yield made
    finally:
        made.end()


def fires(node: ClusterNode) -> list[tuple[float, float]]:
    """Return of each fire the time that it is of, and when it was told."""
    events = node.call("GET", "/events?types=jobd:schedule:*&limit=500")["items"]
    assert {event["type"] for event in events} == {"jobd:schedule:fired"}
    times = [(event["data"]["nominal"], event["time"]) for event in events]
    return [
        (datetime.fromisoformat(nominal).timestamp(), datetime.fromisoformat(told).timestamp())
        for nominal, told in times
    ]


@pytest.mark.thorough
def test_a_wrong_clock_does_no_harm(cluster: Cluster, tmp_path: Path) -> None:
    cluster.start()
    wrong, well, sleepy = cluster.nodes

    def warns(expected: str) -> bool:
        return all(node.call("GET", "/cluster")["warning"] == expected for node in cluster.nodes)

    until(lambda: warns("the clock of n1 is wrong: synchronize it"))
    tick = {"name": "tick", "type": "command", "cmd": "true"}
    trigger = {"cron": "* * * * * *", "overlap": "allow"}
    wrong.call("PUT", "/schedules/tick", {**tick, "trigger": trigger})
    wait = f"until test -e {tmp_path}/go; do sleep 0.1; done"
    bounds = {"timeout": "10m", "idle_timeout": "10m"}
    running = [
        wrong.submit(shell=wait, placement={"node": node.name}, **bounds) for node in cluster.nodes
    ]
    later = wrong.submit(cmd="true", trigger={"delay": "30m"})

    for off_ms in (_HOUR_MS, -_HOUR_MS, _TO_1970_MS):
        set_clock(wrong, off_ms)
        time.sleep(1.5)
        assert warns("the clock of n1 is wrong: synchronize it")
    set_clock(wrong, 0)
    until(lambda: warns(""))
    sleepy.freeze()  # as a laptop that is shut
    time.sleep(TIMEOUT_S + 1)
    sleepy.thaw()
    cluster.await_ready()

    (tmp_path / "go").touch()
    for job_id in running:
        job = well.ended(job_id)
        assert (job["state"], job["attempt"]) == ("succeeded", 1)
    assert well.job(later)["state"] == "scheduled"
    well.call("POST", "/schedules/tick/pause")
    times = fires(well)
    assert all(nominal <= told < nominal + 10 for nominal, told in times)
    counted = Counter(int(nominal) for nominal, _ in times)
    assert set(counted.values()) == {1}
    assert sorted(counted) == list(range(min(counted), max(counted) + 1))
    assert len(counted) > 5


def test_a_node_that_boots_with_a_fast_clock_starts_and_ends_nothing_early(
    cluster: Cluster,
) -> None:
    wrong, well, _ = cluster.nodes
    set_clock(wrong, 0)
    cluster.start()
    later = well.submit(cmd="true", trigger={"delay": "1h"})
    expiring = well.submit(cmd="true", placement={"node": "absent"}, expires="1h")
    hourly = {"name": "hourly", "type": "command", "cmd": "true", "trigger": {"every": "1h"}}
    well.call("PUT", "/schedules/hourly", hourly)
    until(lambda: wrong.call("GET", "/schedules")["items"])
    wrong.stop()
    set_clock(wrong, 2 * _HOUR_MS)
    wrong.start()
    here = wrong.submit(cmd="true", placement={"node": wrong.name})
    assert well.ended(here)["state"] == "succeeded"
    states = {job["id"]: job["state"] for job in well.call("GET", "/jobs")["items"]}
    assert states == {later: "scheduled", expiring: "pending", here: "succeeded"}

"""A stopped cluster of an old release passes the gate and finishes its work. So does a backup."""

from __future__ import annotations

import json
import time
from types import SimpleNamespace

import pytest

from actors.model.codec import SCHEMA
from actors.model.level import FLOOR
from jobd.service import install
from jobd.service.local_node import check_other_members
from tests.environments.upgrade.releases import unpack
from tests.integration.node_process import NodeProcess, Refused, until
from tests.integration.storage.released_cluster import NAMES, WORKERS, node_of
from tests.integration.storage.released_data import RELEASED
from tests.support.jobctl import Jobctl

_LATER_MS = 300_000  # the delayed job is due by then, and nothing is too old


class Stopped:
    """The nodes of a release's cluster, which now run this version."""

    def __init__(self, version, place):
        unpack(RELEASED / f"cluster-{version}.tar.xz", place)
        noted = json.loads((place / "noted.json").read_text())
        self.place, self.ids, self._all = place, noted["ids"], []
        self.backups = list(place.glob("backup/*"))
        self._clock = place / "clock"
        self._clock.write_text(str(noted["made_ms"] + _LATER_MS - time.time_ns() // 1_000_000))
        self.nodes = [self.add(node_of(version, place, name)) for name in NAMES]

    def add(self, node):
        node.program = ("-m", "tests.integration.bad_input.stepped", str(self._clock))
        self._all.append(node)
        return node

    def pass_minutes(self, minutes):
        next_ = self._clock.with_suffix(".new")
        next_.write_text(str(int(self._clock.read_text()) + minutes * 60_000))
        next_.replace(self._clock)

    def end(self):
        for node in self._all:
            node.end()


@pytest.fixture(params=WORKERS)
def stopped(request, tmp_path):
    cluster = Stopped(request.param, tmp_path)
    yield cluster
    cluster.end()


def only(*versions):
    return pytest.mark.parametrize("stopped", versions, indirect=True)


def start(*nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        until(node.is_serving)


def refusal(node):
    with pytest.raises(Refused, match="503") as refused:
        node.submit(cmd="true")
    return refused.value.body["detail"]


def wait_at_the_gate(node, names):
    until(lambda: node.call("GET", "/cluster")["quorum"])
    until(lambda: refusal(node).endswith(f"waits for the upgrade of {names}"))


def level(node):
    return node.call("GET", "/cluster")["level"]


def outcome(node, job):
    ended = node.ended(job)
    return ended["state"], ended["attempt"], "".join(line["text"] for line in node.logs(job))


def check_that_no_node_has_failed(cluster):
    for log in cluster.place.glob("*.log"):
        assert "Traceback" not in log.read_text(), log.read_text()


def test_it_waits_for_its_last_node_survives_a_kill_and_finishes_its_work(stopped):
    (first, second, last), ids = stopped.nodes, stopped.ids
    start(first, second)
    wait_at_the_gate(first, "n3")
    assert not first.is_ready() and level(first) < FLOOR
    assert "waits for n3" in " ".join(Jobctl(first.data)("status").both.split())

    first.kill()
    start(first, last)
    for node in stopped.nodes:
        until(node.is_ready)
    until(lambda: level(first) == SCHEMA)
    assert outcome(first, ids["done"]) == ("succeeded", 1, "done\n")
    assert outcome(first, ids["ended"]) == ("succeeded", 1, "before\nafter\n")
    assert outcome(first, ids["died"]) == ("succeeded", 2, "attempt 2\n")
    for name in ("queued", "delayed"):
        assert outcome(first, ids[name]) == ("succeeded", 1, "")
    run = first.call("GET", f"/runs/{ids['run']}?wait=60s")
    steps = {step["name"]: step["job"] for step in run["graph"]}
    assert run["state"] == "succeeded"
    assert outcome(first, steps["second"]) == ("succeeded", 1, "before\nafter\n")
    assert first.call("GET", f"/jobs/{steps['third']}/output") == 21
    check_that_no_node_has_failed(stopped)


@only("0.8.0", "preview")
def test_its_gate_opens_once_the_missing_node_is_removed(stopped):
    first, second, _ = stopped.nodes
    start(first, second)
    wait_at_the_gate(first, "n3")
    until(lambda: "lost" in Jobctl(first.data)("node", "list").text)
    stopped.pass_minutes(3)  # for which a job waits for its lost node
    Jobctl(first.data)("cluster", "remove", "n3", "--yes", code=0)
    until(second.is_ready)
    until(lambda: level(first) == SCHEMA)
    assert outcome(first, stopped.ids["died"]) == ("succeeded", 2, "attempt 2\n")
    assert first.ended(stopped.ids["ended"])["reason"] == "node_lost"
    assert outcome(first, stopped.ids["queued"]) == ("succeeded", 1, "")
    check_that_no_node_has_failed(stopped)


@only("0.8.0")
def test_a_node_stops_cleanly_at_the_gate(stopped):
    first = stopped.nodes[0]
    start(first)
    wait_at_the_gate(first, "n2, n3")
    assert first.stop() == 0
    assert "did not stop" not in first.log()


def test_its_backup_is_restored_and_waits_for_its_workers_until_they_are_removed(stopped, request):
    workers = WORKERS[request.node.callspec.params["stopped"]]
    node = stopped.add(NodeProcess(stopped.place / "restored"))
    jobctl, (backup,) = Jobctl(node.data), stopped.backups
    said = jobctl("backup", "restore", "--no-hold", str(backup), code=0).both
    assert ("waits for the upgrade of" in said) is bool(workers)
    start(node)
    if workers:
        wait_at_the_gate(node, ", ".join(workers))
    for name in workers:
        assert f"`jobctl cluster adopt {name}`" in " ".join(jobctl("status").both.split())
        jobctl("cluster", "remove", name, "--yes", code=0)
    until(node.is_ready)
    until(lambda: level(node) == SCHEMA)
    assert outcome(node, stopped.ids["done"]) == ("succeeded", 1, "done\n")
    for name in ("delayed", "queued"):
        assert outcome(node, stopped.ids[name]) == ("succeeded", 1, "")
    check_that_no_node_has_failed(stopped)


@only("0.8.0")
def test_the_installer_prints_the_steps_and_does_not_wait_for_a_closed_gate(stopped):
    node, (backup,) = stopped.add(NodeProcess(stopped.place / "restored")), stopped.backups
    Jobctl(node.data)("backup", "restore", "--no-hold", backup, code=0)
    systemd = SimpleNamespace(restart=node.launch, is_running=lambda: True, journal_command="")
    said = []
    assert install._start(SimpleNamespace(is_system=True), systemd, node.data, said.append) is None
    assert "`jobctl cluster adopt NODE`" in said[-1]
    check_other_members(node.data)  # so you can repeat the installation


def test_a_node_that_has_become_too_old_says_so_once_and_exits(tmp_path):
    node = NodeProcess(tmp_path / "data").patch(
        "from actors.core.store import level; from actors.model.level import Level\n"
        f"level.Level = lambda _: Level({SCHEMA + 1})"
    )
    try:
        node.launch()
        assert node.exit_code() != 0
    finally:
        node.end()
    assert node.log().count("this version of jobd is too old") == 1
    assert "Traceback" not in node.log()

"""What jobctl, the API and the installer do while a member is older than the previous release."""

import os

import pytest

import jobd
from actors.core.store.txn import Txn
from actors.core.upgrade.skipping import PREVIOUS
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import FLOOR
from actors.model.node import NodeRecord
from actors.runtime.hosts.sim_host import SimHost
from jobd.api.cluster.health import HEALTH_ROUTES
from jobd.api.routing.before_gate import BEFORE_GATE
from jobd.api.table import ROUTES
from jobd.cli.base.client import Client
from jobd.cli.base.failure import CONFLICT
from jobd.discovery.choice import Given, discover
from jobd.node.wiring.gate import Gate
from jobd.service import local_node
from tests.unit.http.members import set_level
from tests.unit.memory.machine import release

STEP = f"`jobctl node upgrade pc jobd-{PREVIOUS}.zip`"


@pytest.fixture(autouse=True)
def _older_worker(served):
    pc = NodeRecord("pc", level=FLOOR - 1, worker=True, version="0.8.0")
    for record in (pc, NodeRecord("n1", level=SCHEMA)):
        served.do(served.node.commit, Txn((), ((keys.node(record.name), encode(record)),)))
    set_level(served, FLOOR - 1)


def test_a_closed_gate_shows_the_nodes_and_takes_no_work(served):
    node = served.node
    node.gateway.gate = Gate(SimHost(1), node.state, "n1", pytest.fail)
    refused = served.api("POST", "/jobs", {"cmd": "true"})
    assert refused.status == 503 and STEP in refused.json["remedy"]
    (condition,) = served.api("GET", "/nodes/pc").json["conditions"]
    assert STEP in condition["message"]
    assert BEFORE_GATE.issubset(route.operation for route in (*ROUTES, *HEALTH_ROUTES))


def test_an_upgrade_that_skips_a_release_is_refused_before_the_upload(served, jobctl, tmp_path):
    for archive in ([release(tmp_path)], []):
        said = jobctl("node", "upgrade", "n1", *archive, code=CONFLICT).err
        assert "pc runs an earlier release" in said and STEP in said
    assert served.node.machine.begun == [] and served.do(served.node.state.count, "fileset") == 0


def test_the_installer_refuses_only_an_upgrade_that_would_close_the_gate(
    served, jobctl, tmp_path, monkeypatch
):
    local_node.check_other_members(tmp_path)  # no node runs there
    client = Client(lambda: discover(Given(), os.environ))
    monkeypatch.setattr(local_node, "running_node", lambda _: (client, "n1"))
    served.node.version = PREVIOUS
    with pytest.raises(Conflict, match="and pc runs an earlier release"):
        local_node.check_other_members(tmp_path)

    served.node.version = jobd.__version__
    local_node.check_other_members(tmp_path)
    assert local_node.older_members(tmp_path) == ["pc"]
    monkeypatch.setattr(local_node, "running_node", lambda _: (client, "pc"))
    assert local_node.older_members(tmp_path) == []

    monkeypatch.setattr(local_node, "running_node", lambda _: (client, "n1"))
    set_level(served, FLOOR)  # so the worker is shut out already
    assert local_node.older_members(tmp_path) == []


def test_the_installer_says_what_a_node_waits_for(served, jobctl, tmp_path, monkeypatch):
    client = Client(lambda: discover(Given(), os.environ))
    monkeypatch.setattr(local_node, "running_node", lambda _: (client, "n1"))
    assert local_node.why_not_ready(tmp_path) == ""
    served.node.ready = (False, "is waiting for the upgrade of pc")
    assert local_node.why_not_ready(tmp_path) == "it is waiting for the upgrade of pc"

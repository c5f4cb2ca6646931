"""Which upgrades skip a release. `tests/environments/upgrade` refuses them with real releases."""

from __future__ import annotations

import json

import pytest

import jobd
from actors.core.store.level import raise_level
from actors.core.store.state import State as Store
from actors.core.upgrade import gate
from actors.core.upgrade.skipping import PREVIOUS, is_before_previous, refusal
from actors.errors import Conflict, DataDirectory
from actors.model.codec import SCHEMA
from actors.model.level import FLOOR
from jobd.api.base.exchange import CLIENT_VERSION, VERSION_HEADER, ApiReply
from jobd.client.endpoints import Ops
from jobd.client.old_node import OldNodes
from jobd.client.troubles import Troubles
from jobd.node.upgrade.takeover import check_formats, check_previous
from jobd.upgrade.state import Setup, State, begun, confirmed, on_trial
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import COMMITS
from tests.unit.cluster.joining import NOW, come, commit

OF_A_NODE = {"X-JobD-Revision": "1"}


def test_clients_state_their_own_version():
    assert Ops.get_status().request.headers[VERSION_HEADER] == CLIENT_VERSION == jobd.__version__


def test_versions_are_compared_by_their_numbers():
    versions = ("", "0.2.0", "0.8.11", PREVIOUS, jobd.__version__, "1.0rc1")
    assert [*filter(is_before_previous, versions)] == ["", "0.2.0", "0.8.11"]


def test_only_a_trial_that_would_return_to_an_older_release_is_refused():
    def trial(previous_schema):
        return on_trial(begun(State(), "1", "upgrade"), Setup(schema=SCHEMA), previous_schema)

    with pytest.raises(Conflict, match=f"can't skip JobD {PREVIOUS}, and this node runs"):
        check_previous(trial(FLOOR - 1))
    for state in (trial(FLOOR), State(), confirmed(trial(FLOOR - 1))):
        check_previous(state)


def test_only_another_member_that_keeps_the_gate_closed_stops_an_upgrade():
    store = Store()
    come(store, "a", 1, FLOOR - 1)
    come(store, "b", 1, FLOOR)
    gate.check_upgrade(store, "a")
    with pytest.raises(Conflict, match="runs an earlier release") as refused:
        gate.check_upgrade(store, "b")
    assert gate.remedies(store).keys() == {"a"}
    assert gate.remedies(store)["a"].startswith(refused.value.remedy)

    come(store, "a", 2, FLOOR)
    commit(store, raise_level(store, ("a", "b"), NOW))
    come(store, "shut-out", 1, FLOOR - 1)
    gate.check_upgrade(store, "b")
    assert gate.remedies(store) == {}


def listing(own_version):
    own = {"name": "cloud", "version": own_version, "uptime_s": 0}
    other = {"name": "pc", "version": "0.2.0", "uptime_s": None}
    return ApiReply(200, OF_A_NODE, json.dumps({"items": [other, own]}).encode())


@pytest.mark.parametrize(("version", "codes"), [("0.8.0", ["node_too_old"]), (PREVIOUS, [])])
def test_a_client_warns_once_and_only_of_the_nodes_that_it_meets(version, codes, caplog):
    old = OldNodes(Troubles())
    for place in ("a:1", "a:1", "b:1"):
        assert not old.must_ask(Ops.list_nodes().request, listing(version), place)
    assert [record.notice.code for record in caplog.records] == codes


def test_a_client_asks_once_and_only_a_node_that_states_no_version():
    def must_ask(place, headers):
        return old.must_ask(Ops.list_secrets().request, ApiReply(200, headers, b""), place)

    old = OldNodes(Troubles())
    assert not must_ask("a:1", OF_A_NODE | {VERSION_HEADER: CLIENT_VERSION})
    assert [must_ask("b:1", headers) for headers in ({}, OF_A_NODE, OF_A_NODE)] == [0, 1, 0]


def test_a_client_neither_asks_nor_warns_after_an_actors_message_or_an_excuse(caplog):
    old = OldNodes(Troubles())
    assert not old.must_ask("a message", "its answer", "a:1")
    old.excuse("b:1")
    assert not old.must_ask(Ops.list_nodes().request, listing("0.8.0"), "b:1")
    assert caplog.records == []


def test_a_trial_needs_the_same_formats_of_the_files_that_both_releases_have():
    check_formats({"the log": 1}, {"the log": 1, "something new": 1})
    with pytest.raises(DataDirectory, match="the history in format 4 instead of 3"):
        check_formats({"the history": 3}, {"the history": 4})


def test_the_steps_and_the_manual_name_the_commit_of_the_previous_release():
    for text in (refusal().remedy, (ROOT / "docs/operations/upgrade.md").read_text()):
        assert f"git checkout {COMMITS[PREVIOUS]}" in text


def test_a_refusal_names_the_older_nodes():
    assert "and cloud, pc run an earlier release" in refusal(["cloud", "pc"]).message
    assert "and this node runs an earlier release" in refusal().message

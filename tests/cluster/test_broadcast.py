"""Broadcasts on three real nodes, of which the coordinator is killed in the end."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import pytest

from actors.core.ownership.homes import ranked
from actors.model import keys
from tests.cluster.cluster import DEFAULTS, running
from tests.cluster.network import Direct
from tests.integration.node_process import until
from tests.support.first_examples import METRICS
from tests.support.jobctl import Jobctl


@pytest.mark.quick
@pytest.mark.timeout(600)
def test_every_node_answers_and_a_broadcast_outlives_its_coordinator(tmp_path: Path) -> None:
    places = [tmp_path / f"n{number}" for number in (1, 2, 3)]
    with running(places, environment=DEFAULTS, network=Direct()) as cluster:
        nodes = {node.call("GET", "/status")["node"]: node for node in cluster.nodes}
        door = cluster.nodes[0]

        def reduced(**reduce: str) -> Any:
            return door.call("POST", "/broadcast", METRICS | {"reduce": reduce})

        collected = door.call("POST", "/broadcast", METRICS)
        assert collected["result"] == [{"node": n.name, "cpu": 42} for n in cluster.nodes], (
            collected
        )
        why = door.call("GET", f"/jobs/{collected['ok'][0]['job']}/why")
        assert [link["kind"] for link in why["chain"]] == ["request", "broadcast", "job"]
        assert "oops" in reduced(strategy="js", code="throw Error('oops')")["detail"]
        assert "no output" in reduced(strategy="js", code="function reduce() {}")["detail"]
        assert "nope" in reduced(strategy="sql", query="select nope from results")["detail"]

        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(door.data)}, tmp_path)
        two = jobctl("broadcast", "run", "--name", "two", "--wait", "seq 2 >$JOBD_OUTPUT", code=1)
        assert two.text.count("has several JSON documents") == 3

        spec = {
            "name": "held",
            "type": "command",
            "shell": f"cd {tmp_path}; echo $JOBD_NODE >>starts; until [ -e go ]; do sleep .1; done;"
            " echo 21 >$JOBD_OUTPUT",
            "broadcast": {"min_success": 2},
            "reduce": {"strategy": "sql", "query": "select sum(output) as total from results"},
        }
        (starts := tmp_path / "starts").touch()
        group_id = door.call("POST", "/broadcast?wait=0", spec)["group_id"]
        until(lambda: len(set(starts.read_text().split())) == 3)
        home, _, last = ranked(tuple(nodes), keys.broadcast(group_id))
        nodes[home].kill()
        (tmp_path / "go").touch()
        ended = nodes[last].call("GET", f"/broadcast/{group_id}?wait=60s")
        assert (ended["state"], ended["result"]) == ("succeeded", [{"total": 42}])
        assert [(node["node"], node["reason"]) for node in ended["missing"]] == [(home, "lost")]
        assert len(starts.read_text().split()) == 3

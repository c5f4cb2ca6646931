"""Broadcasts of containers, through the client library."""

from __future__ import annotations

import json

from jobd.client import Client
from tests.integration.containers.engines import Engine
from tests.integration.node_process import NodeProcess, until


def test_one_is_reduced_and_another_is_cancelled(engine: Engine, node: NodeProcess) -> None:
    spec = {
        "name": "b",
        "type": "container",
        "image": "busybox:test",
        "reduce": {"strategy": "sum"},
    }
    address = json.loads((node.data / "run" / "node.json").read_text())["cluster"]
    with Client(address, token=node.token) as client:
        broadcasts = client.broadcasts
        quick = broadcasts.start(spec | {"command": ["sh", "-c", "echo 7 >$JOBD_OUTPUT"]})
        endless = broadcasts.start(spec | {"command": ["sleep", "600"]})
        assert broadcasts.wait(quick).state == "succeeded"
        assert broadcasts.get(quick).result == 7
        broadcasts.cancel(endless)
        assert broadcasts.wait(endless).state == "cancelled"
        assert [each.id for each in broadcasts.list(state=["cancelled"])] == [endless.id]
    until(lambda: not engine.containers())
    # Older clients can't decode a list with a new kind of cause.
    first = node.call("GET", "/jobs?state=succeeded")["items"][0]
    assert (first["cause"], first.get("broadcast")) == (None, quick.id)

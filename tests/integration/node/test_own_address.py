"""A node responds at the addresses that it listens on and announces."""

from __future__ import annotations

import json
import socket
from urllib.request import urlopen

import pytest

from actors.errors import JobdError
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Given
from tests.integration.node_process import NodeProcess, until


@pytest.mark.parametrize("host", ["127.0.0.2", "[::1]"])
def test_a_node_is_reached_at_its_own_address(tmp_path, host):
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        socket.create_server((host.strip("[]"), 0), family=family).close()
    except OSError:
        pytest.skip(f"this machine doesn't have the address {host}")
    node = NodeProcess(tmp_path / "data", f"--http={host}:0", f"--metrics={host}:0")
    announced = node.data / "run" / "node.json"
    try:
        node.launch()
        until(announced.exists)
        client = Session(Given(data=str(node.data))).client
        assert client.call(Ops.list_jobs())["items"] == []
        with urlopen(f"http://{json.loads(announced.read_text())['metrics']}/metrics") as metrics:
            assert metrics.status == 200
        with pytest.raises(JobdError, match="not one of this node's names"):
            client.request("GET", "/jobs", headers={"Host": "other.example"})
    finally:
        node.end()


@pytest.mark.thorough
def test_a_node_warns_when_a_new_host_name_renames_it(tmp_path):
    node = NodeProcess(tmp_path / "data")
    try:
        for host, warnings in ("pc", 0), ("tower", 1):
            node.patch(f"import socket; socket.gethostname = lambda: {host!r}").start().stop()
            assert node.log().count("set node.name to pc") == warnings
    finally:
        node.end()

"""A laptop reaches the PC through its local listener, with and without the cloud machine."""

from __future__ import annotations

import asyncio
import os
import time
from pathlib import Path

import pytest

from actors import limits
from jobd.cli.base.client import Client as Jobctl
from jobd.client import AsyncClient, Client
from jobd.client.failover import Nodes
from jobd.dev.free_port import free_port
from jobd.discovery.choice import Given, discover
from tests.integration.access.conftest import invite_of, public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.tunnels.forwards import forwarded, start_server


@pytest.fixture
def home(request, jobctl, tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "LOCAL_CONNECT_S", 30)  # a busy machine would fall back
    for name in ("STATE", "CACHE"):
        monkeypatch.setenv(f"XDG_{name}_HOME", str(tmp_path / name))
    cloud = public_node(tmp_path / "cloud")
    request.addfinalizer(cloud.end)
    jobctl("login", invite_of(cloud.start()))
    invite = jobctl("invite", "--node").text.strip()
    pc = NodeProcess(tmp_path / "pc", "--name=pc", f"--join={invite}")
    request.addfinalizer(pc.end)
    pc.environment["JOBD_CFG_HTTP__LOCAL"] = f"127.0.0.1:{free_port()}"
    pc.start()
    until((pc.data / "tls" / "last-contact").exists)
    return cloud, pc


@pytest.fixture
def served(monkeypatch):
    """The place that last served each operation."""
    places, answered = {}, Nodes.answered

    def note(nodes, asked, answer, place):
        value = answered(nodes, asked, answer, place)
        places[asked.request.operation] = place
        return value

    monkeypatch.setattr(Nodes, "answered", note)
    return places


async def download(name, to):
    async with AsyncClient() as client:
        await client.datasets.download(name, to)


@pytest.mark.limits("LOCAL_TRUST_HOURS")
def test_transfers_go_directly_and_an_outage_is_bridged_for_a_limited_time(home, jobctl, served):
    cloud, pc = home
    local = f"https://{pc.environment['JOBD_CFG_HTTP__LOCAL']}"
    server = start_server(cloud, placement={"node": "pc"})
    for node in ("pc", "cloud"):
        (folder := Path(f"for-{node}")).mkdir()
        (folder / "data").write_bytes(data := os.urandom(3_000_000))
        jobctl("dataset", "push", node, str(folder), "--node", node, code=0)
        asyncio.run(download(node, f"from-{node}"))
        assert Path(f"from-{node}/data").read_bytes() == data
        for operation in ("push_chunks", "read_dataset_chunks"):
            assert (served[operation] == local) == (node == "pc")

    def has_logs():
        return str(server.port) in jobctl("job", "logs", server.job).text

    cloud.kill()
    assert has_logs()
    laptop = Jobctl(lambda: discover(Given(), os.environ))
    assert laptop.nodes.local.find("pc")[1].urls == (local,)
    with forwarded(laptop, server) as port:
        assert port.works()
    with Client() as client:
        client.datasets.download("pc", "during-outage")

    pc.kill()
    too_early_s = time.time() - limits.LOCAL_TRUST_HOURS * 3600
    (pc.data / "tls" / "last-contact").write_text(str(int(too_early_s * 1000)))
    pc.launch()
    until(lambda: "(LOCAL_TRUST_HOURS)" in jobctl("job", "list").err)
    time.sleep(2)  # a node that wrongly took itself for current would have renewed its trust
    assert "(LOCAL_TRUST_HOURS)" in jobctl("job", "list").err
    cloud.start()
    until(lambda: jobctl("dataset", "push", "pc", "for-pc") and served["offer_chunks"] == local)

"""What an empty node says while nobody lets it in."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from actors.errors import Unauthenticated
from actors.runtime.hosts.clock import SystemClock
from jobd.dev.free_port import free_port
from jobd.node.config import Config, NodeSection
from jobd.node.config.cluster import ClusterSection
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.data.link_keys import LinkKeys
from jobd.node.wiring import entrance as entrance_module
from jobd.node.wiring import link_trouble
from jobd.node.wiring.entrance import Entrance
from jobd.node.wiring.port_keys import open_keys
from tests.support.waiting import eventually

pytestmark = pytest.mark.quick


def test_it_says_why_a_node_does_not_answer(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(link_trouble, "TELL_EVERY_S", 0.2)
    nobody = f"127.0.0.1:{free_port()}"

    async def act() -> None:
        directory = NodeDirectory.open(tmp_path, new_id=new_node_id())
        entrance = Entrance(Config(), directory, "tcp://127.0.0.1:0", None)
        joining = asyncio.ensure_future(entrance.join([nobody], ""))
        await eventually(lambda: "can't be reached" in caplog.text)
        joining.cancel()
        await entrance.close()

    asyncio.run(asyncio.wait_for(act(), 60))
    assert f"node {nobody} can't be reached: nothing is listening there" in caplog.text


def test_a_node_on_loopback_that_is_none_of_its_peers_prints_its_missing_settings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(entrance_module, "_FIND_SELF_S", 0.0)
    port = free_port()
    peers = tuple(f"127.0.1.{number}:{port}" for number in (1, 2, 3))
    cluster = ClusterSection(bootstrap_peers=peers)

    async def act() -> None:
        directory = NodeDirectory.open(tmp_path, new_id=new_node_id())
        config = Config(node=NodeSection(name="127.0.1.2"), cluster=cluster)
        entrance = Entrance(config, directory, f"tcp://127.0.0.1:{port}", None)
        forming = asyncio.ensure_future(entrance.form())
        await eventually(lambda: "the cluster can't form" in caplog.text)
        forming.cancel()
        await entrance.close()

    asyncio.run(asyncio.wait_for(act(), 60))
    assert f"`jobd keys new --data {tmp_path}`" in caplog.text
    lines = f'  bind: "0.0.0.0:{port}"\n  advertise: "{peers[1]}"\n  keys: {{"{peers[0]}": "KEY", '
    assert lines in caplog.text


def test_who_proves_no_key_is_nobody_also_where_it_dials_without_one(tmp_path: Path) -> None:
    async def act() -> None:
        LinkKeys(tmp_path).make()
        keys = open_keys(tmp_path, Config().cluster, SystemClock())
        directory = NodeDirectory.open(tmp_path, new_id=new_node_id())
        entrance = Entrance(Config(), directory, "tcp://127.0.0.1:0", keys)
        with pytest.raises(Unauthenticated, match="no join token was given"):
            await entrance.join([f"127.0.0.1:{free_port()}"], "")
        directory.belong(new_node_id())  # it was let in before, by a token that is used up
        joining = asyncio.ensure_future(entrance.join([f"127.0.0.1:{free_port()}"], ""))
        await eventually(lambda: entrance._keys is not None)
        assert entrance._keys.allow(b"") == ""
        joining.cancel()
        await entrance.close()

    asyncio.run(asyncio.wait_for(act(), 60))

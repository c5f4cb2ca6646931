"""What an empty node says while nobody lets it in."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from actors.errors import Unauthenticated
from actors.runtime.hosts.clock import SystemClock
from jobd.config import Config
from jobd.dev.free_port import free_port
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.data.link_keys import LinkKeys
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

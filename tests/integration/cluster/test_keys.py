"""A node with keys: who gets in at its cluster port, and how nodes with keys join and form."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

import jobd.client
from actors import limits
from actors.core.disk.ports import StateStore
from actors.errors import ActorUnavailable, ConfigError, Forbidden, Unauthenticated
from actors.runtime.hosts.clock import SystemClock
from actors.runtime.link.outbound import Outbound
from actors.runtime.transport.curve import new_curve
from jobd.dev.free_port import free_port
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.wiring import entrance
from jobd.node.wiring.port_keys import open_keys
from jobd.node.wiring.snapshots import IncomingFolder
from jobd.transport.keys import curve_for
from tests.integration.cluster.three import SLOW_S, Three, offline, put, read
from tests.integration.node_process import NodeProcess, until


def keys(*args: str) -> str:
    """Run `jobd keys`."""
    done = offline("keys", *args)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def address_of(node: NodeProcess) -> str:
    """Return KEY@HOST:PORT of a node that runs."""
    found: str = json.loads((node.data / "run" / "node.json").read_text())["cluster"]
    return found


@pytest.fixture(scope="module")
def locked(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """A node with keys on loopback, and a client's key on its list."""
    folder = tmp_path_factory.mktemp("locked")
    data = folder / "data"
    own = keys("new", "--data", str(data))
    assert keys("show", "--data", str(data)) == own
    client = keys("new", "--client", str(folder / "client.curve"))
    keys("allow", "client", "ci", client, "--data", str(data))
    node = NodeProcess(data).start()
    assert address_of(node).startswith(f"{own}@127.0.0.1:")
    yield node
    node.end()


@pytest.fixture(autouse=True)
def _nowhere(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    for name in ("JOBD_DATA", "JOBD_KEY_FILE", "JOBD_ADDRESS", "XDG_RUNTIME_DIR"):
        monkeypatch.delenv(name, raising=False)


def test_a_client_comes_with_its_key(locked: NodeProcess, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("JOBD_KEY_FILE", str(locked.data.parent / "client.curve"))
    with jobd.client.Client(address_of(locked), token=locked.token) as client:
        assert client.status().slots_total > 0
    with (
        jobd.client.Client(address_of(locked), token="jobd_x_y") as client,
        pytest.raises(Unauthenticated),
    ):
        client.status()


def test_a_client_on_the_same_machine_finds_its_key(
    locked: NodeProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JOBD_DATA", str(locked.data))
    with jobd.client.Client() as client:
        assert client.status().slots_total > 0


def test_a_client_without_a_key_is_told_so(locked: NodeProcess) -> None:
    keyed = address_of(locked)
    with (
        jobd.client.Client(keyed, token=locked.token) as client,
        pytest.raises(ConfigError, match="requires a client key"),
    ):
        client.status()
    bare = keyed.rpartition("@")[2]
    with (
        jobd.client.Client(bare, token=locked.token) as client,
        pytest.raises(ActorUnavailable, match="if it requires a key"),
    ):
        client.status()


def test_a_key_that_is_not_on_the_list_is_refused(
    locked: NodeProcess, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    keys("new", "--client", str(tmp_path / "stranger"))
    monkeypatch.setenv("JOBD_KEY_FILE", str(tmp_path / "stranger"))
    with (
        jobd.client.Client(address_of(locked), token=locked.token) as client,
        pytest.raises(ActorUnavailable, match="doesn't know this client's key"),
    ):
        client.status()


def test_a_key_in_the_store_is_let_in_until_it_is_deleted(
    locked: NodeProcess, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    public = keys("new", "--client", str(tmp_path / "laptop"))
    locked.call("PUT", "/cluster/keys/laptop", {"key": public})
    monkeypatch.setenv("JOBD_KEY_FILE", str(tmp_path / "laptop"))
    with jobd.client.Client(address_of(locked), token=locked.token) as client:
        assert client.status().slots_total > 0
        client.members.delete_key("laptop")
        with pytest.raises((ActorUnavailable, Forbidden)):
            until(lambda: not client.status())


def test_an_impostor_without_the_nodes_key_gets_no_token(
    locked: NodeProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JOBD_KEY_FILE", str(locked.data.parent / "client.curve"))
    other = f"{new_curve().public.hex()}@{address_of(locked).rpartition('@')[2]}"
    assert curve_for(other) is not None
    with (
        jobd.client.Client(other, token=locked.token) as client,
        pytest.raises(ActorUnavailable, match="differs from the one in the address"),
    ):
        client.status()


def test_a_program_links_its_actors_with_a_key(locked: NodeProcess) -> None:
    program = (
        "import actors, sys\n"
        "@actors.remote\n"
        "class Greeter:\n"
        "    @actors.method(scope='read')\n"
        "    def greet(self): return 'hello'\n"
        "actors.connect(sys.argv[1])\n"
        "Greeter.options(name='g').remote()\n"
        "print(actors.get(actors.get_actor('g').greet.remote()))\n"
    )
    told = subprocess.run(
        [sys.executable, "-c", program, f"tcp://{address_of(locked)}"],
        capture_output=True,
        text=True,
        check=False,
        env=os.environ
        | {
            "JOBD_TOKEN": locked.token,
            "JOBD_KEY_FILE": str(locked.data.parent / "client.curve"),
            "PYTHONPATH": str(Path(__file__).parents[3]),
        },
    )
    assert told.stdout == "hello\n", told.stderr


@pytest.mark.thorough
def test_a_join_that_was_cut_short_goes_on_by_the_same_command(
    locked: NodeProcess, tmp_path: Path
) -> None:
    data = tmp_path / "data"
    keys("new", "--data", str(data))
    minted = locked.call("POST", "/cluster/join-tokens", {"ttl": "10m"})
    address = address_of(locked).rpartition("@")[2]
    port = f"--cluster=127.0.0.1:{free_port()}"  # where it says that it is reached
    (tmp_path / "join.token").write_text(f"{minted['token']}\n")
    token = f"--join-token-file={tmp_path / 'join.token'}"
    node = NodeProcess(data, port, "--join", address, token)
    cluster = locked.call("GET", "/cluster")["cluster"]
    try:
        node.launch()
        until(lambda: (data / "node.json").exists() and cluster in (data / "node.json").read_text())
        node.kill()
        assert not (data / "log").exists(), "it was let in, and has nothing yet"
        node.start()  # by its own key: its token is used up
        assert node.call("GET", "/cluster")["cluster"] == cluster
    finally:
        node.end()


@pytest.mark.thorough
def test_a_snapshot_that_takes_longer_than_a_heartbeat_is_not_cut_off(
    locked: NodeProcess,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class Slow(IncomingFolder):
        def begin(self) -> StateStore:
            time.sleep(3 * limits.HEARTBEAT_S)
            return super().begin()

    refused: list[object] = []
    monkeypatch.setattr(entrance, "IncomingFolder", Slow)
    monkeypatch.setattr(Outbound, "report", lambda *args, **_: refused.append(args))
    data = tmp_path / "data"
    keys("new", "--data", str(data))
    minted = locked.call("POST", "/cluster/join-tokens", {"ttl": "10m"})
    host = address_of(locked).rpartition("@")[2]

    async def act() -> None:
        directory = NodeDirectory.open(data, new_id=new_node_id())
        own = open_keys(data, Config().cluster, SystemClock())
        joining = entrance.Entrance(Config(), directory, f"tcp://127.0.0.1:{free_port()}", own)
        try:
            await joining.join([host], minted["token"])
        finally:
            await joining.close()

    asyncio.run(asyncio.wait_for(act(), 60))
    assert not refused


def test_a_node_without_keys_refuses_to_listen_elsewhere(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path / "data", "--cluster=0.0.0.0:0")
    node.launch()
    assert node.exit_code() == 78
    assert "jobd keys new" in node.log()
    keys("new", "--data", str(tmp_path / "data"))
    node.start()
    try:
        [shown] = node.call("GET", "/nodes")["items"]
        assert shown["addresses"]["cluster"].startswith("0.0.0.0:")
        assert address_of(node).rpartition("@")[2].startswith("127.0.0.1:")  # for local clients
    finally:
        node.end()


def test_nodes_with_keys_form_a_cluster_and_one_joins(tmp_path: Path) -> None:
    nodes = Three(tmp_path)
    try:
        for n in (1, 2, 3, 4):
            keys("new", "--data", str(tmp_path / f"n{n}"))
        named = ",".join(
            f"127.0.0.1:{nodes.ports[n]}={keys('show', '--data', str(tmp_path / f'n{n}'))}"
            for n in (1, 2, 3)
        )
        for n in (1, 2, 3):
            nodes.make(n).environment["JOBD_CFG_CLUSTER__KEYS"] = named
        nodes.launch(1, 2, 3)
        put(nodes.nodes[1], "a", b'"one"')
        until(lambda: read(nodes.nodes[3], "a"), SLOW_S)
        nodes.join(4)
        until(lambda: read(nodes.nodes[4], "a"), SLOW_S)
        nodes.nodes[4].kill()
        nodes.launch(4)  # by its own key now: its token is used up
        put(nodes.nodes[4], "b", b'"two"')
    finally:
        nodes.end()


@pytest.mark.thorough
def test_a_node_with_keys_joins_one_that_says_nothing_of_where_it_is(tmp_path: Path) -> None:
    nodes = Three(tmp_path)
    try:
        for n in (1, 2):
            keys("new", "--data", str(tmp_path / f"n{n}"))
        nodes.make(1, f"--cluster=0.0.0.0:{nodes.ports[1]}", forms=False)
        nodes.launch(1)
        put(nodes.nodes[1], "a", b'"one"')
        nodes.join(2)
        until(lambda: read(nodes.nodes[2], "a"), SLOW_S)
        for n in (1, 2):
            nodes.nodes[n].kill()
        nodes.launch(1, 2)
        put(nodes.nodes[2], "b", b'"two"')
    finally:
        nodes.end()

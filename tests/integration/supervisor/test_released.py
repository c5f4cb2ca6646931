"""A job supervisor of an earlier release, left running by an upgrade, serves the new node.

Each archive in `released/` has the modules of `actors` that such a process had loaded, as their
release had them.
"""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from actors.core.supervisor.launch import SecretValues
from actors.core.supervisor.supervisor_protocol import Ack, Exec, Kill
from actors.errors import Conflict
from actors.runners.job_supervisor.client import connect_shell
from tests.environments.upgrade.releases import unpack
from tests.integration.node_process import until
from tests.integration.supervisor.node import (
    WAIT_S,
    Node,
    attempt,
    is_alive,
    run,
    serves,
    shell,
    start_before_the_upgrade,
    text_of,
)

RELEASED = Path(__file__).with_name("released")
SERVE = """
import sys
from pathlib import Path
sys.path.insert(0, sys.argv[1])
from actors.runners.job_supervisor import __main__
assert __main__.__file__.startswith(sys.argv[1]), __main__.__file__
__main__.serve(Path(sys.argv[2]))
"""
SERVE_AS_0_9_0 = """
import sys
from pathlib import Path
from actors.core.supervisor import attempt_registry
attempt_registry.SUPERVISOR_SCHEMA = 0
from actors.runners.job_supervisor import __main__
__main__.serve(Path(sys.argv[1]))
"""


@pytest.fixture(params=["job_supervisor_1"])
def released(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[subprocess.Popen[bytes]]:
    """The released job supervisor, serving `data`."""
    try:
        os.waitpid(os.posix_spawnp("true", ["true"], {}, setsid=True), 0)
    except NotImplementedError:
        pytest.skip("that release needs posix_spawn with setsid, which this Python lacks")
    code, data = tmp_path / "code", tmp_path / "data"
    unpack(RELEASED / f"{request.param}.tar.xz", code)
    process = subprocess.Popen([sys.executable, "-I", "-c", SERVE, str(code), str(data)])
    until(lambda: serves(data), WAIT_S)
    yield process
    process.kill()
    process.wait()


def test_it_goes_on_and_takes_new_attempts(
    released: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    data, go = tmp_path / "data", tmp_path / "go"
    waits = shell(f"echo a; until test -e {go}; do sleep 0.05; done; exit 3")
    start_before_the_upgrade(data, waits)

    async def scenario() -> None:
        node = await Node(data, incarnation=2).connect()
        assert node.welcome.pid == released.pid
        assert not node.welcome.may_start_attempts
        assert [held.state for held in (await node.held()).values()] == ["running"]
        with pytest.raises(Conflict, match="of an earlier release"):
            await connect_shell(data, Exec(attempt("j"), ("true",)))
        go.touch()
        assert (await node.ended()).code == 3
        assert text_of(data) == b"a\n"

        secret = shell('echo "<$T>"; echo 7 > $JOBD_OUTPUT', secrets=SecretValues({"T": "s3cret"}))
        assert (await node.run(secret, "new")).output == b"7"
        assert text_of(data, "new") == b"<***>\n"

        await node.start(shell("sleep 60"), "long")
        node.client.send(Kill(attempt("long"), "cancelled", 1000))
        assert (await node.ended("long")).reason == "killed"
        for name in ("j", "new", "long"):
            node.client.send(Ack(attempt(name)))
        assert await node.held() == {}
        await node.client.close()

    asyncio.run(scenario())


def test_one_that_holds_nothing_is_replaced(
    released: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    async def scenario(node: Node) -> None:
        assert node.welcome.pid != released.pid
        assert released.wait(WAIT_S) == -signal.SIGKILL
        assert (await node.run(shell("exit 3"))).code == 3

    run(scenario, tmp_path / "data")


def test_an_idle_supervisor_with_all_capabilities_but_no_schema_is_replaced(tmp_path):
    """Otherwise an upgraded node would keep the faults of that release until a reboot."""

    async def scenario(node):
        assert node.welcome.pid != old.pid

    old = subprocess.Popen([sys.executable, "-I", "-c", SERVE_AS_0_9_0, str(tmp_path)])
    try:
        until(lambda: serves(tmp_path), WAIT_S)
        run(scenario, tmp_path)
    finally:
        old.kill()
        old.wait()


def test_a_successor_takes_over_what_it_held(
    released: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    """Its spool has no journal. The one that its successor begins tells the next one the same."""
    data, key = tmp_path / "data", attempt("j")
    start_before_the_upgrade(data, shell("echo a; echo $$; exec sleep 60"))

    async def scenario() -> None:
        node = await Node(data, 2).connect()
        assert node.welcome.pid == released.pid
        ends = {attempt("done"): await node.run(shell("echo 7 > $JOBD_OUTPUT; exit 5"), "done")}
        while (await node.held())[key].log_seq < 2:
            await asyncio.sleep(0.05)
        for incarnation in (3, 4):
            await node.end()
            node = await Node(data, incarnation).connect()
            held = await node.held()
            lost = held[key].exit
            assert lost is not None
            assert (lost.reason, lost.log_seq) == ("lost", 2)
            ends.setdefault(key, lost)
            assert {each.attempt: (each.fence, each.exit) for each in held.values()} == {
                held_key: (1, end) for held_key, end in ends.items()
            }
            said, pid = text_of(data).split()
            assert said == b"a"
            assert not is_alive(int(pid))
        for ended in ends:
            node.client.send(Ack(ended))
        assert await node.held() == {}
        assert list((data / "spool").glob("[!.]*")) == []
        await node.end()

    asyncio.run(scenario())

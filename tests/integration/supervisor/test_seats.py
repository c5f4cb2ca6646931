"""An outdated job supervisor finishes its attempts, while a current one gets the new attempts."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
from functools import partial

import pytest

from actors.backends.spool.endpoint import used_seats
from actors.backends.spool.spool import read_exit
from actors.core.supervisor.supervisor_protocol import Ack, Exec, Kill, Start
from actors.runners.job_supervisor.client import SupervisorClient, connect_shell
from actors.runners.job_supervisor.seats import Seats
from tests.integration.node_process import until
from tests.integration.supervisor.node import (
    WAIT_S,
    Node,
    attempt,
    is_alive,
    serves,
    shell,
    start_before_the_upgrade,
    text_of,
)

SERVE_AS_OUTDATED = """
import sys
from pathlib import Path
from actors.core.supervisor import attempt_registry
attempt_registry.SUPERVISOR_SCHEMA, attempt_registry.CAPABILITIES = 0, ("secrets", "exec")
from actors.runners.job_supervisor import __main__
__main__.serve(Path(sys.argv[1]), linger_s=2)
"""


class Upgrade:
    """A directory whose outdated supervisor runs the attempt `old`, which waits for `finish`."""

    def __init__(self, data):
        self.data, self.nodes = data, []
        self.old = subprocess.Popen([sys.executable, "-I", "-c", SERVE_AS_OUTDATED, str(data)])
        self.waits = shell(f"echo $PPID; until test -e {data}/go; do sleep 0.02; done; exit 3")

    def finish(self):
        (self.data / "go").touch()

    async def restart(self):
        if self.nodes:
            await self.nodes[-1].client.close()
        node = Node(self.data)
        make = partial(SupervisorClient, self.data, "n1", len(self.nodes) + 2)
        node.client = Seats(self.data, make, node._take, node._lose)
        self.nodes.append(await node.connect())
        return node

    def run(self, scenario):
        async def whole():
            try:
                await scenario(await self.restart())
            finally:
                for node in self.nodes:
                    await node.end()

        asyncio.run(whole())


@pytest.fixture
def upgrade(tmp_path):
    made = Upgrade(tmp_path)
    try:
        until(lambda: serves(tmp_path), WAIT_S)
        start_before_the_upgrade(tmp_path, made.waits)
        yield made
    finally:
        made.finish()
        made.old.kill()
        made.old.wait()


def test_each_supervisor_serves_its_own_attempts_across_restarts(upgrade):
    async def scenario(node):
        current = node.welcome.pid
        node.client.send(Start(attempt("j"), 1, upgrade.waits))  # a repetition spawns nothing
        await node.start(upgrade.waits, "new")

        node = await upgrade.restart()
        assert node.welcome.pid == current
        assert [each.state for each in (await node.held()).values()] == ["running"] * 2
        for name in ("j", "new"):
            ran = upgrade.data / f"shell-{name}"
            with await connect_shell(upgrade.data, Exec(attempt(name), ("touch", str(ran)))):
                await asyncio.to_thread(until, ran.exists, WAIT_S)
        node.client.send(Kill(attempt("j"), "cancelled", 1000))
        assert (await node.ended()).reason == "killed"
        assert int(text_of(upgrade.data)) == upgrade.old.pid != current
        node.client.send(Ack(attempt("j")))
        assert await asyncio.to_thread(upgrade.old.wait, WAIT_S) == 0
        assert (used_seats(upgrade.data), node.lost) == ([1], False)

        upgrade.finish()
        assert (await node.ended("new")).code == 3
        assert int(text_of(upgrade.data, "new")) == current

    upgrade.run(scenario)


def test_an_exit_while_no_node_runs_is_reported_once(upgrade):
    """As in containerd#6771, where the shim stayed, and nomad#10449, where the job ran again."""

    async def scenario(node):
        await node.client.close()
        upgrade.finish()
        until(lambda: read_exit(upgrade.data / "spool", attempt("j")), WAIT_S)
        node = await upgrade.restart()
        assert (await node.held())[attempt("j")].exit.code == 3
        node.client.send(Ack(attempt("j")))
        assert await (await upgrade.restart()).held() == {}
        await asyncio.to_thread(upgrade.old.wait, WAIT_S)

    upgrade.run(scenario)


def test_a_stop_survives_a_restart_of_the_node(upgrade):
    """As in containerd#12600, where the container seemed to run for ever."""

    async def scenario(node):
        node.client.send(Kill(attempt("j"), "cancelled", 1000))
        node = await upgrade.restart()
        end = (await node.held())[attempt("j")].exit or await node.ended()
        assert (end.reason, end.kill_reason) == ("killed", "cancelled")

    upgrade.run(scenario)


def test_the_death_of_the_old_supervisor_costs_only_its_own_attempts(upgrade):
    """As in nomad#632, where the task lived on, and nomad#14043, where nothing started again."""

    async def scenario(node):
        survivor = await node.start(upgrade.waits, "new")
        os.kill(upgrade.old.pid, signal.SIGKILL)
        await node.until(lambda: node.lost)
        node = await upgrade.restart()
        held = await node.held()
        assert (held[attempt("j")].exit.reason, held[attempt("new")].state) == ("lost", "running")
        assert is_alive(survivor)
        assert (await node.run(shell("exit 5"), "later")).code == 5
        upgrade.finish()
        assert (await node.ended("new")).code == 3

    upgrade.run(scenario)

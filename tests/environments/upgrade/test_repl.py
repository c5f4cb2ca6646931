"""A program for the REPL of 0.7.0 prints the same today, also against a node of 0.7.0."""

import os
import subprocess
import sys

import pytest

from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first

PROGRAM = """
from actors.runtime.messages.signals import Ping
client.submit({"name": "a", "type": "command", "cmd": "true"}, wait=True)
client.streams.create("orders", partitions=1)
client.pipelines.put("report", {"name": "report", "jobs": {"publish": {"gate": {}}}})
client.pipelines.trigger("report", idempotency_key="once")
client.streams.produce("orders", [{"data": 1}])
while not actors("/run/"):
    pass
for prefix in "/scheduler", "/run/", "/partition/", "/replica", "/slot/", "/gpus", "/home":
    address = actors(prefix)[0].address
    actor = actors[address]
    assert actor.address == actor.view().address == actor.inspect().address == address
    assert repr(actor)
    try:
        actor.watch(0.01)
    except errors.AskTimeout:
        print(prefix, actor.view().state, actor.ping(), actor.ask(Ping()))
"""


@pytest.mark.parametrize("is_node_older", [True, False])
def test_the_released_functions_remain(is_node_older, tmp_path):
    older, node = checkout_of("0.7.0") / ".venv/bin/python", NodeProcess(tmp_path / "data")
    if is_node_older:
        node.use_python(older)
    variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "JOBD_DATA": str(node.data)}
    try:
        node.start()
        before, now = (
            subprocess.check_output(
                [python, "-m", "jobd", "repl"],
                input=PROGRAM,
                env=variables,
                cwd=tmp_path,
                text=True,
            )
            for python in (older, sys.executable)
        )
    finally:
        node.end()
    assert now == before and len(now.splitlines()) == 7

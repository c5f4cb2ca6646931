"""confluent-kafka starts a new partition only at a moment when none of its commits is in flight."""

from __future__ import annotations

import asyncio
from contextlib import ExitStack, closing

import pytest

from jobd.api.gateway.groups import Groups
from jobd.node.kafka.session import Session
from tests.integration.kafka.environments import python_clients
from tests.integration.kafka.running import Program
from tests.integration.node_process import until
from tests.support.progress import Progress


def late(function, delay_s):
    async def delayed(*arguments):
        await asyncio.sleep(delay_s)
        return await function(*arguments)

    return delayed


@pytest.mark.slow
def test_a_cooperative_member_takes_over_a_partition_although_its_owner_is_slow(
    node, listener, tmp_path, monkeypatch
):
    python = python_clients(tmp_path)
    with ExitStack() as stack:

        def start(name, program, argument):
            command = [*python, program, listener.address, node.token, "t", argument]
            return stack.enter_context(closing(Program(command, tmp_path / f"{name}.out")))

        producer = start("a", "produce", "a")
        leaves, stays = (start(name, "consume", "cooperative-sticky") for name in "bc")
        progress = Progress(node, "t", "readers", [producer, leaves, stays])
        stack.enter_context(progress.reporting())
        until(lambda: leaves.size() and stays.size())
        progress.check()
        monkeypatch.setattr(Groups, "_ask", late(Groups._ask, 0.5))
        # The member's next commit is then in flight when it learns the partition's offset.
        monkeypatch.setattr(Session, "catch_up", late(Session.catch_up, 0.4))
        leaves.stop()
        progress.check(30)
        assert "session timed out" not in (tmp_path / "c.log").read_text()

"""What a node that stops has on disk."""

from __future__ import annotations

from typing import Any

import pytest

from actors import addresses
from actors.core.consensus.chain import Chain
from actors.core.consensus.group import Input, Tick
from actors.core.store.state import State
from actors.runtime import SimHost
from actors.store.image_backlog import ImageBacklog
from actors.store.replica import ConsensusReplica, Settle
from tests.support.lone_group import alone


def test_the_log_has_what_the_image_has(monkeypatch: pytest.MonkeyPatch) -> None:
    steps: list[Input] = []

    def step(self: Chain, event: Input, now_ms: int) -> Any:
        steps.append(event)
        return usual(self, event, now_ms)

    usual = Chain.step
    monkeypatch.setattr(Chain, "step", step)
    host = SimHost(1)
    backlog = ImageBacklog({}, [])
    host.spawn(
        lambda: ConsensusReplica(alone("n"), State(), node="n", backlog=backlog), addresses.REPLICA
    )
    host.run_for(0.1)
    settled = host.ask(addresses.REPLICA, Settle())
    host.run_for(0.1)
    assert settled.done
    assert steps[-1] == Tick(is_last=True)

"""A job on a node that can't open secrets yet waits for the key, and fails only when none comes."""

from __future__ import annotations

from typing import Any

import pytest

from actors import limits
from actors.core.job.attempt.launch import launch
from actors.core.security.sealing import Vault
from actors.core.store.txn import Txn
from actors.errors import Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.secret import Secret
from actors.model.trace import SpanContext
from tests.sim.node.driving import ask, started, state_of, submit, with_
from tests.unit.limits.reaching import states

SPEC = with_(secrets={"DB": "db"})
OF: dict[str, Any] = {
    "job_id": "j",
    "task_index": 0,
    "n": 1,
    "fence": 1,
    "node": "n",
    "trace": SpanContext("0" * 32, "0" * 16),
}


def not_yet(name: str) -> str:
    raise Unavailable("the sealing key is not wrapped for this node yet", remedy="start b")


@pytest.mark.limits(SECRETS_WAIT_S=4)
@pytest.mark.parametrize("is_late", [False, True])
def test_it_starts_once_the_key_is_there(monkeypatch: pytest.MonkeyPatch, is_late: bool) -> None:
    monkeypatch.setattr(Vault, "open", lambda _, name: opened(name))
    sim = started()
    clock = sim.machine.host.clock
    there_s = clock.monotonic_s() + limits.SECRETS_WAIT_S * (3 if is_late else 0.5)

    def opened(name: str) -> str:
        return "swordfish" if clock.monotonic_s() >= there_s else not_yet(name)

    put = Txn((), ((keys.secret("db"), encode(Secret(1, b"", b"", 0))),))
    ask(sim, sim.node.gateway._writer.write(lambda: put))
    job_id = submit(sim, SPEC).job_id
    assert sim.run_until(lambda: sim.node.state.count("attempt") == 1, 10.0)
    sim.run_until(lambda: not sim.node.state.count("attempt"), 2 * limits.SECRETS_WAIT_S)
    if is_late:
        job = sim.node.state.get(keys.job(job_id)).record
        assert (job.state, job.reason) == ("failed", "spawn")
        assert states("SECRETS_WAIT_S", job.detail) and "start b" in job.detail
        sim.run_until(lambda: clock.monotonic_s() >= there_s, 60.0)
        job_id = submit(sim, SPEC).job_id
        sim.run_until(lambda: state_of(sim, keys.job(job_id)) == "succeeded", 60.0)
    assert state_of(sim, keys.job(job_id)) == "succeeded"
    assert clock.monotonic_s() >= there_s


def test_who_may_wait_no_longer_is_refused_with_the_reason() -> None:
    with pytest.raises(Unavailable):
        launch(SPEC, not_yet, may_wait=True, **OF)
    refused = launch(SPEC, not_yet, may_wait=False, **OF)
    assert "not wrapped for this node yet" in refused.refusal

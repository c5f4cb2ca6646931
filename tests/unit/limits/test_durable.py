"""The calls of a durable function: their limit, and what the store keeps for them."""

from __future__ import annotations

import pytest

from actors.core.job import accept
from actors.core.job.calls import record_call
from actors.core.store.txn import Txn
from actors.errors import TooLarge
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.level import Level
from actors.model.spec import JobSpec


@pytest.mark.limits(DURABLE_CALLS=1)
def test_a_call_beyond_the_limit_is_refused(node) -> None:
    state, now_ms, sleep = node.node.state, node.node.clock.now_ms(), CallRecord("sleep", "")
    node.do(node.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    spec, job_id = JobSpec(name="f", type="command", durable=True), make_id(now_ms, 1)
    txn = accept(state, spec, job_id, now_ms=now_ms, principal="", body_hash="")
    node.do(node.node.commit, txn)
    attempt = node.do(node.node.start, job_id)
    node.do(node.node.commit, record_call(state, attempt, 1, sleep, Txn((), ())))
    with pytest.raises(TooLarge, match="DURABLE_CALLS"):
        record_call(state, attempt, 2, sleep, Txn((), ()))

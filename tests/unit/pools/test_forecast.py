"""A forecast doesn't promise that a pool will start a job at once."""

from __future__ import annotations

from actors.core.placement import NodeCapacity, NodeRoom, PoolRoom
from actors.core.scheduling.explain import forecast
from actors.core.spec import job_from_mapping
from actors.core.store.state import State


def test_a_job_would_be_handed_over_rather_than_started():
    written = {"name": "a", "type": "command", "cmd": "true", "placement": {"pool": "big"}}
    capacity = NodeCapacity("n1", 2, 2, 2000, 2000, 2**30, 2**30, frozenset(("pool/big",)))
    node = NodeRoom(capacity, pools={"big": PoolRoom(kind="ray", slots=9, ahead=9)})
    (reason,) = forecast(State(), job_from_mapping(written, now_ms=1), [node], 1)["reasons"]
    assert reason["message"] == "a node would hand the job over to pool big immediately"

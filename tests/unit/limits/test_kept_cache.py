"""Cached outputs and artifacts that have outlived those of their jobs."""

from __future__ import annotations

import pytest

from actors.core.history.history import EndedJob
from actors.core.history.past_job import PastJob
from actors.core.job import Ending
from actors.core.store.txn import Txn
from actors.errors import NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from jobd.api.jobs.large_output import large_output
from tests.integration.node_process import Refused
from tests.unit.limits.kept import DAY_S, OUTPUT, TEXT
from tests.unit.limits.kept_files import leave, send


def test_a_hit_in_the_history_has_its_output_until_the_cached_result_expires(node) -> None:
    node.do(node.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    first, ending = node.submit(cache="20d"), Ending("succeeded", "exit", output=OUTPUT, data=TEXT)
    node.do(lambda: node.node.end(node.node.start(first), ending))
    hit = node.submit(cache="20d")
    job, spec = (node.node.state.get(key(hit)).record for key in (keys.job, keys.spec))
    assert job.reason == "cached"
    past = PastJob(EndedJob(hit, 1, job, spec, None, OUTPUT))

    async def read() -> list[bytes]:
        return [piece async for piece in await large_output(node.node.gateway, past, hit, 0)]

    node.pass_time(15 * DAY_S)
    assert not node.stored("job")
    assert node.wait(read()) == [TEXT]
    node.pass_time(6 * DAY_S)
    with pytest.raises(NotFound, match=f"job {hit} reused the output of job {first}"):
        node.wait(read())


@pytest.mark.slow
def test_artifacts_that_only_the_cache_holds_make_room(small) -> None:
    small.do(small.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    leave(small, small.submit(cache="20d", artifacts={"paths": ["out"], "keep": "2d"}))
    small.pass_time(DAY_S)
    with pytest.raises(Refused, match="room"):
        send(small)
    small.pass_time(2 * DAY_S)
    assert small.stored("cache")
    send(small)
    assert small.stored("cache") == small.stored("cachename") == []

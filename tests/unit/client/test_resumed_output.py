"""The download of an output continues where its connection broke."""

from __future__ import annotations

import asyncio
import hashlib
import json

import pytest

from actors.core.store.txn import Txn
from actors.errors import ActorUnavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Output
from jobd.client import AsyncClient
from jobd.client.output_writer import Writer

VALUE = list(range(200_000))
CONTENT = json.dumps(VALUE).encode()


@pytest.fixture
def job(door, client, tmp_path):
    job = client.submit({"name": "t", "type": "command", "cmd": "true"})
    output = Output(None, len(CONTENT), hashlib.sha256(CONTENT).hexdigest())
    door.do(door.node.commit, Txn((), ((keys.output(job.id, 0), encode(output)),)))
    door.node.outputs[job.id, 0] = file = tmp_path / "kept"
    file.write_bytes(CONTENT)
    return job


@pytest.fixture(autouse=True)
def sizes(monkeypatch):
    """Lose the connection after the first piece, and give the sizes of all pieces."""

    def breaking(writer, piece):
        write(writer, piece)
        sizes.append(len(piece))
        if len(sizes) == 1:
            raise ActorUnavailable("the connection broke", maybe_executed=True)

    write, sizes = Writer.write, []
    monkeypatch.setattr(Writer, "write", breaking)
    return sizes


def test_no_byte_travels_twice(client, job, sizes, tmp_path):
    client.download(job, tmp_path / "got")
    assert (tmp_path / "got").read_bytes() == CONTENT
    assert sum(sizes) == len(CONTENT)


@pytest.mark.slow
def test_the_asyncio_client_resumes_a_value(door, job, sizes):
    async def read():
        async with AsyncClient(door.address, token=door.token) as client:
            return await client.output(job)

    assert asyncio.run(read()) == VALUE
    assert sum(sizes) == len(CONTENT)

"""A coroutine that waits for a node leaves the loop's default executor to the rest of a program."""

from __future__ import annotations

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import jobd
from actors import limits
from actors.errors import ActorUnavailable
from jobd.client import AsyncClient
from jobd.client.retry import without_waiting
from jobd.client.runner import Runner
from jobd.transport.async_connection import AsyncConnection
from jobd.transport.failures import unreachable
from tests.unit.client.door import only_http, only_zeromq


@jobd.job(files=[])
def nap(): ...


class Forbidden(ThreadPoolExecutor):
    def submit(self, function, /, *_):
        raise AssertionError(f"{function} takes a shared thread")


@pytest.mark.slow
def test_no_method_of_a_call_takes_a_shared_thread(door, client):
    async def main():
        asyncio.get_running_loop().set_default_executor(Forbidden())
        call = await nap.options(client=client).submit_async()
        assert (await call.done_async(), await call.progress_async()) == (False, None)
        await call.cancel_async()
        with pytest.raises(jobd.JobFailed, match="cancelled"):
            await call.result_async(logs=True)
        async with AsyncClient(door.address, token=door.token) as own:
            await own.status()

    asyncio.run(main())


@only_zeromq
def test_concurrent_calls_share_one_wait_for_a_frozen_node(door, monkeypatch):
    tries = []

    async def time_out(_context, address, _token):
        tries.append(address)
        await asyncio.sleep(0.01)
        raise unreachable(address, "the handshake timed out")

    async def main():
        async with AsyncClient(door.address, token=door.token, timeout_s=0) as client:
            calls = (client.status() for _ in range(14))
            return await asyncio.gather(*calls, return_exceptions=True)

    monkeypatch.setattr(AsyncConnection, "open", time_out)
    errors = asyncio.run(main())
    assert all(type(each) is ActorUnavailable and "timed out" in each.message for each in errors)
    assert len(tries) == 1


@only_http
def test_overdue_requests_do_not_each_wait_for_a_frozen_node(door, monkeypatch):
    tries = []

    def time_out(_runner, _asked, place, _retry):
        tries.append(place)
        time.sleep(0.05)
        raise unreachable(place, "timed out")

    async def main():
        async with AsyncClient(door.address, token=door.token) as client:
            with without_waiting():
                calls = (client.status() for _ in range(14))
                return await asyncio.gather(*calls, return_exceptions=True)

    monkeypatch.setattr(limits, "CLIENT_HTTP_CALLS", 2)
    monkeypatch.setattr(Runner, "send", time_out)
    assert {type(each) for each in asyncio.run(main())} == {ActorUnavailable}
    assert len(tries) == 2

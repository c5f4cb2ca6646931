"""The client of the API server, against an overloaded server on loopback."""

import asyncio
from unittest import mock

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes import api
from actors.runners.job_supervisor.pools.kubernetes.access import Access


@pytest.mark.slow
@pytest.mark.parametrize(
    ("asked", "pauses", "status"),
    [(["2", "9999", "soon"], [2, 10, 1], 200), (["1"] * 9, [1, 1, 1], 429)],
)
def test_a_throttled_request_is_repeated_when_the_server_asks(monkeypatch, asked, pauses, status):
    left, sleep = iter(asked), mock.AsyncMock()

    async def respond(_):
        after = next(left, "")
        return web.json_response(200, status=429 if after else 200, headers={"Retry-After": after})

    async def call():
        async with RawTestServer(respond) as server:
            access = Access(server=f"http://127.0.0.1:{server.port}", namespace="n")
            monkeypatch.setattr(api, "read_access", mock.AsyncMock(return_value=access))
            client = api.Api(KubernetesSettings(kubeconfig="/unused"))
            try:
                with mock.patch.object(asyncio, "sleep", sleep):
                    return await client.call("GET", "/lease", int)
            except RejectedError as error:
                return error.status
            finally:
                await client.close()

    assert asyncio.run(call()) == status
    assert [each.args[0] for each in sleep.call_args_list] == pauses

"""A pool that closes leaves no socket behind, even if the API server is slow to end TLS."""

import asyncio
import socket
import ssl
from pathlib import Path
from unittest import mock

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.kubernetes import api, pool
from actors.runners.job_supervisor.pools.kubernetes.access import Access
from tests.support.own_certificate import server_context


def is_established(port):
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return any(row[2] == f"0100007F:{port:04X}" and row[3] == "01" for row in rows)


def test_a_request_that_is_under_way_loses_its_connection(monkeypatch, tmp_path):
    tls = server_context(tmp_path)
    trust = ssl.create_default_context(cafile=tmp_path / "ca.pem")
    monkeypatch.setattr(Access, "tls", lambda _: trust)
    frame = mock.Mock(cluster="c", pool="p", epoch=1, attempts=())
    frame.settings.kubernetes = KubernetesSettings(kubeconfig="/unused")

    async def close_during_a_request():
        holder = pool._Holder(frame, mock.Mock())
        connection, _ = await asyncio.to_thread(server.accept)
        with connection:
            await asyncio.to_thread(connection.recv, 4096)
            assert is_established(port)
            await holder.close()
            assert not is_established(port)

    with tls.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True) as server:
        server.settimeout(60)
        port = server.getsockname()[1]
        access = Access(server=f"https://127.0.0.1:{port}", namespace="n")
        monkeypatch.setattr(api, "read_access", mock.AsyncMock(return_value=access))
        asyncio.run(close_during_a_request())

"""A pool that closes leaves no socket behind, even if the API server is slow to end TLS."""

import socket
import ssl
from pathlib import Path
from unittest import mock

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.kubernetes import api, pool
from actors.runners.job_supervisor.pools.kubernetes.access import Access
from actors.runners.job_supervisor.pools.thread import PoolThread
from tests.integration.node_process import until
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

    with tls.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True) as server:
        server.settimeout(60)
        port = server.getsockname()[1]
        access = Access(server=f"https://127.0.0.1:{port}", namespace="n")
        monkeypatch.setattr(api, "read_access", mock.AsyncMock(return_value=access))
        opened = PoolThread(pool.KubernetesPool(frame, mock.Mock()), mock.Mock())
        with server.accept()[0] as connection:
            connection.recv(4096)
            assert is_established(port)
            opened.close()
            until(opened._loop.is_closed)
            assert not is_established(port)

"""The settings of a Ray pool, and the problems of an address at which there is no Ray."""

from __future__ import annotations

import socket
import threading

import pytest

from actors.core.supervisor.pools.ray import RaySettings
from actors.runners.job_supervisor.pools.errors import PoolError
from actors.runners.job_supervisor.pools.ray.dashboard import Dashboard


@pytest.mark.parametrize(
    ("gateway", "expected"),
    [("", ("head", 7810)), ("other", ("other", 7810)), ("[::1]:9", ("::1", 9))],
)
def test_the_gateway_is_on_the_dashboards_host_by_default(gateway, expected):
    settings = RaySettings(address="https://head:8265/ray", gateway=gateway)
    assert (settings.gateway_address, list(settings.problems())) == (expected, [])


@pytest.mark.parametrize(
    "address", ["head:8265", "ray://head:10001", "http://", "http://a:b", "http://me:pw@head"]
)
def test_an_address_must_be_the_url_of_a_dashboard(address):
    assert [key for key, _ in RaySettings(address=address).problems()] == ["address"]


@pytest.mark.parametrize("gateway", ["http://head:1", "head:0", "head:99999", ":7810", "a..b"])
def test_a_gateway_must_be_a_host_and_a_port(gateway):
    settings = RaySettings(address="http://head", gateway=gateway)
    assert [key for key, _ in settings.problems()] == ["gateway"]


@pytest.mark.parametrize(
    ("answer", "problem", "remedy"),
    [
        (None, "unreachable", "--dashboard-host"),
        (b"\x00\x00\x18\x04\r\n", "unusable", "usual port is 8265"),
        (b"HTTP/1.0 404 No\r\n\r\n<html>", "unusable", "usual port is 8265"),
        (b"HTTP/1.0 200 OK\r\n\r\n<html>", "unusable", "usual port is 8265"),
        (b"HTTP/1.0 401 No\r\n\r\n", "credential", "token: {secret: ray}"),
    ],
)
def test_another_server_is_reported_with_a_remedy(answer, problem, remedy):
    def serve():
        with server.accept()[0] as connection:
            connection.recv(65536)
            connection.sendall(answer)

    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if answer is not None:
            server.listen()
            threading.Thread(target=serve, daemon=True).start()
        with pytest.raises(PoolError) as raised:
            Dashboard(f"http://127.0.0.1:{server.getsockname()[1]}", "", "").jobs()
    assert (raised.value.problem, remedy in str(raised.value)) == (problem, True)

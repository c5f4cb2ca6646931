"""The networks of the laptop and the PC are absent, slow or filtered. The timeouts are real."""

from __future__ import annotations

import subprocess
import sys
import time
from contextlib import ExitStack

import pytest

from actors import limits
from tests.environments.pools.engine import in_network
from tests.integration.node_process import until
from tests.integration.service.three_machines import CLOUD, filtered, throttled
from tests.integration.tunnels import server
from tests.integration.tunnels.forwards import Forwarded, echoes

pytestmark = pytest.mark.timeout(400)
PORT = 6006


@pytest.fixture(scope="module")
def forward(home):
    """A running `jobctl job forward`. This thread is on the laptop."""
    serve = (sys.executable, server.__file__, str(PORT), "127.0.0.1")
    home.laptop.run("jobctl", "job", "create", "train", "--node=pc", "--", *serve)
    until(lambda: home.laptop.run("jobctl", "job", "logs", "train"))
    pipes = dict.fromkeys(("stdout", "stderr"), subprocess.PIPE)
    with home.laptop.start("jobctl", "job", "forward", "train", str(PORT), **pipes) as command:
        try:
            assert command.stdout.readline().startswith(f"Forwarding 127.0.0.1:{PORT} ")
            with in_network(command.pid):
                yield command
        finally:
            command.kill()
    home.laptop.run("jobctl", "job", "cancel", "train")


def offline(inside, machine):
    return filtered(inside, machine, "INPUT ! -i lo -j DROP", "OUTPUT ! -o lo -j DROP")


def connections_to_the_job(inside):
    listing = (*inside["pc"], "ss", "-Htn", "state", "established", f"sport = :{PORT}")
    return subprocess.check_output(listing, text=True).splitlines()


def test_the_nodes_carry_as_many_tunnels_as_their_limit_allows(forward):
    local = Forwarded(PORT)
    until(local.works)
    with ExitStack() as stack:
        connections = []
        for _ in range(limits.TUNNELS // 2):
            connections.append(stack.enter_context(local.connect()))
            assert echoes(connections[-1])
        assert not local.works()
        assert "node cloud already has 256" in next(x for x in forward.stderr if "(TUNNELS)" in x)
        assert all(map(echoes, connections))


def test_a_firewall_between_the_nodes_is_explained(inside, forward):
    until(Forwarded(PORT).works)
    with filtered(inside, "pc", "OUTPUT ! -o lo -p tcp --syn -j REJECT --reject-with tcp-reset"):
        assert not Forwarded(PORT).works()
    complaint = next(line for line in forward.stderr if "no place to meet" in line)
    assert f"node pc can't reach https://{CLOUD}:" in complaint
    assert Forwarded(PORT).works()


def test_a_download_over_a_slow_link_is_not_taken_for_silence(inside, forward):
    until(Forwarded(PORT).works)
    with (
        throttled(inside["cloud"], "to-laptop", "40kbit"),
        Forwarded(PORT).connect("download 1") as connection,
        connection.makefile("rb") as download,
    ):
        assert download.read(300_000) == server.BLOCK[:300_000]


@pytest.mark.parametrize("machine", ["laptop", "pc"])
def test_a_connection_survives_a_short_absence(inside, forward, machine):
    until(Forwarded(PORT).works)
    with Forwarded(PORT).connect() as connection:
        assert echoes(connection)
        with offline(inside, machine):
            connection.sendall(b"y")
            time.sleep(8)
        assert connection.recv(1) == b"y"


@pytest.mark.parametrize("machine", ["laptop", "pc"])
def test_a_long_absence_ends_the_connections_but_not_the_command(inside, forward, machine):
    local = Forwarded(PORT)
    until(local.works)
    with local.connect() as idle, local.connect("download 100000") as stalled:
        assert echoes(idle)
        assert stalled.recv(1)
        with offline(inside, machine):
            assert not local.works()
            until(lambda: not connections_to_the_job(inside), 2 * limits.TUNNEL_SILENCE_S)
            with pytest.raises(ConnectionResetError):
                idle.recv(1)
    until(local.works)
    assert forward.poll() is None

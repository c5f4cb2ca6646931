"""The laptop is in the PC's network, and lines go dead without a reset. The timeouts are real."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.environments.pools.engine import in_network
from tests.integration.node_process import until
from tests.integration.service.three_machines import (
    filtered,
    home_bytes,
    networks,
    set_up,
    throttled,
)
from tests.support.parts import need

pytestmark = pytest.mark.timeout(400)
SIZE = 20_000_000


@pytest.fixture(scope="module")
def inside():
    need("netns", os.geteuid() == 0, "root")
    with networks(at_home=True) as prefixes:
        yield prefixes


@pytest.fixture(scope="module")
def home(inside, tmp_path_factory):
    with set_up(inside, tmp_path_factory.mktemp("home"), "--local-network") as machines:
        until((machines.pc.data / "tls/last-contact").exists)
        yield machines


def push(home, name, size=SIZE):
    """Push new data, and return the seconds."""
    (home.laptop.home / name).mkdir()
    (home.laptop.home / name / "data").write_bytes(os.urandom(size))
    began = time.monotonic()
    home.laptop.run("jobctl", "dataset", "push", name, name, "--node=pc")
    return time.monotonic() - began


def test_transfers_stay_at_home_even_after_the_pc_gets_another_address(inside, home):
    before = home_bytes(inside)
    push(home, "first")
    subprocess.run([*inside["pc"], "ip", "a", "add", "192.168.1.9/24", "dev", "wan"], check=True)
    [known] = (home.laptop.data / "local-listeners").iterdir()
    until(lambda: home.laptop.run("jobctl", "status") and "192.168.1.9" in known.read_text())
    with filtered(inside, "laptop", "OUTPUT -d 192.168.1.2 -j DROP"):
        home.laptop.run("jobctl", "dataset", "download", "first", "--to=back")
    assert home_bytes(inside) - before < SIZE / 20


def test_a_firewall_on_the_pc_costs_less_than_a_second(inside, home):
    direct_s = min(push(home, f"direct{i}", 1) for i in range(3))
    with filtered(inside, "pc", "INPUT -p tcp --dport 8444 -j DROP"):
        delay_s = min(push(home, f"relayed{i}", 1) for i in range(3)) - direct_s
    assert delay_s < 1


def test_a_transfer_leaves_a_dead_path_at_once_but_stays_with_a_slow_pc(inside, home):
    def sent():
        counter = "/sys/class/net/wan/statistics/tx_bytes"
        return int(subprocess.check_output([*inside["laptop"], "cat", counter]))

    with throttled(inside["laptop"], "wan", "20mbit"), ThreadPoolExecutor() as threads:
        sent_before, relayed = sent(), home_bytes(inside) + 200_000
        pushing = threads.submit(push, home, "interrupted", 2 * SIZE)
        until(lambda: sent() > sent_before + 2_000_000)
        home.nodes["pc"].send_signal(signal.SIGSTOP)
        time.sleep(2.5)
        home.nodes["pc"].send_signal(signal.SIGCONT)
        assert home_bytes(inside) < relayed
        with filtered(inside, "pc", "INPUT -s 192.168.1.3 -j DROP"):
            began = time.monotonic()
            until(lambda: home_bytes(inside) > relayed)
            assert time.monotonic() - began < 2.5
            pushing.result()


def test_an_outage_leaves_logs_servers_and_cancelling(inside, home):
    laptop, serve = home.laptop, ["-u", "-m", "http.server", "-b", "127.0.0.1", "6006"]
    spec = {"name": "web", "cmd": sys.executable, "args": serve, "placement": {"node": "pc"}}
    spec |= {"type": "command", "trigger": {"serve": {"port": 6006}}}
    laptop.run("jobctl", "apply", "-f", "-", given=json.dumps(spec))

    laptop.run(
        "jobctl",
        "run",
        "-d",
        "--name=board",
        "--node=pc",
        "--",
        sys.executable,
        *serve[:-1],
        "6007",
    )

    def visit(path, target=("web",)):
        with laptop.start("jobctl", "job", "forward", *target, stdout=subprocess.PIPE) as forward:
            try:
                address = forward.stdout.readline().split()[1]
                with in_network(forward.pid):
                    urllib.request.urlopen(f"http://{address}/{path}", timeout=60).close()
            finally:
                forward.kill()

    visit("")
    with filtered(inside, "router", "FORWARD -o wan -j DROP", "FORWARD -i wan -j DROP"):
        visit("?early")
        time.sleep(10)  # the PC notices
        visit("?late")
        visit("", ("board", "6007"))
        assert "inside" in laptop.run("jobctl", "exec", "board", "--", "/bin/echo", "inside")
        assert "Serving HTTP" in laptop.run("jobctl", "job", "logs", "web")
        program = "from jobd.client import Client; print(list(Client().datasets.list()))"
        laptop.run("python", "-c", program)
        with laptop.start(
            "jobctl", "job", "logs", "-f", "web", stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        ) as logs:
            try:
                time.sleep(6)  # a cut-off node ends an idle stream
                visit("?followed")
                assert any("?followed" in line for line in logs.stdout)
            finally:
                logs.kill()
        laptop.run("jobctl", "job", "cancel", "web")

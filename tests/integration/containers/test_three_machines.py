"""A cloud machine, a PC behind a home router and a laptop, set up as the guide describes.

Each machine is a network namespace. All traffic between them passes the cloud machine's interface,
where it is captured.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tomllib
from contextlib import contextmanager

import pytest

from tests.integration.node_process import until
from tests.integration.service.three_machines import CLOUD, networks, set_up
from tests.support.parts import need

pytestmark = pytest.mark.timeout(300)

SEND = "import socket, sys; socket.socket(type=socket.SOCK_DGRAM).sendto(b'{}', ('{}', 9))"


@pytest.fixture
def inside():
    """For each machine, the prefix that runs a command in its network."""
    need("netns", os.geteuid() == 0 and bool(shutil.which("tcpdump")), "root and tcpdump")
    with networks() as prefixes:
        yield prefixes


@contextmanager
def capturing(inside, file):
    """Capture from before the block until after it. Clear text from either end proves that."""

    def is_captured(sender, text):
        subprocess.run(
            [*inside[sender], sys.executable, "-ISc", SEND.format(text, CLOUD)], check=True
        )
        return text.encode() in file.read_bytes()

    command = [*inside["cloud"], "tcpdump", "-i", "wan", "-B", "65536", "-U", "-w", "-"]
    with (
        file.open("wb") as packets,
        subprocess.Popen(command, stdout=packets, stderr=subprocess.PIPE, text=True) as tcpdump,
    ):
        try:
            until(lambda: is_captured("pc", "the story begins"))
            yield
            until(lambda: is_captured("laptop", "the story ends"))
        finally:
            tcpdump.terminate()
        assert "\n0 packets dropped by kernel" in tcpdump.communicate()[1]


def test_a_laptop_runs_a_container_on_a_pc_and_no_secret_travels_in_clear(inside, engine, tmp_path):
    capture = tmp_path / "capture.pcap"

    with capturing(inside, capture), set_up(inside, tmp_path, DOCKER_HOST=engine.host) as home:
        cloud, pc, laptop = home.cloud, home.pc, home.laptop
        script = "echo first line of the job; until [ -e /tmp/seen ]; do sleep 0.1; done; echo last"
        command = ("jobctl", "run", "--image", "busybox:test", "--", "sh", "-c", script)
        with laptop.start(*command, stdout=subprocess.PIPE) as run:
            try:
                assert run.stdout.readline() == "first line of the job\n"
                (container,) = engine.docker("ps", "--quiet").split()
                engine.docker("exec", "--detach", container, "touch", "/tmp/seen")
                assert run.stdout.read() == "last\n"
                assert run.wait() == 0
            finally:
                run.kill()

        assert f"(data in {pc.data})" in laptop.run("jobctl", "node", "logs", "pc")
        report = " ".join(laptop.run("jobctl", "node", "doctor", "pc", code=None).split())
        assert "ok voters in contact with cloud" in report
        assert "ok containers engine" in report

    (context,) = tomllib.loads((laptop.home / ".config/jobd/config.toml").read_text())[
        "contexts"
    ].values()
    tokens = [context["token"], *((each.data / "admin.token").read_text() for each in (cloud, pc))]
    secrets = [re.findall(r"[0-9a-zA-Z]{16,}", token)[-1] for token in tokens]
    packets = capture.read_bytes()
    for text in (*secrets, *home.invites, "Bearer", "HTTP/1", "first line of the job"):
        assert text.encode() not in packets

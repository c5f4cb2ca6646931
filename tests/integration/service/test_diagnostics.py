"""An admin reads a node's log and runs its doctor, at that node and through another node."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys

import pytest

from jobd.client import Client
from jobd.dev.free_port import free_port
from jobd.service.local_node import why_not_ready
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("diagnostics")
    address = f"127.0.0.1:{free_port()}"
    with running(folder / "cloud", "--name=cloud", f"--cluster={address}") as cloud:
        token = cloud.call("POST", "/cluster/join-tokens", {})["token"]
        with running(
            folder / "pc", "--name=pc", f"--join={address}", f"--join-token={token}"
        ) as pc:
            yield cloud, pc, address


def doctor(data):
    command = [sys.executable, "-m", "jobd", "doctor", "--data", data]
    free = "127.0.0.1:0"
    ports = ("HTTP__BIND", "CLUSTER__BIND", "TELEMETRY__METRICS")
    environment = {"DOCKER_HOST": "unix:///none"} | {f"JOBD_CFG_{key}": free for key in ports}
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def test_revoking_a_token_lists_its_changes_through_another_node(nodes):
    cloud, pc, _ = nodes
    stolen = pc.call("POST", "/tokens", {"name": "stolen", "scopes": ["admin"]})
    thief = Jobctl(pc.data)("--token", stolen["token"], "token", "create", "x", "--scope", "read")
    created = "/tokens/" + thief.out.decode().split("_")[1]
    jobctl = Jobctl(cloud.data)
    until(lambda: created.encode() in jobctl("audit", "--node", "pc", "-o", "wide").out)
    assert f"create_token {created}" in jobctl("token", "revoke", stolen["id"]).err


def test_the_doctor_of_another_node_reports_its_problems(nodes):
    ran = Jobctl(nodes[0].data)("node", "doctor", "pc")
    report = " ".join(ran.out.decode().split())
    assert "ok node pc is a worker" in report
    assert "ok voters in contact with cloud" in report
    assert "problem containers unix:///none is not a socket on this machine Start the" in report
    assert ran.code == 1


@pytest.mark.thorough
def test_the_client_library_does_both(nodes):
    cloud, pc, address = nodes
    node = pc.call("GET", "/status")["node"]
    with Client(address, token=cloud.token) as client:
        assert client.diagnose_node(node).findings[0].message.startswith("pc is a worker")
        first, second = client.node_logs(node, after=0, limit=2)
        assert client.node_logs(node, after=first.seq, limit=1) == [second]


@pytest.mark.thorough
def test_the_log_of_another_node_is_followed_across_its_crash(nodes):
    cloud, pc, _ = nodes
    with Jobctl(cloud.data).start("node", "logs", "pc", "--follow", "--json") as following:
        try:
            lines = map(json.loads, following.stdout)
            assert any("joined the cluster" in line["message"] for line in lines)
            pc.kill()
            stopped, reason = doctor(pc.data), why_not_ready(pc.data)
            pc.start()
            assert any("--join is ignored" in line["message"] for line in lines)
        finally:
            following.kill()
    assert f"the node in {pc.data} is not running" in stopped.stdout
    assert "the node's ports are free" in stopped.stdout
    assert stopped.returncode == 1
    assert reason.startswith("it is not accepting requests, and its last message is: ")
    until(lambda: "pc is a worker" in doctor(pc.data).stdout)


def test_a_worker_without_its_voter_says_why_it_is_not_ready(nodes):
    cloud, pc, _ = nodes
    os.kill(cloud.pid, signal.SIGSTOP)
    try:
        until(lambda: "majority" in why_not_ready(pc.data))
    finally:
        os.kill(cloud.pid, signal.SIGCONT)
    until(lambda: why_not_ready(pc.data) == "")


def test_the_doctor_creates_nothing(tmp_path):
    assert "there is no node in" in doctor(tmp_path / "data").stdout
    assert not (tmp_path / "data").exists()

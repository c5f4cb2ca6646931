"""`jobd install --join` under a real systemd. The voter runs outside the emulated machine."""

from __future__ import annotations

import re

import pytest

from jobd.dev.free_port import free_port
from jobd.node.data.link_keys import LinkKeys
from tests.environments.systemd.guest import HOST, booted
from tests.integration.node_process import running
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(3600)  # the test also builds and boots the machine


@pytest.fixture
def port():
    return free_port()


@pytest.fixture
def guest(tmp_path, port):
    with booted(tmp_path, port) as machine:
        yield machine
        machine.run("journalctl --unit jobd --output short-precise")  # shown after a failure


@pytest.fixture
def voter(tmp_path, port):
    data = tmp_path / "cloud"
    LinkKeys(data).make()
    environment = {"JOBD_CFG_CLUSTER__ADVERTISE": f"{HOST}:{port}", "DOCKER_HOST": "unix:///none"}
    options = ("--name=cloud", f"--cluster=127.0.0.1:{port}")
    with running(data, *options, environment=environment) as node:
        node.call("POST", f"/nodes/{node.call('GET', '/status')['node']}/cordon")
        yield node


def test_a_worker_joins_as_a_system_service_and_runs_a_job(guest, voter):
    invite = voter.call("POST", "/invites/nodes", {})["invite"]
    report = " ".join(guest.run(f"jobd install --join {invite}").split())
    assert re.search(r"ok node guest is a worker, running \S+ as jobd", report)
    assert guest.run("stat -c '%U %a' /var/lib/jobd; find /var/lib/jobd ! -user jobd") == "jobd 700"

    job = voter.submit(cmd="sh", args=["-c", "echo $(id -un)@$(uname -n)"])
    assert voter.ended(job)["state"] == "succeeded"
    jobctl = Jobctl(voter.data)
    assert b"jobd@guest" in jobctl("job", "logs", job).out

    report = " ".join(jobctl("node", "doctor", "guest").text.split())
    assert "ok node guest is a worker" in report
    assert "ok voters in contact with cloud" in report
    assert b"(data in /var/lib/jobd)" in jobctl("node", "logs", "guest").out
    assert guest.run("systemctl show --property NRestarts --value jobd") == "0"

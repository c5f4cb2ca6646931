"""A worker and its only voter find each other again when an address changes."""

from __future__ import annotations

import os
import re
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from actors.core.security.invite_text import NodeInvite, parse_node_invite
from jobd.dev.free_port import free_port
from jobd.node.data.invite_note import leave_contacts
from jobd.node.data.link_keys import LinkKeys
from jobd.service.install import _start
from jobd.service.local_node import why_not_ready
from tests.integration.node_process import running, until
from tests.integration.service.machine import Machine

IMPATIENT = {"JOBD_CFG_CLUSTER__FAILURE_TIMEOUT_MS": "1000"}


@contextmanager
def cloud_at_a_new_address(tmp_path):
    data = tmp_path / "cloud"
    if not data.exists():
        LinkKeys(data).make()
    with running(data, f"--cluster=127.0.0.1:{free_port()}", environment=IMPATIENT) as cloud:
        yield cloud, cloud.call("POST", "/invites/nodes", {})["invite"]


def test_start_follows_only_the_invites_of_its_own_cluster(tmp_path):
    file, done = tmp_path / "invite", tmp_path / "done"
    with cloud_at_a_new_address(tmp_path) as (cloud, old):
        file.write_text(old)
        with running(tmp_path / "pc", f"--join={file}", environment=IMPATIENT) as pc:
            cloud.call("POST", f"/nodes/{cloud.call('GET', '/status')['node']}/cordon")
            script = f"echo began; until [ -e {done} ]; do sleep 0.1; done"
            job = pc.submit(cmd="sh", args=["-c", script])
            until(lambda: pc.logs(job))
            cloud.kill()
            pc.kill()

            with cloud_at_a_new_address(tmp_path) as (cloud, new):
                leave_contacts(pc.data, parse_node_invite(old).nodes)  # from an earlier install
                for invite in (new, old):
                    file.write_text(invite)
                    pc.start().stop()
                assert "another cluster" not in pc.log()

                file.unlink()
                os.mkfifo(file)
                pc.start().stop()
                assert "stdin or a pipe" in pc.log()
                file.unlink()

                (pc.data / "run" / "contacts.json").write_text("[[")
                foreign = (f"127.0.0.1:{free_port()}", b"k" * 32)
                file.write_text(NodeInvite("x", bytes(32), 0, (foreign,)).text())
                said, systemd = [], SimpleNamespace(restart=pc.start)
                _start(SimpleNamespace(is_system=True), systemd, pc.data, said.append)
                assert "another cluster" in said[-1]
                done.touch()
                assert cloud.ended(job)["state"] == "succeeded"


@pytest.mark.thorough
def test_install_passes_the_address_to_the_service(tmp_path):
    ports = ("HTTP__BIND", "TELEMETRY__METRICS", "CLUSTER__BIND")
    pc = Machine(tmp_path / "pc", **{f"JOBD_CFG_{key}": "127.0.0.1:0" for key in ports} | IMPATIENT)
    # `jobd install` ignores those variables, and another test may be using the default port.
    pc.config.parent.mkdir(parents=True)
    node = f"node: {{data: {pc.data}}}"
    pc.config.write_text(f"{node}\ncluster: {{role: worker, bind: '127.0.0.1:{free_port()}'}}\n")
    for _ in range(2):
        with (
            cloud_at_a_new_address(tmp_path) as (cloud, invite),
            pc.running(pc.run("jobd", "install", "--join", invite)),
        ):
            until(lambda: not why_not_ready(pc.data), 20)
            assert len(cloud.call("GET", "/nodes")["items"]) == 2


@pytest.mark.thorough
def test_a_node_keeps_the_free_port_with_which_it_joined(tmp_path):
    LinkKeys(tmp_path / "cloud").make()
    with running(tmp_path / "cloud") as cloud:  # both nodes bind port 0
        invite = cloud.call("POST", "/invites/nodes", {})["invite"]
        with running(tmp_path / "pc", f"--join={invite}") as pc:
            pc.submit(cmd="true")
            assert [node["state"] for node in cloud.call("GET", "/nodes")["items"]] == ["up"] * 2


@pytest.mark.thorough
def test_a_node_without_a_quorum_says_once_that_its_token_waits(tmp_path):
    environment = IMPATIENT | {"JOBD_CFG_LOG__LEVEL": "debug"}
    with (
        cloud_at_a_new_address(tmp_path) as (cloud, invite),
        running(tmp_path / "pc", f"--join={invite}", environment=environment) as pc,
    ):
        cloud.kill()
        pc.kill()
        (pc.data / "admin.token").unlink()
        earlier = len(pc.log())
        pc.launch()

        def levels():
            return re.findall(r"(INFO|DEBUG) .* the admin token will be", pc.log()[earlier:])

        until(lambda: len(levels()) >= 3)
        assert levels()[:3] == ["INFO", "DEBUG", "DEBUG"]

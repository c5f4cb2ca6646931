"""A node joins with nothing but an invite, and the cluster keeps its CA through changes."""

from __future__ import annotations

import asyncio
import ssl
from contextlib import ExitStack, closing
from http.client import HTTPSConnection

import pytest

from actors.core.security.invite_text import NodeInvite, parse_node_invite
from actors.errors import Unavailable
from actors.runtime.hosts.clock import SystemClock
from jobd.client import Client
from jobd.dev.free_port import free_port
from jobd.node.config import Config
from jobd.node.config.cluster import ClusterSection
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.wiring.entrance import Entrance
from jobd.node.wiring.invited import make_keys
from jobd.node.wiring.port_keys import open_keys
from tests.integration.access.conftest import invite_of, public_node, public_url
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.unit.access.certificates import Ca


@pytest.fixture
def nodes():
    with ExitStack() as stack:

        def add(node):
            stack.callback(node.end)
            return node

        yield add


def test_a_worker_joins_serves_tls_and_takes_over_the_ca(nodes, jobctl, tmp_path):
    cloud = nodes(public_node(tmp_path / "cloud")).start()
    jobctl("login", invite_of(cloud), "--name", "owner")
    cloud.call("PUT", "/secrets/db", b"x", {"Content-Type": "application/octet-stream"})
    [text] = jobctl("invite", "--node").text.splitlines()
    (tmp_path / "invite").write_text(f"{text}\r\n", encoding="utf-16")
    pc = nodes(
        public_node(tmp_path / "pc", f"--join={tmp_path / 'invite'}", has_keys=False)
    ).start()
    (tmp_path / "invite").unlink()

    late = nodes(NodeProcess(tmp_path / "late", f"--join={text}"))
    late.launch()
    until(lambda: public_url(pc) in jobctl("login", invite_of(pc), "--name", "b").err)
    assert "pc" in jobctl("status").text

    # A worker passes the replacement to a voter, and both serve the new CA without a restart.
    unused, before = invite_of(cloud), jobctl("cluster", "ca").text
    jobctl("cluster", "ca", "replace", "--yes", code=0)
    assert until(lambda: jobctl("--context", "owner", "cluster", "ca").text) != before
    assert "doesn't match the fingerprint" in jobctl("login", unused, "--name", "c").err

    assert late.exit_code() == 77
    assert "it has been used or withdrawn" in late.log()
    assert "jobctl invite --node" in late.log()

    until(lambda: jobctl("cluster", "add", "pc").code == 0)
    jobctl("cluster", "remove", "cloud", code=0)
    cloud.stop()
    pc.stop()
    (pc.data / "tls" / "node.key").unlink()  # so it has to sign a certificate for itself
    pc.start()  # its invite is gone
    until(lambda: jobctl("status").code == 0)
    removed = until(lambda: (ran := jobctl("cluster", "remove", "cloud")).code == 0 and ran)
    assert "had the key for these secrets: db" in removed.err
    with pytest.raises(Refused, match="401"):
        pc.call("GET", "/status", headers={"Authorization": f"Bearer {cloud.token}"})
    pc.call("PUT", "/secrets/db", b"y", {"Content-Type": "application/octet-stream"})
    assert [item["exposed"] for item in pc.call("GET", "/secrets")["items"]] == [False]


def test_the_library_replaces_the_ca(nodes, tmp_path):
    cloud = nodes(public_node(tmp_path / "cloud")).start()
    with Client(cloud.url, token=cloud.token) as client:
        assert client.members.get_ca() != client.members.replace_ca() == client.members.get_ca()


def test_the_steps_for_a_stolen_voter_leave_no_way_back(nodes, jobctl, tmp_path):
    def joined(name, invite):
        return nodes(public_node(tmp_path / name, f"--join={invite}", has_keys=False))

    cloud = nodes(public_node(tmp_path / "cloud")).start()
    jobctl("login", invite_of(cloud), "--name", "owner")
    stolen = joined("stolen", jobctl("invite", "--node").text).start()
    until(lambda: jobctl("cluster", "add", "stolen").code == 0)
    as_thief = {"Authorization": f"Bearer {stolen.token}"}
    for_a_node = cloud.call("POST", "/invites/nodes", {"ttl": "300d"}, as_thief)["invite"]

    demoted = until(lambda: (ran := jobctl("cluster", "remove", "stolen")).code == 0 and ran)
    assert "continues as a worker" in demoted.err and "removed" not in demoted.err
    assert "firewall" in jobctl("cluster", "remove", "stolen").err
    stolen.kill()
    removed = until(lambda: (ran := jobctl("cluster", "remove", "stolen")).code == 0 and ran)
    assert "node/stolen removed" in removed.err
    jobctl("cluster", "ca", "replace", "--yes", code=0)

    with pytest.raises(Refused, match="401"):
        cloud.call("GET", "/secrets", headers=as_thief)
    late = joined("late", for_a_node)
    late.launch()
    assert late.exit_code() == 77


def test_a_node_without_a_public_listener_invites_nodes_but_no_people(jobctl, nodes, tmp_path):
    with running(tmp_path / "alone", "--insecure-no-auth") as node:
        refused = jobctl("--data", str(node.data), "invite", "guest")
        assert (refused.code, refused.text) == (76, "")
        assert "set http.public" in refused.err
        assert not (node.data / "tls").exists()
        invited = jobctl("--data", str(node.data), "invite", "--node")
        assert "Other machines can't use" in invited.err and "On the other" not in invited.err
        text = invited.text
        assert not parse_node_invite(text).is_encrypted
        cut = nodes(NodeProcess(tmp_path / "cut", f"--join={text[:72]}"))
        cut.launch()
        assert cut.exit_code() == 78
        assert "cut short" in cut.log()
        assert not cut.data.exists()


def test_own_certificate_is_served_and_tokens_are_always_needed(nodes, jobctl, tmp_path):
    own = Ca(tmp_path / "own")
    own.issue("127.0.0.1")
    node = nodes(public_node(tmp_path / "cloud", "--insecure-no-auth"))
    node.environment["JOBD_CFG_HTTP__TLS__CERT"] = str(own.files.chain)
    node.environment["JOBD_CFG_HTTP__TLS__KEY"] = str(own.files.key)
    node.start()
    context = ssl.create_default_context(cadata=own.pem)
    with closing(
        HTTPSConnection(public_url(node).removeprefix("https://"), context=context)
    ) as tls:
        tls.request("GET", "/api/v1/status")
        assert tls.getresponse().status == 401
    jobctl("login", invite_of(node), code=0)

    pc = nodes(
        NodeProcess(tmp_path / "pc", "--name=pc", f"--join={jobctl('invite', '--node').text}")
    )
    pc.start()
    assert jobctl("run", "--node", "pc", "--", "echo", "joined", code=0).text == "joined\n"


@pytest.mark.limits(INVITE_JOIN_S=0.5)
@pytest.mark.parametrize("was_admitted", [False, True])
def test_a_node_gives_up_on_a_closed_port(tmp_path, was_admitted):
    async def join():
        directory = NodeDirectory.open(tmp_path / "data", new_id=new_node_id())
        if was_admitted:  # and the cluster went away before it had sent its state
            directory.belong(new_node_id())
        entrance = Entrance(Config(), directory, "tcp://127.0.0.1:*", None)
        try:
            async with asyncio.timeout(20):
                await entrance.accept(NodeInvite("x", bytes(32), 0, ((address, b""),)))
        finally:
            await entrance.close()
            directory.close()

    address = f"127.0.0.1:{free_port()}"
    with pytest.raises(Unavailable, match=f"can be reached \\({address}: ") as raised:
        asyncio.run(join())
    assert "firewall or router" in raised.value.remedy


def test_a_node_joins_although_its_connection_breaks_before_the_response(nodes, tmp_path):
    class Unlucky(Entrance):
        has_lost_response = False

        async def ask(self, node, address, message):
            response = await super().ask(node, address, message)
            if self.has_lost_response:
                return response
            self.has_lost_response = True
            await asyncio.sleep(1.5)  # the voter remembers a used token's key for a moment
            self._mesh._dials.of(node).failed("its connection is gone")
            raise Unavailable("the connection broke")

    async def join():
        behind_nat = ClusterSection(advertise=f"127.0.0.1:{free_port()}")
        keys = open_keys(directory.path, behind_nat, SystemClock())
        entrance = Unlucky(Config(cluster=behind_nat), directory, "tcp://127.0.0.1:*", keys)
        try:
            await asyncio.wait_for(entrance.accept(invite), 60)
        finally:
            await entrance.close()

    cloud = nodes(public_node(tmp_path / "cloud")).start()
    invite = parse_node_invite(cloud.call("POST", "/invites/nodes", {})["invite"])
    with closing(NodeDirectory.open(tmp_path / "pc", new_id=new_node_id())) as directory:
        make_keys(directory.path, invite)
        asyncio.run(join())
        assert directory.cluster_id != directory.node_id

"""`GET /install/{digest}`: when a node hands out its release, and within which bounds."""

from __future__ import annotations

import hashlib
import http.client
import socket
from contextlib import ExitStack, closing

import pytest

from actors.core.security.url_policy import parse_networks
from jobd.api.gateway.handout import Handout
from jobd.release.installed import Release
from tests.integration.node_process import until
from tests.unit.http.facade import facade

CONTENT = bytes(range(256)) * 1100
SIZE = len(CONTENT)
DIGEST = hashlib.sha256(CONTENT).hexdigest()
PATH = f"/install/{DIGEST}"
LARGE = 2**27  # more than all buffers hold; the file is sparse


def hand_out(served, folder, size=SIZE):
    """Give the node a release and an unused join token. Return the token's id."""
    archive = folder / "release.zip"
    with archive.open("wb") as file:
        file.write(CONTENT)
        file.truncate(size)
    node, release = served.node, Release(archive, size, DIGEST, "1.0", 1, ())
    node.gateway.handout = Handout(node.state, node.clock.now_ms, node.gateway.node, release)
    return served.api("POST", "/cluster/join-tokens", {"ttl": "1h"}).json["id"]


def fetch(served, path=PATH, method="GET", address="192.0.2.1"):
    headers = {"X-Request-ID": "same", "X-Forwarded-For": address}
    return served.ask(method, path, token=None, headers=headers)


def stall(served, address):
    """Start a download, and read only its status line."""
    link = socket.create_connection(("127.0.0.1", served.port), timeout=15)
    link.sendall(
        f"GET {PATH} HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: {address}\r\n\r\n".encode()
    )
    assert link.recv(12) == b"HTTP/1.1 200"
    return link


def test_the_release_is_served_only_by_its_digest_and_while_an_invite_is_unused(served, tmp_path):
    without_release = fetch(served)
    token = hand_out(served, tmp_path)
    assert (fetch(served).status, fetch(served).body) == (200, CONTENT)
    wrong = [fetch(served, f"/install/{each}") for each in ("0" * 64, DIGEST[:-1], "%ff%c3%a9")]

    served.api("DELETE", f"/cluster/join-tokens/{token}")
    revoked = fetch(served)
    hand_out(served, tmp_path)
    served.node.clock.time_ms += 3_600_000
    refusals = (without_release, *wrong, revoked, fetch(served))
    assert {(each.status, each.body) for each in refusals} == {(404, without_release.body)}


def test_a_missing_archive_is_explained(served, tmp_path):
    hand_out(served, tmp_path)
    (tmp_path / "release.zip").unlink()
    assert "can't read the archive" in fetch(served).json["detail"]


@pytest.fixture
def proxied(lowered_limits):
    """A node that believes `X-Forwarded-For`, so that one test can be several clients."""
    with facade(trusted_proxies=parse_networks(("127.0.0.1",))) as served:
        yield served


@pytest.mark.limits("INSTALLS_PER_S", INSTALLS_BURST=1)
def test_an_address_that_asks_too_often_waits_alone(proxied, tmp_path):
    hand_out(proxied, tmp_path)
    refused = until(lambda: (answer := fetch(proxied)).status == 429 and answer)
    assert "INSTALLS_PER_S" in refused.json["detail"]
    assert fetch(proxied, address="192.0.2.2").body == CONTENT


@pytest.mark.limits(INSTALLS=2, INSTALLS_PER_ADDRESS=1, INSTALLS_BURST=1_000)
def test_stalled_downloads_are_bounded_and_free_their_places(proxied, tmp_path):
    hand_out(proxied, tmp_path, LARGE)
    with ExitStack() as links:
        links.enter_context(stall(proxied, "192.0.2.1"))
        assert "(INSTALLS_PER_ADDRESS)" in fetch(proxied).json["detail"]
        links.enter_context(stall(proxied, "192.0.2.2"))
        assert "(INSTALLS)" in fetch(proxied, address="192.0.2.3").json["detail"]
        assert proxied.api("GET", "/status").status == 200
    until(lambda: fetch(proxied, method="HEAD").status == 200)


@pytest.mark.limits(INSTALL_DOWNLOAD_S=0.2, INSTALLS=1, INSTALLS_BURST=1_000)
def test_a_slow_reader_is_cut_off(proxied, tmp_path, caplog):
    hand_out(proxied, tmp_path, LARGE)
    with closing(http.client.HTTPConnection("127.0.0.1", proxied.port, timeout=15)) as link:
        link.request("GET", PATH)
        with link.getresponse() as response:
            until(lambda: fetch(proxied, method="HEAD").status == 200)
            with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
                response.read()
    assert not [record for record in caplog.records if record.levelname == "ERROR"]

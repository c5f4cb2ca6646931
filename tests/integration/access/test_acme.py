"""Certificates from Pebble. tests/environments/install/test_acme.py covers systemd and port 80."""

import asyncio
import re
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from jobd.dev.free_port import free_port
from jobd.node.http.app import serve_challenges
from jobd.node.serving.acme_port import AcmePort
from jobd.tls.acme import ACME_FAILED
from jobd.tls.acme.folder import AcmeFolder
from jobd.tls.acme.ordering import place_order
from jobd.tls.acme.renewal import AcmeOrder, Renewal
from tests.integration.access.conftest import invite_of, public_node, public_url
from tests.integration.hooks.mail_server import receiving_mail
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import until
from tests.support.pebble import running_pebble, served_serial
from tests.unit.access.certificates import Ca

NAME = "jobs.example.test"
AS_SYSTEMD = """
import os, socket, sys
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
os.set_inheritable(os.dup2(listener.fileno(), 3), True)
os.environ.update(LISTEN_FDS="1", LISTEN_PID=str(os.getpid()))
os.execv(sys.argv[2], sys.argv[2:])
"""


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


def test_a_node_serves_both_certificates_and_a_failed_renewal_alerts(stack, jobctl, tmp_path):
    port, node = free_port(), public_node(tmp_path / "cloud")
    pebble = stack.enter_context(running_pebble(tmp_path / "pebble", port))
    mailbox = stack.enter_context(receiving_mail())
    address = ("127.0.0.1", int(public_url(node).rpartition(":")[2]))
    node.prefix = (sys.executable, "-c", AS_SYSTEMD, str(port))
    node.environment |= {
        "JOBD_CFG_HTTP__ADVERTISE": f"127.0.0.1:{address[1]},{NAME}:{address[1]}",
        "JOBD_CFG_HTTP__TLS__ACME": pebble.directory,
        "JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32",
        "SSL_CERT_FILE": str(pebble.api_ca),
    }
    stack.callback(node.end)
    pebble.point(NAME, "127.0.0.1")
    node.start()
    jobctl("--data", str(node.data), "alert", "add", "mail", mailbox.url, code=0)
    until(lambda: served_serial(address, NAME, pebble.root()))
    jobctl("login", invite_of(node), code=0)
    cluster_ca = jobctl("cluster", "ca").text
    assert served_serial(address, "127.0.0.1", cluster_ca)

    assert "LISTEN_" not in jobctl("run", "--", "env").text
    holders = subprocess.check_output(["ss", "-Hltnp", f"sport = {port}"], text=True)
    assert set(re.findall(r"pid=(\d+)", holders)) == {str(node.pid)}

    node.stop()
    earlier = Ca(tmp_path / "earlier")
    earlier.issue(NAME, days=(-61, 29))
    AcmeFolder(node.data).certificate.chain.write_text(
        "".join(f.read_text() for f in earlier.files)
    )
    AcmeFolder(node.data).account_key.write_text("damaged")
    stack.enter_context(socket.socket()).bind(("127.0.0.2", port))  # a closed port
    pebble.point(NAME, "127.0.0.2")
    node.start()
    until(lambda: any("Open TCP port 80" in body for _, body in mailbox.messages))
    assert "can't be renewed" in mailbox.messages[-1][1]
    assert served_serial(address, NAME, earlier.pem)

    node.stop()
    AcmeFolder(node.data).certificate.chain.write_text("damaged")
    node.start()
    assert served_serial(address, NAME, cluster_ca)
    jobctl("run", "--", "true", code=0)
    assert "Open TCP port 80" in jobctl("node", "doctor", "cloud").text
    assert pebble.orders() == 2


@pytest.mark.thorough
def test_a_certificate_is_renewed_and_is_not_served_after_its_expiry(stack, tmp_path, monkeypatch):
    listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    pebble = stack.enter_context(
        running_pebble(tmp_path / "pebble", listener.getsockname()[1], reuses_proofs=True)
    )
    monkeypatch.setenv("SSL_CERT_FILE", str(pebble.api_ca))
    order, folder = AcmeOrder(pebble.directory, (NAME,)), AcmeFolder(tmp_path)

    async def run(hours_ahead, orders):
        clock = SimpleNamespace(time=lambda: time.time() + hours_ahead * 3600)
        monkeypatch.setattr("jobd.node.serving.acme_port.time", clock)
        before, port = folder.renewal(order), AcmePort(tmp_path, order, conditions := {})
        await port.open(listener)
        if orders:
            await asyncio.to_thread(until, lambda: folder.renewal(order).ended_s != before.ended_s)
        else:
            await asyncio.sleep(0.1)
            assert folder.renewal(order) == before
        await port.cleanup()
        return port.valid_names(), conditions.get(ACME_FAILED)

    async def story():
        folder.save(Renewal(order))
        failure = await place_order(tmp_path, order, {})
        assert "A and AAAA records" in failure.remedy, failure

        pebble.point(NAME, "127.0.0.1")
        other = await serve_challenges({}, listener.dup())
        failure = await place_order(tmp_path, order, {})
        await other.cleanup()
        assert "another server responds on port 80 of that name. Point" in failure.text

        assert await run(0, orders=True) == await run(15, orders=False) == ((NAME,), None)
        first = folder.certificate.chain.read_text()
        names, problem = await run(25, orders=True)  # Pebble's clock stays behind
        assert folder.certificate.chain.read_text() != first
        assert names == ()
        assert re.search("can't be renewed.*clock", problem)
        assert await run(25, orders=False) == (names, problem)

    asyncio.run(story())


@pytest.mark.thorough
def test_a_rate_limit_is_obeyed(tmp_path):
    with receiving() as authority:  # Pebble has no rate limits
        authority.answer = lambda _: (429, {"Retry-After": "90000"})
        AcmeFolder(tmp_path).save(renewal := Renewal(AcmeOrder(authority.url, (NAME,))))
        failure = asyncio.run(place_order(tmp_path, renewal.order, {}))
    assert "rate limit" in failure.cause
    assert renewal.begun(0).ended(failure, 0).hurried().retry_s == 90000


@pytest.mark.thorough
@pytest.mark.limits(ACME_ORDER_S=0.3)
def test_an_order_at_a_silent_authority_ends(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        order = AcmeOrder(f"https://127.0.0.1:{silent.getsockname()[1]}", (NAME,))
        AcmeFolder(tmp_path).save(Renewal(order))
        assert "ACME_ORDER_S" in asyncio.run(place_order(tmp_path, order, {})).cause

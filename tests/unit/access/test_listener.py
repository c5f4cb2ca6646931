"""The TLS listener: which certificate it serves, and how it bounds handshakes."""

from __future__ import annotations

import asyncio
import ssl
from contextlib import asynccontextmanager, closing, suppress

import pytest
import uvloop

import jobd.client
from actors import limits
from actors.errors import ActorUnavailable, ConfigError
from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Found
from jobd.tls import FIXED_NAME
from jobd.tls.contexts import ServerContexts
from jobd.tls.listener import TlsListener
from jobd.tls.pinned import unverified_context
from tests.unit.access.certificates import Ca

RECORD_OF_16_KIB = b"\x16\x03\x01\x40\x00"


class Greeter(asyncio.Protocol):
    def connection_made(self, transport):
        transport.write(b"hello")
        transport.close()


@pytest.fixture(params=[asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
def run(request):
    return request.param


@pytest.fixture
def ca(tmp_path):
    return Ca(tmp_path / "cluster")


@asynccontextmanager
async def listening(cluster, own=None):
    contexts = ServerContexts(cluster.files, lambda: None, own and own.files)
    listener = TlsListener("127.0.0.1", 0, contexts.current, Greeter)
    try:
        async with asyncio.timeout(60):
            yield listener.port
    finally:
        await listener.close()


async def served(port, name=FIXED_NAME):
    """Return the certificate that a client gets."""
    context = unverified_context()
    reader, writer = await asyncio.open_connection(
        "127.0.0.1", port, ssl=context, server_hostname=name
    )
    with closing(writer):
        certificate = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
        assert await reader.read() == b"hello"
        return certificate


async def ended(reader):
    with suppress(ConnectionError):
        await reader.read()


@pytest.mark.slow
def test_each_name_gets_its_certificate_and_new_files_need_no_restart(ca, tmp_path, caplog):
    async def scenario():
        own = Ca(tmp_path / "own")
        first = own.issue("jobs.example.org")
        async with listening(ca, own) as port:
            with pytest.raises((ssl.SSLError, ConnectionError)):  # no voter has signed yet
                await served(port)
            cluster = ca.issue(FIXED_NAME)
            assert (await served(port), await served(port, "jobs.example.org")) == (cluster, first)
            own.files.key.write_bytes(ca.files.key.read_bytes())  # half of a renewal
            assert await served(port, "jobs.example.org") == first
            assert "the key belongs to another certificate" in caplog.text
            second, cluster = own.issue("jobs.example.org"), ca.issue(FIXED_NAME)
            assert (await served(port), await served(port, "jobs.example.org")) == (cluster, second)

    uvloop.run(scenario())


@pytest.mark.parametrize(("content", "why"), [(None, "No such file"), ("text", "not valid PEM")])
def test_own_files_that_do_not_load_are_a_configuration_error(ca, content, why):
    ca.issue("jobs.example.org")
    ca.files.chain.write_text(content) if content else ca.files.chain.unlink()
    with pytest.raises(ConfigError, match=why):
        ServerContexts(ca.files, lambda: None, ca.files)


@pytest.mark.limits("TLS_HANDSHAKE_S")
def test_a_handshake_that_trickles_is_ended(run, ca, monkeypatch):
    async def scenario():
        async with listening(ca) as port:
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            with closing(writer):
                writer.write(RECORD_OF_16_KIB)
                end = asyncio.ensure_future(ended(reader))
                while not (await asyncio.wait([end], timeout=0.02))[0]:
                    writer.write(b"\1")

    ca.issue(FIXED_NAME)
    monkeypatch.setattr(limits, "TLS_HANDSHAKE_S", 0.2)
    run(scenario())


@pytest.mark.limits("TLS_HANDSHAKES")
def test_stalled_handshakes_end_each_other_and_lock_nobody_out(run, ca, monkeypatch):
    async def scenario():
        async with listening(ca) as port:
            slow = await asyncio.open_connection("127.0.0.1", port, local_addr=("127.0.0.2", 0))
            stalled = [await asyncio.open_connection("127.0.0.1", port) for _ in range(20)]
            for reader, _ in stalled[:17]:
                await ended(reader)
            assert await served(port)
            await slow[1].start_tls(unverified_context(), server_hostname=FIXED_NAME)
            assert await slow[0].read() == b"hello"
            for _, writer in (slow, *stalled):
                writer.close()

    ca.issue(FIXED_NAME)
    monkeypatch.setattr(limits, "TLS_HANDSHAKES", 4)
    monkeypatch.setattr(limits, "TLS_HANDSHAKE_S", 600)
    run(scenario())


@pytest.mark.slow
def test_a_wait_for_a_result_reports_an_untrusted_certificate_at_once(ca):
    async def scenario():
        async with listening(ca) as port:
            with jobd.client.Client(f"https://127.0.0.1:{port}", token="t") as client:
                call = jobd.Call("01m8577k9cmgcdse6cbtnx77zd", client)
                with pytest.raises(ActorUnavailable, match="isn't secure") as raised:
                    await asyncio.to_thread(call.result)
        assert "JOBD_CA" in raised.value.remedy

    ca.issue(FIXED_NAME)
    uvloop.run(scenario())


@pytest.mark.parametrize(
    ("days", "is_pinned", "cause", "remedy"),
    [
        ((-9, -1), True, "has expired according to this machine's clock", "can reach a voter"),
        ((1, 9), True, "not valid yet according to this machine's clock", "the node's clock"),
        ((-1, 1), False, "is not trusted", "log in again"),
    ],
)
def test_jobctl_explains_a_certificate_that_it_rejects(
    ca, tmp_path, days, is_pinned, cause, remedy
):
    async def scenario():
        trusted = ca if is_pinned else Ca(tmp_path / "other")
        async with listening(ca) as port:
            client = Client(
                lambda: Found("given", (f"https://127.0.0.1:{port}",), "t", trusted.inline)
            )
            with pytest.raises(ActorUnavailable, match=cause) as raised:
                await asyncio.to_thread(client.call, Ops.get_status())
        assert remedy in raised.value.remedy

    ca.issue(FIXED_NAME, days)
    uvloop.run(scenario())

"""Tunnels to the jobs of a real node, whose timeouts are so short that the tests outlast them."""

from __future__ import annotations

import asyncio
import hashlib
import socket
import sys
import time
from contextlib import ExitStack
from urllib.parse import urlsplit

import aiohttp
import pytest

from jobd.dev.free_port import free_port
from tests.bench.processes import rss_mib
from tests.integration.node_process import NodeProcess, Refused, until
from tests.integration.tunnels import server
from tests.integration.tunnels.forwards import (
    Forwarded,
    Listening,
    client_of,
    complaint,
    echoes,
    forwarded,
    read_all,
    start_server,
)
from tests.integration.tunnels.shells import check_pipes

SILENCE_S = 2
pytestmark = pytest.mark.limits(TUNNEL_PING_S=0.1)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = NodeProcess(tmp_path_factory.mktemp("tunnels") / "node", "--name=pc", "--slots=8")
    made.lower(TUNNELS=8, TUNNEL_PING_S=0.1, TUNNEL_SILENCE_S=SILENCE_S)
    made.lower(STALLED_S=0.5, HEAD_TIMEOUT_S=1, LIVE_READ_S=0.3)
    try:
        yield made.start()
        assert "Traceback" not in made.log()
    finally:
        made.end()


@pytest.fixture(scope="module")
def job(node):
    started = start_server(node)
    yield started
    node.call("POST", f"/jobs/{started.job}/cancel")
    node.ended(started.job)


@pytest.fixture
def local(node, job):
    with forwarded(client_of(node), job) as made:
        yield made


def local_port(line):
    return Forwarded(int(line.split()[1].rpartition(":")[2]))


def talk(node, job, act):
    """Run a coroutine with a plain WebSocket to a job, once the tunnel is open."""

    async def run():
        url = f"{node.url}/api/v1/jobs/{job.job}/ports/{job.port}"
        headers = {"Authorization": f"Bearer {node.token}"}
        async with (
            aiohttp.ClientSession() as session,
            session.ws_connect(url, headers=headers) as websocket,
        ):
            assert await websocket.receive_json() == {"type": "opened"}
            return await act(websocket)

    return asyncio.run(run())


def test_bytes_and_half_closes_travel_both_ways_and_are_audited(node, job, local):
    local.check_transfers()
    path = f"/jobs/{job.job}/ports/{job.port}"
    until(lambda: any(each["subject"] == path for each in node.call("GET", "/audit")["items"]))


def test_a_shell_carries_any_bytes_and_only_its_command_is_recorded(node, jobctl, job):
    logged = node.logs(job.job)
    check_pipes(jobctl, "job", "exec", job.job)
    assert node.logs(job.job) == logged
    line = "sh -c 'test -t 0 || cat; echo oops >&2; exit 3'"

    def records():
        audit = node.call("GET", "/audit")["items"]
        return [each for each in audit if each["subject"] == f"/jobs/{job.job}/exec {line}"]

    (record,) = until(records)
    assert (record["operation"], record["outcome"]) == ("exec_in_job", "ok")
    assert record["args"] == hashlib.sha256(line.encode()).hexdigest()


def test_a_reset_by_the_job_does_not_look_like_the_end_of_its_data(local):
    with local.connect("reset") as connection, pytest.raises(ConnectionResetError):
        connection.recv(1)
    assert local.works()


def test_a_port_on_which_nothing_listens_is_explained(node, job, capfd):
    with forwarded(client_of(node), job._replace(port=free_port())) as local:
        assert "nothing listens on the job's port" in complaint(capfd, local)


def test_the_ports_of_the_node_and_of_other_jobs_are_out_of_reach(node, job, capfd):
    other = node.submit(cmd="sleep", args=["600"])
    node.call("GET", f"/jobs/{other}?wait=60s&until=running")
    for port in (urlsplit(node.url).port, job.port):
        with forwarded(client_of(node), Listening(other, port)) as local:
            assert "belongs to another program" in complaint(capfd, local)
    node.call("POST", f"/jobs/{other}/cancel")


@pytest.mark.parametrize("port", ["0", "65536", "80a", "1" * 5_000, "192.0.2.1:80"], ids=len)
def test_only_a_number_is_a_port(node, job, port, capfd):
    with forwarded(client_of(node), job._replace(port=port)) as local:
        assert "must be a number from 1 to 65535" in complaint(capfd, local)


def test_a_plain_request_is_told_to_use_a_websocket(node, job):
    with pytest.raises(Refused, match="this route is a WebSocket"):
        node.call("GET", f"/jobs/{job.job}/ports/{job.port}")


@pytest.mark.parametrize("ending", ["revoked", "expired"])
def test_the_end_of_a_token_closes_its_tunnels(node, job, ending, capfd):
    ttl = "2s" if ending == "expired" else "1h"
    token = node.call("POST", "/tokens", {"name": ending, "scopes": ["run", "host"], "ttl": ttl})
    with (
        forwarded(client_of(node, token["token"]), job) as local,
        local.connect("download 1000") as stalled,
        local.connect() as idle,
    ):
        assert echoes(idle)
        if ending == "revoked":
            node.call("DELETE", f"/tokens/{token['id']}")
        for connection in (idle, stalled):
            with pytest.raises(ConnectionResetError):
                read_all(connection)
        assert "is no longer valid" in capfd.readouterr().err
        assert "no valid token" in complaint(capfd, local)


@pytest.mark.limits("TUNNELS")
def test_one_tunnel_too_many_is_refused_until_another_closes(local, capfd):
    with ExitStack() as stack:
        for _ in range(4):
            last = stack.enter_context(local.connect())
            assert echoes(last)
        assert "node pc already has 4 tunnels (TUNNELS)" in complaint(capfd, local)
        last.close()
        until(local.works)


def test_a_reader_that_stalls_and_one_that_idles_keep_their_tunnels(node, local):
    before = rss_mib(node.pid)[0]
    with (
        local.connect("download 30") as stalled,
        local.connect("download 100000"),
        local.connect() as idle,
    ):
        assert echoes(idle)
        time.sleep(SILENCE_S + 0.5)
        assert rss_mib(node.pid)[0] < before + 20
        assert echoes(idle)
        assert read_all(stalled) == server.BLOCK * 30


@pytest.mark.limits("TUNNEL_SILENCE_S")
def test_a_client_that_falls_silent_loses_its_tunnel(node, job, local):
    async def sleep(websocket):
        await websocket.send_bytes(b"download 1000\n")
        with pytest.raises(ConnectionError):
            for _ in range(20):
                await asyncio.sleep(SILENCE_S + 1)  # it reads nothing, and so answers no ping
                await websocket.ping()
                await asyncio.sleep(0.1)
                await websocket.ping()

    talk(node, job, sleep)
    assert local.works()


@pytest.mark.limits("TUNNEL_PIECE_BYTES")
def test_bad_messages_end_only_their_own_tunnel(node, job, local):
    async def bad_note(websocket):
        await websocket.send_str('{"type": "dance"}')
        return await websocket.receive_json()

    async def too_large(websocket):
        await websocket.send_bytes(bytes(2**18 + 1))
        return (await websocket.receive()).data

    assert "invalid note" in talk(node, job, bad_note)["message"]
    assert talk(node, job, too_large) == aiohttp.WSCloseCode.MESSAGE_TOO_BIG
    assert local.works()


def test_a_job_that_ends_delivers_its_last_bytes_to_a_slow_reader(node, capfd):
    job = start_server(node)
    with forwarded(client_of(node), job) as local, local.connect("last_words 40") as connection:
        received = b""
        while node.job(job.job)["state"] == "running":
            received += connection.recv(2**20)
        time.sleep(0.6)  # the node has seen the end of the attempt
        assert received + read_all(connection) == server.BLOCK * 40
        assert "has ended" in complaint(capfd, local)


def test_the_command_follows_a_job_through_a_retry_and_ends_with_it(node, jobctl):
    port = free_port()
    serve = f"{sys.executable} -IS {server.__file__} {port} 0.0.0.0; exit 1"
    job = node.submit(name="train", shell=serve, retry={"max_attempts": 2, "delay": "1ms"})
    with jobctl.start("job", "forward", "train", str(port), text=True) as command:
        local = local_port(command.stdout.readline())
        for attempt in (1, 2):
            until(lambda n=attempt: node.job(job)["attempt"] == n and local.works())
            local.connect("last_words 0").close()
        assert f"job {job} has ended (failed)" in command.communicate(timeout=60)[1]
        assert command.returncode == 0


@pytest.mark.parametrize("start", ["run", "job create web"])
def test_a_new_job_s_forward_leaves_its_own_port_free(node, jobctl, start):
    port = str(free_port())
    script = (sys.executable, "-IS", server.__file__, port, "127.0.0.1")
    with jobctl.start(*start.split(), "--forward", port, "--", *script, text=True) as command:
        local = local_port(command.stderr.readline())
        assert command.stdout.readline() == f"{port}\n"
        with local.connect("last_words 3") as connection:
            assert read_all(connection) == server.BLOCK * 3
        assert command.wait(60) == 0


def test_a_taken_local_port_stops_run_before_it_creates_a_job(node, jobctl):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        wanted = f"{taken.getsockname()[1]}:80"
        with jobctl.start("run", "--name=never", "--forward", wanted, "true", text=True) as command:
            assert "Address already in use" in command.communicate()[1]
    assert node.call("GET", "/jobs?name=never")["items"] == []


def test_a_python_job_that_listens_on_ipv6_is_reached(node):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    code = f"import runpy, sys; sys.argv[1:] = '0', '::1'; runpy.run_path({server.__file__!r}, {{}}, '__main__')"  # noqa: E501
    job = node.submit(type="python", code=code)
    port = int(until(lambda: node.logs(job))[0]["text"])
    with forwarded(client_of(node), Listening(job, port)) as local:
        assert local.works()
        local.connect("last_words 0").close()
        node.ended(job)


def test_reading_live_files_is_audited(node, job):
    def outcomes():
        return {each["subject"]: each["outcome"] for each in node.call("GET", "/audit")["items"]}

    live = f"/jobs/{job.job}/live"
    node.call("GET", f"{live}/folder")
    with pytest.raises(Refused, match="has no file"):
        node.call("GET", f"{live}/file?path=.env")
    assert until(lambda: outcomes().get(f"{live}/file .env"), 10) == "not_found"
    assert outcomes()[f"{live}/folder"] == "ok"


@pytest.mark.limits("LIVE_READ_S")
def test_a_live_file_that_never_arrives_times_out(node, tmp_path):
    (tmp_path / "head").write_text("#!/bin/sh\nexec sleep 600")
    (tmp_path / "head").chmod(0o755)
    job = node.submit(
        shell="echo up; sleep 600",
        cwd=str(tmp_path),
        environment={"PATH": f"{tmp_path}:/usr/bin:/bin"},
    )
    until(lambda: node.logs(job))
    with pytest.raises(Refused, match="LIVE_READ_S"):
        node.call("GET", f"/jobs/{job}/live/file?path=head")
    node.call("POST", f"/jobs/{job}/cancel")
    node.ended(job)

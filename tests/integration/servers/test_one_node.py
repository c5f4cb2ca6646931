"""Servers on a real node: the HTTP route, `jobctl job forward`, and starts and stops."""

from __future__ import annotations

import hashlib
import http.client
import json
import os
import select
import signal
import socket
import subprocess
from contextlib import ExitStack, closing, suppress
from urllib.parse import urlsplit

import pytest

from jobd.cli.base.tunnels import forwarding
from jobd.client.endpoints import Ops
from jobd.dev.free_port import free_port
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.integration.servers import web as web_program
from tests.integration.servers.servers import Server
from tests.integration.tunnels.forwards import client_of
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    made = NodeProcess(tmp_path_factory.mktemp("servers") / "node", "--name=pc", "--slots=4")
    made.lower(SERVER_REQUESTS_WAITING=4, SERVER_BODY_BYTES=2**25, SERVER_PROBE_S=1)
    made.lower(HEAD_TIMEOUT_S=1, STALLED_S=2, TUNNELS=16)
    try:
        yield made.start()
        assert "Traceback" not in made.log()
    finally:
        made.end()


@pytest.fixture(scope="module")
def web(node):
    server = Server(node, "web").define()
    yield server
    server.delete()


@pytest.fixture
def server(node, request):
    """A name for a server of the test's own."""
    made = Server(node, f"s{request.node.location[1]}")
    yield made
    with suppress(Refused):
        made.delete()


def narrow(server):
    wanted = {"name": f"for-{server.name}-{free_port()}", "only": [f"trigger/{server.name}"]}
    made = server.node.call("POST", "/tokens", wanted)
    return server._replace(token=made["token"]), made["id"]


# -- the HTTP route


def test_the_first_request_starts_a_job_that_serves_the_next_requests_too(web):
    assert (web.shown["state"], web.jobs) == ("stopped", [])
    job_id = web.warm()
    assert web.warm() == job_id
    (listed,) = [
        each for each in web.node.call("GET", "/servers")["items"] if each["job"] == job_id
    ]
    assert (listed["state"], listed["node"], listed["port"]) == ("ready", "pc", None)
    assert web.node.call("GET", "/triggers/web")["serve"] == listed
    assert web.node.call("GET", f"/jobs/{job_id}/why")["chain"][0]["through"] == "trigger/web"


@pytest.mark.parametrize("method", ["GET", "POST", "PUT", "PATCH", "DELETE"])
def test_a_server_gets_the_request_without_credentials(web, method):
    path, body = "/echo/a%2Fb/%C3%A9//c?limit=x&limit=%20&wait", b"\x1f\x8b" * 100_000
    headers = {"Cookie": "a=1", "X-Mine": "1", "Content-Encoding": "gzip", "Idempotency-Key": "a b"}
    got = web.request(method, path, body, **headers).json
    assert (got["method"], got["path"]) == (method, path)
    assert got["sha256"] == hashlib.sha256(body).hexdigest()
    assert got["headers"] == {
        "host": "localhost",
        "accept-encoding": "identity",
        "connection": "close",
        "content-encoding": "gzip",
        "content-length": "200000",
        "idempotency-key": "a b",
        "x-mine": "1",
        "via": "1.1 jobd",
        "x-forwarded-for": "127.0.0.1",
        "x-forwarded-host": web.node.url.removeprefix("http://"),
        "x-forwarded-prefix": "/api/v1/servers/web",
        "x-forwarded-proto": "http",
    }


def test_a_repeated_token_does_not_reach_the_server(web):
    token = web.node.token
    headers = {"X-Api-Key": token, "X-Auth": f"Bearer {token}", "Api-Key": "its own"}
    got = web.request("GET", f"/echo?a&key={token}&b=1", **headers)
    assert token.encode() not in got.body
    assert (got.json["path"], got.json["headers"]["api-key"]) == ("/echo?a&b=1", "its own")


def test_a_node_without_authentication_takes_no_placeholder_for_a_token(tmp_path):
    with running(tmp_path / "data", "--insecure-no-auth") as node:
        server = Server(node, "open").define()
        for shown in ("", "Bearer x"):
            assert server.request("GET", "/echo?x", Authorization=shown).json["path"] == "/echo?x"
        server.delete()


def test_a_redirect_works_whichever_forwarded_headers_the_server_uses(web):
    for origin in ("", "https://localhost", web.node.url):
        for root in ("", "/api/v1/servers/web"):
            assert web.request("GET", f"/page?{origin}{root}/echo").headers["Location"] == "./echo"
    for other in ("//example.org/a", "http://localhost:1/a", "a/b"):
        assert web.request("GET", f"/page?{other}").headers["Location"] == other


def test_a_desktop_app_may_send_its_own_origin_with_a_token(web):
    def status(path="/echo", **headers):
        return web.request("GET", path, Origin="tauri://localhost", **headers).status

    assert (status(), status(Authorization="Bearer wrong")) == (200, 401)
    assert status("") == status(Cookie="a=1") == status(Authorization="") == 403


def test_a_response_is_sandboxed_and_can_not_touch_the_origin(web):
    status, headers, body = web.request("GET", "/page")
    assert (status, body, headers["X-Model"]) == (307, b"<script></script>", "small")
    (policy,) = headers.get_all("Content-Security-Policy")
    assert policy.startswith("sandbox;")
    assert (headers["Set-Cookie"], headers["Clear-Site-Data"]) == (None, None)
    assert headers["Location"] == "./echo/"
    assert web.request("HEAD", "/page").headers["Content-Length"] == "17"
    assert web.request("GET", "/").status == 200


def test_a_server_can_not_instruct_a_proxy_in_front_of_the_node(web):
    own = ["X-Accelerator", "X-Cache-Key", "X-Redirect-By", "Content-Disposition", "Mcp-Session-Id"]
    instructions = [
        *("X-Accel-Redirect", "x-accel-expires", "X_Accel_Redirect", "X-Accel-Buffering"),
        *("X-Sendfile", "X-Sendfile2", "X-LIGHTTPD-send-file", "X-LiteSpeed-Location"),
        *("X-Reproxy-URL", "Surrogate-Control", "Cloudflare-CDN-Cache-Control", "Fly-Replay"),
    ]
    headers = web.request("GET", "/told?" + "&".join(own + instructions)).headers
    assert [name for name, value in headers.items() if value == "/private"] == own
    assert headers["X-Accel-Buffering"] == "no"


def test_a_header_is_passed_on_unchanged_or_not_at_all(web):
    assert web.request("GET", "/named?utf-8").headers["X-Name"].encode("latin-1") == "café".encode()
    assert "its header X-Name is not UTF-8" in web.refusal(502, "/named?latin-1")
    refused = web.request("GET", "/echo", **{"X-Name": "café"})
    assert (refused.status, refused.json.get("detail")) == (400, "the header X-Name is not UTF-8")


@pytest.mark.thorough
def test_a_burst_of_one_token_leaves_tunnels_for_others(web):
    greedy, token_id = narrow(web)
    chunked = {"Transfer-Encoding": "chunked"}
    with ExitStack() as stack:
        while True:
            connection = stack.enter_context(
                greedy.sending("POST", "/talk", b"1\r\n.\r\n", **chunked)
            )
            if (response := stack.enter_context(connection.getresponse())).status != 200:
                break
        web.warm()
        assert response.status == 429
        assert f"8 for token {token_id}" in json.load(response)["detail"]


def test_both_bodies_are_streamed(web):
    with web.sending("POST", "/talk", b"", **{"Transfer-Encoding": "chunked"}) as connection:
        connection.send(b"1\r\na\r\n")
        with connection.getresponse() as response:
            assert response.read(1) == b"a"
            connection.send(b"1\r\nb\r\n")
            assert response.read(1) == b"b"
            connection.send(b"0\r\n\r\n")
            assert response.read() == b""


def test_a_broken_response_is_not_taken_for_a_whole_one(web):
    with pytest.raises(http.client.IncompleteRead):
        web.request("GET", "/half")
    assert "its response is not HTTP" in web.refusal(502, "/garbage")


def test_a_response_without_a_length_is_whole_only_if_its_connection_ends_in_order(web):
    assert web.request("GET", "/plain").body == b"."
    with web.sending("POST", "/plain?reset", b"a", **{"Content-Length": "2"}) as connection:
        response = connection.getresponse()
        assert response.read(1) == b"."
        connection.send(b"b")
        with response, pytest.raises(http.client.IncompleteRead):
            response.read()


@pytest.mark.limits("SERVER_BODY_BYTES")
def test_requests_that_can_not_be_passed_on_are_explained(web):
    assert Server(web.node, "nobody").refusal(404) == "there is no server nobody"
    assert web._replace(token="wrong").refusal(401)
    assert "WebSockets" in web.request("GET", "/", Upgrade="websocket").json["detail"]
    large = web.request("POST", "/echo", b"", **{"Content-Length": str(2**25 + 1)})
    assert (large.status, "SERVER_BODY_BYTES" in large.json["detail"]) == (413, True)
    assert str(2**25) in large.json["detail"]
    assert web.request("POST", "/echo", b"small").status == 200


def test_an_error_has_the_message_that_openais_sdk_shows(web):
    problem = Server(web.node, "nobody").request("POST", "/v1/chat/completions").json
    assert problem["message"] == f"there is no server nobody. {problem['remedy']}"
    assert "token" in web._replace(token="wrong").request("GET", "/").json["message"]
    assert web.request("OPTIONS", "/").json["message"] == "this path does not support OPTIONS"


def test_ollamas_cli_is_told_to_use_a_forward(node):
    def ask(method, path, agent="ollama/0.24.0 (amd64 linux) Go/go1.26"):
        with closing(http.client.HTTPConnection(node.url.removeprefix("http://"))) as to:
            to.request(method, f"/api/v1/servers/any{path}", headers={"User-Agent": agent})
            response = to.getresponse()
            return response.status, b"jobctl job forward" in response.read()

    assert (ask("HEAD", "/"), ask("GET", "/api/tags")) == ((200, False), (403, True))
    assert ask("HEAD", "/", "curl/8") == (401, False)


def test_a_server_that_wants_its_own_key_is_explained(web):
    refused = web.request("GET", "/v1/models")
    assert (refused.status, b"--api-key" in refused.body) == (401, True)
    assert "Unauthorized" in refused.json["error"]["message"]
    for path, headers in {"/v1/login": {}, "/v1/models": {"X-Api-Key": "wrong"}}.items():
        assert web.request("GET", path, **headers).json == {"error": "Unauthorized"}


@pytest.mark.thorough
def test_a_client_that_gives_up_on_a_cold_start_is_logged(server, tmp_path):
    with server.define(tmp_path / "loaded").sending("GET", "/v1/models"):
        [job] = until(lambda: server.jobs)
    until(lambda: f"stopped waiting for /api/v1/servers/{server.name}/" in server.node.log(), 20)
    (tmp_path / "loaded").touch()
    assert server.warm() == job["id"], "the start has continued"


def test_a_narrow_token_can_use_a_running_server_but_not_its_job(web):
    job_id, (shop, _) = web.warm(), narrow(web)
    assert shop.warm() == job_id
    credential = {"Authorization": f"Bearer {shop.token}"}
    upgrade = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13"}
    upgrade["Sec-WebSocket-Key"] = "A" * 22 + "=="
    for method, path, headers in (
        ("GET", f"/jobs/{job_id}", {}),
        ("GET", f"/jobs/{job_id}/logs", {}),
        ("GET", f"/jobs/{job_id}/ports/80", upgrade),
        ("POST", f"/jobs/{job_id}/cancel", {}),
        ("GET", "/servers", {}),
        ("GET", "/triggers/web", {}),
        ("POST", "/triggers/web/pause", {}),
        ("DELETE", "/triggers/web", {}),
    ):
        with closing(http.client.HTTPConnection(urlsplit(web.node.url).netloc, timeout=60)) as to:
            to.request(method, f"/api/v1{path}", headers=credential | headers)
            assert to.getresponse().status in (403, 404), path
    assert shop.warm() == job_id


def test_the_server_learns_that_a_client_has_gone_or_lost_its_token(web):
    job_id, (shop, token_id) = web.warm(), narrow(web)
    with web.sending("GET", "/hold") as connection, connection.getresponse() as response:
        assert response.read(1) == b"."
    until(lambda: len(web.node.logs(job_id)) == 1)
    assert shop._replace(name="other").refusal(403)
    with shop.sending("GET", "/hold") as connection, connection.getresponse() as response:
        assert response.read(1) == b"."
        web.node.call("DELETE", f"/tokens/{token_id}")
        with pytest.raises(http.client.IncompleteRead):
            response.read()
    until(lambda: len(web.node.logs(job_id)) == 2)
    assert shop.refusal(401)


def test_revoking_a_narrow_token_closes_its_tunnels(web):
    shop, token_id = narrow(web)
    listener = socket.create_server(("127.0.0.1", 0))
    with (
        forwarding(client_of(web.node, shop.token), listener, Ops.forward_server("web")),
        closing(http.client.HTTPConnection(*listener.getsockname(), timeout=60)) as pooled,
    ):
        pooled.request("GET", "/echo")
        assert json.load(pooled.getresponse())["path"] == "/echo"
        web.node.call("DELETE", f"/tokens/{token_id}")
        with pytest.raises(ConnectionResetError):
            pooled.sock.recv(1)


# -- starts and stops


def test_a_narrow_token_is_not_told_which_job_holds_a_concurrency_key(server, node):
    concurrency = [{"key": "payroll", "max": 1}]
    holder = node.submit(cmd="sleep", args=["600"], concurrency=concurrency)
    until(lambda: node.call("GET", f"/jobs/{holder}")["state"] == "running")
    server.define(serve={"wait": "1s"}, concurrency=concurrency)
    hidden, told = narrow(server)[0].refusal(), server.refusal()
    node.call("POST", f"/jobs/{holder}/cancel")
    assert hidden.endswith("1s: it is waiting for another job to finish, or for a rate limit")
    assert f"concurrency key payroll: 1 of 1 in use by job {node.job(holder)['name']}" in told


def test_a_new_definition_a_pause_and_a_deletion_each_stop_the_job(server, node):
    first = server.define(environment={"VERSION": "1"}).warm()
    server.define(environment={"VERSION": "2"})
    second = server.request("GET", "/echo").json
    assert second["version"] == "2"
    node.call("POST", f"/triggers/{server.name}/pause")
    assert server.refusal() == f"the server {server.name} is paused"
    node.ended(second["job"])
    node.call("POST", f"/triggers/{server.name}/resume")
    third = server.warm()
    server.delete()
    ended = [node.job(each) for each in (first, second["job"], third)]
    assert [(job["state"], job["reason"], job["detail"]) for job in ended] == [
        ("succeeded", "idle", "its definition has changed"),
        ("succeeded", "idle", "its trigger was paused"),
        ("succeeded", "idle", "its trigger was deleted"),
    ]
    with pytest.raises(Refused, match="starts on demand"):
        node.call("POST", f"/jobs/{third}/retry")


@pytest.mark.thorough
def test_a_failed_start_is_reported_and_not_repeated_during_the_backoff(server):
    server.define(shell="exit 3", retry={"delay": "1m", "jitter": "none"})
    for _ in range(2):
        assert server.refusal().endswith(f"job {server.jobs[0]['id']} exited with code 3")
    assert (len(server.jobs), server.shown["state"]) == (1, "failed")
    assert server.define().warm()


def test_a_job_that_no_node_can_run_is_refused_at_once_and_replaced_by_a_corrected_one(server):
    server.define(resources={"gpu": 1})
    assert server.refusal().endswith("job's requirements (node pc: the node has no GPU)")
    assert narrow(server)[0].refusal().endswith("job's requirements")
    server.define().warm()
    assert [job["state"] for job in server.jobs] == ["running", "cancelled"]


def test_a_job_that_still_waits_is_cancelled_with_its_trigger(server):
    server.define(resources={"gpu": 1}).refusal()
    server.node.call("DELETE", f"/triggers/{server.name}")
    assert [job["state"] for job in server.jobs] == ["cancelled"]


@pytest.mark.thorough
def test_a_client_that_stops_reading_does_not_keep_the_server(server, node):
    server.define(serve={"idle": "1s"})
    with server.sending("GET", "/flood"):
        job_id = until(lambda: server.shown["job"])
        assert node.ended(job_id)["reason"] == "idle"
    assert [line["text"].strip() for line in node.logs(job_id)] == ["hung up"]


def test_a_token_that_is_revoked_during_the_start_never_reaches_the_server(server, node, tmp_path):
    shop, token_id = narrow(server.define(tmp_path / "loaded"))
    with shop.sending("GET", "/crash") as connection:
        until(lambda: server.shown["state"] == "starting")
        node.call("DELETE", f"/tokens/{token_id}")
        assert connection.getresponse().status == 401
    (tmp_path / "loaded").touch()
    assert [server.warm()] == [job["id"] for job in server.jobs]


def test_a_python_job_is_a_server_too(server):
    run = f"runpy.run_path({web_program.__file__!r}, run_name='__main__')"
    code = f"import runpy, sys\ndef main(*_): del sys.argv[1:]; {run}"
    wanted = {"name": server.name, "type": "python", "code": code, "trigger": {"serve": {}}}
    server.node.call("POST", "/jobs", wanted | {"function": "main"})
    assert server.node.job(server.warm())["type"] == "python"


def test_a_request_that_crashes_the_server_is_sent_once(server, node):
    job_id = server.define().warm()
    assert "the connection broke" in server.refusal(502, "/crash")
    assert server.warm() != job_id
    assert [line["text"].strip() for line in node.logs(job_id)] == ["crashing"]
    assert [job["state"] for job in server.jobs] == ["running", "failed"]


@pytest.mark.thorough
@pytest.mark.limits("SERVER_REQUESTS_WAITING")
def test_loading_outlasts_a_request_and_only_so_many_requests_wait(server, web, tmp_path):
    server.define(tmp_path / "loaded", serve={"wait": "2s"})
    web.warm()
    with ExitStack() as stack:
        sent = [stack.enter_context(server.sending("GET", "/echo")) for _ in range(3)]
        select.select([each.sock for each in sent], (), (), 60)
        web.warm()  # a server that is ready needs no place among the waiting
        other = narrow(server)[0].refusal()
        told = sorted(json.load(each.getresponse())["detail"] for each in sent)
    assert "SERVER_REQUESTS_WAITING" in told[2]
    assert told[0] == told[1]
    assert "was not ready" in other
    assert "was not ready within 2s" in told[1]
    until(lambda: server.shown["state"] == "starting")
    (tmp_path / "loaded").touch()
    until(lambda: server.shown["state"] == "ready")
    assert [job["id"] for job in server.jobs] == [server.warm()]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("ready", "cause"),
    [("/", "GET / returned 503"), ("/garbage", "GET /garbage got no HTTP response")],
)
def test_a_server_that_never_becomes_ready_fails(server, tmp_path, ready, cause):
    server.define(tmp_path / "never", serve={"ready": ready, "start_timeout": "3s"})
    assert f"start_timeout (it was not ready within 3s: {cause})" in server.refusal()
    assert server.jobs[0]["state"] == "failed"


def test_another_programs_port_does_not_make_a_server_ready(server):
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        server.define(shell="sleep 60", serve={"port": port, "start_timeout": "1s"})
        assert "belongs to another program" in server.refusal()


@pytest.mark.thorough
def test_a_paused_response_on_a_forward_keeps_a_job_waiting_but_probes_do_not(server, node):
    most = {"cpu": len(os.sched_getaffinity(0)) * 0.6}
    server.define(serve={"yield_after": "1s"}, resources=most)
    listener = socket.create_server(("127.0.0.1", 0))
    with (
        forwarding(client_of(node), listener, Ops.forward_server(server.name)),
        closing(http.client.HTTPConnection(*listener.getsockname(), timeout=60)) as held,
    ):
        held.request("GET", "/hold")
        with held.getresponse() as response:
            assert response.read(1) == b"."
            job_id = node.submit(shell="true", resources=most)
            assert not select.select([held.sock], [], [], 3)[0]
            reason = node.call("GET", f"/jobs/{job_id}/explain")["reasons"][0]
            assert reason["message"].endswith(f"{server.name} is busy with the request GET /hold")
    until(lambda: server.request("GET", "/") and node.job(job_id)["state"] == "succeeded")


@pytest.mark.thorough
def test_a_forwarded_connection_starts_the_server_but_does_not_keep_it(server, node):
    shop, _ = narrow(server.define(serve={"idle": "1s"}))
    jobctl = Jobctl(os.environ | {"JOBD_URL": node.url, "JOBD_TOKEN": shop.token})
    with jobctl.start("job", "forward", server.name, stderr=None, text=True) as forward:
        try:
            address, _, rest = forward.stdout.readline().removeprefix("Forwarding ").partition(" ")
            assert (rest.startswith(f"to the server {server.name}"), server.jobs) == (True, [])
            for _ in range(2):
                with closing(http.client.HTTPConnection(address, timeout=60)) as pooled:
                    pooled.request("GET", "/echo")
                    job_id = json.load(pooled.getresponse())["job"]
                    assert pooled.sock.recv(1) == b""
                ended = node.ended(job_id)
                assert (ended["state"], ended["detail"]) == (
                    "succeeded",
                    "it had no traffic for 1s",
                )
        finally:
            forward.send_signal(signal.SIGINT)
    assert forward.returncode == 0


def test_a_command_starts_the_server_and_keeps_it_until_it_ends(server, node):
    most = {"cpu": len(os.sched_getaffinity(0)) * 0.6}
    server.define(serve={"idle": "3s", "yield_after": "1s"}, resources=most)
    jobctl = Jobctl(os.environ | {"JOBD_URL": node.url, "JOBD_TOKEN": node.token})
    words = "job", "exec", server.name, "--", "sh", "-c", "echo $JOBD_JOB_ID; read line"
    with jobctl.start(*words, stdin=subprocess.PIPE, stderr=None, text=True) as command:
        assert command.stdout.readline() == f"{server.shown['job']}\n"
        job_id = node.submit(shell="true", resources=most)
        assert not select.select([command.stdout], [], [], 4)[0]
        reason = node.call("GET", f"/jobs/{job_id}/explain")["reasons"][0]
        assert reason["message"].endswith(f"{server.name} is busy with a command")
        command.communicate("done\n")
    assert (command.returncode, node.ended(job_id)["state"]) == (0, "succeeded")
    jobctl("job", "exec", server.name, "--", "true", code=0)
    assert len(server.jobs) == 2


def test_a_command_starts_no_server_if_its_name_has_a_running_job_or_is_paused(server, node):
    jobctl = Jobctl(os.environ | {"JOBD_URL": node.url, "JOBD_TOKEN": node.token})
    words = "job", "exec", server.define().name, "--", "printenv", "JOBD_JOB_ID"
    job_id = node.submit(name=server.name, shell="sleep 600")
    until(lambda: node.job(job_id)["state"] == "running")
    assert (jobctl(*words, code=0).text.strip(), server.shown["job"]) == (job_id, None)
    node.call("POST", f"/jobs/{job_id}/cancel")
    node.ended(job_id)
    node.call("POST", f"/triggers/{server.name}/pause")
    assert f"`jobctl resume {server.name}`" in jobctl(*words).err


def test_a_server_outlives_its_node_while_it_loads_and_once_it_is_ready(server, node, tmp_path):
    server.define(tmp_path / "loaded", serve={"wait": "1s"}).refusal()
    until(lambda: server.shown["state"] == "starting")
    for _ in range(2):
        node.kill()
        (tmp_path / "loaded").touch()
        node.start()
        until(lambda: server.shown["state"] == "ready")
        assert [job["id"] for job in server.jobs] == [server.warm()]

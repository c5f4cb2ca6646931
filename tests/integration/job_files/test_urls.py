"""A job's `files` can come from a URL. A server that stalls also shows how fetching ends early."""

from __future__ import annotations

import asyncio
import hashlib
import os
import signal
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from actors.backends.fetch.downloads import download
from actors.backends.fetch.session import Allowed
from actors.core.security.url_policy import parse_networks
from tests.integration.job_files.conftest import artifacts, succeeded, work_directories
from tests.integration.node_process import running, until
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import refused

CATS = b"meow" * 400_000
LOOPBACK = {"JOBD_CFG_EXECUTION__DOWNLOAD_NETWORKS": "127.0.0.1/32"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    data = tmp_path_factory.mktemp("node") / "data"
    with running(data, "--slots=4", environment=LOOPBACK) as started:
        yield started


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append(self.path)
        moved = self.server.moved
        self.send_response(302 if self.path in moved else 404 if self.path == "/gone" else 200)
        self.send_header("Location", moved.get(self.path, ""))
        self.send_header("Content-Length", "0" if self.path in moved else str(len(CATS)))
        self.end_headers()
        if self.path.startswith("/slow"):
            self.server.may_answer.wait(60)
        if self.path not in moved:
            self.wfile.write(CATS)

    def log_message(self, *_):
        pass


@contextmanager
def serving(address):
    with ThreadingHTTPServer((address, 0), Handler) as server:
        server.moved = {"/moved": "/cats%20v1.tar"}
        server.asked, server.may_answer = [], threading.Event()
        server.handle_error = lambda *_: None  # a node may hang up
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.may_answer.set()
        server.shutdown()


@pytest.fixture
def server():
    with serving("127.0.0.1") as server:
        yield server


def source(server, path, **more):
    url = f"http://127.0.0.1:{server.server_port}{path}"
    return {"url": url, "sha256": hashlib.sha256(CATS).hexdigest(), **more}


def test_a_url_is_downloaded_once_for_all_tasks(node, server):
    files = [source(server, "/cats%20v1.tar"), source(server, "/moved", target="data/cats")]
    job_id = succeeded(node, node.submit(cmd="true", tasks=3, files=files, artifacts=["."]))
    assert artifacts(node, job_id, "task=2") == {"cats v1.tar": CATS, "data/cats": CATS}
    assert server.asked == ["/cats%20v1.tar", "/moved", "/cats%20v1.tar"]


@pytest.mark.parametrize(
    ("path", "more", "said"),
    [
        ("/cats", {"sha256": "0" * 64}, f"of cats is {hashlib.sha256(CATS).hexdigest()}"),
        ("/gone", {}, "responded with 404"),
    ],
)
def test_a_download_that_fails_fails_the_attempt(node, server, path, more, said):
    job = node.ended(node.submit(cmd="true", files=[source(server, path, **more)]))
    assert (job["state"], job["reason"]) == ("failed", "files")
    assert said in job["detail"]


def test_a_redirect_cannot_lead_to_a_network_that_is_not_allowed(node, server):
    with serving("127.0.0.2") as other:
        server.moved["/away"] = f"http://127.0.0.2:{other.server_port}/cats"
        job = node.ended(node.submit(cmd="true", files=[source(server, "/away")]))
    assert (job["reason"], other.asked) == ("files", [])
    assert "execution.download_networks" in job["detail"]


@pytest.mark.limits("FILE_SILENT_S")
def test_a_download_that_stalls_is_given_up(server):
    async def read():
        allowed = Allowed(parse_networks(["127.0.0.1/32"]), "")
        return [piece async for piece in download(allowed, source(server, "/slow")["url"])]

    with lowered(FILE_SILENT_S=0.1):
        refused("FILE_SILENT_S", lambda: asyncio.run(read()))
    server.may_answer.set()
    assert b"".join(asyncio.run(read())) == CATS


def test_the_timeout_starts_with_the_process_and_a_cancel_ends_the_fetch(node, server):
    job_id = node.submit(cmd="true", timeout="1ms", files=[source(server, "/slow")])
    until(lambda: server.asked)
    assert node.job(job_id)["state"] == "running"
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    assert node.ended(job_id)["state"] == "cancelled"
    until(lambda: not work_directories(node, job_id))


@pytest.mark.parametrize("with_supervisor", [False, True])
def test_a_job_runs_once_if_its_node_dies_while_fetching(node, server, tmp_path, with_supervisor):
    files = [source(server, "/slow", target="cats")]
    job_id = node.submit(shell=f"wc -c < cats >> {tmp_path}/ledger", files=files, node_lost="fail")
    until(lambda: server.asked)
    supervisor = node.supervisor_pid()
    node.kill()
    if with_supervisor:
        os.kill(supervisor, signal.SIGKILL)
    server.may_answer.set()
    node.start()
    succeeded(node, job_id)
    assert (tmp_path / "ledger").read_text().split() == [str(len(CATS))]


def test_a_node_without_an_s3_endpoint_says_so_before_the_job_runs(node):
    for keys in (
        {"files": [{"url": "s3://models/base"}]},
        {"artifacts": [{"path": "a", "to": "s3://models/"}]},
    ):
        job = node.ended(node.submit(shell="true", **keys))
        assert (job["state"], job["reason"]) == ("failed", "files")
        assert "execution.s3.endpoint" in job["detail"]

"""Every client works through a real nginx and Caddy at /jobd/, with the blocks from the manual."""

from __future__ import annotations

import hashlib
import http.client
import json
import os
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from urllib.parse import urljoin
from urllib.request import Request, urlopen

import pytest

from jobd.client import Client
from tests.integration.node_process import running
from tests.integration.python.deploying import stop_jobs
from tests.integration.servers.servers import Server
from tests.support.forking.commands import forked
from tests.support.reverse_proxies import PROXIES, reverse_proxy

each_proxy = pytest.mark.parametrize("site", PROXIES, indirect=True)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    data, trust = tmp_path_factory.mktemp("node") / "data", "JOBD_CFG_HTTP__TRUSTED_PROXIES"
    with running(data, "--slots=8", environment={trust: "127.0.0.1"}) as started:
        Server(started, "web").define()
        yield started
        stop_jobs(started)


@pytest.fixture
def site(node, request, tmp_path_factory):
    name = getattr(request, "param", "nginx")
    with reverse_proxy(name, node.url, tmp_path_factory.mktemp(name)) as origin:
        yield origin


@pytest.fixture
def python(node, site, tmp_path, tmp_path_factory):
    """Run Python with no other settings than the URL and the token."""
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path_factory.mktemp("home"))}
    env |= {"JOBD_URL": f"{site}/jobd/", "JOBD_TOKEN": node.token}

    def run(*arguments, stdin=""):
        command = forked([sys.executable, *arguments], env)
        done = subprocess.run(
            command, input=stdin, cwd=tmp_path, env=env, capture_output=True, text=True
        )
        assert (done.returncode, "Traceback" in done.stderr) == (0, False), done.stderr
        return done.stdout

    return run


def test_a_function_a_map_a_durable_function_and_a_warm_class(python, tmp_path):
    python(shutil.copy(Path(__file__).with_name("behind_proxy.py"), tmp_path))


@pytest.mark.sampled
@each_proxy
def test_jobctl_and_the_prompt(node, site, python):
    assert python("-m", "jobd.cli", "run", "echo followed") == "followed\n"
    job = node.submit(shell="sleep 600")
    node.call("GET", f"/jobs/{job}?wait=30s&until=running")
    assert python("-m", "jobd.cli", "job", "exec", job, "--", "cat", stdin="in") == "in"
    assert python("-m", "jobd.cli", "ui", "--print").startswith(f"{site}/jobd/#login=")
    assert python("-m", "jobd", "repl", stdin=f"print(jobs[{job!r}].id)") == f"{job}\n"


@pytest.mark.sampled
@each_proxy
def test_a_large_upload(python, tmp_path):
    (tmp_path / "large").write_bytes(os.urandom(3_000_000))
    assert python("-m", "jobd.cli", "run", "--send", "large", "wc -c < large") == "3000000\n"


@pytest.mark.sampled
@each_proxy
def test_a_server_streams_and_learns_the_callers_address(node, site):
    host, web, body = site.removeprefix("http://"), "/jobd/api/v1/servers/web", bytes(3_000_000)
    headers = {"Authorization": f"Bearer {node.token}", "X-Forwarded-For": "127.9.9.9"}
    caller = ("127.0.0.2", 0)
    with closing(http.client.HTTPConnection(host, timeout=60, source_address=caller)) as link:
        link.request("POST", f"{web}/echo", body, headers)
        got = json.load(link.getresponse())
        assert got["sha256"] == hashlib.sha256(body).hexdigest()
        told = [got["headers"].get(f"x-forwarded-{name}") for name in ("for", "host", "prefix")]
        assert told == ["127.0.0.2", host, web]
        link.request("GET", f"{web}/hold", None, headers)
        with link.getresponse() as endless:
            assert endless.read(1) == b"."


@pytest.mark.sampled
@each_proxy
def test_locations_stay_below_the_path(node, site):
    headers = {"Authorization": f"Bearer {node.token}", "Content-Type": "application/json"}
    for path in ("jobd", "bare"):
        web = f"{site}/{path}/api/v1/servers/web"
        with urlopen(Request(f"{web}/page", None, headers)) as response:
            assert response.url == f"{web}/echo/"
    jobs, spec = f"{site}/jobd/api/v1/jobs", b'{"name": "a", "type": "command", "cmd": "true"}'
    with urlopen(Request(jobs, spec, headers)) as response:
        assert urljoin(jobs, response.headers["Location"]) == f"{jobs}/{json.load(response)['id']}"


def test_the_url_of_a_page_keeps_the_path_of_the_proxy(node, site, python):
    jobctl = "-m", "jobd.cli", "--url", f"{site}/jobd/jobs/"
    assert python(*jobctl, "ui", "--print").startswith(f"{site}/jobd/#login=")
    job = node.submit(shell="sleep 600")
    node.call("GET", f"/jobs/{job}?wait=30s&until=running")
    assert python(*jobctl, "job", "exec", job, "--", "cat", stdin="in") == "in"
    node.call("POST", f"/jobs/{job}/cancel", {})


def test_the_short_id_of_a_node(node, site, python, tmp_path):
    (tmp_path / "a").write_text("a")
    with Client(f"{site}/jobd", token=node.token) as client:
        short = (full := client.status().node)[-6:]
        assert client.get_node(short).id == full
        client.datasets.push("a", tmp_path, node=short)
    python("-m", "jobd.cli", "dataset", "push", "b", ".", "--node", short)
    assert full in python("-m", "jobd.cli", "run", "--node", short, "-o", "json", "--wait", "true")

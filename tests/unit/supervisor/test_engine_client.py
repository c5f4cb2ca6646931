"""Docker fills a new volume from the image while it creates a container, which can take minutes."""

import json
import threading
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingUnixStreamServer

import pytest
import requests

from actors.runners.job_supervisor.containers.docker.client import Client
from actors.runners.job_supervisor.containers.docker.search import changes_of
from tests.unit.limits.lowering import lowered


class SlowEngine(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.endswith("/_ping"):
            self.server.on_ping()
        if self.path.endswith("/changes"):
            self.server.copied.wait()
            self.respond([{"Path": "/model", "Kind": 1}])
            return
        self.respond({"ApiVersion": "1.41"})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.copied.wait()
        self.respond({"Id": "made"})

    def respond(self, body):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(body).encode())


@pytest.fixture
def engine(tmp_path):
    with ThreadingUnixStreamServer(str(tmp_path / "s"), SlowEngine) as server:
        server.copied = threading.Event()
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.copied.set()
        server.shutdown()


def create(engine, timeout_s):
    client = Client(f"unix://{engine.server_address}", 60)
    client.timeout = timeout_s
    return client.create_container_from_config({"Image": "large"})


@pytest.mark.slow
def test_a_creation_outlasts_the_timeout_while_the_engine_responds(engine):
    engine.on_ping = engine.copied.set
    assert create(engine, 3) == {"Id": "made"}


@pytest.mark.slow
def test_a_list_of_changes_outlasts_the_timeout_too(engine):
    engine.on_ping = engine.copied.set
    assert changes_of(Client(f"unix://{engine.server_address}", 1), "large") == {"/model"}


def test_a_creation_fails_if_the_engine_is_frozen(engine):
    engine.on_ping = engine.copied.wait
    with pytest.raises(requests.ConnectionError):
        create(engine, 0.05)


@pytest.mark.limits("CONTAINER_CREATION_S")
def test_a_creation_that_never_ends_fails(engine):
    engine.on_ping = lambda: None
    with lowered(CONTAINER_CREATION_S=0.1), pytest.raises(requests.ConnectionError):
        create(engine, 0.05)

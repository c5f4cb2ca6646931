"""Whoever listens where a killed node did is not sent its token, over HTTP or ZeroMQ."""

from __future__ import annotations

import itertools
import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import msgspec
import pytest
import zmq

import actors
from actors.errors import ActorUnavailable
from actors.runtime.codec.envelope import FIRST, Envelope, Kind, encode_error, frame_of
from actors.runtime.codec.header import DIRECT
from actors.runtime.link.handshake import HelloFirst
from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.integration.client.conftest import Start, cluster_of
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import Jobctl

SILENCE_MS = 3_000  # a link that has lost its node says hello each second


@pytest.fixture
def node(start: Start, monkeypatch: pytest.MonkeyPatch) -> Iterator[NodeProcess]:
    node = start("node", f"--http=127.0.0.1:{free_port()}")
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    yield node
    actors.disconnect()


@contextmanager
def listening(url: str) -> Iterator[list[str]]:
    """Have somebody else answer at a URL; yield the credentials that come."""
    came: list[str] = []

    class Impostor(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            came.append(self.headers.get("Authorization", ""))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"items": []}).encode())

        def log_message(self, *args: object) -> None:
            pass

    with HTTPServer(("127.0.0.1", int(url.rpartition(":")[2])), Impostor) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.05,))
        thread.start()
        try:
            yield came
        finally:
            server.shutdown()
            thread.join()


def test_jobctl_gives_a_killed_nodes_token_to_nobody(node: NodeProcess) -> None:
    jobctl = Jobctl(os.environ)
    jobctl("status", code=0)
    node.kill()
    with listening(node.url) as came:
        jobctl("status", code=69)
        jobctl("--url", node.url, "job", "list", code=69)
        Jobctl(os.environ | {"JOBD_TOKEN": "jobd_my_own"})("status", code=69)
        assert came == []
        # Who names both has said where it may go.
        jobctl("--url", node.url, "--token", "jobd_my_own", "api", "GET", "/x", code=0)
        assert came == ["Bearer jobd_my_own"]
    node.start()
    jobctl("status", code=0)


def hear(router: zmq.Socket[bytes]) -> Iterator[bytes]:
    """Yield what comes until nobody says anything; ask the first who they are, as a node does."""
    error = Envelope(FIRST, int(Kind.ERROR), body=encode_error(HelloFirst("who are you?")))
    answer = [DIRECT, frame_of([msgspec.msgpack.encode(error)])]
    for count in itertools.count():
        if not router.poll(SILENCE_MS):
            return
        sender, *frames = router.recv_multipart()
        if count < 4:
            router.send_multipart([sender, *answer])
        yield b"".join(frames)


def test_the_client_library_gives_a_killed_nodes_token_to_nobody(node: NodeProcess) -> None:
    place, secret = cluster_of(node), node.token.encode()
    with Client(timeout_s=2) as client, zmq.Context() as context:
        client.status()
        client.connect_actors()
        node.kill()
        with context.socket(zmq.ROUTER) as router:
            router.linger = 0
            router.bind(f"tcp://{place}")
            for each in (client, Client(timeout_s=2), Client(place, timeout_s=2)):
                with pytest.raises(ActorUnavailable):
                    each.status()
            heard = list(hear(router))
            actors.disconnect()
            with pytest.raises(ActorUnavailable, match="another process is listening there"):
                client.connect_actors()
    assert heard  # the process's link has come back
    assert not any(secret in each for each in heard)


def test_a_token_without_a_node_goes_nowhere(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.delenv("JOBD_DATA", raising=False)
    alone = {"HOME": str(tmp_path), "XDG_RUNTIME_DIR": ""}
    code = "from jobd.client import Client; Client()"
    for command in (["-m", "jobd.cli", "status"], ["-c", code]):
        ran = subprocess.run(
            [sys.executable, *command],
            cwd=tmp_path,
            env=os.environ | alone | {"JOBD_TOKEN": "jobd_my_own"},
            capture_output=True,
            text=True,
            timeout=90,
            check=False,
        )
        assert ran.returncode
        assert "a token was given without the node that it is for" in ran.stderr

"""The calls with which a `curl` user sends and gets files."""

from __future__ import annotations

import io
import socket
import tarfile
import urllib.error
import urllib.request
from contextlib import closing
from email.message import Message

import pytest

from jobd.dev.free_port import free_port
from tests.integration.node_process import NodeProcess, running

# A patch for a node that starts two weeks later.
LATER = """
import time
from actors.runtime.hosts.clock import SystemClock
SystemClock.now_ms = lambda _: int((time.time() + 15 * 86_400) * 1000)
"""


def upload(node: NodeProcess, files: dict[str, bytes]) -> dict[str, str]:
    """Upload files as a tar archive, and return their entry for `files`. Scripts are executable."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for path, data in files.items():
            member = tarfile.TarInfo(path)
            member.size, member.mode = len(data), 0o755 if data.startswith(b"#!") else 0o644
            tar.addfile(member, io.BytesIO(data))
    stored = node.call(
        "POST", "/filesets", archive.getvalue(), {"Content-Type": "application/x-tar"}
    )
    return {"set": stored["set"]}


def fetch(node: NodeProcess, path: str, body: bytes | None = None) -> tuple[int, Message, bytes]:
    """Return the status, the headers and the body of a response."""
    headers = {"Authorization": f"Bearer {node.token}", "Content-Type": "application/json"}
    request = urllib.request.Request(f"{node.url}/api/v1{path}", body, headers)
    try:
        response = urllib.request.urlopen(request, timeout=60)
    except urllib.error.HTTPError as refusal:
        response = refusal
    with closing(response):
        return response.status, response.headers, response.read()


def artifacts(node: NodeProcess, job_id: str, query: str = "") -> dict[str, bytes]:
    """Download a job's archive, and return its regular files."""
    return _files_in(node, f"/jobs/{job_id}/archive?{query}")


def kept_files(node: NodeProcess, job_id: str, query: str = "") -> dict[str, bytes]:
    """Download the archive of a job's kept folder, and return its regular files."""
    return _files_in(node, f"/jobs/{job_id}/folder/archive?{query}")


def _files_in(node: NodeProcess, path: str) -> dict[str, bytes]:
    status, _, body = fetch(node, path)
    assert status == 200, body
    with tarfile.open(fileobj=io.BytesIO(body)) as tar:
        return {each.name: tar.extractfile(each).read() for each in tar if each.isreg()}


def succeeded(node: NodeProcess, job_id: str) -> str:
    job = node.ended(job_id)
    assert job["state"] == "succeeded", (job["reason"], job["detail"], node.logs(job_id))
    return job_id


def work_directories(node: NodeProcess, job_id: str) -> list:
    return list(node.data.glob(f"work/{job_id}.*"))


def output(node, job_id):
    return node.call("GET", f"/jobs/{succeeded(node, job_id)}/output")


@pytest.fixture
def voter_and_worker(small_disk, tmp_path):
    """The worker has a small disk, and is behind NAT: its advertised address accepts nobody."""
    address = f"127.0.0.1:{free_port()}"
    with running(tmp_path / "cloud", f"--cluster={address}") as voter, socket.socket() as router:
        router.bind(("127.0.0.1", 0))
        token = voter.call("POST", "/cluster/join-tokens", {})["token"]
        joining = ("--name=pc", "--join", address, "--join-token", token)
        hidden = {
            "JOBD_CFG_CLUSTER__ROLE": "worker",
            "JOBD_CFG_CLUSTER__ADVERTISE": f"127.0.0.1:{router.getsockname()[1]}",
        }
        own = f"--cluster=127.0.0.1:{free_port()}"
        with running(small_disk / "pc", own, *joining, environment=hidden) as worker:
            yield voter, worker

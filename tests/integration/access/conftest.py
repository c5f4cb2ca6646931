"""A laptop without a node, and nodes with a public listener."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from jobd.dev.free_port import free_port
from jobd.node.data.link_keys import LinkKeys
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import InProcess


def public_node(data: Path, *args: str, has_keys: bool = True) -> NodeProcess:
    """Return a node that serves TLS on loopback, and is not started yet."""
    data.mkdir(mode=0o700, exist_ok=True)
    if has_keys:
        LinkKeys(data).make()
    node = NodeProcess(data, f"--name={data.name}", f"--cluster=127.0.0.1:{free_port()}", *args)
    node.environment["JOBD_CFG_HTTP__PUBLIC"] = f"127.0.0.1:{free_port()}"
    return node


def serving(node: NodeProcess, pipelines: dict[str, dict]):
    """Run a node with these pipelines, as the body of a fixture."""
    try:
        node.start()
        for name, spec in pipelines.items():
            node.call("PUT", f"/pipelines/{name}", {"name": name, **spec})
        yield node
    finally:
        node.end()


def public_url(node: NodeProcess) -> str:
    return f"https://{node.environment['JOBD_CFG_HTTP__PUBLIC']}"


def invite_of(node: NodeProcess, *scopes: str, **more: str) -> str:
    body = {"name": "laptop", "scopes": scopes or ["admin"], **more}
    return node.call("POST", "/invites", body)["invite"]


@pytest.fixture(autouse=True)
def laptop(monkeypatch, tmp_path) -> Path:
    """Make this process a machine without settings; return the folder that would hold them."""
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.startswith(("JOBD_", "XDG_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    return tmp_path / "config" / "jobd"


@pytest.fixture
def jobctl(capfdbinary, monkeypatch):
    """The laptop's jobctl, which reaches no node of yours if its login fails."""
    monkeypatch.setattr("jobd.discovery.choice.DEFAULT_URL", f"http://127.0.0.1:{free_port()}")
    return InProcess(capfdbinary)

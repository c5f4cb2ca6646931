"""The containers of a token without the scope host get nothing of the node but shared folders."""

from __future__ import annotations

import pytest

from tests.integration.containers.jobs import IMAGE, ended, lines
from tests.integration.node_process import running


@pytest.fixture(scope="module")
def node(engine, shared, tmp_path_factory):
    home = shared / "home"
    (home / "public").mkdir(parents=True)
    for folder in (shared, home, home / "public"):
        (folder / "note").write_text(folder.name)
    roots = f"{shared},{home},{home / 'public'}"
    environment = engine.environment | {
        "HOME": str(home),
        "JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS": roots,
        "JOBD_CFG_EXECUTION__CONTAINER__ENGINE_SOCKET": IMAGE,
        "JOBD_CFG_EXECUTION__CONTAINER__NEW_PRIVILEGES": IMAGE,
    }
    with running(tmp_path_factory.mktemp("node") / "data", environment=environment) as node:
        yield node


def his(node, script, *volumes):
    token = node.call("POST", "/tokens", {"name": "bob", "scopes": ["run"]})["token"]
    spec = {"name": "his", "type": "container", "image": IMAGE, "volumes": volumes}
    spec["command"] = ["sh", "-c", script]
    return node.ended(node.call("POST", "/jobs", spec, {"Authorization": f"Bearer {token}"})["id"])


def test_he_gets_neither_the_engine_nor_privileges(node):
    script = "ls /var/run/docker.sock; awk '/NoNewPrivs/ {print $2}' /proc/self/status"
    assert lines(node, ended(node, script)) == ["/var/run/docker.sock", "0"]
    assert lines(node, his(node, script)) == ["1"]


def test_his_named_volumes_are_his_own(node):
    ended(node, "touch /v/hers", volumes=["team:/v"])
    his(node, "touch /v/his", "team:/v")
    assert lines(node, his(node, "ls /v", "team:/v")) == ["his"]


def test_he_only_reads_shared_folders_and_never_the_home(node, shared):
    script = "cat /s/note; echo; cat /p/note; echo; ls /s/home; touch /s/new || echo read-only"
    job = his(node, script, f"{shared}:/s", f"{shared}/home/public:/p")
    assert lines(node, job) == [shared.name, "public", "read-only"]
    assert "needs the scope host" in his(node, "true", "~:/h")["detail"]

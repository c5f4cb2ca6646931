"""Volumes from the home directory of a node's user, which contains the node's data directory."""

from __future__ import annotations

import pytest

from tests.integration.containers.jobs import ended, lines
from tests.integration.node_process import running


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return tmp_path_factory.mktemp("home")


@pytest.fixture(scope="module")
def node(engine, home):
    environment = engine.environment | {"HOME": str(home)}
    (home / "state").mkdir()
    with running(home / "state" / "jobd", environment=environment) as node:
        yield node


def test_the_data_directory_is_refused(node, home):
    (home / "link").symlink_to(node.data / "admin.token")
    for source in ("~/state/jobd", "~/link"):
        job = ended(node, "true", volumes=[f"{source}:/x:ro"])
        assert job["reason"] == "volume"
        assert "the node's data directory" in job["detail"]


@pytest.mark.parametrize("mode", ["ro", "rw"])
def test_a_volume_that_contains_the_data_directory_shows_it_empty(node, home, mode):
    (home / "state" / "mine").touch()
    script = "find /h/state ! -name jobd.log | sort; touch /h/state/jobd/a || echo closed"
    script += "; touch /kept/a"
    job = ended(node, script, volumes=[f"~:/h:{mode}"], checkpoint={"path": "/kept"})
    assert job["state"] == "succeeded", job
    assert lines(node, job) == ["/h/state", "/h/state/jobd", "/h/state/mine", "closed"]


def test_a_cache_is_created_at_its_first_use(node, home):
    job = ended(node, "echo weights > /c/model", volumes=["~/.cache/huggingface:/c"])
    assert job["state"] == "succeeded", job
    assert (home / ".cache/huggingface/model").read_text() == "weights\n"
    assert any("created" in record["text"] for record in node.logs(job["id"]))


def test_a_tmpfs_gets_no_copy_of_the_data(node, home):
    """Podman fills a tmpfs with the files that it covers."""
    (home / "disk/old/backups").mkdir(parents=True)
    (home / "disk/old/backups/secret").touch()
    (node.data / "backups").symlink_to(home / "disk/old/backups")
    for path in ("/d/old", "/d/old/backups"):
        job = ended(node, "find /d/old", volumes=["~/disk:/d"], tmpfs={path: "1MiB"})
        assert lines(node, job) == ["/d/old", "/d/old/backups"], job


def test_a_numeric_user_gets_a_name_and_a_home_unless_a_volume_lists_the_users(node, home):
    named = ended(node, "id -un; touch ~/mine && echo $HOME", user="1000")
    assert lines(node, named) == ["jobd", "/jobd/home"], named
    (users := home / "passwd").write_text(own := "root:x:0:0::/root:/bin/sh\n")
    job = ended(node, "true", user="1000", volumes=["~/passwd:/etc/passwd"])
    assert (job["state"], users.read_text()) == ("succeeded", own)

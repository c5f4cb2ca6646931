"""A laptop deploys and calls a warm class in the same cluster."""

from __future__ import annotations

import pytest

import jobd
from actors.errors import ConfigError
from jobd.discovery import choice
from jobd.functions.clients import _shared_client
from tests.integration.access.conftest import invite_of, public_node
from tests.integration.client.conftest import cluster_of
from tests.integration.node_process import running
from tests.integration.python.classes import Model
from tests.integration.python.deploying import stop_jobs


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    node = public_node(tmp_path_factory.mktemp("classes") / "cloud")
    try:
        yield node.start()
        stop_jobs(node)
    finally:
        node.end()


@pytest.fixture(autouse=True)
def _new_program(cloud, monkeypatch):
    monkeypatch.setattr(choice, "DEFAULT_URL", cloud.url)
    _shared_client.cache_clear()
    yield
    _shared_client.cache_clear()


def test_calls_use_no_default_port():
    with pytest.raises(jobd.ServerUnavailable, match="no node was found"):
        jobd.get_server("nowhere").add(1)


@pytest.mark.thorough
def test_calls_do_not_ignore_an_address(cloud, jobctl, monkeypatch):
    jobctl("login", invite_of(cloud), code=0)
    monkeypatch.setenv("JOBD_ADDRESS", "elsewhere.invalid:7800")
    with pytest.raises(ConfigError, match="JOBD_ADDRESS"):
        jobd.get_server("elsewhere").add(1)


def test_a_class_is_deployed_only_to_the_cluster_of_its_calls(cloud, jobctl, tmp_path, monkeypatch):
    jobctl("--token", cloud.token, "context", "add", "plain", cloud.url, "--use", code=0)
    with running(tmp_path / "jobd-data") as local:
        assert Model.deploy(name="added").who()
        _shared_client.cache_clear()
        monkeypatch.setenv("JOBD_URL", cloud.url)
        monkeypatch.setenv("JOBD_ADDRESS", cluster_of(local))
        with pytest.raises(ConfigError, match="different clusters"):
            Model.deploy(name="astray")
        assert not local.call("GET", "/triggers")["items"]


@pytest.mark.thorough
def test_a_handle_keeps_its_login_through_a_change_of_context_and_a_restart(cloud, jobctl):
    jobctl("login", invite_of(cloud), code=0)
    model = Model.deploy(name="steady", idempotent=True)
    results = model.who.map(range(30))
    first = next(results)
    jobctl("context", "use", "local", code=0)
    cloud.kill()
    cloud.start()
    assert model.who() == first
    assert list(results) == [first] * 29

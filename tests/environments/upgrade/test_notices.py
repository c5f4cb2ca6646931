"""The library logs the warnings of an older node, which lists only some of them or none."""

from __future__ import annotations

import pytest

from jobd.client import Client
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess

pytestmark = pytest.mark.timeout(900)  # the test may have to install the release first
JOB = {"type": "command", "cmd": "true", "artifacts": ["model"]}


@pytest.mark.parametrize("release", ["0.4.0", "0.7.0", "0.8.0"])
def test_the_library_logs_an_older_nodes_warnings(release, tmp_path, request, monkeypatch, caplog):
    node = NodeProcess(tmp_path / "data")
    node.use_python(checkout_of(release) / ".venv/bin/python")
    request.addfinalizer(node.end)
    node.start()
    monkeypatch.setenv("JOBD_DATA", str(node.data))

    def logged():
        text = caplog.text
        caplog.clear()
        return text

    with Client() as client:
        assert (
            client.wait(client.submit({"name": "plain", "type": "command", "cmd": "true"})).notices
            == []
        )
        assert logged() == ""
        client.wait(client.submit({"name": "train", **JOB}))
        assert "no artifact matches model" in logged()
        client.pipelines.put("nightly", {"name": "nightly", "jobs": {"train": JOB}})
        client.runs.wait(client.pipelines.trigger("nightly"))
        assert "no artifact matches model" in logged()
        if release != "0.4.0":  # it has no narrow tokens
            client.tokens.create("site", only=["pipeline/typo"])
            assert "typo" in logged()

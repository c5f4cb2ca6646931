"""An app says why a node of an older release refuses its functions."""

from __future__ import annotations

import pytest

import jobd
from actors.errors import InvalidSpec
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess

app = jobd.App("shop", files=[])


@app.job
def echo(value):
    return value


def test_calls_maps_and_deploys_name_the_release_that_they_need(tmp_path, monkeypatch):
    node = NodeProcess(tmp_path / "data")
    node.use_python(Installation(tmp_path / "python", checkout_of("0.3.0")).python)
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    app.schedule("nightly", echo.spec(1), cron="0 3 * * *")
    try:
        node.start()
        for use in (lambda: echo.submit(1), lambda: list(echo.map([1])), app.deploy):
            with pytest.raises(InvalidSpec, match=r'"reuse"\nYou need JobD 0\.4\.0 or later'):
                use()
    finally:
        node.end()

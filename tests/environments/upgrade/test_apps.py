"""Apps, with a node or a client of an older release."""

from __future__ import annotations

import os
import subprocess
import sys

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


_SHOP = """\
import os, jobd
app = jobd.App("shop", deployed=True)
assert {version} or "JOBD_JOB_ID" not in os.environ, "broken"

@app.job
def version():
    return {version}

@app.server
class Till:
    def total(self): ...

app.schedule("nightly", version.spec(), cron="0 3 * * *")
"""


@pytest.mark.parametrize("older", ["node", "client"])
def test_a_deploy_is_checked_although_one_side_is_older(older, tmp_path):
    released = checkout_of("0.5.0") / ".venv/bin/python"
    node = NodeProcess(tmp_path / "data")
    if older == "node":
        node.use_python(released)
    (folder := tmp_path / "project").mkdir()
    env = os.environ | {"JOBD_DATA": str(node.data), "PYTHONDONTWRITEBYTECODE": "1"}

    def deploy(version):
        (folder / "shop.py").write_text(_SHOP.format(version=version))
        argv = [released if older == "client" else sys.executable, "-m", "jobd.deploy_command"]
        return subprocess.run([*argv, "shop"], cwd=folder, env=env, capture_output=True, text=True)

    try:
        node.start()
        said = deploy(1).stderr
        assert "created server shop-till" in said and "created schedule shop-nightly" in said
        assert "broken" in deploy(0).stderr
        assert node.ended(call := node.submit(type="python", deployed="shop/version"))
        assert node.call("GET", f"/jobs/{call}/output") == 1
    finally:
        node.end()

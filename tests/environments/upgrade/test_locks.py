"""A client warns if its node is too old to know about locks."""

from __future__ import annotations

import pytest

from actors.core.python.variables import PYLOCK
from jobd.client import Client
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import MODULE, Jobctl


@pytest.mark.parametrize("is_old", [True, False])
def test_both_clients_warn_of_a_node_that_ignores_the_lock(is_old, tmp_path, monkeypatch, caplog):
    installation = Installation(tmp_path / "python", checkout_of("0.3.0") if is_old else ROOT)
    node = NodeProcess(tmp_path / "data")
    node.use_python(installation.python)
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    (tmp_path / "lock").touch()
    (spec := tmp_path / "a.yaml").write_text(
        f"{{name: a, type: python, code: pass, files: [lock], environment: {{{PYLOCK}: lock}}}}"
    )
    try:
        node.start()
        with Client() as client:
            client.submit(spec)
        ran = Jobctl(node.data, program=MODULE)("apply", "-f", str(spec))
    finally:
        node.end()
    assert ran.code == 0, ran.err
    assert ["other builds" in text for text in (caplog.text, ran.err)] == [is_old] * 2

"""A node or a job supervisor of a release without shells is explained."""

from __future__ import annotations

import pytest

from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop


@pytest.mark.timeout(900)  # it may have to install the release first
def test_first_the_node_and_then_its_supervisor_is_too_old(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.2.0"))
    node = NodeProcess(tmp_path / "data", "--slots=2")
    node.use_python(installation.python)

    def errors():
        commands = (("job", "exec", job), ("run", "--interactive"))
        ran = [Laptop(node, tmp_path)(*each, "--", "true", stdin=b"") for each in commands]
        assert all(each.code for each in ran), ran
        return [each.err for each in ran]

    try:
        job = node.start().submit(shell="echo up; exec sleep 600")
        until(lambda: node.logs(job))
        assert [err for err in errors() if "Upgrade the node" not in err] == []
        node.stop()
        installation.install(ROOT)
        node.start()
        until(lambda: node.call("GET", "/cluster")["level"] >= 6)
        laptop = Laptop(node, tmp_path)
        assert "an earlier release" in laptop("job", "exec", job, "--", "true", stdin=b"").err
        laptop("run", "--interactive", "--", "true", stdin=b"", code=0)
        node.call("POST", f"/jobs/{job}/cancel")
        node.ended(job)
    finally:
        node.end()

"""The hooks of the recipe for alerts report a failed job."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.docs.pages import ROOT, files
from tests.integration.doors.conftest import Jobctl
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import running, until


@pytest.mark.slow
def test_both_services_hear_of_a_failed_job(tmp_path: Path) -> None:
    specs = files((ROOT / "docs" / "recipes" / "alerts.md").read_text("utf-8"))
    loopback = {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32"}
    with receiving() as receiver, running(tmp_path / "data", environment=loopback) as node:
        jobctl, raw = Jobctl(node.data), {"Content-Type": "application/octet-stream"}
        node.call("PUT", "/secrets/slack-url", f"{receiver.url}/slack".encode(), raw)
        for name, spec in specs.items():
            local = spec.replace("https://ntfy.sh", f"{receiver.url}/ntfy")
            assert "https://" not in local
            (tmp_path / name).write_text(local)
            applied = jobctl("apply", "-f", str(tmp_path / name))
            assert applied.code == 0, applied.err
        jobctl("run", "--name", "drill", "--", "false")
        until(lambda: len({came.path for came in receiver.came}) == 2)
    bodies = {came.path: json.loads(came.body) for came in receiver.came}
    assert bodies["/slack"]["text"].startswith("`jobd:job:failed` *drill*")
    assert bodies["/ntfy"] == {"topic": "YOUR-TOPIC", "message": "drill failed: exit"}

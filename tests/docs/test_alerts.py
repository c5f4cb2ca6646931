"""The recipe for alerts works against a receiver on loopback."""

from __future__ import annotations

import json
import re
import shlex
import sys
from pathlib import Path

import pytest

from tests.docs.pages import ROOT, files
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl


@pytest.mark.slow
def test_the_phone_and_the_monitor_get_their_messages(tmp_path: Path) -> None:
    page = (ROOT / "docs/recipes/alerts.md").read_text("utf-8")
    spec = files(page)["heartbeat.yaml"]
    (own_message,) = re.findall(r"^jobctl (run .*apprise.*)", page, re.MULTILINE)
    loopback = {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32"}
    with receiving() as receiver, running(tmp_path / "data", environment=loopback) as node:
        receiver.answer = lambda _: (200, {})
        jobctl, url = Jobctl(node.data), receiver.url.replace("http", "ntfy") + "/jobs?mode=private"
        added = jobctl("alert", "add", "phone", url)
        assert (added.code, len(receiver.came)) == (0, 1), added.err
        assert url not in json.dumps(node.call("GET", "/hooks/phone"))

        jobctl("run", "--notify", "--name", "train", "--", "echo", "loss 0.1")
        until(lambda: len(receiver.came) == 2, 60)
        message = json.loads(receiver.came[1].body)
        assert message["title"] == "Job train succeeded"
        assert "loss 0.1" in message["message"]

        apprise = str(Path(sys.executable).with_name("apprise"))
        jobctl(*shlex.split(own_message.replace("apprise", apprise)), code=0)
        assert json.loads(receiver.came[2].body)["message"] == "The price has dropped"

        local = spec.replace("https://hc-ping.com", receiver.url)
        assert "https://" not in local
        node.call("POST", "/jobs", local.encode(), {"Content-Type": "application/yaml"})
        node.call("POST", "/schedules/heartbeat/fire", {})
        until(lambda: receiver.came[-1].path == "/YOUR-CHECK", 30)

        node.call("PUT", "/secrets/db", b"password", {"Content-Type": "application/octet-stream"})
        nightly = {"trigger": {"cron": "0 0 1 1 *"}, "environment": {"DB": {"secret": "db"}}}
        node.call("POST", "/jobs", {"name": "dump", "type": "command", "cmd": "true", **nightly})
        jobctl("secret", "delete", "db", code=0)
        node.call("POST", "/schedules/dump/fire", {})
        until(lambda: b"dump" in receiver.came[-1].body, 60)
        assert b"The log" not in receiver.came[-1].body

        node.call("PUT", "/secrets/db", b"password", {"Content-Type": "application/octet-stream"})
        script = f"echo connected; until [ -e {tmp_path}/end ]; do sleep 0.05; done; exit 1"
        node.call(
            "POST", "/jobs", {"name": "export", "type": "command", "shell": script, **nightly}
        )
        node.call("POST", "/schedules/export/fire", {})
        until(lambda: b"connected" in jobctl("logs", "export").out, 60)
        jobctl("secret", "delete", "db", code=0)
        (tmp_path / "end").touch()
        until(lambda: b"export" in receiver.came[-1].body, 60)
        assert b"The log is left out" in receiver.came[-1].body

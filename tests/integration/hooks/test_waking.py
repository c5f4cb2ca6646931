"""The guide's hook wakes a real worker for a job and for a server's request."""

from __future__ import annotations

import json
import time
from contextlib import ExitStack

from tests.docs.pages import ROOT, blocks
from tests.integration.access.conftest import public_node
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import NodeProcess, until
from tests.integration.servers.servers import Server

ON_PC = {"placement": {"node": "pc"}}


def test_the_hook_of_the_guide_wakes_the_pc(tmp_path):
    [hook] = blocks((ROOT / "docs/operations/sleep.md").read_text(), "wake")
    with ExitStack() as stack:
        home = stack.enter_context(receiving())
        cloud = public_node(tmp_path / "cloud")
        cloud.lower(NODE_WANTED_AFTER_S=0, NODE_WANTED_EVERY_S=1)
        cloud.environment["JOBD_CFG_HOOKS__ALLOWED_NETWORKS"] = "127.0.0.0/8"
        stack.callback(cloud.end)
        invite = cloud.start().call("POST", "/invites/nodes", {})["invite"]
        pc = NodeProcess(tmp_path / "pc", "--name=pc", f"--join={invite}")
        stack.callback(pc.end)
        pc.start()
        as_bytes = {"Content-Type": "application/octet-stream"}
        cloud.call("PUT", "/secrets/wake-url", home.url.encode(), as_bytes)
        cloud.call(
            "PUT", "/hooks/wake-pc", hook.code.encode(), {"Content-Type": "application/yaml"}
        )
        cloud.ended(cloud.submit(cmd="true", **ON_PC))

        def calls_for(job_id):
            return sum(json.loads(came.body)["job"] == job_id for came in home.came)

        pc.stop()
        job_id = cloud.submit(cmd="true", **ON_PC)
        until(lambda: calls_for(job_id))
        cloud.call("POST", f"/jobs/{job_id}/cancel", {})

        server = Server(cloud, "web").define(**ON_PC)
        assert "away" in server.refusal()
        until(lambda: calls_for(server.shown["job"]))
        pc.start()
        until(lambda: server.shown["state"] == "ready")

        pc.kill()
        until(lambda: server.shown["state"] == "away")
        before = len(home.came)
        time.sleep(2.5)
        assert len(home.came) == before, "an idle server lets the PC sleep"
        assert "away" in server.refusal()
        until(lambda: len(home.came) > before)
        assert "Traceback" not in cloud.log()

"""With real nodes: a PC loses its network, stays awake, and finishes its job after it returns."""

import os
from contextlib import suppress

import pytest

from tests.cluster.cluster import TIMEOUT_S, Cluster
from tests.integration.node_process import Refused, until

pytestmark = pytest.mark.thorough


def test_a_job_that_only_the_absent_node_can_run_waits_for_it(tmp_path):
    inhibit = tmp_path / "systemd-inhibit"
    inhibit.write_text(f"#!/bin/sh\ntouch {tmp_path}/locked; cat; rm {tmp_path}/locked\n")
    inhibit.chmod(0o700)
    cluster = Cluster([tmp_path / f"n{number}" for number in (1, 2, 3)])
    cloud, _, pc = cluster.nodes
    pc.environment |= {
        "JOBD_CFG_NODE__LABELS": "room=attic",
        "JOBD_CFG_NODE__WAIT_WHEN_AWAY": "24h",
        "JOBD_CFG_NODE__KEEP_AWAKE": "true",
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
    }

    def why(job_id):
        return " ".join(
            r["message"] for r in cloud.call("GET", f"/jobs/{job_id}/explain")["reasons"]
        )

    def log(job_id):
        with suppress(Refused):  # the job's end can arrive through n2, before the link is back
            return [record["text"] for record in cloud.logs(job_id)]

    def submit(shell):  # without the setting, an idempotent job is given up at once
        return cloud.submit(shell=shell, idempotent=True, placement={"labels": {"room": "attic"}})

    try:
        cluster.start()
        training = submit(f"until [ -e {tmp_path}/done ]; do sleep 0.05; done; echo trained")
        until((tmp_path / "locked").exists)
        pc.ended(pc.submit(shell=f"sleep {TIMEOUT_S / 2}"))
        cluster.cut_off(pc)
        until(lambda: "node n3 is away" in why(training))
        queued = submit("true")
        assert "waiting for node n3, which is away" in why(queued)
        (tmp_path / "done").touch()
        cluster.heal()
        ended = cloud.ended(training)
        assert (ended["state"], ended["attempt"]) == ("succeeded", 1)
        assert until(lambda: log(training)) == ["trained\n"]
        assert cloud.ended(queued)["state"] == "succeeded"
    finally:
        cluster.end()

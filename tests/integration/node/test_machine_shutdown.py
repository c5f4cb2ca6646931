"""A node that stops with its machine requeues the jobs with a checkpoint, and loses the others."""

import os

import pytest

from tests.integration.node_process import running, until

pytestmark = pytest.mark.real_starts

TRAINING = """cd $JOBD_CHECKPOINT; test -e saved && exit
trap 'sleep 0.5; touch saved; exit 0' TERM; echo up; while :; do sleep 0.05; done"""


def test_a_shutdown_requeues_a_job_but_a_restart_of_the_node_does_not(tmp_path):
    systemctl = tmp_path / "systemctl"
    systemctl.write_text("#!/bin/sh\necho running")
    systemctl.chmod(0o755)
    path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    with running(tmp_path / "data", "--slots", "2", environment=path) as node:
        trains, other = node.submit(shell=TRAINING, checkpoint={}), node.submit(shell="sleep 99")
        saved = node.checkpoint(trains) / "saved"
        until(lambda: node.logs(trains))
        node.stop()
        node.start()
        assert node.job(trains)["state"] == "running" and not saved.exists()
        systemctl.write_text("#!/bin/sh\necho stopping; exit 1")
        assert node.stop() == 0
        assert saved.exists()
        node.start()
        assert node.ended(trains)["state"] == "succeeded"
        first, _ = node.call("GET", f"/jobs/{trains}/attempts")["items"]
        assert (first["outcome"], first["detail"]) == ("preempted", "its machine is shutting down")
        assert node.ended(other)["reason"] == "node_lost"

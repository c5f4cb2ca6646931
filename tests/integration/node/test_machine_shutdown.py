"""A node that stops with its machine requeues the jobs with a checkpoint, and loses the others."""

import os

import pytest

from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import running, until
from tests.support.jobctl import Laptop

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


@pytest.mark.thorough
def test_a_shutdown_ends_a_workspaces_run_and_an_alert_names_the_held_runs(tmp_path):
    systemctl = tmp_path / "systemctl"
    systemctl.write_text("#!/bin/sh\necho stopping; exit 1")
    systemctl.chmod(0o755)
    (project := tmp_path / "birds").mkdir()
    environment = {
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
        "JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1/32",
    }
    with running(tmp_path / "data", environment=environment) as node, receiving() as receiver:
        jobctl = Laptop(node, project)
        jobctl("alert", "add", "phone", receiver.url.replace("http", "json"), code=0)
        training, evaluation = (
            jobctl("run", "-d", "--workspace", ".", script, code=0).text.strip()
            for script in (TRAINING, "test -e $JOBD_CHECKPOINT/saved")
        )
        until(lambda: any(line["text"] == "up\n" for line in node.logs(training)))
        assert node.stop() == 0
        jobctl = Laptop(node.start(), project)
        assert f"`jobctl retry {training}`" in node.ended(training)["detail"]
        release = f"jobctl job release {evaluation}"
        until(lambda: any(release.encode() in came.body for came in receiver.came))
        assert release in jobctl("status").both
        jobctl(*release.split()[1:], code=0)
        assert node.ended(evaluation)["state"] == "succeeded"

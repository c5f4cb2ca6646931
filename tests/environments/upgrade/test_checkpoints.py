"""Jobs that 0.4.0 has held or started finish with their checkpoints, there or on another node."""

from __future__ import annotations

import pytest

from actors.model.ids import make_id
from tests.cluster.cluster import Cluster
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.job_files.conftest import artifacts, kept_files, succeeded
from tests.integration.job_files.folder_scenarios import RESUMABLE, WAITS, hold
from tests.integration.node_process import NodeProcess, until

TRAINING = f"""echo $JOBD_CHECKPOINT >>$JOBD_CHECKPOINT/places; touch $JOBD_ATTEMPT.pt
test $JOBD_ATTEMPT = 2 && exit; {WAITS}"""


@pytest.mark.timeout(900)  # it may have to install the release first
def test_checkpoints_outlast_an_upgrade(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.4.0"))
    node = NodeProcess(tmp_path / "data", "--slots=3")
    node.use_python(installation.python)
    try:
        held = node.start().submit(shell=TRAINING, checkpoint={})
        running = node.submit(shell=TRAINING, checkpoint={}, artifacts=["*.pt"])
        hold(node, held)
        until(lambda: node.logs(running))
        supervisor = node.supervisor_pid()
        installation.upgrade(node)
        new = node.submit(shell=TRAINING, checkpoint=RESUMABLE, artifacts=["*.pt"])
        for job_id in (running, new):
            hold(node, job_id)
        assert node.supervisor_pid() == supervisor
        for job_id in (held, running, new):
            node.call("POST", f"/jobs/{job_id}/release")
            saved = kept_files(node, succeeded(node, job_id), "checkpoint=true")
            before, after = saved["places"].split()
            assert before == after
            assert job_id == held or set(artifacts(node, job_id)) == {"1.pt", "2.pt"}
            node.call("DELETE", f"/jobs/{job_id}")
        until(lambda: not any(node.data.glob("checkpoints/*")))
    finally:
        node.end()


@pytest.mark.timeout(900)
def test_checkpoints_of_a_release_move_to_another_node(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.4.0"))
    cluster = Cluster([tmp_path / "old"], "--slots=2")
    (node,) = cluster.nodes
    node.use_python(installation.python)
    script = f"""cd $JOBD_CHECKPOINT; test -s step && exit; test $JOBD_ATTEMPT = 1 || exit 1
    echo 900 > step; {WAITS}"""
    try:
        cluster.start()
        held, running = (node.submit(shell=script, checkpoint={}) for _ in range(2))
        hold(node, held)
        until(lambda: node.logs(running))
        installation.upgrade(node)
        with cluster.worker("new") as worker:
            node.call("POST", f"/nodes/{node.job(running)['node']}/drain", {"mode": "requeue"})
            node.call("POST", f"/jobs/{held}/release")
            for job_id in (held, running):
                succeeded(node, job_id)
                assert (worker.checkpoint(job_id) / "step").read_text() == "900\n"
    finally:
        cluster.end()


@pytest.mark.timeout(900)
def test_a_workspaces_run_of_the_previous_release_is_not_repeated(tmp_path):
    installation = Installation(tmp_path / "python", checkout_of("0.9.0"))
    node = NodeProcess(tmp_path / "data")
    node.use_python(installation.python)
    workspace = {"id": make_id(0, 0)}
    try:
        node.start().call("PUT", f"/workspaces/{workspace['id']}", {"folder": "/srv/birds"})
        training, evaluation = (node.submit(shell=e, workspace=workspace) for e in (WAITS, "true"))
        until(lambda: node.logs(training))
        installation.upgrade(node)
        node.call("POST", f"/nodes/{node.job(training)['node']}/drain", {"deadline": "1ms"})
        assert node.ended(training)["reason"] == "interrupted"
        assert node.job(evaluation)["held"]
    finally:
        node.end()

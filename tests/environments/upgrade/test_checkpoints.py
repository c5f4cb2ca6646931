"""Jobs that 0.4.0 has held or started finish with their checkpoints, at the same paths."""

from __future__ import annotations

import pytest

from tests.docs.pages import ROOT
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
        node.stop()
        installation.install(ROOT)
        new = node.start().submit(shell=TRAINING, checkpoint=RESUMABLE, artifacts=["*.pt"])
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

"""A worker follows a restored voter with its running job, and then refuses the old voter."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from tests.integration.access.conftest import invite_of, public_node
from tests.integration.node_process import NodeProcess, until

pytestmark = pytest.mark.slow

IMPATIENT = """
import runpy
from actors import limits
from jobd.node.wiring import link_trouble
limits.ADOPTION_SILENCE_S = link_trouble.TELL_EVERY_S = 1
runpy.run_module("jobd", run_name="__main__")
"""


def test_a_worker_follows_its_restored_voter_for_good(jobctl, tmp_path):
    with ExitStack() as stack:
        cloud = public_node(tmp_path / "cloud")
        stack.callback(cloud.end)
        jobctl("login", invite_of(cloud.start()), "--name", "owner")
        cloud.call("PUT", "/secrets/db", b"fish", {"Content-Type": "application/octet-stream"})
        invite = jobctl("invite", "--node").out.strip()
        pc = NodeProcess(tmp_path / "pc", "--name=pc", "--slots=3", f"--join={invite}")
        pc.program = ("-c", IMPATIENT)
        stack.callback(pc.end)
        on_pc = {"placement": {"node": "pc"}, "environment": {"DB": {"secret": "db"}}}
        waits = f"echo up; until [ -e {tmp_path}/go ]; do sleep 0.1; done"
        job = pc.start().submit(shell=waits, **on_pc)
        until(lambda: pc.logs(job))
        undone = pc.submit(shell="sleep 600", **on_pc)
        until(lambda: cloud.job(undone)["state"] == "running")
        backup = jobctl("backup", "create", "backups").out.strip()
        jobctl("job", "cancel", undone)
        pc.ended(undone)
        newer = pc.submit(shell="echo weights >model", artifacts=["model"], **on_pc)
        assert pc.ended(newer)["state"] == "succeeded"
        model = "echo weights >model; echo up; sleep 600"
        unrecorded = pc.submit(shell=model, artifacts=["model"], **on_pc)
        until(lambda: pc.logs(unrecorded))
        cloud.kill()

        port = next(word for word in cloud._args if word.startswith("--cluster="))
        new = NodeProcess(tmp_path / "new", "--name=new", port)
        new.environment = cloud.environment
        assert jobctl("--data", str(new.data), "backup", "restore", backup).code == 0
        stack.callback(new.end)
        new.start()
        until(lambda: jobctl("status").code == 0)
        assert "has taken its place" in jobctl("cluster", "adopt", "cloud").err
        adopted = jobctl("cluster", "adopt", "pc").err
        assert "named recovered-*: 1" in adopted, pc.log()
        assert f"work/{unrecorded}" in adopted
        (marker,) = pc.data.glob("work/*/protected-*")
        assert (marker.parent / "files/model").read_text() == "weights\n"

        (tmp_path / "go").touch()
        assert (new.ended(job)["state"], new.job(job)["attempt"]) == ("succeeded", 1)
        (recovered,) = new.call("GET", "/datasets")["items"]
        files = [{"dataset": recovered["name"], "target": "old"}]
        reads = new.submit(
            shell='grep weights old/model && test "$DB" = fish', files=files, **on_pc
        )
        assert new.ended(reads)["state"] == "succeeded"

        assert "restored from a backup" in new.ended(undone)["detail"]
        until(lambda: reads in jobctl("--data", str(pc.data), "sql", "select id from jobs").out)

        restored = new.call("GET", "/cluster")["cluster"]
        new.kill()
        pc.kill()
        cloud.start()
        pc.launch()
        until(lambda: f"not to {restored}" in pc.log())
        until(pc._found)
        assert pc.call("GET", "/cluster")["cluster"] == restored

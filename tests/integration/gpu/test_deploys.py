"""A deploy while the PC is off, on a real voter and a real worker."""

from __future__ import annotations

import os
from contextlib import ExitStack

import pytest

from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.tunnels.forwards import on_machine
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090

pytestmark = pytest.mark.thorough

_APP = """\
import os, time, jobd
app = jobd.App("shop", deployed=True)
if os.environ.get("JOBD_JOB_ID"):
    {on_node}

@app.job(resources={{"gpu": 1}})
def embed():
    return {version}
"""


def test_a_pc_that_wakes_checks_the_waiting_version_before_its_calls(machine, tmp_path):
    machine.set(RTX_4090)
    with ExitStack() as stack:
        cloud = on_machine(public_node(tmp_path / "cloud"), "cloud")
        stack.callback(cloud.end)
        (folder := tmp_path / "laptop").mkdir()
        jobctl = Jobctl(os.environ | {"JOBD_DATA": str(cloud.start().data)}, folder)
        invite = jobctl("invite", "--node").text.strip()
        pc = on_machine(NodeProcess(tmp_path / "pc", "--stop-jobs", "--join", invite), "pc")
        pc.environment |= machine.environment
        stack.callback(pc.end)

        def deploy(version, on_node="pass"):
            (folder / f"v{version}.py").write_text(_APP.format(version=version, on_node=on_node))
            return jobctl("app", "deploy", f"v{version}", code=0).err

        def call():
            return cloud.call("POST", "/apps/shop/functions/embed", {})["id"]

        def result(job_id):
            assert cloud.ended(job_id)["state"] == "succeeded"
            return cloud.call("GET", f"/jobs/{job_id}/output")

        def app():
            return cloud.call("GET", "/apps/shop")

        pc.start()
        assert "version 1 is current" in deploy(1) and result(call()) == 1
        pc.stop()
        assert "version 2 waits" in (said := deploy(2, "import lacking")) and "--now" in said
        queued = call()
        pc.start()
        assert result(queued) == 1 and "lacking" in app()["deploy"]["problem"]
        assert "version 2 failed its check" in str(until(lambda: app()["health"]))
        assert "version 2 failed its check\n" in jobctl("app", "get", "shop").text

        pc.stop()
        gate = tmp_path / "gate"
        deploy(3, f"while not os.path.exists({str(gate)!r}): time.sleep(0.05)")
        queued = call()
        pc.start()
        until(lambda: app()["deploy"]["state"] == "checking")
        cloud.kill()
        gate.touch()
        cloud.start()
        assert result(queued) == 3
        jobctl("app", "rollback", "shop", code=0)
        assert result(call()) == 1

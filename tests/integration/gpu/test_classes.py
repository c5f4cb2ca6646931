"""A warm class on a GPU that its owner pauses, or that an urgent job needs."""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor

import pytest

import jobd
from tests.docs.screens import on_screen
from tests.integration.node_process import running, until
from tests.integration.python.classes import Model
from tests.integration.python.deploying import as_default
from tests.integration.python.jobs import log_of, submit_code
from tests.support.jobctl import SCRIPT
from tests.support.nvml.machine import RTX_4090

_CALLERS = (
    "import jobd\ndef run(): return jobd.get_server('model').who()",
    """
import jobd
class Model:
    async def who(self): ...
async def run(): return await jobd.get_server(Model, "model").who()
""",
)


@pytest.mark.thorough
def test_a_map_and_a_job_wait_through_a_pause_and_other_calls_do_not(machine, tmp_path, caplog):
    machine.set(RTX_4090)
    with running(tmp_path / "node", environment=machine.environment) as node, as_default(node):
        (card,) = until(lambda: node.call("GET", "/gpus")["items"])
        model = Model.deploy(resources={"gpu": {"memory": "8GiB"}})
        results = model.who.map(range(50))
        first, _ = next(results)
        node.call("POST", f"/nodes/{card['node']}/gpus/pause", {})
        assert node.ended(first)["reason"] == "evicted"
        with pytest.raises(jobd.ServerUnavailable, match="are paused; the call has not run"):
            model.who()
        with ThreadPoolExecutor() as pool:
            rest = pool.submit(list, results)
            jobs = [submit_code(node, code) for code in _CALLERS]
            try:
                until(lambda: "map is waiting" in caplog.text)
                assert "[server_unavailable]" in caplog.text
                assert "`jobctl get NAME`" in caplog.text
                look = [*SCRIPT, "--data", str(node.data), "get", "model"]
                until(lambda: "paused until" in on_screen(look, tmp_path, os.environ, 1000)[1])
                until(lambda: all("the call is waiting" in log_of(node, each) for each in jobs))
            finally:
                node.call("POST", f"/nodes/{card['node']}/gpus/resume")
        assert [node.ended(each)["state"] for each in jobs] == ["succeeded"] * 2
        assert len(rest.result()) == 49
        assert rest.result()[-1][0] != first


def test_a_class_finishes_its_open_call_before_it_makes_room(machine, tmp_path):
    machine.set(RTX_4090)
    with running(tmp_path / "node", environment=machine.environment) as node, as_default(node):
        until(lambda: node.call("GET", "/gpus")["items"])
        model, held = Model.deploy(resources={"gpu": 1}, kill_grace="2m"), tmp_path / "held"
        first, _ = model.who()
        with ThreadPoolExecutor() as pool:
            open_call = pool.submit(model.hold, str(held))
            try:
                until(held.exists)
                urgent = node.submit(shell="true", resources={"gpu": 1}, priority=95, preempt=True)
                until(lambda: node.job(first)["cancel_requested"])
                late_call = pool.submit(model.who)
                assert node.job(urgent)["state"] == "pending"
            finally:
                held.unlink(missing_ok=True)
        assert open_call.result()[0] == first
        assert node.ended(urgent)["state"] == "succeeded"
        assert node.job(late_call.result()[0])["started_at"] >= node.job(urgent)["finished_at"]

"""A function that is stopped runs its `finally` blocks, and its job ends as it would without."""

from __future__ import annotations

import signal

import pytest

from actors.runners.job_supervisor.python.worker_history import SLOW_FIRST_CALL
from tests.integration.node_process import until
from tests.integration.python.jobs import log_of, submit_code
from tests.integration.supervisor import trainer

pytestmark = [pytest.mark.parametrize("reuse", [False, True]), pytest.mark.sampled]

_CODE = """
import asyncio, threading, time, jobd
def sleeps():
    try:
        print("ready")
        time.sleep(60)
    except Exception:
        print("caught")
    finally:
        print("cleaned")
def swallows():
    try:
        sleeps()
    except BaseException:
        return 1
def trains(script):
    import subprocess, sys
    subprocess.run([sys.executable, script, "fork"])
async def blocks(): sleeps()
async def awaits():
    try:
        threading.Timer(0.05, print, ["ready"]).start()
        await asyncio.sleep(60)
    finally:
        await asyncio.sleep(0.01)
        print("cleaned")
@jobd.job
def child(): time.sleep(60)
def parent():
    call = child.submit()
    try:
        threading.Timer(0.1, print, [call.id]).start()
        call.result()
    finally:
        print("cleaned")
@jobd.step
def step(): swallows()
def submits():
    try:
        step()
    finally:
        print(release.submit(name()).result())
@jobd.step
def name(): return "machine"
@jobd.job
def release(name): return f"released {name}"
def releases():
    call = child.submit()
    try:
        print(call.id)
        time.sleep(60)
    finally:
        print(release.submit(name()).result())
        print(jobd.client.Client().get_job(call.id).cancel_requested)
"""


def _cancelled(node, **keys):
    job_id = submit_code(node, _CODE, **keys)
    until(lambda: log_of(node, job_id).endswith("\n"))
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"
    assert node.call("GET", f"/jobs/{job_id}/attempts")["items"][0]["signal"] == signal.SIGTERM
    return log_of(node, job_id)


@pytest.mark.parametrize("function", ["sleeps", "swallows", "blocks", "awaits"])
def test_a_cancelled_function_cleans_up(node, reuse, function):
    assert _cancelled(node, function=function, reuse=reuse) == "ready\ncleaned\n"


def test_a_function_that_swallows_its_timeout_still_fails(node, reuse):
    job = node.ended(submit_code(node, _CODE, function="swallows", reuse=reuse, timeout="2s"))
    log = log_of(node, job["id"]).removesuffix(f"[jobd] {SLOW_FIRST_CALL}\n")
    assert (job["reason"], log) == ("timeout", "ready\ncleaned\n")


def test_a_parent_also_cancels_the_child_that_it_awaits(node, reuse):
    child, last = _cancelled(node, function="parent", reuse=reuse).split()
    assert (node.ended(child)["state"], last) == ("cancelled", "cleaned")


def test_a_durable_function_cleans_up_with_calls_only_after_its_last_timeout(node, reuse):
    keys = {"durable": True, "timeout": "2s", "retry": {"max_attempts": 2, "delay": "1ms"}}
    job_id = submit_code(node, _CODE, function="submits", reuse=reuse, **keys)
    assert node.ended(job_id)["reason"] == "timeout"
    assert node.call("GET", f"/jobs/{job_id}/calls")["items"] == []
    first = "".join(record["text"] for record in node.logs(job_id, attempt=1))
    assert "cleaned\n" in first
    assert "may still be replayed" in first
    assert log_of(node, job_id) == "ready\ncleaned\nreleased machine\n"


def test_a_cancelled_durable_function_cleans_up_with_steps_and_calls(node, reuse):
    log = _cancelled(node, function="releases", reuse=reuse, durable=True)
    assert log.splitlines()[1:] == ["released machine", "True"]


def test_a_subprocess_saves_with_its_workers(node, reuse) -> None:
    keys = {"input": {"script": trainer.__file__}, "checkpoint": {"wait": "1m"}}
    assert "signals=1 worker=True" in _cancelled(node, function="trains", reuse=reuse, **keys)

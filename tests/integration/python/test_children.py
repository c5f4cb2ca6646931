"""Jobs that submit jobs: what ends with the parent, and what survives a restart of the node."""

from __future__ import annotations

import os
import re
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

import pytest

from jobd.client import Client
from tests.integration.node_process import running, until
from tests.integration.python import functions as f

pytestmark = pytest.mark.sampled


@pytest.fixture(scope="module")
def client(node):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBD_DATA", str(node.data))
        with Client() as made:
            yield made


def _states(client, name):
    return [client.wait(job, timeout_s=30).state for job in client.list_jobs(name=name)]


def _log(client, job):
    return "".join(getattr(line, "text", "") for line in client.logs(job))


@pytest.mark.parametrize("ending", ["cancel", "kill"])
def test_the_jobs_of_a_map_end_with_the_attempt_that_drives_it(client, ending):
    retry = {"max_attempts": 2, "delay": "1h"}
    driver = f.drive.options(client=client, retry=retry).submit(ending)
    until(lambda: len(list(client.list_jobs(name=ending))) == 6)
    if ending == "cancel":
        driver.cancel()
    else:
        os.kill(int(until(lambda: _log(client, driver))), signal.SIGKILL)
    assert _states(client, ending) == ["cancelled"] * 6
    assert all(driver.id in job.detail for job in client.list_jobs(name=ending))


def _parent(client, children, ending):
    """Start a job that submits calls, of which only "child" can run. Return it and its pid."""
    nowhere = {"placement": {"labels": {"no": "node"}}}
    children = [keys if keys["name"] == "child" else keys | nowhere for keys in children]
    parent = f.spawn.options(client=client).submit(children, ending)
    return parent, _pid(client, parent, is_waiting=ending == "wait")


def _pid(client, job, is_waiting):
    pid = int(until(lambda: _log(client, job)))
    until(lambda: not is_waiting or _handles(pid, signal.SIGTERM))
    return pid


def _handles(pid, number):
    mask = re.search(r"SigCgt:\s(\w+)", Path(f"/proc/{pid}/status").read_text())[1]
    return int(mask, 16) >> (number - 1) & 1


def _cancelled(client, *names):
    """Return whether each job of these names was cancelled, once the controller had its turn."""
    f.one.options(client=client).submit().result()
    return [job.cancel_requested for name in names for job in client.list_jobs(name=name)]


def test_a_cancel_reaches_the_calls_that_a_waiting_job_has_kept(client):
    staying = [{"detached": True}, {"trigger": {"delay": "1h"}}, {"idempotency": {"key": "a"}}]
    children = [{"name": name} for name in ("child", "next", "dropped")]
    parent, _ = _parent(client, children + [{"name": "staying"} | k for k in staying], "wait")
    _pid(client, next(client.list_jobs(name="child")), is_waiting=True)
    parent.cancel()
    ended = client.wait(parent)
    assert ended.state == "cancelled"
    assert "awaited or held: child, next; " in ended.detail and "detached=True" in ended.detail
    for name in ("child", "next", "grandchild"):
        assert _states(client, name) == ["cancelled"]
    assert _cancelled(client, "dropped", "staying") == [False] * 4


@pytest.mark.parametrize(("reuse", "ending"), [(False, "wait"), (True, "wait"), (False, "poll")])
def test_a_timeout_reaches_the_calls_that_a_waiting_job_has_kept(client, reuse, ending):
    names = f"first-{ending}-{reuse:d}", f"second-{ending}-{reuse:d}", "dropped"
    children = [{"name": name, "placement": {"labels": {"no": "node"}}} for name in names]
    parent = f.spawn.options(client=client, reuse=reuse).submit(children, ending)
    _pid(client, parent, is_waiting=True)
    ran_s = time.time() - datetime.fromisoformat(client.get_job(parent).started_at).timestamp()
    client.update(parent, timeout=f"{int(ran_s) + 2}s")
    detail, first = client.wait(parent).detail, next(client.list_jobs(name=names[0]))
    assert f"timeout while it waited for {first.name} (job {first.id}); " in detail
    assert f"awaited or held: {names[0]}, {names[1]}; " in detail and "detached=True" in detail
    assert "no=node" in detail and "model" not in detail + _log(client, parent)
    assert _cancelled(client, *names)[:3] == [True, True, False]


def test_a_timeout_reaches_the_call_that_a_script_waits_for(client):
    child = {"name": "of-script", "type": "command", "cmd": "true"}
    child["placement"] = {"labels": {"no": "node"}}
    code = "export const run = async (c) => jobd.jobs.wait(await jobd.jobs.submit(c.input))"
    script = {"name": "script", "type": "js", "code": code, "input": child, "timeout": "2s"}
    assert client.submit(script, wait=True).detail.endswith("awaited or held: of-script")
    assert _states(client, "of-script") == ["cancelled"]


def test_a_job_that_downloads_a_result_is_still_waiting(client):
    child = {"name": "later", "placement": {"labels": {"no": "node"}}}
    parent = f.spawn.options(client=client).submit([child], "download")
    until(lambda: "downloading" in _log(client, parent))
    parent.cancel()
    assert client.wait(parent).state == "cancelled"
    assert _cancelled(client, "later") == [True]


def test_a_job_that_is_not_waiting_takes_only_its_attached_calls_along(client):
    parent, _ = _parent(client, [{"name": "free"}, {"name": "tied", "detached": False}], "sleep")
    parent.cancel()
    assert client.wait(parent).state == "cancelled"
    assert _cancelled(client, "free", "tied") == [False, True]


@pytest.mark.parametrize("ending", ["return", "wait"])
def test_calls_outlive_a_parent_that_ends_without_a_cancel(client, ending):
    parent, pid = _parent(client, [{"name": ending}, {"name": ending, "detached": False}], ending)
    if ending == "wait":
        os.kill(pid, signal.SIGTERM)
    assert client.wait(parent).reason == ("signal" if ending == "wait" else "exit")
    assert _cancelled(client, ending) == [False] * 2


def test_a_parent_and_its_caller_outlast_an_absence_of_the_node(tmp_path, monkeypatch, caplog):
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with running(tmp_path / "data", "--slots=2", f"--cluster={address}") as node:
        monkeypatch.setenv("JOBD_DATA", str(node.data))
        with Client(timeout_s=0.2) as brief, Client() as client, ThreadPoolExecutor() as pool:
            call = f.submit_after.options(client=client).submit(str(tmp_path / "gate"))
            until(lambda: _log(client, call))
            call._client = brief  # so that the node is away for longer than the client retries
            node.kill()
            (tmp_path / "gate").touch()
            result = pool.submit(call.result)
            try:
                until(lambda: result.done() or "is still waiting" in caplog.text)
                until(lambda: (tmp_path / "gate.log").read_text() or result.done())
            finally:
                node.start()
            assert result.result(60) == [1, [4]]

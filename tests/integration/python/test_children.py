"""Jobs that submit jobs: what ends with the parent, and what survives a restart of the node."""

from __future__ import annotations

import os
import signal
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from jobd.client import Client
from tests.integration.node_process import running, until
from tests.integration.python import functions as f

pytestmark = pytest.mark.slow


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


def test_a_cancel_reaches_children_and_grandchildren_unless_they_are_meant_to_stay(client):
    staying = [
        {"detached": True},
        {"trigger": {"delay": "1h"}},
        {"idempotency": {"key": "shared"}},
    ]
    children = [{"name": "staying", "placement": {"labels": {"no": "node"}}} | k for k in staying]
    parent = f.spawn.options(client=client).submit([*children, {"name": "child"}], 600)
    until(lambda: list(client.list_jobs(name="grandchild")))
    parent.cancel()
    assert _states(client, "child") + _states(client, "grandchild") == ["cancelled"] * 2
    assert client.wait(parent).state == "cancelled"
    assert [job.cancel_requested for job in client.list_jobs(name="staying")] == [False] * 3


def test_a_child_outlives_a_parent_that_ends_by_itself(client):
    f.spawn.options(client=client).submit([{"name": "orphan"}], 0).result()
    f.one.options(client=client).submit().result()  # the controller has had its turn
    (orphan,) = client.list_jobs(name="orphan")
    assert not orphan.cancel_requested
    client.cancel(orphan)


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

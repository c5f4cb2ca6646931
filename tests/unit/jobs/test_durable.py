"""Durable functions with kills, traces, a full disk and pools."""

from __future__ import annotations

import io
import subprocess
import sys
import zipfile
from unittest.mock import Mock

import pytest

from actors import limits
from actors.core import job
from actors.core.job.children.calls import record_call
from actors.core.store.txn import Txn
from actors.errors import ReadOnly
from actors.model.call import CallRecord
from actors.model.spec import NodeLost
from actors.runners.job_supervisor.pools.upload import packed
from jobd.client import Client
from jobd.files.transfer import in_thread
from jobd.functions import durable
from jobd.node.telemetry.job_traces import JobTraces
from tests.integration.node_process import until
from tests.unit.client.door import served_door
from tests.unit.jobs.given import Given

IDEMPOTENT = NodeLost.default(idempotent=True)


@pytest.mark.parametrize(
    ("is_durable", "reason", "requeues"),
    [(True, "signal", limits.REQUEUES), (True, "exit", 0), (False, "signal", 0)],
)
def test_only_a_killed_durable_function_runs_again_without_retry(is_durable, reason, requeues):
    given = Given()
    job_id = given.accept(durable=is_durable, node_lost=IDEMPOTENT)
    for state in ["pending"] * requeues + ["failed"]:
        given.finish(given.claim(job_id), "failed", reason)
        assert given.job(job_id).state == state


def test_a_killed_function_that_was_cancelled_stays_cancelled():
    given = Given()
    attempt = given.claim(job_id := given.accept(durable=True, node_lost=IDEMPOTENT))
    given.commit(job.cancel(given.state, job_id, "user", given.now))
    given.finish(attempt, "failed", "signal")
    assert given.job(job_id).state == "cancelled"


def test_a_suspended_attempt_has_a_span_without_an_error():
    given, spans = Given(), []
    attempt = given.claim(given.accept(durable=True))
    given.commit(record_call(given.state, attempt, 1, CallRecord("sleep", ""), Txn((), ())))
    ending = job.Ending("preempted", "suspended", awaits=1)
    given.state.apply(job.finish(given.state, attempt, ending, now_ms=given.now, rand=0))
    JobTraces(given.state, spans.append).observe(*given.state.take_events())
    assert [(span.name, span.error) for span in spans] == [("attempt 1", "")]


def test_a_request_waits_for_a_node_whose_disk_is_full(monkeypatch, caplog):
    monkeypatch.setattr(durable, "blocking_client", lambda _: None)
    with served_door() as door, Client(door.address, token=door.token) as client:
        door.node.replica.broken = ReadOnly("the disk is full")
        put = in_thread(durable.Calls(Mock()).certain, lambda: client.kv.put("a", "b", b""))
        until(lambda: caplog.text or put.done())
        door.node.replica.broken = None
        assert put.result(30)
    assert "the disk is full" in caplog.text


@pytest.mark.slow
def test_a_child_in_a_ray_pool_can_import_sleep(tmp_path):
    zipfile.ZipFile(io.BytesIO(packed({}))).extractall(tmp_path)
    code = f"import sys; sys.path.append('{tmp_path}'); from jobd import sleep; sleep('1ms')"
    subprocess.run([sys.executable, "-I", "-S", "-c", code], check=True)

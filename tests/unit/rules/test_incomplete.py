"""Output for programs is complete, or else jobctl fails and the library raises an error."""

from __future__ import annotations

from functools import partial

import pytest

from actors import addresses
from actors.core.job import Ending
from actors.errors import Incomplete, NodeUnreachable
from actors.files.keeper import FileKeeper
from actors.model.codec import SCHEMA
from jobd.api.gateway.reads import Reads
from tests.unit.rules import scenes
from tests.unit.rules.work import set_level, settle


@pytest.fixture
def desk(served, jobctl, monkeypatch, tmp_path):
    set_level(served, SCHEMA)
    (here := tmp_path / "project").mkdir()
    monkeypatch.chdir(here)
    desk = scenes.Desk(served, jobctl, monkeypatch, {})
    with desk.stack:
        yield desk


def error_of(desk, call):
    with desk.client() as client, pytest.raises(Incomplete) as raised:
        call(client)
    assert raised.value.remedy
    return raised.value


def test_a_comparison_that_lacks_rows(desk):
    error = error_of(desk, scenes.incomplete_comparison(desk)[1])
    assert "COMPARED_ROWS" in error.message and error.result.items


def test_a_dataset_that_lacks_tasks(desk):
    assert error_of(desk, scenes.incomplete_dataset(desk)[1]).result.files == 1


def test_a_dataset_may_lack_tasks_if_its_job_has_succeeded(desk):
    node = desk.node
    keeper = partial(FileKeeper, node.host, node.state, node.peers, node.files)
    desk.served.do(node.host.spawn, keeper, addresses.FILES)
    job_id = desk.leave("a", tasks=2, min_success=1)
    desk.served.do(lambda: node.end(node.start(job_id, 1), Ending("failed", "exit", 1)))
    desk.served.do(settle, node)
    with desk.client() as client:
        assert client.datasets.create("d", job_id).missing_tasks


def test_a_dataset_of_one_task_is_whole_even_if_its_job_has_failed(desk):
    scenes.incomplete_dataset(desk)
    with desk.client() as client:
        (job,) = client.list_jobs()
        assert client.datasets.create("d", job.id, task=0).files == 1


def test_metrics_that_lack_an_attempt(desk, monkeypatch):
    async def away(*_):
        raise NodeUnreachable("away")

    job_id = desk.fail()
    with desk.client() as client:
        assert client.job_metrics(job_id).unreachable == []
    monkeypatch.setattr(Reads, "metrics", away)
    assert error_of(desk, lambda client: client.job_metrics(job_id)).result.unreachable == [1]


@pytest.mark.parametrize("flags", [[], ["-f"]])
def test_a_run_prints_its_other_logs_before_it_fails(desk, served, jobctl, flags):
    def run_step(out):
        served.do(settle, desk.node)
        (job,) = served.api("GET", "/jobs?state=pending").json["items"]
        served.do(desk.node.run, job["id"], out=out)
        return job["id"]

    step = {"type": "command", "cmd": "true"}
    jobs = {"a": step, "b": step | {"needs": ["a"]}}
    served.api("PUT", "/pipelines/p", {"name": "p", "jobs": jobs})
    jobctl("cluster", "retention", "--logs", "1h", code=0)
    run_id = served.api("POST", "/pipelines/p/trigger", {}).json["run_id"]
    first = run_step(b"a\n")
    run_step(b"b\n")
    served.do(settle, desk.node)
    desk.node.clock.time_ms += 2 * 3_600_000
    assert jobctl("logs", run_id, *flags, code=0).out == b"a\nb\n"
    desk.node.logs.delete(first)
    assert jobctl("logs", run_id, *flags, code=66).out == b"b\n"

"""A name that several jobs or runs have is the newest to who looks, and refused to who changes."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from jobd.cli.base.session import LISTED
from jobd.client import Client
from jobd.repl.job import Jobs
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import forget
from tests.unit.pipelines.over_http import DEMO, YAML, end, trigger


def _make(served: Facade, jobctl: InProcess, *, ended: bool = False) -> str:
    job_id = jobctl("job", "create", "same", "--", "true").text.strip()
    if ended:
        served.do(served.node.run, job_id)
    return job_id


def _states(served: Facade) -> dict[str, str]:
    return {item["id"]: item["state"] for item in served.api("GET", "/jobs").json["items"]}


def test_cancel_takes_the_only_one_that_has_not_ended(served: Facade, jobctl: InProcess) -> None:
    waits, ended = _make(served, jobctl), _make(served, jobctl, ended=True)
    jobctl("job", "cancel", "same", code=0)
    assert _states(served) == {waits: "cancelled", ended: "succeeded"}
    ran = jobctl("job", "cancel", "same")  # there is none any more
    assert (ran.code, ran.err) == (0, f"job/{ended} had already finished (succeeded)\n")


@pytest.mark.slow
def test_of_several_none_is_cancelled(served: Facade, jobctl: InProcess) -> None:
    other = jobctl("job", "create", "other", "--", "true").text.strip()
    ids = [_make(served, jobctl) for _ in range(2)]
    ran = jobctl("job", "cancel", "other", "same", code=64)
    assert all(f"job/{each}  same  queued" in ran.err for each in ids)
    assert "2 jobs that have not finished are named 'same'; nothing was changed" in ran.err
    assert set(_states(served).values()) == {"pending"}
    jobctl("job", "cancel", "other", ids[0], code=0)
    assert _states(served) == {other: "cancelled", ids[0]: "cancelled", ids[1]: "pending"}


@pytest.mark.slow
def test_the_refusal_shows_how_to_name_a_whole_backlog(served: Facade, jobctl: InProcess) -> None:
    other = jobctl("job", "create", "other", "--", "true").text.strip()
    backlog = [_make(served, jobctl) for _ in range(12)]
    suggested = jobctl("cancel", "same", code=64).err.split("`")[1]
    ids = jobctl(*suggested.split()[1:], code=0).text.split()
    jobctl("cancel", *ids, code=0)
    assert _states(served) == {other: "pending"} | dict.fromkeys(backlog, "cancelled")


@pytest.mark.parametrize("verb", ["delete", "retry"])
def test_of_several_none_is_deleted_or_tried_again(
    served: Facade, jobctl: InProcess, verb: str
) -> None:
    ids = [_make(served, jobctl, ended=True) for _ in range(2)]
    ran = jobctl("job", verb, "same")
    assert (ran.code, "are named 'same'; nothing was changed" in ran.err) == (64, True)
    assert list(_states(served)) == ids[::-1]
    assert jobctl("job", "get", "same", "-o", "name").text == f"job/{ids[1]}\n"
    served.node.clock.time_ms += 60_000
    jobctl("job", verb, ids[0], code=0)


@pytest.mark.slow
def test_a_retry_takes_the_place_of_its_job(served: Facade, jobctl: InProcess) -> None:
    def retry(reference: str) -> str:
        served.node.clock.time_ms += 1000
        job_id = jobctl("retry", reference, code=0).text.strip()
        served.do(served.node.run, job_id)
        return job_id

    other, newest = _make(served, jobctl, ended=True), _make(served, jobctl, ended=True)
    for _ in range(LISTED):
        newest = retry(newest)
    listed = jobctl("retry", "same", code=64).err
    assert re.findall(r"job/(\w+)", listed) == [newest, other]
    jobctl("job", "delete", other, code=0)
    assert served.api("GET", f"/jobs/{retry('same')}").json["retry_of"] == newest
    jobctl("job", "delete", "same", code=64)
    with Client(served.url, token=served.token) as client:
        Jobs(client)["same"].retry()


def test_delete_takes_no_older_job_for_one_that_runs(served: Facade, jobctl: InProcess) -> None:
    ids = {_make(served, jobctl, ended=True), _make(served, jobctl)}
    jobctl("job", "delete", "same", code=64)
    assert _states(served).keys() == ids


def test_a_pipeline_with_several_runs_is_none_of_them(served: Facade, jobctl: InProcess) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    first, second = trigger(served), trigger(served)
    for args in (["runs", "cancel", "demo"], ["runs", "approve", "demo"]):
        ran = jobctl(*args)
        assert (ran.code, f"run/{first}  running" in ran.err) == (64, True)
    ran = jobctl("job", "cancel", "demo/list")
    assert (ran.code, f"run/{second}  running" in ran.err) == (64, True)
    end(served, second, "list", good=False)
    end(served, second, "clean")
    assert jobctl("runs", "cancel", "demo").err.startswith(f"run/{first} ")
    assert jobctl("runs", "cancel", second).err == f"run/{second} had already finished (failed)\n"


def test_who_changes_by_what_a_node_shows_has_it_catch_up(
    served: Facade, jobctl: InProcess, tmp_path: Path
) -> None:
    """Another node may have taken the job, or the last put, a moment ago."""
    _make(served, jobctl)
    hook = tmp_path / "hook.yaml"
    hook.write_text("name: h\non: [order:*]\nwebhook: {url: https://example.com/x}\n")
    before = served.node.replica.barriers
    jobctl("job", "cancel", "same", code=0)
    assert served.node.replica.barriers == before + 1
    jobctl("apply", "-f", str(hook), code=0)
    # One barrier is for reading the marks, and one for where the hook begins.
    assert served.node.replica.barriers == before + 3


def test_an_empty_name_is_no_filter_that_all_jobs_pass(served: Facade, jobctl: InProcess) -> None:
    """A variable that is not set, in a script that cancels what is listed."""
    _make(served, jobctl)
    assert jobctl("job", "list", "--name", "", "-o", "name").out == b""
    assert jobctl("job", "list", "--name", "same", "-o", "name").out != b""


@pytest.mark.slow
def test_without_the_history_a_name_is_never_resolved_silently(
    served: Facade, jobctl: InProcess
) -> None:
    older = _make(served, jobctl, ended=True)
    served.node.clock.time_ms += 1000
    forget(served, _make(served, jobctl, ended=True), kept=True)
    served.node.past.is_down = True
    for command in (("get", "same"), ("list",)):
        ran = jobctl("job", *command)
        assert (ran.code, older in ran.text) == (0, True)
        assert "the history is not responding" in ran.err
        assert "[history_unavailable]" in ran.err
    assert not jobctl("job", "list", "-o", "name", code=70).out
    assert jobctl("job", "delete", "same").code != 0
    assert jobctl("job", "retry", "same").code != 0
    assert list(_states(served)) == [older]


@pytest.mark.slow
def test_the_name_of_a_schedule_does_not_mean_a_step(served: Facade, jobctl: InProcess) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    spec = {"name": "list", "type": "command", "cmd": "ls", "trigger": {"every": "1h"}}
    served.api("PUT", "/schedules/list", spec)
    jobctl("schedule", "fire", "list", code=0)
    (scheduled,) = _states(served)
    served.do(served.node.run, scheduled)
    trigger(served)
    assert scheduled in jobctl("job", "get", "list").text
    jobctl("job", "cancel", "list", code=0)
    assert "cancelled" not in _states(served).values()
    served.api("DELETE", "/schedules/list")
    assert scheduled not in jobctl("job", "get", "list").text

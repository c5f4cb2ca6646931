"""A job's name, or the name of a missing job, may belong to a schedule, a trigger or a pipeline."""

from __future__ import annotations

from typing import Any

import pytest

from actors.errors import Forbidden
from actors.model.cause import CauseKind
from jobd.api.views.job_views import CauseView
from jobd.cli.base.client import Client
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import DEMO, YAML, trigger

JOB = {"name": "a", "type": "command", "cmd": "true"}
CRON = {"cron": "0 3 * * *"}


def _fired(served: Facade, jobctl: InProcess) -> str:
    served.api("POST", "/jobs", JOB | {"trigger": CRON})
    job_id = jobctl("schedule", "fire", "a").text.strip()
    served.do(served.node.run, job_id)
    served.node.clock.time_ms += 60_000  # until then, a deletion would wait
    return job_id


def test_the_schedule_outlives_its_job(served: Facade, jobctl: InProcess) -> None:
    _fired(served, jobctl)
    code, out, err = jobctl("job", "cancel", "a")
    assert (code, out, "the schedule a continues" in err) == (0, b"", True)
    assert "`jobctl pause a`, or run `jobctl delete a`" in err


@pytest.mark.parametrize("kind", ["event", "request"])
def test_the_trigger_outlives_its_job(
    served: Facade, jobctl: InProcess, monkeypatch: pytest.MonkeyPatch, kind: CauseKind
) -> None:
    served.api("POST", "/jobs", JOB | {"trigger": {"serve": {}}})
    served.api("POST", "/jobs", JOB)
    cause = CauseView(kind=kind, id="x", depth=0)
    monkeypatch.setattr("jobd.api.view_builders.jobs.cause_view", lambda _: cause)
    assert "cancelled\njobctl: the trigger a continues" in jobctl("job", "cancel", "a").err
    jobctl("trigger", "pause", "a")
    err = jobctl("job", "cancel", "a").err
    assert "had already finished (cancelled)\njobctl: the trigger a is paused" in err


def test_an_id_means_only_the_job(served: Facade, jobctl: InProcess) -> None:
    job_id = _fired(served, jobctl)
    assert jobctl("job", "delete", job_id[:-1]).err == f"job/{job_id} deleted\n"


def test_a_paused_schedule_does_not_continue(served: Facade, jobctl: InProcess) -> None:
    _fired(served, jobctl)
    jobctl("schedule", "pause", "a")
    err = jobctl("job", "cancel", "a").err
    assert "the schedule a is paused" in err
    assert "permanently, run `jobctl delete a`" in err


def test_a_token_that_may_not_read_schedules_gets_no_warning(
    served: Facade, jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    job_id, request = _fired(served, jobctl), Client.send
    refused = []

    def only_jobs(client: Client, asked: Any, *more: Any) -> Any:
        path = asked.request.target
        if not path.startswith(("/api/v1/jobs", "/api/v1/status")):
            refused.append(path)
            raise Forbidden("the token is too narrow")
        return request(client, asked, *more)

    monkeypatch.setattr(Client, "send", only_jobs)
    assert jobctl("job", "delete", "a") == (0, b"", f"job/{job_id} deleted\n")
    assert refused[0].startswith("/api/v1/definitions?name=a")


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["cancel", "delete"])
@pytest.mark.parametrize("when", [CRON, {"serve": {}}, {"event": "order:made"}])
def test_before_the_first_job_the_remedy_stops_the_definition(
    served: Facade, jobctl: InProcess, verb: str, when: dict[str, Any]
) -> None:
    served.api("POST", "/jobs", JOB | {"trigger": when})
    code, _, err = jobctl("job", verb, "a")
    assert (code, "`jobctl pause a`, or run `jobctl delete a`" in err) == (66, True), err
    assert " get a` shows" in jobctl("logs", "a").err


@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("job get schedule/disk-report", "schedule get disk-report"),
        ("job logs schedule/disk-report", "schedule logs disk-report"),
        ("job delete trigger/a;b", "trigger delete 'a;b'"),
        ("job cancel schedule/a", "schedule cancel a"),
        ("get secret/a", "secret list"),
        ("get node", "node list"),
        ("logs runs", "runs list"),
    ],
)
def test_another_kind_leads_to_its_own_command(jobctl: InProcess, line: str, meant: str) -> None:
    code, _, err = jobctl(*line.split())
    assert (code, f"Did you mean `jobctl {meant}`?" in err) == (66, True), err


@pytest.mark.parametrize("verb", ["get", "delete"])
def test_a_schedule_is_no_missing_trigger(served: Facade, jobctl: InProcess, verb: str) -> None:
    served.api("POST", "/jobs", JOB | {"trigger": CRON})
    code, _, err = jobctl("trigger", verb, "a")
    assert (code, "a is a schedule, so use `jobctl schedule`" in err) == (66, True), err


def test_a_job_may_be_named_like_a_kind(served: Facade, jobctl: InProcess) -> None:
    job_id = served.api("POST", "/jobs", JOB | {"name": "nodes"}).json["id"]
    assert jobctl("get", "nodes", "-o", "name") == (0, f"job/{job_id}\n".encode(), "")


@pytest.mark.slow
@pytest.mark.parametrize("when", [b"", b"trigger: {cron: '0 3 * * *'}"])
def test_the_logs_of_a_pipeline_are_those_of_its_steps(
    served: Facade, jobctl: InProcess, when: bytes
) -> None:
    served.api("PUT", "/pipelines/demo", DEMO + when, headers=YAML)
    assert "`jobctl start demo`" in jobctl("logs", "demo").err
    trigger(served)
    code, _, err = jobctl("job", "logs", "demo")
    assert (code, "`jobctl logs demo/STEP`" in err) == (66, True)
    err = jobctl("job", "delete", "demo").err
    assert ("jobctl pause demo" in err, "schedule delete" in err) == (bool(when), False)


def test_a_pipeline_is_stopped_by_cancelling_its_run(served: Facade, jobctl: InProcess) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    assert "jobctl start" not in jobctl("job", "cancel", "demo").err
    trigger(served)
    err = jobctl("job", "cancel", "demo").err
    assert ("`jobctl runs cancel demo`" in err, "jobctl logs" in err) == (True, False)

"""`trigger: manual` saves a job, and every definition can be run, paused and retried by name."""

import json

import msgspec
import pytest

from actors.core.job.origin.run_date import date_of
from actors.core.schedule.turn import Turn
from actors.core.store.txn import Txn
from actors.core.trigger.firing import SearchResult, fire
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.event import Event
from actors.model.health import HealthFinding, HealthRecord, SeparateFailure
from jobd.cli.base.health_columns import readable
from jobd.client import Client
from tests.unit.cli.jobs import newest, spec_of, worker
from tests.unit.cli.saved_jobs import (
    JOB,
    OPEN,
    PIPELINE,
    TRIGGERS,
    failed,
    jobs,
    save,
    set_level,
    started,
)


@pytest.fixture(autouse=True)
def current_cluster(served):
    set_level(served)


@pytest.mark.slow
def test_apply_saves_a_manual_job_without_running_it(jobctl, served, tmp_path):
    file = tmp_path / "ship.yaml"
    needs_input = {"input_schema": {"type": "object", "required": ["order"]}}
    file.write_text(json.dumps(JOB | needs_input))
    assert "created" in jobctl("apply", "-f", str(file), code=0).text
    assert "unchanged" in jobctl("apply", "-f", str(file), code=0).text
    jobctl("diff", "-f", str(file), code=0)
    assert jobs(served) == []
    assert served.api("GET", "/triggers/ship").json["manual"]
    assert "manual" in jobctl("trigger", "list", code=0).text


def test_a_pipeline_with_a_manual_trigger_has_no_trigger(served):
    step = {"type": "command", "cmd": "true"}
    served.api("PUT", "/pipelines/p", {"name": "p", "trigger": "manual", "jobs": {"a": step}})
    assert served.api("GET", "/pipelines/p").status == 200
    assert served.api("GET", "/triggers").json["items"] == []


def test_a_misspelled_manual_gets_a_suggestion(served):
    assert "did you mean" in str(served.api("POST", "/jobs", JOB | {"trigger": "manul"}).json)


@pytest.mark.slow
@pytest.mark.parametrize("kind", TRIGGERS)
def test_each_kind_runs_with_changes_and_is_retried_after_a_fix(jobctl, served, kind):
    own = {"trigger": TRIGGERS[kind], "input": {"a": 1}, "environment": {"A": "1", "B": "1"}}
    own["retry"] = {"max_attempts": 1}
    if kind == "stream":  # its records are its input
        del own["input"]
    save(served, **own)
    flags = (
        *("--input", "a=1") * (kind == "stream"),
        "--input",
        "b=2",
        "-e",
        "B=2",
        "--tasks",
        "3",
        "--",
        "-x",
        "y",
    )
    spec = spec_of(served, changed := started(jobctl, "trigger", "run", "ship", *flags))
    assert (spec["argv"], spec["tasks"]) == (["echo", "-x", "y"], 3)
    assert (spec["input"], spec["environment"]) == ({"a": 1, "b": 2}, {"A": "1", "B": "2"})
    jobctl("cancel", changed, code=0)

    old = failed(served, started(jobctl, "trigger", "run", "ship", "--input", "a=7"))
    assert spec_of(served, old)["argv"] == ["echo", "old"]
    assert not served.api("GET", f"/jobs/{old}").json["outdated"]
    added = {"c": 3} if "input" in own else {}
    save(served, **own | {"args": ["new"], "input": added and {"a": 1} | added})
    assert served.api("GET", f"/jobs/{old}").json["outdated"]
    assert f"jobctl retry {old} --latest" in jobctl("retry", old, code=0).err
    copy = failed(served, newest(served))

    ran = jobctl("retry", copy, "--latest", code=0)
    spec = spec_of(served, new := ran.text.strip())
    assert (spec["argv"], spec["input"]) == (["echo", "new"], {"a": 7} | added)
    assert "warning" not in ran.err  # the user has chosen that input
    assert not served.api("GET", f"/jobs/{new}").json["outdated"]
    again = started(jobctl, "retry", old, "--latest", "--input", "a=8")
    assert spec_of(served, again)["input"] == {"a": 8} | added


def test_latest_with_another_input_runs_the_current_spec(jobctl, served):
    save(served, args=["old"])
    old = failed(served, started(jobctl, "trigger", "run", "ship", "--input", "a=7"))
    save(served, args=["new"])
    spec = spec_of(served, started(jobctl, "retry", old, "--latest", "--input", "a=8"))
    assert (spec["argv"], spec["input"]) == (["echo", "new"], {"a": 8})


def test_latest_gives_a_webhooks_request_to_a_job_that_has_become_manual(jobctl, served):
    save(served, trigger={"webhook": OPEN})
    old = failed(served, served.api("POST", "/webhooks/in", {"order": 7}).json["job_id"])
    save(served, args=["new"])
    spec = spec_of(served, started(jobctl, "retry", old, "--latest"))
    assert (spec["argv"][1], spec["input"]["webhook"]["body"]) == ("new", {"order": 7})


def test_latest_keeps_the_date_of_a_backfilled_day(jobctl, served):
    save(served, trigger=TRIGGERS["schedule"])
    state, day_ms = served.node.state, 1_704_074_400_000
    turn = Turn(state, "ship", state.get(keys.schedule("ship")), served.node.clock.time_ms)
    old = turn.start(day_ms, due_ms=day_ms, reason="backfill", kind="backfill")
    served.do(served.node.commit, turn.txn())
    failed(served, old)
    save(served, trigger=TRIGGERS["schedule"], args=["new"])
    new = started(jobctl, "retry", "schedule/ship", "--latest")
    assert date_of(state, state.get(keys.job(new)).record) == "2024-01-01"
    assert spec_of(served, new)["argv"] == ["echo", "new"]


def test_a_name_repeats_no_good_day_instead_of_a_failed_day(jobctl, served):
    save(served)
    bad = failed(served, started(jobctl, "trigger", "run", "ship"))
    served.node.clock.time_ms += 1000
    served.do(served.node.run, started(jobctl, "trigger", "run", "ship"))
    day = SeparateFailure(HealthFinding("failed", 1, "exit code 3", keys.job(bad)), "12-29", 1)
    health = keys.health(keys.trigger("ship")), encode(HealthRecord(separate=(day,)))
    served.do(served.node.commit, Txn((), (health,)))
    assert f"job/{bad}  failed for 12-29" in jobctl("retry", "ship", code=64).err


def test_a_saved_jobs_name_means_its_newest_job_and_its_runs_are_counted(jobctl, served):
    save(served)
    *_, last = [failed(served, started(jobctl, "trigger", "run", "ship")) for _ in range(2)]
    assert served.api("GET", f"/jobs/{started(jobctl, 'retry', 'ship')}").json["retry_of"] == last
    shown = dict(
        line.split(None, 1) for line in started(jobctl, "get", "trigger/ship").splitlines()
    )
    assert (shown["kind"], shown["fires"], "event" in shown) == ("manual", "2", False)


def test_health_is_shown_in_words_except_as_json():
    health = {"state": "failed", "failures": 2, "work": "job/1", "problem": "exit code 3"}
    shown = readable("table", {"health": health})
    assert (shown["health"], shown["problem"]) == ("failed (2 in a row)", "job/1: exit code 3")
    assert readable("json", {"health": health}) == {"health": health}


def test_latest_needs_a_definition(jobctl, served):
    old = failed(served, served.api("POST", "/jobs", JOB | {"trigger": None}).json["id"])
    assert "no saved job, schedule or trigger is named ship" in jobctl("retry", old, "--latest").err
    assert len(jobs(served)) == 1


@pytest.mark.slow
def test_a_registration_takes_a_time_zone_and_runs_with_changes(jobctl, served):
    module = {"name": "m", "type": "js", "code": "export const tick = () => 1"}
    body = {"job": served.api("POST", "/jobs", module).json["id"], "function": "tick"}
    zone = {"timezone": "Europe/Berlin"}
    assert served.api("PUT", "/registrations/r", body | zone | {"events": "x"}).status == 422
    served.api("PUT", "/registrations/r", body | zone | {"cron": "0 2 * * *"})
    assert served.api("GET", "/schedules/r").json["timezone"] == "Europe/Berlin"
    served.api("PUT", "/registrations/r", body | {"events": "x"})
    old = failed(served, started(jobctl, "trigger", "run", "r", "-e", "A=1", "--input", "n=1"))
    assert spec_of(served, old)["environment"] == {"A": "1"}
    jobctl("trigger", "pause", "r", code=0)
    served.api("PUT", "/registrations/r", body | {"events": "x", "context": 2})
    assert served.api("GET", "/triggers/r").json["paused"]
    spec = spec_of(served, started(jobctl, "retry", old, "--latest"))
    assert (spec["backend"]["context"], spec["input"]) == (2, {"n": 1})


@pytest.mark.parametrize(
    ("keys", "flags", "problem"),
    [
        ({}, ("--tasks", "0"), "tasks"),
        ({}, ("order=7",), "arguments follow `--`"),
        ({}, ("-e", "1 A=b"), "environment"),
        ({"cache": "1d"}, ("--tasks", "2"), "cache"),
        ({"tasks": 10, "min_success": "80%"}, ("--tasks", "50"), "min_success"),
        ({"cmd": None, "args": None, "shell": "ls"}, ("--", "a"), "shell command"),
        ({"input_schema": {"type": "object", "required": ["order"]}}, (), "order"),
    ],
)
def test_a_run_with_unfit_changes_is_refused(jobctl, served, keys, flags, problem):
    save(served, **keys)
    ran = jobctl("trigger", "run", "ship", *flags)
    assert ran.code and problem in ran.err
    assert jobs(served) == []


def test_arguments_replace_a_containers_command(jobctl, served):
    save(served, type="container", cmd=None, args=None, image="alpine", command=["old"])
    job_id = started(jobctl, "trigger", "run", "ship", "--", "new")
    assert spec_of(served, job_id)["backend"]["command"] == ["new"]


@pytest.mark.slow
def test_a_run_by_hand_needs_only_the_scope_run_and_acts_as_its_caller(jobctl, served, monkeypatch):
    save(served, trigger=TRIGGERS["schedule"], name="timed")
    save(served)
    served.api("PUT", "/pipelines/p", PIPELINE)
    narrow = served.api("POST", "/tokens", {"name": "n", "only": ["pipeline/p"]}).json["token"]
    runner, writer = (served.do(served.node.mint, scope) for scope in ("run", "write"))
    old = failed(served, started(jobctl, "trigger", "run", "ship"))
    for token in (narrow, writer):
        for path in ("/triggers/ship/fire", f"/jobs/{old}/retry?latest=true"):
            assert served.api("POST", path, {}, token=token).status == 403
    monkeypatch.setenv("JOBD_TOKEN", runner)
    made = [started(jobctl, "trigger", "run", name) for name in ("ship", "timed")]
    made.append(served.api("POST", f"/jobs/{old}/retry?latest=true", token=runner).json["id"])
    (caller,) = {served.node.state.get(keys.job(each)).record.principal for each in made}
    assert caller in runner


@pytest.mark.slow
def test_a_pipeline_is_run_paused_and_explained_by_its_name(jobctl, served):
    served.api("PUT", "/pipelines/p", PIPELINE)
    run_id = started(jobctl, "trigger", "run", "p")
    assert f"run/{run_id}" in jobctl("why", "p", code=0).text
    assert "only --input" in jobctl("trigger", "run", "p", "-e", "A=1", code=64).err
    assert "only on request" in jobctl("pipeline", "pause", "p", code=64).err
    served.api("PUT", "/pipelines/p", PIPELINE | {"trigger": TRIGGERS["schedule"]})
    assert "schedule/p paused" in jobctl("pipeline", "pause", "p", code=0).err
    assert served.api("POST", "/schedules/p/fire", {"tasks": 2}).status == 400
    assert "trigger: manual" in jobctl("trigger", "run", "none").err


def test_a_pause_skips_exactly_the_events_that_happen_during_it(jobctl, served):
    node, events = served.node, []

    def emit():
        served.api("POST", "/events", {"type": "x"})
        events.append(Event(node.state.revision, 0, node.clock.time_ms, "x", "", {}))

    save(served, trigger={"event": "x"})
    emit()
    assert "skipped and counted" in jobctl("trigger", "pause", "ship", code=0).err
    emit()
    save(served, trigger={"event": "x"}, args=["new"])
    emit()
    assert "x (paused)" in jobctl("trigger", "list", code=0).text
    jobctl("trigger", "resume", "ship", code=0)
    emit()
    found, key = SearchResult(events, events[-1].place), keys.trigger("ship")
    served.do(
        node.commit, fire(node.state, key, found, new_id=node.new_id, now_ms=node.clock.time_ms)
    )
    assert {job["cause"]["id"] for job in jobs(served)} == {events[0].id, events[3].id}
    assert "x (2 skipped)" in jobctl("trigger", "list", code=0).text
    save(served, trigger="manual")  # it keeps the count
    assert "manual" in jobctl("trigger", "get", "ship", code=0).text


def test_a_trigger_of_0_5_0_opens_as_never_paused(served):
    save(served, trigger={"event": "x"})
    record = served.node.state.get(keys.trigger("ship")).record
    stored = encode(record)
    older = msgspec.msgpack.decode(stored[1:])[: record.__struct_fields__.index("paused_after")]
    assert not decode("trigger", b"\x01" + msgspec.msgpack.encode(older)).skips(9)


def test_a_paused_webhook_responds_with_503_and_a_paused_saved_job_does_not_run(jobctl, served):
    save(served, trigger={"webhook": OPEN})
    assert "503" in jobctl("trigger", "pause", "ship", code=0).err
    assert served.api("POST", "/webhooks/in", {}, token=None).status == 503
    save(served)
    assert "jobctl resume ship" in jobctl("trigger", "run", "ship").err
    assert jobs(served) == []
    save(served, trigger={"webhook": OPEN})
    jobctl("trigger", "resume", "ship", code=0)
    assert served.api("POST", "/webhooks/in", {}, token=None).status == 202


def test_a_waiting_webhook_says_why_its_job_failed(served):
    save(served, trigger={"webhook": OPEN | {"wait": "10s"}})
    with worker(served, lambda job_id: failed(served, job_id)):
        answer = served.api("POST", "/webhooks/in", {}).json
    assert answer["state"] == "failed" and "code 1" in answer["error"]


@pytest.mark.parametrize("trigger", [*TRIGGERS.values(), {"serve": {"idle": "1m"}}])
def test_a_triggers_text_can_be_edited_and_put(served, trigger):
    save(served, trigger=trigger)
    if trigger == TRIGGERS["schedule"]:
        assert served.api("PUT", "/triggers/ship", JOB | {"trigger": trigger}).status == 422
        return
    with Client(served.url, token=served.token) as client:
        before, text = client.triggers.get("ship").spec, client.triggers.source("ship")
        client.triggers.put("ship", text.source.replace("old", "new"), if_match=text.revision)
        assert client.triggers.get("ship").spec == before | {"argv": ["echo", "new"]}
        stale = {"If-Match": f'"{text.revision}"'}
        assert served.api("PUT", "/triggers/ship", JOB, headers=stale).status == 412


def test_the_client_library_runs_and_retries_a_saved_job(served):
    save(served)
    with Client(served.url, token=served.token) as client:
        old = failed(served, client.triggers.fire("ship", {"a": 1}, args=["x"]).id)
        assert spec_of(served, old)["argv"] == ["echo", "x"]
        again = client.retry(old, latest=True)
    assert spec_of(served, again.id)["argv"] == ["echo", "x"]
    assert not again.warnings


def test_run_starts_a_manual_spec_once_and_names_that_way_for_a_schedule(jobctl, served, tmp_path):
    file = tmp_path / "ship.yaml"
    file.write_text(json.dumps(JOB | {"trigger": TRIGGERS["schedule"]}))
    assert "--set trigger=null" in jobctl("run", "-f", str(file), code=64).err
    file.write_text(json.dumps(JOB))
    with worker(served, lambda job_id: served.do(served.node.run, job_id)):
        jobctl("run", "-f", str(file), code=0)
    assert served.api("GET", "/triggers").json["items"] == []

"""`get`, `logs`, `wait`, `retry` and `cancel` for every kind, and the flags that start work."""

from __future__ import annotations

import json
import threading
from contextlib import contextmanager

import pytest

from actors.core import schedule
from actors.core.store.txn import Txn
from actors.core.trigger import SearchResult, fire
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event, parse_event_id
from actors.model.health import HealthFinding, HealthRecord, SeparateFailure
from jobd.cli.__main__ import cli
from jobd.cli.verbs.kinds import KINDS, VERBS, verbs_of
from tests.unit.cli.jobs import newest, spec_of, worker
from tests.unit.pipelines.over_http import advance, end, put, trigger

pytestmark = pytest.mark.sampled

JOB = {"name": "a", "type": "command", "cmd": "true"}
CRON = {"cron": "0 3 * * *"}
DEMO = b"name: demo\ninputs: {properties: {n: {}, m: {}}}\njobs: {one: {type: command, cmd: ls}}"
PARENT = b"name: parent\njobs: {sub: {pipeline: demo}}"


def made(ran):
    assert ran.code == 0, ran.err
    return ran.text.strip()


def emitted(served, jobctl, key):
    """Emit an event, and play the actor that starts the work of a trigger or a hook."""
    jobctl("event", "emit", "x")
    node = served.node
    event = served.api("GET", "/events").json["items"][-1]
    revision, k = parse_event_id(event["id"])
    found = SearchResult([Event(revision, k, node.clock.time_ms, "x", "", {})], (revision, k))
    txn = fire(node.state, key, found, new_id=node.new_id, now_ms=node.clock.time_ms)
    served.do(node.commit, txn)
    return f"job/{newest(served)}"


def prepare(served, jobctl, kind):
    """Create something of a kind. Return its name, and the work that it stands for."""
    match kind:
        case "job":
            return "a", f"job/{served.api('POST', '/jobs', JOB).json['id']}"
        case "run" | "pipeline":
            put(served, DEMO)
            return "demo", f"run/{trigger(served)}"
        case "broadcast":
            return "true", made(jobctl("broadcast", "run", "-o", "name", "true"))
        case "schedule":
            served.api("POST", "/jobs", JOB | {"trigger": CRON})
            return "a", made(jobctl("schedule", "fire", "a", "-o", "name"))
        case "trigger":
            served.api("POST", "/jobs", JOB | {"trigger": {"event": "x"}})
            return "a", emitted(served, jobctl, keys.trigger("a"))
        case "hook":
            served.api("PUT", "/hooks/h", {"on": "x", "job": JOB})
            return "h", emitted(served, jobctl, keys.hook("h"))
        case "alert":
            served.api(
                "PUT",
                "/secrets/s",
                b"json://127.0.0.1",
                headers={"Content-Type": "application/octet-stream"},
            )
            served.api("PUT", "/hooks/h", {"alert": {"to": {"secret": "s"}}})
            return "h", ""
    return "missing", ""


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_the_table_of_verbs_and_kinds(served, jobctl, kind):
    name, work = prepare(served, jobctl, kind)
    target = f"{kind}/{name}"
    for verb in VERBS:
        if verb not in verbs_of(kind):
            refused = jobctl(verb, target)
            assert (refused.code, "doesn't apply" in refused.err) == (64, True)
        elif not work and kind != "backfill":  # it has no group of commands
            assert jobctl(verb, target) == jobctl(kind, verb, name)
    if not work:
        return
    is_definition = not work.startswith(kind)
    assert made(jobctl("get", target, "-o", "name")) == (target if is_definition else work)
    assert made(jobctl("get", work.partition("/")[2], "-o", "name")) == work
    if is_definition and kind != "pipeline":
        bystander = served.api("POST", "/jobs", JOB).json["id"]  # it only has the same name
    before = json.loads(jobctl("get", target, "-o", "json").out)
    jobctl("logs", target, code=0)
    waited = jobctl("wait", target, "--timeout", "0")
    assert (waited.code, work.replace("/", " ") in waited.err) == (75, True)

    jobctl("cancel", target, code=0)
    if work.startswith("run/"):
        served.do(advance, served, work.removeprefix("run/"))
    assert jobctl("wait", target, "-o", "name")[:2] == (130, f"{work}\n".encode())
    if is_definition:
        after = json.loads(jobctl("get", target, "-o", "json").out)
        assert (after["revision"], after["spec"]) == (before["revision"], before["spec"])
    if is_definition and kind != "pipeline":
        assert served.api("GET", f"/jobs/{bystander}").json["state"] == "pending"

    if "retry" in verbs_of(kind):
        served.node.clock.time_ms += 1000
        again = made(jobctl("retry", target, "-o", "name"))
        assert again != work
        assert again.replace("/", " ") in jobctl("wait", target, "--timeout", "0").err


@pytest.mark.parametrize("keys_of_job", [{}, {"name": "other"}])
def test_a_javascript_hook_stands_for_its_job(served, jobctl, keys_of_job):
    script = {"code": "export const run = () => 1"} | keys_of_job
    served.api("PUT", "/hooks/h", {"on": "x", "js": script})
    job = emitted(served, jobctl, keys.hook("h"))
    jobctl("hook", "logs", "h", code=0)
    jobctl("hook", "cancel", "h", code=0)
    assert jobctl("hook", "wait", "h", "-o", "name", code=130).text.strip() == job
    assert job in jobctl("hook", "retry", "h", code=0).err


def test_a_step_keeps_a_path_that_looks_like_a_kind(served, jobctl):
    served.api("POST", "/jobs", JOB | {"name": "one", "trigger": CRON})
    served.api("POST", "/jobs", JOB | {"trigger": CRON})
    put(served, DEMO.replace(b"demo", b"schedule"), "schedule")
    served.do(advance, served, made(jobctl("pipeline", "trigger", "schedule")))
    assert made(jobctl("get", "schedule/one", "-o", "name")) == f"job/{newest(served)}"
    assert made(jobctl("get", "schedule/a", "-o", "name")) == "schedule/a"


def test_a_job_keeps_a_name_that_a_pipeline_has_too(served, jobctl):
    put(served, DEMO)
    run = trigger(served)
    assert made(jobctl("get", "demo", "-o", "name")) == f"run/{run}"
    jobctl("get", "job/demo", code=66)
    job = served.api("POST", "/jobs", JOB | {"name": "demo"}).json["id"]
    assert made(jobctl("get", "demo", "-o", "name")) == f"job/{job}"


def test_cancel_stops_nothing_if_a_schedule_has_several_jobs(served, jobctl):
    prepare(served, jobctl, "schedule")
    jobctl("schedule", "fire", "a")
    jobctl("cancel", "schedule/a", code=64)
    assert len(served.api("GET", "/jobs?state=pending").json["items"]) == 2


def test_an_option_of_another_kind_is_refused(served, jobctl):
    _, job = prepare(served, jobctl, "job")
    assert "--from doesn't apply to jobs" in jobctl("retry", job, "--from", "start").err


@pytest.mark.slow
def test_a_path_reaches_into_a_sub_run(served, jobctl):
    put(served, DEMO)
    put(served, PARENT, "parent")
    served.do(advance, served, made(jobctl("pipeline", "trigger", "parent")))
    (sub,) = served.api("GET", "/runs?pipeline=demo").json["items"]
    served.do(advance, served, sub["id"])
    job = f"job/{newest(served)}"
    assert made(jobctl("get", "parent/sub", "-o", "name")) == f"run/{sub['id']}"
    assert made(jobctl("runs", "get", "parent/sub", "-o", "name")) == f"run/{sub['id']}"
    assert made(jobctl("job", "get", "parent/sub/one", "-o", "name")) == job
    assert f"==> parent/sub/one ({job}) <==" in jobctl("logs", "parent").err
    assert job in jobctl("logs", "parent/sub").err
    jobctl("logs", "parent/sub/one", code=0)
    jobctl("logs", "parent/sub/two", code=66)


def test_a_path_reaches_into_the_run_of_an_item(served, jobctl):
    put(served, DEMO)
    step = {"pipeline": "demo", "map": {"over": "${inputs.all}"}, "input": {"n": "${item}"}}
    parent = {"name": "parent", "inputs": {"properties": {"all": {}}}, "jobs": {"sub": step}}
    assert put(served, json.dumps(parent).encode(), "parent").status < 300
    served.do(
        advance, served, made(jobctl("pipeline", "trigger", "parent", "--input", "all=[5, 6]"))
    )
    run = json.loads(made(jobctl("get", "parent/sub/1", "-o", "json")))
    assert run["inputs"] == {"n": 6}
    served.do(advance, served, run["id"])
    assert made(jobctl("get", "parent/sub/1/one", "-o", "name")) == f"job/{newest(served)}"


@pytest.mark.slow
def test_a_name_repeats_the_newest_finished_work(served, jobctl):
    put(served, DEMO)
    served.api("POST", "/jobs", JOB | {"trigger": CRON})
    for _ in range(2):
        served.node.clock.time_ms += 1000
        run, job = trigger(served), made(jobctl("schedule", "fire", "a"))
        end(served, run, "one", good=False)
        jobctl("cancel", job)
    again = made(jobctl("runs", "rerun", "demo"))
    assert served.api("GET", f"/runs/{again}").json["parent_run"] == run
    assert served.api("GET", f"/jobs/{made(jobctl('retry', 'a'))}").json["retry_of"] == job


@pytest.mark.parametrize("name", ["pipeline/demo", "demo"])
def test_a_retry_repeats_no_success_instead_of_an_earlier_failure(served, jobctl, name):
    put(served, DEMO)
    bad = trigger(served)
    end(served, bad, "one", good=False)
    served.node.clock.time_ms += 1000
    good = trigger(served)
    end(served, good, "one")
    failure = SeparateFailure(
        HealthFinding("failed", 1, "exit code 3", keys.run(bad)), "event 1", 1
    )
    health = keys.health(keys.pipeline("demo")), encode(HealthRecord(separate=(failure,)))
    served.do(served.node.commit, Txn((), (health,)))
    refused = jobctl("retry", name)
    assert (refused.code, f"run/{bad}" in refused.err, good in refused.err) == (64, True, True)
    assert len(served.api("GET", "/runs").json["items"]) == 2


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "when"), [("schedule", CRON), ("trigger", {"event": "x"})])
def test_a_retry_says_that_its_spec_is_outdated(served, jobctl, kind, when):
    _, job = prepare(served, jobctl, kind)
    jobctl("cancel", job)
    unchanged = jobctl("job", "retry", job)
    assert "has changed" not in unchanged.err
    jobctl("cancel", made(unchanged))
    served.api("PUT", "/definitions/a", JOB | {"cmd": "fixed", "trigger": when})
    for each in (job, made(unchanged)):
        assert "the definition of a has changed" in jobctl("job", "retry", each).err


def all_commands(command=cli, path=""):
    yield path.strip(), command
    for name, each in getattr(command, "commands", {}).items():
        yield from all_commands(each, f"{path} {name}")


def test_the_commands_that_start_work_have_the_same_flags():
    def flags(command):
        wanted = {"--wait", "--follow", "--input"}
        return {(each.opts[0], each.help) for each in command.params if each.opts[0] in wanted}

    shared, starting = flags(cli.commands["run"]), {"run", "retry", "rerun", "backfill", "redrive"}
    lacking = {
        path: sorted(flag for flag, _ in shared - flags(command))
        for path, command in all_commands()
        if shared & flags(command) or path.rpartition(" ")[2] in starting
    }
    assert lacking.pop("stream redrive") == ["--input"]  # the records are the input
    assert lacking.pop("app retry") == ["--input"]  # each call has its own
    del lacking["why run"]  # here, run is a noun
    assert len(shared) == 3
    assert {path: flags for path, flags in lacking.items() if flags} == {}
    assert lacking.keys() > {"job create", "job batch", "hook retry", "broadcast run"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["schedule fire a", "trigger run b", "retry OLD", "job create -f FILE"]
)
def test_a_key_is_set_in_the_input_of_a_spec(served, jobctl, tmp_path, command):
    spec = JOB | {"input": {"n": 1, "m": 2}}
    served.api("POST", "/jobs", spec | {"trigger": CRON})
    served.api("POST", "/jobs", spec | {"name": "b", "trigger": {"event": "x"}})
    old = served.api("POST", "/jobs", spec).json["id"]
    jobctl("cancel", old)
    (file := tmp_path / "a.json").write_text(json.dumps(spec))
    words = command.replace("OLD", old).replace("FILE", str(file)).split()
    inputs = {"n=a=b": {"n": "a=b", "m": 2}, '"a=b"': "a=b", f"@{file}": spec["input"] | spec}
    for given, value in inputs.items():
        assert spec_of(served, made(jobctl(*words, "--input", given)))["input"] == value


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["pipeline trigger demo", "schedule fire demo", "trigger run t", "retry OLD"]
)
def test_a_run_takes_json_and_keys(served, jobctl, command):
    put(served, DEMO + b"\ntrigger: {cron: '0 3 * * *'}")
    served.api("PUT", "/triggers/t", {"event": "x", "pipeline": "demo"})
    words = command.replace("OLD", trigger(served)).split()
    run = made(jobctl(*words, "--input", '{"n": 1}', "--input", "m=2"))
    assert served.api("GET", f"/runs/{run}").json["inputs"] == {"n": 1, "m": 2}


@pytest.mark.slow
@pytest.mark.parametrize("flag", ["--wait", "--follow"])
@pytest.mark.parametrize("command", ["schedule fire a", "retry schedule/a", "job batch -f FILE"])
def test_a_command_exits_as_the_job_that_it_started(served, jobctl, tmp_path, command, flag):
    jobctl("cancel", prepare(served, jobctl, "schedule")[1])
    (file := tmp_path / "a.json").write_text(json.dumps(JOB))
    with worker(served, lambda job: served.api("POST", f"/jobs/{job}/cancel", {})):
        jobctl(*command.replace("FILE", str(file)).split(), flag, code=130)


@contextmanager
def repeating(step):
    """Play a part of the node while a command waits."""

    def play():
        while not is_over.wait(0.01):
            step()

    is_over, thread = threading.Event(), threading.Thread(target=play)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def fire_backfill(served, name):
    def play():
        node = served.node
        while txn := schedule.due(node.state, keys.schedule(name), now_ms=node.clock.time_ms):
            node.commit(txn)

    served.do(play)


@pytest.fixture
def backfill(jobctl, monkeypatch):
    monkeypatch.setattr("jobd.cli.verbs.started.POLL_S", 0.01)
    days = ("--from", "2026-12-01", "--to", "2026-12-02")
    return lambda name, *flags: jobctl("schedule", "backfill", name, *days, *flags)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "bad_day", "code"),
    [("--wait", None, 0), ("--follow", 0, 1), ("--wait --at-once", 1, 1)],
)
def test_a_backfill_exits_as_its_first_failed_day(served, backfill, flags, bad_day, code):
    put(served, DEMO + b"\nschedule: {cron: '0 3 * * *', inputs: {m: 2}}")
    inputs = {}

    def play():
        fire_backfill(served, "demo")
        runs = served.api("GET", "/runs").json["items"]
        for run in sorted(runs, key=lambda each: each["cause"]["id"]):
            if run["id"] not in inputs:
                served.do(advance, served, run["id"])
                end(served, run["id"], "one", good=len(inputs) != bad_day)
                inputs[run["id"]] = served.api("GET", f"/runs/{run['id']}").json["inputs"]

    with repeating(play):
        ran = backfill("demo", "--input", "n=1", *flags.split())
    assert (ran.code, list(inputs.values())) == (code, [{"n": 1, "m": 2}] * 2), ran.err
    assert ran.err.count("==> demo@2026-12-0") == 2 * (flags == "--follow")


@pytest.mark.slow
def test_a_backfill_of_jobs_sets_a_key_of_their_input(served, backfill):
    served.api("POST", "/jobs", JOB | {"input": {"n": 1, "m": 2}, "trigger": CRON})
    inputs = []

    def play():
        fire_backfill(served, "a")
        for job in served.api("GET", "/jobs?state=pending").json["items"]:
            inputs.append(spec_of(served, job["id"])["input"])
            served.api("POST", f"/jobs/{job['id']}/cancel", {})

    with repeating(play):
        assert backfill("a", "--input", "n=5", "--follow").code == 130
    assert inputs == [{"n": 5, "m": 2}] * 2


def test_a_backfill_whose_days_cannot_start_is_no_success(served, backfill):
    job = JOB | {"trigger": CRON, "idempotency": {"key": "once"}}
    served.api("POST", "/jobs", job)
    served.api("POST", "/schedules/a/fire", {})
    with repeating(lambda: fire_backfill(served, "a")):
        ran = backfill("a", "--wait")
    assert (ran.code, ran.err.count("didn't start")) == (1, 2), ran.err


def test_a_backfill_refuses_an_input_that_no_day_could_take(served, backfill):
    put(served, DEMO.replace(b"n: {}", b"n: {type: integer}") + b"\ntrigger: {cron: '0 3 * * *'}")
    assert backfill("demo", "--input", "n=many").code == 64
    assert served.api("GET", "/schedules/demo").json["backfills"] == []


@pytest.mark.slow
def test_following_the_logs_of_a_run_includes_the_steps_that_start_later(
    served, jobctl, monkeypatch
):
    put(served, b"name: demo\ndefaults: {type: command, cmd: a}\njobs: {z: {}, a: {needs: [z]}}")
    run, shown = trigger(served), []

    def show(_, paths, *, follow, **options):
        for path in paths.values():
            shown.append((path, follow))
            end(served, run, path.removeprefix("demo/"))

    monkeypatch.setattr("jobd.cli.pipelines.run_logs.print_logs", show)
    jobctl("logs", "-f", f"run/{run}", code=0)
    assert shown == [("demo/z", True), ("demo/a", True)]


def test_the_status_begins_with_what_is_broken(served, jobctl):
    put(served, DEMO + b"\ntrigger: {cron: '0 3 * * *'}")
    served.api("POST", "/jobs", JOB | {"trigger": CRON})
    assert jobctl("status").out.startswith(b"node ")
    health = encode(HealthRecord(problem=HealthFinding("failed", 1, "exit code 3")))
    subjects = (keys.pipeline("demo"), keys.schedule("a"))
    served.do(served.node.commit, Txn((), tuple((keys.health(each), health) for each in subjects)))
    table = jobctl("status").text.partition("\n\n")[0].splitlines()
    assert [line.split()[0] for line in table] == ["NEEDS", "pipeline/demo", "schedule/a"]
    assert "exit code 3" in table[1]

"""jobctl job and run, against the facade over the real store."""

from __future__ import annotations

import io
import json
import re
import time
from pathlib import Path

import pytest

from actors.core.job import Ending
from actors.core.supervisor.log_record import PARTIAL, STDERR, STDOUT
from jobd.cli.base.failure import INVALID_SPEC
from tests.support.jobctl import InProcess
from tests.support.payloads import github_push
from tests.unit.cli.jobs import newest, spec_of, worker
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import DEMO, YAML, advance, end, trigger


@pytest.mark.parametrize(
    ("words", "argv"),
    [
        (["echo 'Hello, World!'"], ["/bin/sh", "-ec", "echo 'Hello, World!'", "jobd-script"]),
        (["--", "echo 'Hello'"], ["echo 'Hello'"]),
        (["--", "grep", "-r", "a b", "/srv"], ["grep", "-r", "a b", "/srv"]),
        (["true"], ["true"]),
        (["ls", "/srv"], ["ls", "/srv"]),
    ],
)
def test_one_string_is_a_shell_line_and_words_are_argv(
    served: Facade, jobctl: InProcess, words: list[str], argv: list[str]
) -> None:
    ran = jobctl("job", "create", "my-job", "-t", "command", *words, code=0)
    assert spec_of(served, ran.text.strip())["argv"] == argv


def test_flags_make_the_spec(served: Facade, jobctl: InProcess) -> None:
    flags = (
        "--env A=1 --env B=x=y --label team=data --cpu 0.5 --memory 512MiB "
        "--timeout 5m --retry 3 --priority 70 --delay 1h --node n1 --cwd /srv --user nobody "
        "--tasks 4 --parallelism 2 --gpu 2 --gpu-memory 8GiB"
    )
    ran = jobctl("job", "create", "j", *flags.split(), "--input", '{"a":[1]}', "--", "true", code=0)
    spec = spec_of(served, ran.text.strip())
    assert spec["environment"] == {"A": "1", "B": "x=y"}
    assert (spec["labels"], spec["priority"]) == ({"team": "data"}, 70)
    assert spec["resources"] == {"cpu_milli": 500, "memory_bytes": 512 * 2**20}
    assert spec["gpu"] == {"count": 2, "memory_bytes": 2**33, "mode": "shared"}
    assert (spec["timeout_ms"], spec["retry"]["max_attempts"]) == (300_000, 4)
    assert (spec["trigger"], spec["placement"]) == ({"delay_ms": 3_600_000}, {"node": "n1"})
    assert (spec["cwd"], spec["user"], spec["input"]) == ("/srv", "nobody", {"a": [1]})
    assert (spec["tasks"], spec["parallelism"]) == (4, 2)


@pytest.mark.slow
def test_container_and_js_are_accepted(served: Facade, jobctl: InProcess, tmp_path: Path) -> None:
    jobctl("job", "create", "c", "-t", "container", "alpine:latest", code=0)
    assert spec_of(served, newest(served))["backend"]["image"] == "alpine:latest"
    module = tmp_path / "m.js"
    module.write_text("export function run(ctx) {}")
    jobctl("job", "create", "j", "-t", "js", "--module", str(module), code=0)
    assert "run(ctx)" in spec_of(served, newest(served))["backend"]["code"]
    jobctl("job", "create", "j", "-t", "javascript", "--module", str(module), code=0)
    assert spec_of(served, newest(served))["type"] == "js"
    jobctl("job", "create", "j", "-t", "js", "x", code=64)


@pytest.mark.parametrize("text", ["", "[1]", "echo hi"])
def test_a_spec_file_must_hold_a_mapping(jobctl: InProcess, tmp_path: Path, text: str) -> None:
    (file := tmp_path / "job.yaml").write_text(text)
    ran = jobctl("job", "create", "-f", str(file))
    assert (ran.code, "expected a mapping" in ran.err) == (78, True), ran.err


def test_spec_file_and_all_its_problems(served: Facade, jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "job.yaml"
    file.write_text("name: from-file\ntype: command\ncmd: 'true'\n")
    ran = jobctl("job", "create", "-f", str(file), "-o", "name")
    assert ran.out == f"job/{newest(served)}\n".encode()
    jobctl("job", "create", "-f", str(tmp_path / "none"), code=64)
    file.write_text("name: from-file\ntype: command\ncmd: 'true'\nvolums: []\npriority: 900\n")
    ran = jobctl("job", "create", "-f", str(file), code=78)
    assert f"{file}:4:1: $.volums" in ran.err
    assert f"{file}:5:" in ran.err


@pytest.mark.slow
def test_a_retry_that_tries_nothing_again_is_refused(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "job.yaml"
    job = "name: j\ntype: command\ncmd: 'true'\n"
    for key, value in (("retry", "{delay: 5s}"), ("on_failure", "{type: retry}")):
        file.write_text(f"{job}{key}: {value}\n")
        problem = f"{file}:4:1: $.{key}: the job won't be retried; set max_attempts;"
        for command in ("job create", "apply"):
            assert problem in jobctl(*command.split(), "-f", str(file), code=INVALID_SPEC).err
    file.write_text(f"{job}retry: {{delay: 5s, max_attempts: 1}}\n")
    assert jobctl("job", "create", "-f", str(file)).err == ""


def test_problems_of_flags_have_no_places(jobctl: InProcess) -> None:
    ran = jobctl("job", "create", "j", "--priority", "900", "--", "true", code=78)
    assert ran.err.startswith("$.priority: ")
    assert len(ran.err.splitlines()) == 1  # a list of keys doesn't help with a flag's value
    assert "explain" not in jobctl("job", "create", "j", "--cron", "0 3 * *", "true", code=78).err
    assert "`jobctl explain job`" in jobctl("run", "--set", "colour=red", "true", code=78).err


def test_a_typed_line_in_quotes_gets_no_advice_on_spec_keys(jobctl: InProcess) -> None:
    err = jobctl("run", "-d", "--", "ls | wc", code=0).err
    assert "`jobctl run -d -- sh -c 'ls | wc'` [line_in_cmd]" in err and "`cmd`" not in err


def test_idempotency_key_makes_one_job(served: Facade, jobctl: InProcess) -> None:
    args = ("job", "create", "j", "--idempotency-key", "k", "--", "true")
    assert jobctl(*args).out == jobctl(*args).out
    jobctl("job", "create", "other", "--idempotency-key", "k", "--", "true", code=76)


def test_run_copies_output_and_takes_the_jobs_code(served: Facade, jobctl: InProcess) -> None:
    def work(job_id: str) -> None:
        served.do(served.node.run, job_id, code=3, out=b"\xff out\n", err=b"err\n")

    with worker(served, work):
        ran = jobctl("run", "--label", "a=b", "--", "/usr/bin/My Prog", "-x")
    assert (ran.code, ran.out) == (3, b"\xff out\n")
    assert "err\n" in ran.err
    job = served.api("GET", f"/jobs/{newest(served)}").json
    assert (job["name"], job["spec"]["argv"]) == ("my", ["/usr/bin/My Prog", "-x"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ending", "code"),
    [
        (Ending("succeeded", "exit", exit_code=0), 0),
        (Ending("failed", "timeout", signal=15), 124),
        (Ending("failed", "idle_timeout", signal=15), 124),
        (Ending("failed", "signal", signal=11), 139),
        (Ending("failed", "schedule_timeout"), 124),
        (Ending("failed", "oom", signal=9), 137),
        (Ending("lost", "node_lost"), 70),
        (Ending("failed", "output_schema", exit_code=0), 1),
        (Ending("cancelled", "cancelled", signal=15), 130),
    ],
)
def test_exit_codes_of_jobs(served: Facade, jobctl: InProcess, ending: Ending, code: int) -> None:
    def work(job_id: str) -> None:
        attempt = served.do(served.node.start, job_id)
        if ending.outcome == "cancelled":
            served.api("POST", f"/jobs/{job_id}/cancel")
        served.do(served.node.end, attempt, ending)

    with worker(served, work):
        ran = jobctl("job", "create", "j", "--wait", "-o", "json", "--", "true")
    assert ran.code == code, ran.err
    assert json.loads(ran.out)["reason"] == ending.reason
    if code:
        assert ran.err


@pytest.mark.slow
def test_follow_goes_on_when_the_node_restarts(served: Facade, jobctl: InProcess) -> None:
    def work(job_id: str) -> None:
        attempt = served.do(served.node.start, job_id)
        served.do(served.node.write_log, attempt, b"before\n")
        time.sleep(0.3)
        served.stop_serving()
        served.do(served.node.write_log, attempt, b"meanwhile\n")
        time.sleep(0.5)
        served.serve(served.port)
        served.do(served.node.write_log, attempt, b"after\n", STDERR)
        served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))

    with worker(served, work):
        ran = jobctl("run", "--", "true")
    assert (ran.code, ran.out) == (0, b"before\nmeanwhile\n")
    assert "after" in ran.err


def test_list_and_its_forms(served: Facade, jobctl: InProcess) -> None:
    first = jobctl("job", "create", "a", "--", "true").text.strip()
    second = jobctl("job", "create", "b", "--label", "x=1", "--", "true").text.strip()
    table = jobctl("job", "list").text
    assert table.splitlines()[0].split()[:4] == ["ID", "NAME", "TYPE", "STATE"]
    assert table.index(second) < table.index(first)
    assert "\x1b" not in table
    wide = jobctl("job", "list", "-o", "wide").text
    assert "x=1" in wide
    assert jobctl("job", "list", "-o", "name").text == f"job/{second}\njob/{first}\n"
    body = json.loads(jobctl("job", "list", "--limit", "1", "-o", "json").out)
    assert body == served.api("GET", "/jobs?limit=1").json
    assert jobctl("job", "list", "--label", "x", "-o", "name").text == f"job/{second}\n"
    assert "name: b" in jobctl("job", "list", "-o", "yaml").text
    page = jobctl("job", "list", "--limit", "1")
    assert body["next_cursor"] in page.err


def test_references_are_ids_prefixes_or_the_newest_of_a_name(
    served: Facade, jobctl: InProcess
) -> None:
    ids = [jobctl("job", "create", "same", "--", "true").text.strip() for _ in range(2)]

    def found(reference: str) -> str:
        return jobctl("job", "get", reference, "-o", "name").text.strip()

    assert found("same") == f"job/{ids[1]}"
    assert found(ids[0]) == f"job/{ids[0]}"
    unique = ids[0][: 1 + max(i for i in range(26) if ids[0][:i] == ids[1][:i])]
    assert found(unique) == f"job/{ids[0]}"
    shared = jobctl("job", "get", ids[0][:8])
    assert (shared.code, "more than one" in shared.err) == (64, True)
    jobctl("job", "get", "nothing", code=66)
    jobctl("job", "get", "7zzzzzzzzzzzzzzzzzzzzzzzzz", code=66)


@pytest.mark.slow
def test_a_table_has_the_size_of_a_large_input(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "push.json"
    file.write_text(json.dumps(github_push()))
    job_id = jobctl("job", "create", "j", "--input", f"@{file}", "--", "true").text.strip()
    shown = jobctl("job", "get", job_id).text
    assert len(shown) < 10_000
    assert '"ref": "refs/heads/main"' in shown
    assert re.search(r'"commits": "\d+ characters; use -o json to see them"', shown)
    body = json.loads(jobctl("job", "get", job_id, "-o", "json").out)
    assert body["spec"]["input"] == github_push()
    jobctl("event", "emit", "github:push", "--data", f"@{file}")
    listed = jobctl("event", "list", "--type", "github:*").text
    assert '"ref": "refs/heads/main"' in listed
    assert len(listed) < 10_000


def test_text_that_is_not_json_comes_with_a_way_to_send_it(
    jobctl: InProcess, tmp_path: Path
) -> None:
    file = tmp_path / "data.csv"
    file.write_text("id,name\n1,a\n")
    ran = jobctl("job", "create", "j", "--input", f"@{file}", "--", "true")
    assert (ran.code, "jq -Rs" in ran.err) == (78, True)


@pytest.mark.slow
def test_logs_of_attempts_and_tasks(served: Facade, jobctl: InProcess) -> None:
    job_id = jobctl("job", "create", "j", "--", "true").text.strip()
    assert jobctl("job", "logs", job_id).out == b""
    served.do(served.node.run, job_id, out=b"1\n2\n", err=b"e\n")
    ran = jobctl("job", "logs", "j")
    assert (ran.code, ran.out, ran.err) == (0, b"1\n2\n", "e\n")
    assert jobctl("job", "logs", "-f", "j").out == b"1\n2\n"
    jobctl("job", "logs", "j", "--attempt", "2", code=66)
    jobctl("job", "logs", "j", "--since", "whenever", code=64)


@pytest.mark.slow
def test_an_expired_log_is_explained(served: Facade, jobctl: InProcess) -> None:
    jobctl("cluster", "retention", "--logs", "1h")
    for name, out in ("quiet", b""), ("old", b"1\n"):
        job_id = jobctl("job", "create", name, "--", "true").text.strip()
        served.do(served.node.run, job_id, out=out)
    assert jobctl("logs", "quiet").err == ""
    served.node.clock.time_ms += 2 * 3_600_000
    for options in [], ["-f"], ["--since", "1m"]:  # the node has not deleted the log yet
        assert jobctl("logs", "old", *options).err == ""
    served.node.logs.delete(job_id)
    for options in [], ["-f"], ["--tail", "5"]:
        ran = jobctl("logs", "old", *options)
        assert (ran.code, ran.out) == (66, b"")
        assert "older than the retention period" in ran.err
        assert "cluster retention --logs" in ran.err and "[log_expired]" in ran.err
    jobctl("logs", "old", "-f", "--attempt", "2", code=0)  # its page is refused


@pytest.mark.slow
def test_a_tail_counts_a_redrawn_bar_as_one_line(served: Facade, jobctl: InProcess) -> None:
    job_id = jobctl("job", "create", "j", "--", "true").text.strip()
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, b"starting\nval_loss 0.4\n")
    for step in range(20):
        served.do(served.node.write_log, attempt, b"\rstep %d" % step, STDOUT, PARTIAL)
    served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))
    for follow in ([], ["-f"]):
        assert jobctl("logs", "j", "--tail", "2", *follow).out == b"val_loss 0.4\nstep 19"


@pytest.mark.slow
def test_a_long_log_is_whole_and_has_an_end_of_its_own(served: Facade, jobctl: InProcess) -> None:
    retry = ("--retry", "1")
    job_id = jobctl("job", "create", "j", *retry, "--", "true").text.strip()
    lines = [b"%d\n" % i for i in range(1_800)]
    attempt = served.do(served.node.start, job_id)
    served.do(lambda: [served.node.write_log(attempt, line) for line in lines])
    assert jobctl("job", "logs", "j").out == b"".join(lines)  # it still runs
    served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))
    assert jobctl("job", "logs", "j").out == b"".join(lines)
    assert jobctl("job", "logs", "j", "--tail", "700").out == b"".join(lines[-700:])
    for follow in ([], ["-f"]):
        assert jobctl("job", "logs", "j", "--tail", "2", *follow).out == b"1798\n1799\n"
        assert jobctl("job", "logs", "j", "--tail", "9999", *follow).out == b"".join(lines)


def test_wait(served: Facade, jobctl: InProcess) -> None:
    job_id = jobctl("job", "create", "j", "--", "true").text.strip()
    ran = jobctl("job", "wait", job_id, "--timeout", "100ms")
    assert (ran.code, "job why" in ran.err) == (75, True)
    attempt = served.do(served.node.start, job_id)
    jobctl("job", "wait", job_id, "--until", "running", code=0)
    served.do(served.node.end, attempt, Ending("failed", "exit", exit_code=9))
    jobctl("job", "wait", job_id, code=9)


@pytest.mark.slow
def test_wait_for_several_takes_the_code_of_the_first_that_failed(
    served: Facade, jobctl: InProcess
) -> None:
    names = ["good", "bad", "worse"]
    ids = [jobctl("job", "create", name, "--", "true").text.strip() for name in names]
    jobctl("job", "wait", *names, "--timeout", "100ms", code=75)
    for job_id, code in zip(ids, (0, 5, 7), strict=True):
        served.do(served.node.run, job_id, code=code)
    ran = jobctl("job", "wait", *names, "-o", "name")
    assert (ran.code, ran.text.split()) == (5, [f"job/{each}" for each in ids])
    assert f"job {ids[1]} failed: exit code 5" in ran.err
    assert f"job {ids[2]} failed: exit code 7" in ran.err
    jobctl("job", "wait", "worse", "bad", code=7)
    jobctl("job", "wait", "good", "good", code=0)


def test_why_says_what_it_waits_for(served: Facade, jobctl: InProcess) -> None:
    jobctl("job", "create", "later", "--at", "2031-02-03T04:05:06+00:00", "--", "true")
    assert "2031-02-0" in jobctl("job", "why", "later").text
    jobctl("job", "create", "ended", "--", "true")
    jobctl("job", "cancel", "ended", "--reason", "no need")
    assert b"cancelled: no need (ended, " in jobctl("job", "why", "ended").out


def test_cancel_retry_why_delete(served: Facade, jobctl: InProcess) -> None:
    job_id = jobctl("job", "create", "j", "--", "true").text.strip()
    jobctl("job", "retry", job_id, code=76)
    jobctl("job", "delete", job_id, code=76)
    assert "queued" in jobctl("job", "why", job_id).text
    ran = jobctl("job", "cancel", job_id, "--reason", "no need")
    assert (ran.code, ran.out, "cancelled" in ran.err) == (0, b"", True)
    again = jobctl("job", "retry", job_id).text.strip()
    assert served.api("GET", f"/jobs/{again}").json["retry_of"] == job_id
    served.node.clock.time_ms += 60_000
    jobctl("job", "delete", job_id, code=0)
    jobctl("job", "get", job_id, code=66)


@pytest.mark.slow
def test_within_a_job_jobctl_says_so(
    served: Facade, jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    jobctl("job", "create", "parent", "-t", "command", "true")
    parent, trace = newest(served), "0af7651916cd43dd8448eb211c80319c"
    monkeypatch.setenv("JOBD_JOB_ID", parent)
    monkeypatch.setenv("TRACEPARENT", f"00-{trace}-b7ad6b7169203331-01")
    jobctl("job", "create", "child", "-t", "command", "true")
    assert served.api("GET", f"/jobs/{newest(served)}").json["cause"]["id"] == parent
    jobctl("event", "emit", "x")
    submitted, emitted = served.api("GET", "/events").json["items"][-2:]
    assert (submitted["trace"][3:35], emitted["cause"]["id"]) == (trace, parent)


@pytest.mark.slow
def test_a_job_is_named_by_its_kind_or_as_a_step_of_a_run(
    served: Facade, jobctl: InProcess
) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    run_id = trigger(served)
    end(served, run_id, "list", output="[1, 2]")
    job = {item["step"]: item["id"] for item in served.api("GET", "/jobs").json["items"]}
    for reference in (f"{run_id}/list", "demo/list", f"run/{run_id}/list", f"job/{job['list']}"):
        assert jobctl("job", "get", reference, "-o", "name").text == f"job/{job['list']}\n"
    assert jobctl("job", "get", "demo/each/1", "-o", "name").text == f"job/{job['each/1']}\n"
    assert len(jobctl("job", "list", "--run", "demo", "-o", "name").out.splitlines()) == 3
    assert jobctl("runs", "get", f"run/{run_id}", "-o", "name").text == f"run/{run_id}\n"
    assert "is a run, not a job" in jobctl("job", "get", f"run/{run_id}").err
    missing = jobctl("job", "get", "demo/nope")
    assert (missing.code, "has no job for step 'nope'" in missing.err) == (66, True)
    assert "has no job for step 'sum': the step is pending" in jobctl("job", "logs", "demo/sum").err
    end(served, run_id, "each/0")
    end(served, run_id, "each/1", good=False)
    end(served, run_id, "clean")
    again = jobctl("runs", "rerun", "demo", "--from", "failed", "-o", "name", code=0).text.strip()
    served.do(advance, served, again.removeprefix("run/"))
    assert jobctl("job", "get", "demo/each/0", "-o", "name").text == f"job/{job['each/0']}\n"
    assert jobctl("job", "get", "demo/each/1", "-o", "name").text != f"job/{job['each/1']}\n"


def test_why_is_drawn_as_a_tree(served: Facade, jobctl: InProcess) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    run_id = trigger(served)
    job_id = served.api("GET", f"/runs/{run_id}").json["graph"][0]["job"]
    bar = b"\x1b[31m10 %\rno \x07such file\x1b[0m\n"
    served.do(served.node.run, job_id, code=2, err=bar)
    now = "2027-01-15T08:00:00.000Z"
    assert jobctl("why", "job", "demo/list").text.splitlines() == [
        f"request by test {now}",
        f"└─ run/{run_id} demo running",
        "   └─ step list",
        f"      └─ job/{job_id} list failed (exit)",
        "         └─ attempt 1 failed (exit code 2)",
        "               no such file",
    ]
    drawn = jobctl("why", "run", "demo").text.splitlines()
    assert drawn[:3] == [
        f"request by test {now}",
        f"└─ run/{run_id} demo running",
        f"   ├─ step list running job/{job_id}",
    ]
    assert drawn[-1] == "   └─ step clean pending"
    story = json.loads(jobctl("why", "job", job_id, "-o", "json").out)
    traced = jobctl("why", "job", job_id, "-o", "wide").text.splitlines()[0]
    assert traced == f"trace {story['trace_id']}"
    assert [link["kind"] for link in story["chain"]] == ["request", "run", "step", "job"]
    assert jobctl("why", "run", "demo", "-o", "name").text == f"run/{run_id}\n"


@pytest.mark.slow
def test_whatever_is_listed_by_name_can_be_named_so(served: Facade, jobctl: InProcess) -> None:
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    jobctl("job", "create", "nightly", "--cron", "30 2 * * *", "--", "true")
    for noun in ("pipeline", "schedule", "node", "token"):
        (listed,) = jobctl(noun, "list", "-o", "name").text.split()
        assert listed.startswith(f"{noun}/")
        if noun != "token":
            assert jobctl(noun, "get", listed, "-o", "name").text.strip() == listed
    jobctl("token", "revoke", listed, code=0)


def test_an_empty_idempotency_key_is_refused(served: Facade, jobctl: InProcess) -> None:
    """With a new key in its place, a script that repeats itself would have two jobs."""
    ran = jobctl("job", "create", "j", "--idempotency-key", "", "--", "true")
    assert (ran.code, "the idempotency key is empty" in ran.err) == (64, True)
    assert served.api("GET", "/jobs").json["items"] == []


@pytest.mark.parametrize("flag", ["--wait", "--follow"])
def test_what_cannot_be_waited_for_is_not_defined(
    served: Facade, jobctl: InProcess, flag: str
) -> None:
    ran = jobctl("job", "create", "j", "--every", "1h", flag, "--", "true")
    assert (ran.code, "this creates a schedule" in ran.err) == (64, True)
    assert served.api("GET", "/schedules").json["items"] == []


def test_create_takes_one_file_of_a_job(served: Facade, jobctl: InProcess, tmp_path: Path) -> None:
    job, graph = tmp_path / "job.yaml", tmp_path / "graph.yaml"
    job.write_text("{name: j, type: command, cmd: 'true'}")
    graph.write_text("{name: g, jobs: {a: {type: command, cmd: 'true'}}}")
    ran = jobctl("job", "create", "-f", str(job), "-f", str(graph))
    assert (ran.code, "this command takes one file" in ran.err) == (64, True)
    ran = jobctl("job", "create", "-f", str(graph))
    assert (ran.code, "this is a pipeline, not a job" in ran.err) == (78, True)
    assert served.api("GET", "/jobs").json["items"] == []


@pytest.mark.slow
def test_a_jobs_screen_says_where_its_artifacts_go(served, jobctl, monkeypatch):
    artifacts = ["log", {"path": "model", "to": "s3://models/today/"}]
    spec = {"name": "train", "shell": "true", "artifacts": artifacts}
    job_id = served.api("POST", "/jobs", spec).json["id"]
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    monkeypatch.setenv("NO_COLOR", "1")
    assert re.search(r"Uploads +model to s3://models/today/\n", jobctl("get", job_id).text)


@pytest.mark.parametrize("outcome", ["succeeded", "failed"])
def test_only_a_success_says_that_it_has_uploaded(served, jobctl, monkeypatch, outcome):
    artifacts = [{"path": "model", "to": "s3://models/$JOBD_DATE/"}]
    spec = {"name": "train", "shell": "true", "artifacts": artifacts}
    job_id = served.api("POST", "/jobs", spec).json["id"]
    served.do(served.node.end, served.do(served.node.start, job_id), Ending(outcome, "exit"))
    date = served.api("GET", f"/jobs/{job_id}").json["date"]
    monkeypatch.setattr("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)
    said = jobctl("wait", job_id).err
    assert (f"Uploaded to s3://models/{date}/." in said) == (outcome == "succeeded"), said


def test_a_lower_age_names_costly_results_and_asks_on_a_terminal(served, jobctl, monkeypatch):
    job_id = jobctl("job", "create", "train", "--", "true").text.strip()
    attempt = served.do(served.node.start, job_id)
    served.node.clock.time_ms += 60_000
    served.do(served.node.end, attempt, Ending("succeeded", "exit"))
    served.node.clock.time_ms += 2 * 3_600_000
    monkeypatch.setattr("jobd.cli.cluster.retention.is_attended", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\ny\n"))
    refused = jobctl("cluster", "retention", "--logs", "1h")
    assert refused.code and f"{job_id}  the logs of train" in refused.err
    assert "logs       7d" in jobctl("cluster", "retention").text
    assert "logs       1h" in jobctl("cluster", "retention", "--logs", "1h").text

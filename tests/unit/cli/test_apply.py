"""Specs in files: apply, diff, plan, validate and batch."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from actors import limits
from actors.errors import ReadOnly
from jobd.cli.specs.documents import Document, read_documents
from tests.support.jobctl import InProcess, Ran
from tests.unit.http.facade import Facade
from tests.unit.rules.work import on_terminal

TWO = """# the first
name: one
type: command
cmd: "true"
---
# the second

name: two
type: command
shell: echo hi
timeout: 1m
"""
WRONG = """name: worse
type: command
shel: x
---
name: worst
type: command
cmd: x
priority: 900
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "jobs.yaml"
    path.write_text(TWO)
    return path


def names(served: Facade) -> list[str]:
    return [job["name"] for job in served.api("GET", "/jobs").json["items"]]


def results(ran: Ran) -> list[tuple[str, str]]:
    return [(item["name"], item["result"]) for item in json.loads(ran.out)["items"]]


@pytest.mark.slow
def test_apply_makes_a_job_of_each_content_once(
    served: Facade, jobctl: InProcess, file: Path, tmp_path: Path
) -> None:
    first = jobctl("apply", "-f", str(file), "-o", "json")
    assert (first.code, first.err) == (0, "")
    assert results(first) == [("one", "created"), ("two", "created")]
    again = jobctl("apply", "-f", str(file), "-o", "json")
    assert results(again) == [("one", "unchanged"), ("two", "unchanged")]
    ids = [item["id"] for item in json.loads(again.out)["items"]]
    assert ids == [item["id"] for item in json.loads(first.out)["items"]]
    same = tmp_path / "same.json"
    same.write_text('{"cmd": "true", "type": "command", "name": "one"}')
    assert results(jobctl("apply", "-f", str(same), "-o", "json")) == [("one", "unchanged")]
    file.write_text(TWO.replace("1m", "2m"))
    changed = jobctl("apply", "-f", str(file))
    assert changed.text.splitlines()[0].split() == ["RESULT", "NAME", "ID", "FILE"]
    assert [line.split()[0] for line in changed.text.splitlines()[1:]] == [
        "unchanged",
        "created",
    ]
    assert names(served) == ["two", "two", "one"]


def test_what_is_wrong_is_told_with_its_place_and_the_rest_applied(
    served: Facade, jobctl: InProcess, file: Path, tmp_path: Path
) -> None:
    (tmp_path / "wrong.yaml").write_text(WRONG)
    (tmp_path / "no-spec.txt").write_text("left alone")
    ran = jobctl("apply", "-f", str(tmp_path), "-o", "json", code=78)
    assert names(served) == ["two", "one"]
    assert results(ran) == [("one", "created"), ("two", "created")]
    wrong = tmp_path / "wrong.yaml"
    assert f'{wrong}:3:1: $.shel: unknown key "shel"; did you mean shell?' in ran.err
    assert f"{wrong}:8:1: $.priority" in ran.err
    assert ran.err.endswith("jobctl: 2 of 4 specs failed\n")


def test_a_single_invalid_spec_gets_only_its_error(jobctl: InProcess, tmp_path: Path) -> None:
    (file := tmp_path / "wrong.yaml").write_text("{name: a, shell: date, priority: 900}")
    [error] = jobctl("apply", "-f", str(file), code=78).err.splitlines()
    assert "$.priority" in error


def test_apply_tells_what_was_applied_before_it_failed(
    served: Facade, jobctl: InProcess, file: Path
) -> None:
    served.node.replica.broken = ReadOnly("the disk is full", remedy="Make room.")
    ran = jobctl("apply", "-f", str(file), code=70)
    assert ran.err.count("the disk is full") == 2
    assert ran.out == b""
    gone = jobctl("--url", "http://127.0.0.1:9", "apply", "-f", str(file))
    assert (gone.code, gone.out) == (69, b"")


def test_validate_asks_no_node_and_tells_everything(jobctl: InProcess, tmp_path: Path) -> None:
    good, wrong = tmp_path / "good.yaml", tmp_path / "wrong.yaml"
    good.write_text(TWO)
    wrong.write_text(WRONG)
    nowhere = ("--url", "http://127.0.0.1:9", "validate")
    assert jobctl(*nowhere, "-f", str(good)) == Ran(0, b"", "2 specs are valid\n")
    ran = jobctl(*nowhere, "-f", str(good), "-f", str(wrong), code=78)
    places = [line.split(": ")[0] for line in ran.err.splitlines()[:-2]]
    assert set(places) == {f"{wrong}:{line}:1" for line in (1, 3, 8)}
    assert ran.err.splitlines()[-2] == "jobctl: 2 specs are invalid"
    jobctl(*nowhere, "-f", str(tmp_path / "none"), code=64)
    (tmp_path / "empty.yaml").write_text("# nothing\n---\n\n")
    jobctl(*nowhere, "-f", str(tmp_path / "empty.yaml"), code=64)
    large = tmp_path / "large.json"
    large.write_bytes(b" " * (limits.SPEC_FILE_BYTES + 1))
    assert "SPEC_FILE_BYTES" in jobctl(*nowhere, "-f", str(large)).err


@pytest.mark.slow
def test_diff_is_against_the_newest_job_of_the_name(jobctl: InProcess, file: Path) -> None:
    none = jobctl("diff", "-f", str(file), code=1)
    assert "--- no job one\n" in none.text
    jobctl("apply", "-f", str(file))
    assert jobctl("diff", "-f", str(file)) == Ran(0, b"", "")
    file.write_text(TWO.replace("timeout: 1m", "timeout: 60s"))
    jobctl("diff", "-f", str(file), code=0)
    file.write_text(TWO.replace("timeout: 1m", "timeout: 2m"))
    ran = jobctl("diff", "-f", str(file))
    changed = [line for line in ran.text.splitlines() if line[:1] in "+-"]
    assert changed[0].startswith("--- job/")
    assert changed[1:] == [f"+++ {file}:8", "-timeout_ms: 60000", "+timeout_ms: 120000"]
    assert ran.code == 1


def test_plan_says_what_would_be_and_makes_nothing(
    served: Facade, jobctl: InProcess, file: Path, tmp_path: Path
) -> None:
    ran = jobctl("plan", "-f", str(file), code=0)
    assert f"{file}:8: job two would be pending\n  a node would start the job immediately\n" in (
        ran.text
    )
    assert "    timeout_ms: 60000\n" in ran.text
    elsewhere = tmp_path / "elsewhere.json"
    elsewhere.write_text(
        '{"name": "e", "type": "command", "cmd": "x", "placement": {"labels": {"zone": "a"}}}'
    )
    ran = jobctl("plan", "-f", str(elsewhere))
    assert "  node n1: needs label zone=a, has none\n" in ran.text
    (item,) = json.loads(jobctl("plan", "-f", str(elsewhere), "-o", "json").out)["items"]
    assert (item["fits"], item["state"], item["file"]) == (False, "pending", str(elsewhere))
    elsewhere.write_text(
        '{"name": "e", "type": "command", "cmd": "x", "trigger": {"cron": "@daily"}}'
    )
    ran = jobctl("plan", "-f", str(elsewhere))
    assert "  waiting for its start time (20" in ran.text
    assert names(served) == []


def test_batch_is_one_request_and_all_or_nothing(
    served: Facade, jobctl: InProcess, file: Path, tmp_path: Path
) -> None:
    ran = jobctl("job", "batch", "-f", str(file), "-o", "name", "--idempotency-key", "k", code=0)
    assert len(ran.out.splitlines()) == 2
    assert jobctl("job", "batch", "-f", str(file), "-o", "name", "--idempotency-key", "k") == ran
    wrong = tmp_path / "wrong.yaml"
    wrong.write_text(WRONG)
    ran = jobctl("job", "batch", "-f", str(file), "-f", str(wrong), code=78)
    assert f"{wrong}:3:1: " in ran.err
    assert sorted(names(served)) == ["one", "two"]
    served.node.replica.broken = ReadOnly("the disk is full", remedy="Make room.")
    ran = jobctl("job", "batch", "-f", str(file), code=70)
    assert ran.err.count("the disk is full") == 2
    assert "2 of 2 jobs were not accepted\n  Make room." in ran.err


def test_documents_keep_the_lines_of_their_file(tmp_path: Path) -> None:
    path = tmp_path / "d.yaml"
    path.write_bytes(b"--- {a: 1}\n---\n# only this\n---\nb: |\n  ---\n  text\n...\n")
    first, second = read_documents([str(path)])
    assert first == Document(str(path), 1, b"    {a: 1}\n")
    assert (second.line, second.text) == (5, b"\n" * 3 + b"   \nb: |\n  ---\n  text\n...\n")
    assert (first.place, second.place) == (str(path), f"{path}:5")


def test_a_hook_is_put_where_it_differs(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "hook.yaml"
    file.write_text("name: h\non: x\nwebhook: {url: https://e.com}\n")
    assert "created" in jobctl("apply", "-f", str(file)).text
    assert "unchanged" in jobctl("apply", "-f", str(file)).text
    file.write_text("name: h\non: y\nwebhook: {url: https://e.com}\n")
    assert "updated" in jobctl("plan", "-f", str(file), "-o", "wide").text
    assert "-'on': x" in jobctl("diff", "-f", str(file)).text
    assert "updated" in jobctl("apply", "-f", str(file)).text
    file.write_text("on: y\nwebhook: {url: ftp://e.com}\n")
    ran = jobctl("validate", "-f", str(file), code=78)
    assert "only http and https" in ran.err


CHAIN = """on: [order:made]
name: go
pipeline: parent
---
name: parent
jobs: {a: {pipeline: child}}
---
name: child
jobs: {a: {type: command, cmd: "true"}}
"""


def test_what_a_document_names_is_put_before_it(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "all.yaml"
    file.write_text(CHAIN)
    ran = jobctl("apply", "-f", str(file), "-o", "name")
    assert (ran.code, ran.err) == (0, "")
    assert ran.out.split() == [b"pipeline/child", b"pipeline/parent", b"hook/go"]


def test_a_trigger_is_put_after_its_pipeline(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "all.yaml"
    file.write_text(f"name: early\nevent: x\npipeline: parent\n---\n{CHAIN}")
    ran = jobctl("apply", "-f", str(file))
    assert (ran.code, ran.err) == (0, "")


@pytest.mark.slow
def test_a_pipeline_that_there_is_not_is_told_with_what_may_be_meant(
    jobctl: InProcess, tmp_path: Path
) -> None:
    file = tmp_path / "all.yaml"
    file.write_text(CHAIN)
    jobctl("apply", "-f", str(file), code=0)
    file.write_text("name: other\njobs:\n  a:\n    pipeline: chidl\n")
    parent = jobctl("apply", "-f", str(file))
    message = (
        "$.jobs.a.pipeline: there is no pipeline chidl; did you mean child? [missing_reference]"
    )
    assert (parent.code, parent.err.splitlines()[0]) == (0, f"{file}:4:5: warning: {message}")
    file.write_text("name: go\non: x\npipeline: paretn\n")
    hook = jobctl("apply", "-f", str(file))
    assert (hook.code, "no pipeline paretn; did you mean parent?" in hook.err) == (78, True)
    trigger = tmp_path / "trigger.yaml"
    trigger.write_text("name: t\nwebhook: {path: x, auth: {scheme: none}}\npipeline: parnet\n")
    put = jobctl("apply", "-f", str(trigger))
    assert (put.code, "no pipeline parnet; did you mean parent?" in put.err) == (78, True)


UNPROVED = """name: unproved
jobs:
  a: {type: command, cmd: "true", output_schema: {type: integer}, continue_on_failure: true}
  b: {type: command, cmd: "true", input_from: {job: a}, input_schema: {type: integer}}
"""


@pytest.mark.parametrize("command", ["apply", "plan", "diff", "validate"])
def test_what_is_not_proved_is_said_once(jobctl: InProcess, tmp_path: Path, command: str) -> None:
    file = tmp_path / "all.yaml"
    file.write_text(UNPROVED)
    told = [line for line in jobctl(command, "-f", str(file)).err.splitlines() if ":4:" in line]
    assert len(told) == 1
    assert "warning: $.jobs.b.input_from: if a does not succeed" in told[0]


def test_the_kind_named_is_that_of_the_spec(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "all.yaml"
    file.write_text(UNPROVED.replace("cmd", "cmt"))
    assert "`jobctl explain pipeline`" in jobctl("validate", "-f", str(file)).err


SHIP = """name: ship
type: command
shell: cat $JOBD_INPUT
trigger: {event: order:made}
"""


@pytest.mark.slow
def test_a_trigger_is_what_its_file_says(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "all.yaml"

    def apply(text: str) -> list[tuple[str, str]]:
        file.write_text(text)
        return results(jobctl("apply", "-f", str(file), "-o", "json"))

    assert apply(SHIP) == [("ship", "created")]
    assert apply(SHIP) == [("ship", "unchanged")]
    jobctl("diff", "-f", str(file), code=0)
    assert apply(SHIP.replace("made", "paid")) == [("ship", "changed")]
    file.write_text(SHIP)
    different = jobctl("diff", "-f", str(file))
    assert (different.code, b"-    - order:paid\n+    - order:made" in different.out) == (1, True)
    assert apply(SHIP) == [("ship", "changed")]  # though this content was applied before
    jobctl("trigger", "delete", "ship", code=0)
    assert apply(SHIP) == [("ship", "created")]
    emits = "name: gh\nwebhook: {path: gh, auth: {scheme: none}}\nemit: got:it\n"
    assert apply(emits) == [("gh", "created")]
    assert apply(emits) == [("gh", "unchanged")]
    jobctl("diff", "-f", str(file), code=0)
    assert jobctl("plan", "-f", str(file)).out.splitlines()[0].endswith(b"would be unchanged")


def test_two_specs_of_a_name_do_not_replace_each_other(
    served: Facade, jobctl: InProcess, tmp_path: Path
) -> None:
    text = "name: backup\ntype: command\nshell: {}\ntrigger: {{cron: '0 3 * * *'}}\n"
    (tmp_path / "a.yaml").write_text(text.format("first"))
    (tmp_path / "b.yaml").write_text(text.format("second"))
    ran = jobctl("apply", "-f", str(tmp_path), "-o", "json")
    assert (ran.code, results(ran)) == (78, [("backup", "created")])
    first, second = tmp_path / "a.yaml", tmp_path / "b.yaml"
    assert f"{second}: schedule/backup is also defined in {first}: rename" in ran.err
    spec = served.api("GET", "/schedules/backup").json["spec"]
    assert "first" in json.dumps(spec)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "about"),
    [
        ("name: one\ntype: container\nimage: a\ntrigger: {cron: '0 3 * * *'}\n", "one"),
        ("name: one\ntype: command\ncmd: x\nresources: {memory: 4000GiB}\n", "one"),
        ("name: p\njobs:\n  a: {type: command, cmd: x}\n  b: {type: container, image: a}\n", "p/b"),
    ],
)
def test_apply_says_what_no_node_can_run_now(
    served: Facade, jobctl: InProcess, tmp_path: Path, text: str, about: str
) -> None:
    file = tmp_path / "spec.yaml"
    file.write_text(text)
    ran = jobctl("apply", "-f", str(file))
    assert (ran.code, ran.text.split()[4]) == (0, "created")
    assert ran.err.startswith(f"{file}: warning: no node can run {about} now: ")
    assert len(ran.err.splitlines()) == 1
    assert jobctl("apply", "-f", str(file)).err == "", "it was said"


def test_a_file_may_say_which_yaml_it_is(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "spec.yaml"
    file.write_text(f"%YAML 1.2\n# a comment\n---\n{TWO}...\n")
    assert jobctl("validate", "-f", str(file)).err == "2 specs are valid\n"
    assert results(jobctl("apply", "-f", str(file), "-o", "json")) == [
        ("one", "created"),
        ("two", "created"),
    ]
    jobctl("job", "batch", "-f", str(file), code=0)


def test_a_file_of_powershell_is_taken(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    file.write_bytes("name: a\r\ntype: command\r\ncmd: é\r\n---\r\nname: b\r\n".encode("utf-16"))
    assert [each.line for each in read_documents([str(file)])] == [1, 5]
    file.write_bytes("name: a\r\ntype: command\r\ncmd: é\r\n".encode("utf-16"))
    jobctl("job", "create", "-f", str(file), code=0)


def test_what_is_not_yaml_is_said_in_a_line(jobctl: InProcess, tmp_path: Path) -> None:
    file = tmp_path / "spec.yaml"
    file.write_text("name: [a\n")
    for command in ("validate", "apply", "plan", "diff"):
        ran = jobctl(command, "-f", str(file))
        assert (ran.code, ran.err.startswith(f"{file}:")) == (78, True), ran.err


def test_plan_describes_a_cron_spec_as_a_schedule(jobctl, file):
    file.write_text("name: nightly\ntype: command\ncmd: date\ntrigger: {cron: '0 3 * * *'}\n")
    first = jobctl("plan", "-f", str(file)).text.splitlines()[0]
    assert first == f"{file}: the next job of schedule nightly would be scheduled"


def test_a_broadcast_spec_is_pointed_to_its_command(jobctl, file):
    file.write_text("name: b\ntype: command\ncmd: date\nreduce: {strategy: sum}\n")
    ran = jobctl("validate", "-f", str(file))
    assert (ran.code, f"jobctl broadcast run -f {file}" in ran.err) == (78, True)


def test_only_several_specs_have_a_count_of_progress(jobctl, tmp_path, monkeypatch):
    monkeypatch.setenv("TERM", "xterm")
    for name in "ab":
        (tmp_path / f"{name}.yaml").write_text(f"{{name: {name}, jobs: {{s: {{gate: {{}}}}}}}}")
    assert "1 of 1" not in on_terminal(jobctl, "apply", "-f", str(tmp_path / "a.yaml"), code=0)
    assert "2 of 2" in on_terminal(jobctl, "apply", "-f", str(tmp_path), code=0)

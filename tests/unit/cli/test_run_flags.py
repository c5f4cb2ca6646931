"""`jobctl run` and `jobctl job create` take the same flags."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

from actors.core.spec import parse_job
from jobd.cli.base.job_name import name_of
from jobd.cli.jobs.job_create import create, run
from jobd.cli.specs.documents import Document
from jobd.cli.specs.overrides import overridden
from tests.unit.cli.jobs import newest, spec_of

pytestmark = pytest.mark.sampled


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.js").write_text("export const run = () => 1")
    (tmp_path / "job.yaml").write_text("{name: j, type: command, cmd: ls}")
    (tmp_path / "sub").mkdir()
    (tmp_path / "sub/job.yaml").write_text("{name: j, type: command, cmd: ls}")
    (tmp_path / "often.yaml").write_text("{name: j, type: command, cmd: ls, trigger: {every: 1h}}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "type_"),
    [
        ("-e A=b -- ls -e", "command"),
        ("--image alpine -v cache:/cache -p 80 -- ls -l", "container"),
        ("ls /", "command"),
        ("--image alpine", "container"),
        ("-t container alpine -- ls -l", "container"),
        ("-t js --module a.js", "js"),
        ("-t js a.js", "js"),
    ],
)
def test_both_commands_build_the_same_spec(served, jobctl, flags, type_):
    ran, created, named = (
        spec_of(served, jobctl(*f"{command} j {flags}".split()).text.strip())
        for command in ("run -d --name", "job create", "job create -d --name")
    )
    assert (ran, ran, ran["type"]) == (created, named, type_)


def test_both_commands_have_the_same_flags():
    assert [each.opts for each in run.params[1:]] == [each.opts for each in create.params[2:]]


@pytest.mark.parametrize("words", [("ls /", "-d"), ("-d", "ls"), ("--image", "alpine", "-d")])
def test_detach_is_accepted_where_it_can_t_be_the_command_s(served, jobctl, words):
    jobctl("job", "create", "j", *words, code=0)


def test_run_prints_the_response(served, jobctl):
    made = json.loads(jobctl("run", "-d", "-o", "json", "ls").out)
    assert spec_of(served, made["id"])["argv"] == ["ls"]


def test_run_reads_a_file(served, jobctl):
    ran = jobctl("run", "-d", "-f", "job.yaml")
    assert spec_of(served, ran.text.strip())["argv"] == ["ls"]


@pytest.mark.parametrize("command", ["run -d", "job create"])
def test_flags_mean_the_same_with_a_file(served, jobctl, command):
    flags = "--name k -e A=b --retry 2 --cpu 1 --input [1] --get out"
    with_file, without = (
        spec_of(served, jobctl(*f"{command} {flags} {rest}".split()).text.strip())
        for rest in ("-f job.yaml", "ls")
    )
    assert with_file == without


@pytest.mark.parametrize(
    ("written", "keys", "meant"),
    [
        (
            "environment: {A: 1.10, B: b}",
            {"environment": {"B": "c"}},
            "environment: {A: 1.10, B: c}",
        ),
        ("labels: {gpu: a}", {"labels": {"gpu": "b"}}, "labels: {gpu: b}"),
        ("input: {a: 1}", {"input": {"b": 2}}, "input: {a: 1, b: 2}"),
        ("timeout_secs: 5", {"timeout": "1m"}, "timeout: 1m"),
        ("on_failure: {type: retry}", {"retry": {"max_attempts": 4}}, "retry: {max_attempts: 4}"),
        ("cache: 7d", {"cache": {"version": "a"}}, "cache: {ttl: 7d, version: a}"),
        ("artifacts: [a]", {"artifacts": ["b"]}, "artifacts: [a, b]"),
        (
            "concurrency: {key: a, max: 4, on_limit: fail}",
            {"concurrency": [{"key": "a", "max": 8}, {"key": "a", "max": 9, "per": "1m"}]},
            "concurrency: [{key: a, max: 8, on_limit: fail}, {key: a, max: 9, per: 1m}]",
        ),
        (
            "volumes: [a:/a, {source: b, target: /b}, c:/c]",
            {"volumes": ["x:/a:ro", "y:/b"]},
            "volumes: [c:/c, x:/a:ro, y:/b]",
        ),
        ("ports: [81:80]", {"ports": ["81:80", "90"]}, "ports: [81:80, 90]"),
        ("trigger: {event: a}", {"trigger": {"event": ["b", "c"]}}, "trigger: {event: [b, c]}"),
        (
            "resources: {cpu: 1, gpu: 2}",
            {"resources": {"gpu": {"memory": "1G"}}},
            "resources: {cpu: 1, gpu: {count: 2, memory: 1G}}",
        ),
    ],
)
def test_flags_override_each_spelling_of_a_key(written, keys, meant):
    old, new = (f"{{name: j, type: container, image: i, {x}}}".encode() for x in (written, meant))
    changed = overridden(Document("-", 1, old), keys)
    assert parse_job(changed.text, now_ms=0) == parse_job(new, now_ms=0)


@pytest.mark.parametrize(
    ("more", "start"),
    [
        ("cmd: ls", "bad.yaml:4:"),
        ("x: 1", "$.x: "),
        ("x: 1\ncwd: .", "bad.yaml: $.x: "),
        ("environment: [B=c]", "$.environment: "),
    ],
)
def test_flags_hide_no_mistake_and_invent_no_line_number(served, jobctl, more, start):
    Path("bad.yaml").write_text(f"name: j\ntype: command\ncmd: ls\n{more}")
    assert jobctl("run", "-d", "-f", "bad.yaml", "-e", "A=b").err.startswith(start)


def test_flags_apply_to_every_file_that_the_node_accepts(served, jobctl):
    Path("comma.json").write_text('{"name": "j", "type": "command", "cmd": "ls",}')
    ran = jobctl("run", "-d", "-f", "comma.json", "--name", "k")
    assert spec_of(served, ran.text.strip())["name"] == "k"


@pytest.mark.parametrize(
    "flags", ["--name j --every 1h ls", "-f often.yaml", "-f job.yaml --every 1h"]
)
def test_run_creates_a_schedule(served, jobctl, flags):
    assert jobctl("run", "-d", *flags.split()).out == b"schedule/j\n"


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("run -f job.yaml ls", "run -f job.yaml`"),
        ("run -f job.yaml -t js", "says what to run"),
        ("run -f - --input @-", "reads the spec from stdin"),
        ("run -f - --interactive", "reads the spec from stdin"),
        ("run -f often.yaml", "run -d`"),
        ("run -d --every 1h ls", "run -d --name NAME`"),
        ("run -d --forward 80 ls", "--detach can't be combined"),
        ("run --set timeout ls", "takes KEY=VALUE"),
        ("run --set a..b=1 ls", "takes KEY=VALUE"),
        ("run --set args=[a ls", "is YAML"),
        ("run --set args.0=a ls b", "args is not a mapping"),
        ("run -f sub/job.yaml --set files=[a.js]", "`cd sub`"),
        ("run -d --wait ls", "--detach can't be combined"),
        ("job create j -d --follow ls", "--detach can't be combined"),
        ("job create j --every 1h --forward 0:80 ls", "no job to wait for"),
        ("job create --name j ls -d /", "in the middle of the command"),
        ("job create j ls / -d", "-d could belong to jobctl or to the command"),
        ("job create j ls --name k", "--name could belong"),
        ("job create --name j ls --name=k", "--name could belong"),
        ("job create j -f job.yaml", "add --name"),
        ("job create j -it ls", "ls could be an image or a program"),
        ("job create -f sub/job.yaml --send a.js", "`cd sub`"),
        ("job create j --image alpine -t python a.py", "--image can't be combined"),
    ],
)
def test_conflicting_flags_create_nothing(served, jobctl, line, cause):
    ran = jobctl(*line.split())
    assert (ran.code, cause in ran.err) == (64, True), ran.err
    assert served.api("GET", "/jobs").json["items"] == []


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("/env/bin/python3.12 -u src/train.py -c a.py", "train.py"),
        ("uv run python -m pkg.fit a.py", "pkg.fit"),
        ("torchrun --nproc-per-node 2 train.py", "train.py"),
        ("bash -lc cat a.sh", "bash"),
        ("cat train.py", "cat"),
    ],
)
def test_a_job_is_named_after_its_script(command, name):
    assert name_of(command.split()) == name_of([command]) == name


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("make train", "train"),
        ("make -C src -j 4 LR=3 out/model.pt test", "model.pt"),
        ("make -j && ./train", "make"),
    ],
)
def test_a_resumable_job_is_named_after_its_target(command, name):
    assert name_of([command]) == name


@pytest.mark.slow
@pytest.mark.parametrize("program", ["--name j ls", "-f job.yaml"])
@pytest.mark.parametrize(
    ("flags", "key", "value"),
    [
        ("--set kill_grace=5m", "kill_grace_ms", 300_000),
        ("--set timeout_secs=2 --timeout 1h", "timeout_ms", 2000),
        ("--set environment.SHA=1194e5 -e A=b", "environment", {"A": "b", "SHA": "1194e5"}),
        ("--set 'environment.A=a: b, c=d #e'", "environment", {"A": "a: b, c=d #e"}),
        ("-e A=b --set environment.A=null --set environment.B=", "environment", {"B": ""}),
        ("--set labels.app.io/v=1.10", "labels", {"app.io/v": "1.10"}),
        ("--set 'args=[-l, 007]'", "argv", ["ls", "-l", "007"]),
        ("--set 'shell=echo a'", "argv", ["/bin/sh", "-ec", "echo a", "jobd-script"]),
        ("--get a --set artifacts.keep=1s", "artifacts", {"paths": ["a"], "keep_ms": 1000}),
        ("--set input.t=1 --set input.t_ms=true", "input", {"t": 1, "t_ms": True}),
        ("--set checkpoint.wait=null", "checkpoint", None),
        ("--sweep lr=3 --set environment.LR={lr}", "environment", {"LR": "3"}),
    ],
)
def test_set_reaches_any_key(served, jobctl, program, flags, key, value):
    jobctl("run", "-d", *shlex.split(f"{flags} {program}"), code=0)
    assert spec_of(served, newest(served)).get(key) == value


def test_a_command_keeps_its_type_if_a_setting_removes_it(served, jobctl):
    ran = jobctl("run", "-d", "--cwd", ".", "--set", "type=null", "ls")
    assert "'.' is a path on this machine" in ran.err  # only a command's `cwd` is taken for one


@pytest.mark.parametrize("setting", ["kill_grac=1s", "placement=pc", "files=3", "name=null"])
def test_a_setting_is_validated(served, jobctl, setting):
    ran = jobctl("run", "-d", "--cwd", ".", "--set", setting, "ls")
    assert (ran.code, f"$.{setting.partition('=')[0]}: " in ran.err) == (78, True), ran.err

"""From what a user wrote to a JobSpec."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core.job.waiting.retry import backoff_ms
from actors.core.spec import job_from_mapping, job_schema, parse_job
from actors.errors import InvalidSpec, TooLarge
from actors.limits import ARGV_BYTES, ENV_BYTES, SPEC_BYTES, SPEC_PROBLEMS, TASKS
from actors.model.gpu import GpuRequest
from actors.model.spec import (
    Concurrency,
    JobSpec,
    Limits,
    NodeLost,
    Placement,
    Resources,
    Retry,
    Trigger,
)
from tests.support.first_examples import SEED_EXAMPLES
from tests.unit.spec.parsing import NOW_MS, job, problems


def typed(type_: str, **keys: Any) -> JobSpec:
    return job_from_mapping({"name": "x", "type": type_, **keys}, now_ms=NOW_MS)


@pytest.mark.parametrize("type_", SEED_EXAMPLES)
def test_the_seeds_examples_work_as_written(type_: str) -> None:
    spec = parse_job(SEED_EXAMPLES[type_].encode(), now_ms=NOW_MS)
    expected = {
        "container": JobSpec(
            name="build-image",
            type="container",
            environment={"DOCKER_BUILDKIT": "1"},
            backend={
                "image": "docker:latest",
                "command": ["docker", "build", "-t", "myapp", "."],
                "volumes": [{"source": "./src", "target": "/app"}],
            },
        ),
        "js": JobSpec(name="process-data", type="js", backend={"module": "process_data.js"}),
        "command": JobSpec(
            name="backup-database",
            type="command",
            argv=("pg_dump", "-h", "localhost", "mydb"),
            umask=0o022,
            environment={"PGPASSWORD": "secret"},
            timeout_ms=3_600_000,
        ),
    }
    assert spec == expected[type_]


def test_a_containers_volumes_and_command_may_be_written_as_docker_takes_them() -> None:
    given = {"type": "container", "image": "a", "volumes": ["/a:/b:ro"], "command": "a | b"}
    spec = job_from_mapping({"name": "c", **given}, now_ms=NOW_MS)
    assert spec.backend == {
        "image": "a",
        "volumes": [{"source": "/a", "target": "/b", "read_only": True}],
        "entrypoint": ["/bin/sh", "-ec"],
        "command": ["a | b", "jobd-script"],
    }
    for wrong, why in (
        ({"volumes": ["/a"]}, "expected a volume such as ./src:/app"),
        ({"volumes": ["/a:b"]}, "expected a volume such as ./src:/app"),
        ({"entrypoint": ["sh"]}, "to use entrypoint, give the command as a list"),
        ({"cwd": "."}, "expected an absolute path in the container"),
    ):
        with pytest.raises(InvalidSpec, match=why):
            job_from_mapping({"name": "c", **given, **wrong}, now_ms=NOW_MS)


def test_the_seeds_on_failure_is_retry() -> None:
    written = {"type": "retry", "max_attempts": 3, "backoff_ms": 5000}
    assert job(on_failure=written).retry == Retry(max_attempts=3, delay_ms=5000)


def test_what_runs() -> None:
    assert job().argv == ("true",)
    assert job(cmd="two words").argv == ("two words",)
    assert job(cmd="a", args=["-b", "", "c\nd"]).argv == ("a", "-b", "", "c\nd")
    assert job(cmd=None, shell="one | line").argv == ("/bin/sh", "-ec", "one | line", "jobd-script")
    assert problems(cmd=None) == ["$.cmd cmd or shell is missing"]
    assert problems(shell="x") == ["$.shell cmd and shell can't be combined"]
    assert problems(cmd=None, shell="x", args=["y"]) == [
        "$.args args can only be used with cmd; put the arguments in the shell command"
    ]


def test_keys_of_another_type() -> None:
    assert problems(image="x") == ["$.image image belongs to type container, not command"]
    with pytest.raises(InvalidSpec, match=r"cwd belongs to type command.*container, not js"):
        typed("js", code="1", cwd="/")
    with pytest.raises(InvalidSpec, match="module or code is missing"):
        typed("js")
    with pytest.raises(InvalidSpec, match="image or build is missing"):
        typed("container")


@pytest.mark.parametrize(
    ("given", "field", "expected"),
    [
        ({"timeout": "1h30m"}, "timeout_ms", 5_400_000),
        ({"timeout_secs": 60}, "timeout_ms", 60_000),
        ({"total_timeout_ms": 1}, "total_timeout_ms", 1),
        ({"schedule_timeout": "1m"}, "schedule_timeout_ms", 60_000),
        ({"idle_timeout": "1m"}, "idle_timeout_ms", 60_000),
        ({"expires": "1d"}, "expires_ms", 86_400_000),
        ({"kill_grace": "0s"}, "kill_grace_ms", 0),
        ({"kill_signal": "SIGINT"}, "kill_signal", "INT"),
        ({"umask": "077"}, "umask", 0o077),
        ({"umask": "0777"}, "umask", 0o777),
        ({"stdin": "input"}, "stdin", "input"),
        ({"resources": {"cpu": 0.5, "memory": "512MiB"}}, "resources", Resources(500, 2**29)),
        ({"resources": {"cpu": 2, "memory": 1024}}, "resources", Resources(2000, 1024)),
        ({"resources": {"gpu": 2}}, "gpu", GpuRequest(2)),
        (
            {"resources": {"gpu": {"memory": "8GiB", "model": "RTX 4090", "driver": "550.54"}}},
            "gpu",
            GpuRequest(1, 2**33, "shared", ("RTX 4090",), driver=(550, 54)),
        ),
        (
            {"resources": {"gpu": {"memory": "8GiB", "mode": "exclusive", "uuid": ["a", "b"]}}},
            "gpu",
            GpuRequest(1, 2**33, "exclusive", uuid=("a", "b")),
        ),
        (
            {"placement": {"labels": {"zone": "a"}, "node": None, "spread": True}},
            "placement",
            Placement(labels={"zone": "a"}, spread=True),
        ),
        ({"limits": {"nofile": 64, "fsize": "1MB"}}, "limits", Limits(64, 10**6)),
        ({"labels": {"team": "data", "n": 1}}, "labels", {"team": "data", "n": "1"}),
        (
            {"environment": {"A": "x\ny", "B": 1, "C": 1.5, "D": False}},
            "environment",
            {"A": "x\ny", "B": "1", "C": "1.5", "D": "false"},
        ),
        ({"trigger": {"delay": "10m"}}, "trigger", Trigger(delay_ms=600_000)),
        ({"trigger": {"at": "1970-01-01T00:00:01Z"}}, "trigger", Trigger(at_ms=1000)),
        ({"priority": 0}, "priority", 0),
        (
            {"retry": {"max_attempts": 2, "delay_ms": 7, "retry_on": ["oom"], "factor": 3}},
            "retry",
            Retry(max_attempts=2, delay_ms=7, retry_on=("oom",), factor=3.0),
        ),
        ({"retry": {"delay": "30m"}}, "retry", Retry(delay_ms=1_800_000, max_delay_ms=1_800_000)),
        ({"retry": {"max_delay": "0s"}}, "retry", Retry(delay_ms=0, max_delay_ms=0)),
        ({"retry": {"max_delay": "1h"}}, "retry", Retry(max_delay_ms=3_600_000)),
        (
            {"on_failure": {"type": "retry", "backoff_ms": 600_000}},
            "retry",
            Retry(delay_ms=600_000, max_delay_ms=600_000),
        ),
        ({}, "node_lost", NodeLost(120_000, "fail")),
        ({"idempotent": True}, "node_lost", NodeLost(0, "requeue")),
        ({"idempotent": True, "node_lost": "fail"}, "node_lost", NodeLost(0, "fail")),
        ({"node_lost": "requeue"}, "node_lost", NodeLost(0, "requeue")),
        (
            {"node_lost": {"wait": "5m", "then": "requeue"}},
            "node_lost",
            NodeLost(300_000, "requeue"),
        ),
        ({"tasks": 7, "min_success": "80%"}, "min_success", 6),
        ({"tasks": 10, "min_success": "80%"}, "min_success", 8),
        ({"tasks": 10, "min_success": "1%"}, "min_success", 1),
        ({"tasks": TASKS, "min_success": 3}, "min_success", 3),
        ({"input": None}, "has_input", True),
        ({}, "has_input", False),
        ({"timeout": None}, "timeout_ms", 0),
        (
            {"trigger": {"delay": "1h"}, "expires": "1m"},
            "expires_ms",
            60_000,
        ),  # from when it is due
    ],
)
def test_normal_form(given: dict[str, Any], field: str, expected: Any) -> None:
    assert getattr(job(**given), field) == expected


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({"name": "Nope"}, "$.name expected a name of up to 63 characters from a-z, 0-9"),
        ({"name": "../etc"}, "$.name expected a name"),
        (
            {"name": "a\0"},
            "$.name contains the character U+0000, which is not allowed, at position 1",
        ),
        ({"name": None}, "$.name name is missing"),
        ({"type": "comand"}, "$.type expected command or "),
        ({"cmd": ""}, "$.cmd expected text that isn't empty"),
        (
            {"cmd": "a\nb"},
            "$.cmd contains the character U+000A, which is not allowed, at position 1",
        ),
        ({"args": ["ok", 1]}, "$.args[1] expected text, got 1; quote it"),
        (
            {"args": ["a\x1b"]},
            "$.args[0] contains the character U+001B, which is not allowed, at position 1",
        ),
        (
            {"args": ["\ud800"]},
            "$.args[0] contains the character U+D800, which is not allowed, at position 0",
        ),
        ({"args": "-v"}, '$.args expected a list, got "-v"'),
        ({"cwd": "build"}, "$.cwd expected an absolute path (a node can't resolve a relative one)"),
        ({"cwd": "${HOME}/x"}, "$.cwd expected an absolute path"),
        (
            {"cwd": "/a\0b"},
            "$.cwd contains the character U+0000, which is not allowed, at position 2",
        ),
        ({"user": "a b"}, "$.user expected a user's name"),
        ({"umask": 77}, '$.umask expected octal text such as "077", got 77; quote it'),
        ({"umask": "088"}, "$.umask expected octal text"),
        ({"kill_signal": "TRM"}, "$.kill_signal expected TERM or INT"),
        ({"environment": {"A=B": "x"}}, '$.environment["A=B"] expected the name of an env'),
        ({"environment": {"A": None}}, "$.environment.A expected text or {secret: NAME}, got null"),
        ({"environment": {"A": {"secret": "S"}}}, "$.environment.A.secret expected a name"),
        ({"environment": {"A": {"secret": None}}}, "$.environment.A.secret secret is missing"),
        (
            {"timeout": 30},
            "$.timeout expected a duration such as 10s, 5m or 1h30m, got 30; timeout",
        ),
        ({"timeout": "0s"}, "$.timeout expected from 1 ms"),
        ({"timeout": "99999d"}, "$.timeout expected from 1 ms"),
        (
            {"timeout": "1h", "timeout_ms": 5},
            "$.timeout_ms this duplicates timeout; use only one of",
        ),
        ({"timeout_secs": 1.5}, "$.timeout_secs expected a whole number"),
        ({"idempotent": "yes"}, '$.idempotent expected true or false, got "yes"; write true'),
        ({"priority": 101}, "$.priority expected a whole number from 0 to 100, got 101"),
        ({"priority": True}, "$.priority expected a whole number from 0 to 100, got true"),
        (
            {"resources": {"cpu": "2"}},
            '$.resources.cpu expected a number from 0.001 to 4096, got "2"',
        ),
        ({"resources": {"memory": "512"}}, "$.resources.memory expected a size such as 512MiB"),
        (
            {"resources": {"gpu": {"mode": "shared"}}},
            "$.resources.gpu.memory memory is missing; a shared GPU is divided by memory",
        ),
        (
            {"resources": {"gpu": {"compute": 8.9}}},
            '$.resources.gpu.compute expected a version as text, such as "8.9", got 8.9; quote it',
        ),
        (
            {"resources": {"disk": 1}},
            '$.resources.disk unknown key "disk"; known here: cpu, gpu, memory',
        ),
        ({"trigger": {"corn": "@daily"}}, '$.trigger.corn unknown key "corn"; did you mean cron?'),
        (
            {"trigger": {"at": "2026-12-01T09:00:00"}},
            "$.trigger.at expected a timestamp with a time zone",
        ),
        (
            {"trigger": {"at": "2026-12-01T09:00:00Z", "delay": "1s"}},
            "$.trigger at and delay can't be combined",
        ),
        (
            {"trigger": {"at": "2199-12-01T09:00:00Z"}},
            "$.trigger.at more than ten years in the future",
        ),
        (
            {"retry": {"delay_secs": 60, "max_delay": "5s"}},
            "$.retry.max_delay delay_secs and max_delay contradict each other",
        ),
        ({"retry": {}, "on_failure": {"type": "retry"}}, "$.on_failure this duplicates retry"),
        ({"on_failure": {"max_attempts": 2}}, "$.on_failure.type type is missing"),
        ({"retry": {"max_attempts": 0}}, "$.retry.max_attempts expected a whole number from 1"),
        ({"tasks": 0}, "$.tasks expected a whole number from 1 to 10000"),
        ({"tasks": TASKS + 1}, "$.tasks expected a whole number from 1 to 10000"),
        ({"tasks": 2, "min_success": 3}, "$.min_success exceeds the number of tasks (2)"),
        ({"min_success": "101%"}, "$.min_success expected a percentage such as 80%"),
        ({"min_success": 0.5}, "$.min_success expected a count or a percentage"),
        ({"node_lost": {"wait": "1m"}}, "$.node_lost.then then is missing"),
        ({"node_lost": "ask"}, "$.node_lost expected requeue or fail"),
        ({"input": {"a": float("nan")}}, "$.input.a expected JSON, got NaN"),
        ({"input": [2**64]}, "$.input[0] the integer does not fit in 64 bits"),
        ({"input": {1: 2}}, '$.input["1"] a key must be text'),
        ({"input": b"x"}, "$.input expected JSON, got a value of type bytes"),
        ({"labels": {"a b": "x"}}, '$.labels["a b"] expected a label'),
        ({"env": {"A": "b"}}, '$.env unknown key "env"; did you mean environment?'),
        ({"nmae": "x"}, '$.nmae unknown key "nmae"; did you mean name?'),
        ({"\x1b[31m": 1}, '$["\\u001b[31m"] unknown key "\\u001b[31m"'),
    ],
)
def test_problem(given: dict[str, Any], expected: str) -> None:
    found = problems(**given)
    assert len(found) == 1
    assert found[0].startswith(expected)


def test_a_contradiction_of_an_earlier_version_still_runs() -> None:
    """A pipeline is stored as it was written, and read again by each of its runs."""
    retry = {"delay": "10m", "max_delay": "5m"}
    stored = {"name": "a", "type": "command", "cmd": "true", "retry": retry}
    spec = job_from_mapping(stored, now_ms=0, is_stored=True)
    assert backoff_ms(spec.retry, 1) == 300_000


def test_all_problems_are_listed_and_what_follows_from_one_is_not() -> None:
    found = problems(name="A", tasks="5", min_success=3, cmd=1, retry={"bakoff": 1, "factor": 0})
    assert [problem.split()[0] for problem in found] == [
        "$.name",
        "$.cmd",
        "$.tasks",
        "$.retry.bakoff",
        "$.retry.factor",
    ]


def test_the_search_ends_after_many_problems() -> None:
    found = problems(args=list(range(10_000)))
    assert len(found) == SPEC_PROBLEMS + 1
    assert found[-1] == f"$ validation stopped after {SPEC_PROBLEMS} problems"


def test_a_limit_of_concurrency_is_pointed_to_max() -> None:
    assert "is called `max`" in problems(concurrency={"key": "api", "limit": 1})[0]


def test_keys_are_filled_with_data_of_the_input() -> None:
    spec = job(
        input={"user": {"id": 7}, "tags": ["a", True], "odd": "${input.user.id}"},
        concurrency=[
            {"key": "u-${input.user.id}-${input.tags.1}", "max": 2},
            {"key": "${input.odd}", "max": 1, "on_limit": "fail"},
        ],
        idempotency={"key": "k/${input.tags.0}", "ttl": "1h"},
    )
    assert spec.concurrency == (
        Concurrency("u-7-true", 2),
        Concurrency("${input.user.id}", 1, "fail"),  # what was put in isn't read again
    )
    assert spec.idempotency_key == "k/a"
    assert spec.idempotency_ttl_ms == 3_600_000


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("${input.nobody}", 'the input has no "input.nobody"'),
        ("${input.list.9}", 'the input has no "input.list.9"'),
        ("${input.list}", '"input.list" is not a string, number or boolean'),
        ("${env.HOME}", 'expected ${input.NAME}, got "${env.HOME}"'),
        (
            "${inputs.user.id}",
            'expected ${input.NAME}, got "${inputs.user.id}"; did you mean ${input.user.id}?',
        ),
        ("${input.a", 'expected ${input.NAME}, got "${input.a"'),
        ("${input.__class__.x()}", 'expected ${input.NAME}, got "${input.__class__.x()}"'),
        ("a", 'the key "a" appears twice'),
    ],
)
def test_a_key_that_can_not_be_filled(key: str, expected: str) -> None:
    concurrency = [{"key": "a", "max": 1}, {"key": key, "max": 1}]
    assert problems(concurrency=concurrency, input={"list": [1]}) == [
        f"$.concurrency[1].key {expected}"
    ]


def test_the_input_is_checked_by_its_schema() -> None:
    schema = {"type": "object", "properties": {"n": {"type": "integer"}}, "required": ["n"]}
    assert job(input={"n": 1}, input_schema=schema).input == {"n": 1}
    assert problems(input={"n": "1"}, input_schema=schema) == [
        "$.input.n '1' is not of type 'integer'"
    ]
    assert problems(input_schema=schema) == [
        "$.input input is missing, but input_schema requires it"
    ]
    assert problems(output_schema={"type": "objekt"})[0].startswith("$.output_schema.type ")


def test_sizes() -> None:
    assert problems(args=["x" * ARGV_BYTES])[0].startswith(
        "$.args the arguments total 131078 bytes"
    )
    assert "SPEC_BYTES" in problems(environment={"A": "x" * ENV_BYTES})[0]
    large = "x" * SPEC_BYTES
    assert job(input=large).input == large
    with pytest.raises(
        TooLarge, match=r"the spec with its input .* 49152 \(SPEC_BYTES\)"
    ) as caught:
        job(input=large, trigger={"cron": "@daily"})
    assert caught.value.remedy == "Put large data in files that the job reads."
    with pytest.raises(TooLarge, match=r"the spec is .* 49152 \(SPEC_BYTES\)"):
        job(input=large, environment={"LARGE": large})


def test_what_is_no_mapping() -> None:
    with pytest.raises(InvalidSpec, match="expected a mapping with name and type, got a list"):
        parse_job(b"- 1", now_ms=NOW_MS)


@pytest.mark.slow
def test_the_schema_is_a_schema() -> None:
    from jsonschema import Draft202012Validator

    schema = job_schema()
    Draft202012Validator.check_schema(schema)
    validator = Draft202012Validator(schema)
    assert validator.is_valid({"name": "x", "type": "command", "cmd": "a", "timeout": "1h"})
    assert validator.is_valid({"name": "x", "type": "js", "code": "1", "min_success": "80%"})
    assert not validator.is_valid({"name": "x", "type": "js", "cmd": "a"})
    assert not validator.is_valid({"name": "x", "type": "command", "timeout": 5})
    assert not validator.is_valid({"type": "command"})


@pytest.mark.parametrize(
    ("trigger", "expected"),
    [
        ({"event": "order:*", "filter": {"country": "de"}}, {"country": "de"}),
        ({"event": {"type": "order:*", "filter": {"a": 1}}, "filter": {"b": 2}}, {"a": 1, "b": 2}),
        ({"webhook": {"path": "x", "auth": {"scheme": "none"}}, "filter": {"a": 1}}, "filter"),
        ({"cron": "@daily", "filter": {"a": 1}}, "filter"),
    ],
)
def test_an_event_has_its_filter_beside_it_as_in_a_hook(
    trigger: dict[str, object], expected: object
) -> None:
    job = {"name": "a", "type": "command", "cmd": "b", "trigger": trigger}
    if isinstance(expected, dict):
        events = job_from_mapping(job, now_ms=0).trigger.events
        assert events is not None
        assert dict(events.where) == expected
        return
    with pytest.raises(InvalidSpec) as caught:
        job_from_mapping(job, now_ms=0)
    assert [each.path for each in caught.value.problems] == [f"$.trigger.{expected}"]


def test_a_template_that_a_job_does_not_fill_in_is_refused() -> None:
    text = b"""
name: a
type: command
cmd: greet
args: [for, "${input.who}", "at ${HOME}", "${item}"]
environment: {A: "${steps.a.output}", B: "${event.data.x}"}
input: {who: "${input.me}"}
concurrency: [{key: "for ${input.who}", max: 1}]
"""
    with pytest.raises(InvalidSpec) as refusal:
        parse_job(text, now_ms=0, warnings=[])
    found = refusal.value.problems
    assert [(each.path, each.line) for each in found] == [
        ("$.args[1]", 5),
        ("$.environment.A", 6),
        ("$.environment.B", 6),
    ]
    assert found[0].message.startswith("${input.who} is not filled in here; ")


def test_scheduled_and_delayed_are_other_names_for_at_and_delay():
    at = "2027-02-01T09:00:00Z"
    assert job(trigger={"scheduled": at}) == job(trigger={"at": at})
    assert job(trigger={"delayed": "5m"}) == job(trigger={"delay": "5m"})
    assert "duplicates delay" in problems(trigger={"delay": "1m", "delayed": "5m"})[0]


def test_a_container_has_a_command_or_a_script() -> None:
    with pytest.raises(InvalidSpec, match="command and shell can't be combined"):
        typed("container", image="alpine", command=["true"], shell="true")

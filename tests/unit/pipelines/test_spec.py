"""Pipeline specs: what they become, and everything that is wrong with its place."""

from __future__ import annotations

from typing import Any

import jsonschema
import pytest

from actors.core.pipeline_spec import (
    parse_pipeline,
    pipeline_from_mapping,
    pipeline_schema,
    written_form,
)
from actors.errors import InvalidSpec
from actors.limits import SPEC_PROBLEMS
from actors.model.pipeline import Gate, InputFrom, MapOver, RunLimit

NIGHTLY = """
name: nightly-report
schedule: "0 2 * * *"
jobs:
  fetch:
    type: js
    module: fetch_data.js

  transform:
    type: container
    image: transformer:latest
    needs: [fetch]
    input_from:
      job: fetch

  validate:
    type: command
    cmd: ./validate.sh
    needs: [transform]
    continue_on_failure: true

  publish:
    type: js
    module: publish_report.js
    needs: [validate]
    on_failure:
      type: retry
      max_attempts: 3
      backoff_ms: 5000
"""


_WRONG = """
name: x
inputs: {properties: {env: {type: string}}}
jobs:
  a: {type: command, cmd: echo, args: ["${inputs.evn}", "${HOME}", "${steps.c.output.x}"]}
  b: {type: command, shell: "echo ${steps.a.output}", needs: [a, bb], if: "steps.a.output >"}
  c: {type: command, cmd: echo, prioritty: 3}
  e: {gate: {timeout: 5}, depends: "a.succeded"}
  f: {pipeline: child, cmd: x, input: "${item}"}
  g: {needs: [g]}
finally:
  a: {type: command, cmd: echo}
  z: {type: command, cmd: echo, needs: [a], trigger: {every: 1m}}
outputs: {x: "${steps.nope.output}"}
concurrency: {max: 1, key: "${steps.a.output}"}
"""
_TOLD = [
    (5, 40, "$.jobs.a.args[0]", 'the pipeline has no input "evn"; did you mean env?'),
    (
        6,
        22,
        "$.jobs.b.shell",
        (
            "${steps.a.output} would be run as code here; pass it in environment and use the "
            "variable instead"
        ),
    ),
    (6, 66, "$.jobs.b.needs[1]", 'there is no step "bb"; did you mean b?'),
    (
        6,
        71,
        "$.jobs.b.if",
        "expected a name, a literal or a parenthesis, got the end (at character 17)",
    ),
    (7, 33, "$.jobs.c.prioritty", 'unknown key "prioritty"; did you mean priority?'),
    (
        8,
        14,
        "$.jobs.e.gate.timeout",
        "expected a duration such as 10s, 5m or 1h30m, got 5; timeout_secs takes whole seconds",
    ),
    (
        8,
        27,
        "$.jobs.e.depends",
        '"succeded" is not a state; known: succeeded, failed, cancelled, skipped, omitted, ended',
    ),
    (9, 24, "$.jobs.f.cmd", "cmd applies only to jobs, but this step is a pipeline"),
    (9, 32, "$.jobs.f.input", "item is only available in steps with `map`"),
    (
        10,
        3,
        "$.jobs.g.type",
        "a step needs shell, cmd, type, pipeline or gate; for example, `shell: date`",
    ),
    (10, 15, "$.jobs.g.needs[0]", "g names itself"),
    (12, 3, "$.finally.a", "a step named a is already defined under jobs"),
    (
        13,
        55,
        "$.finally.z.trigger.every",
        "every doesn't apply to a step, because a step waits only once",
    ),
    (14, 11, "$.outputs.x", 'there is no step "nope"'),
    (
        15,
        23,
        "$.concurrency.key",
        "only ${inputs.NAME} is known before a run begins",
    ),
]


def problems(text: str) -> list[tuple[int, int, str, str]]:
    with pytest.raises(InvalidSpec) as error:
        parse_pipeline(text.encode(), now_ms=0)
    return [tuple(problem) for problem in _of(error.value)]  # type: ignore[misc]


def _of(error: InvalidSpec) -> list[tuple[int, int, str, str]]:
    return [(each.line, each.column, each.path, each.message) for each in error.problems]


@pytest.mark.parametrize(
    ("step", "refused"),
    [
        ({"type": "command", "shell": "a=(1); echo ${a[0]} ${HOME} $${steps.b.output}"}, ""),
        ({"type": "command", "shell": "for item in a b; do echo ${item}; done"}, ""),
        ({"type": "js", "code": "export const run = (ctx) => `${ctx.input.id} ${ctx}`"}, ""),
        ({"type": "js", "code": "export const run = () => `${inputs.id}`"}, "inputs.id"),
        ({"type": "command", "shell": "echo ${item}", "map": {"over": [1]}}, "item"),
        ({"type": "command", "shell": "echo ${run.idd}"}, "run.idd"),
        ({"type": "command", "cmd": "/bin/sh", "args": ["-c", "echo ${inputs.x}"]}, "inputs.x"),
        ({"type": "command", "cmd": "env", "args": ["bash", "-lc", "a ${run.id}"]}, "run.id"),
        ({"type": "container", "image": "a", "command": ["sh", "-c", "${run.id}"]}, "run.id"),
        ({"type": "command", "cmd": "sh", "args": ["-c", 'echo "$1"', "sh", "${run.id}"]}, ""),
        ({"type": "command", "cmd": "wc", "args": ["-c", "${run.id}"]}, ""),
    ],
)
def test_code_has_holes_of_its_own(step: dict[str, object], refused: str) -> None:
    try:
        pipeline_from_mapping({"name": "x", "jobs": {"a": step}}, now_ms=0)
    except InvalidSpec as error:
        told = [each.message for each in error.problems]
    else:
        told = []
    text = (
        f"${{{refused}}} would be run as code here; pass it in environment and use the variable "
        "instead"
    )
    assert told == ([text] if refused else [])


def test_what_a_run_fills_in_is_judged_then() -> None:
    step = {
        "type": "container",
        "image": "app:${inputs.tag}",
        "resources": {"cpu": "${inputs.cpu}", "memoryy": "${inputs.cpu}"},
        "retry": {"max_attempts": "${inputs.tries}", "jitter": "nope"},
        "timeout": "${inputs.limit}",
        "priorityy": "${inputs.cpu}",
    }
    spec = {"name": "x", "inputs": {"additionalProperties": True}, "jobs": {"a": step}}
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping(spec, now_ms=0)
    assert [each.path for each in error.value.problems] == [
        "$.jobs.a.resources.memoryy",
        "$.jobs.a.retry.jitter",
        "$.jobs.a.priorityy",
    ]


def test_what_a_step_is_and_takes_is_known_before_it_runs() -> None:
    hole = "${inputs.x}"
    step = {"type": "command", "cmd": "x", "environment": hole, "output_schema": hole}
    spec = {"inputs": {"additionalProperties": True}, "jobs": {"a": step, "b": {"type": hole}}}
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping({"name": "x", **spec}, now_ms=0)
    assert [each.path for each in error.value.problems] == [
        "$.jobs.a.output_schema",
        "$.jobs.b.type",
    ]


def test_an_input_that_there_is_not_is_told_wherever_it_is_named() -> None:
    step = {"type": "command", "cmd": "x", "if": "inputs.env == 'a' && inputs.evn"}
    spec = {
        "name": "x",
        "inputs": {"properties": {"env": {}}},
        "jobs": {"a": step},
        "outputs": {"n": ["${inputs.evn}"]},
        "concurrency": {"max": 1, "key": "${inputs.env} ${inputs.evn}"},
    }
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping(spec, now_ms=0)
    told = {each.path: each.message for each in error.value.problems}
    why = 'the pipeline has no input "evn"; did you mean env?'
    assert told == dict.fromkeys(("$.jobs.a.if", "$.outputs.n[0]", "$.concurrency.key"), why)


@pytest.mark.parametrize("need", ["Build", 3, None, ["a"]])
def test_a_need_that_names_no_step_is_one_problem(need: object) -> None:
    jobs = {"a": {"type": "command", "cmd": "x"}, "b": {"type": "command", "cmd": "x"}}
    jobs["b"]["needs"] = ["a", need]  # type: ignore[assignment]
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping({"name": "x", "jobs": jobs}, now_ms=0)
    assert [each.path for each in error.value.problems] == ["$.jobs.b.needs[1]"]


def test_a_map_that_is_wrong_is_one_problem() -> None:
    step = {"type": "command", "cmd": "x", "args": ["${item}"], "map": {"over": 7}}
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping({"name": "x", "jobs": {"a": step}}, now_ms=0)
    assert [each.path for each in error.value.problems] == ["$.jobs.a.map.over"]


@pytest.mark.parametrize(
    ("wrong", "path"),
    [
        ({"jobs": {"a": {"type": "command", "cmd": "x", "needs": [None]}}}, "$.jobs.a.needs[0]"),
        ({"jobs": {"a\0": {"type": "command", "cmd": "x"}}}, '$.jobs["a'),
        ({"inputs": {"properties": 5}}, "$.inputs.properties"),
        ({"inputs": {"properties": [["x"]]}}, "$.inputs.properties"),
        ({"finally": {"b": {"type": "command", "cmd": "x", "input_schema": 5}}}, "$.finally.b."),
    ],
)
def test_what_has_no_form_at_all_is_told_too(wrong: dict[str, Any], path: str) -> None:
    first = {"a": {"type": "command", "cmd": "x", "args": ["${inputs.x}"]}}
    spec = {"name": "x", "inputs": {"properties": {"x": {}}}, "jobs": first} | wrong
    for step in spec.get("finally", {}).values():
        step["input_from"] = "a"
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping(spec, now_ms=0)
    assert error.value.problems[0].path.startswith(path)


@pytest.mark.parametrize(
    ("more", "path", "why"),
    [
        ({"idempotency": {"key": "x"}}, "idempotency", "submitted"),
        ({"map": {"over": list(range(10_001))}}, "map.over", "MAP_ITEMS"),
    ],
)
def test_what_can_never_work_in_a_step_is_known_before_it_runs(
    more: dict[str, object], path: str, why: str
) -> None:
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping(
            {"name": "x", "jobs": {"a": {"type": "command", "cmd": "x", **more}}}, now_ms=0
        )
    (found,) = error.value.problems
    assert found.path == f"$.jobs.a.{path}"
    assert why in found.message


def test_a_step_with_more_wrong_than_anyone_reads_is_refused() -> None:
    step = {"type": "command", "cmd": "x"} | {f"key{i}": 1 for i in range(200)}
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping({"name": "x", "jobs": {"a": step}}, now_ms=0)
    assert len(error.value.problems) > 99


def test_a_pipeline_may_have_more_warnings_than_are_told() -> None:
    step = {"type": "command", "cmd": "x", "environment": {"A": "$B"}}
    jobs = {f"s{i}": step for i in range(SPEC_PROBLEMS + 1)}
    warnings = pipeline_from_mapping({"name": "x", "jobs": jobs}, now_ms=0).warnings
    assert len(warnings) == SPEC_PROBLEMS
    assert warnings[0].path == "$.jobs.s0.environment.A"


def test_a_volume_that_no_node_finds_is_warned_of() -> None:
    volumes = ["./src:/app", "cache:/cache", {"source": "../x", "target": "/x"}, "${item}:/item"]
    step = {"type": "container", "image": "alpine", "volumes": volumes, "map": {"over": ["/x"]}}
    read = pipeline_from_mapping({"name": "x", "jobs": {"a": step}}, now_ms=0)
    assert [warning.path for warning in read.warnings] == [
        "$.jobs.a.volumes[0]",
        "$.jobs.a.volumes[2]",
    ]


def test_the_nightly_report_is_one() -> None:
    read = parse_pipeline(NIGHTLY.encode(), now_ms=0)
    fetch, transform, validate, publish = read.spec.steps
    assert read.warnings == ()
    assert read.recurrence is not None
    assert read.recurrence.cron == ("0 2 * * *",)
    assert fetch.job == {"type": "js", "module": "fetch_data.js"}
    assert transform.input_from == (InputFrom("", "fetch"),)
    assert validate.continue_on_failure
    assert validate.needs == ("transform",)
    assert publish.job["on_failure"] == {"type": "retry", "max_attempts": 3, "backoff_ms": 5000}


def test_every_key_has_its_normal_form_and_back() -> None:
    obj = {
        "name": "all",
        "labels": {"team": "data"},
        "inputs": {"properties": {"env": {"type": "string", "default": "dev"}}},
        "timeout": "1h",
        "concurrency": {"max": 2, "key": "${inputs.env}", "on_limit": "cancel_running"},
        "jobs": {
            "list": {"type": "command", "cmd": "ls", "environment": {"ENV": "${inputs.env}"}},
            "each": {
                "type": "command",
                "cmd": "echo",
                "args": ["${item.name}", "${map.index}"],
                "map": {
                    "over": "${steps.list.output.items}",
                    "parallelism": 2,
                    "min_success": "80%",
                },
            },
            "ok": {"gate": {"timeout": "5m", "on_timeout": "approve"}, "needs": "each"},
            "child": {
                "pipeline": "other",
                "input_from": {"a": {"job": "list", "path": "$.n"}, "b": {"job": "each"}},
                "depends": "ok.succeeded && !each.failed",
                "if": "inputs.env == 'prod'",
            },
        },
        "finally": {"clean": {"type": "command", "cmd": "rm", "args": ["${run.state}"]}},
        "outputs": {"n": "${steps.list.output.n}"},
    }
    spec = pipeline_from_mapping(obj, now_ms=0).spec
    steps = {step.name: step for step in spec.steps}
    assert spec.concurrency == RunLimit(2, "${inputs.env}", "cancel_running")
    assert spec.timeout_ms == 3_600_000
    assert steps["each"].map == MapOver("${steps.list.output.items}", 2, -1, 80)
    assert steps["ok"].gate == Gate(300_000, "approve")
    assert steps["ok"].needs == ("each",)
    assert steps["child"].input_from == (
        InputFrom("a", "list", ("n",)),
        InputFrom("b", "each", ()),
    )
    assert steps["clean"].is_final
    assert pipeline_from_mapping(written_form(spec), now_ms=0).spec == spec


def test_everything_wrong_is_told_with_its_place() -> None:
    assert problems(_WRONG) == _TOLD


def test_a_cycle_is_shown_as_a_path() -> None:
    text = "name: x\njobs:\n" + "".join(
        f"  {a}: {{type: command, cmd: echo, needs: [{b}]}}\n"
        for a, b in (("start", "one"), ("one", "two"), ("two", "three"), ("three", "one"))
    )
    assert problems(text) == [(4, 3, "$.jobs.one", "a cycle: one → two → three → one")]


@pytest.mark.slow
def test_a_large_one_is_refused_in_one_sentence() -> None:
    text = "name: x\njobs:\n" + "".join(
        f"  s{i}: {{type: command, cmd: echo}}\n" for i in range(10_000)
    )
    assert problems(text) == [
        (2, 1, "$.jobs", "the pipeline has 10000 steps; the limit is 1000 (PIPELINE_STEPS)")
    ]
    deep = f"name: x\njobs: {{a: {{type: command, cmd: a, if: '{'(' * 99}x{')' * 99}'}}}}"
    (found,) = problems(deep)
    assert found[3].startswith("the expression is nested deeper than 32 (EXPRESSION_DEPTH)")


@pytest.mark.slow
def test_a_chain_of_all_steps_is_read_in_time() -> None:
    jobs = {
        f"s{i}": {"type": "command", "cmd": "a", **({"needs": [f"s{i - 1}"]} if i else {})}
        for i in reversed(range(1000))
    }
    assert len(pipeline_from_mapping({"name": "x", "jobs": jobs}, now_ms=0).spec.steps) == 1000


@pytest.mark.parametrize(
    ("source", "target", "wanted"),
    [
        ({"type": "integer"}, {"type": "number"}, ""),
        ({"type": "number"}, {"type": "integer"}, "error"),
        ({"type": "string"}, {"pattern": "^a"}, "warning"),
        (None, {"type": "string"}, ""),
        ({"type": "object", "properties": {"n": {}}}, {"required": ["n"]}, "error"),
    ],
)
def test_edges_are_typed(source: object, target: object, wanted: str) -> None:
    first = {"type": "command", "cmd": "a"} | ({} if source is None else {"output_schema": source})
    then = {"type": "command", "cmd": "b", "input_from": {"job": "a"}, "input_schema": target}
    obj = {"name": "x", "jobs": {"a": first, "b": then}}
    if wanted == "error":
        with pytest.raises(InvalidSpec) as error:
            pipeline_from_mapping(obj, now_ms=0)
        (problem,) = error.value.problems
        assert problem.path == "$.jobs.b.input_from"
        return
    warnings = pipeline_from_mapping(obj, now_ms=0).warnings
    assert [warning.path for warning in warnings] == (["$.jobs.b.input_from"] if wanted else [])


def test_parts_of_outputs_are_typed_too() -> None:
    output = {
        "type": "object",
        "properties": {"rows": {"type": "array", "items": {"type": "string"}}},
        "required": ["rows"],
        "additionalProperties": False,
    }
    wanted = {"type": "object", "properties": {"row": {"type": "integer"}}}
    obj = {
        "name": "x",
        "jobs": {
            "a": {"type": "command", "cmd": "a", "output_schema": output},
            "b": {
                "type": "command",
                "cmd": "b",
                "input": {"row": "${steps.a.output.rows[0]}"},
                "input_schema": wanted,
            },
            "c": {"type": "command", "cmd": "c", "args": ["${steps.a.output.row}"]},
            "d": {
                "type": "command",
                "cmd": "d",
                "map": {"over": "${steps.a.output.rows}"},
                "input_schema": {"type": "integer"},
            },
        },
    }
    with pytest.raises(InvalidSpec) as error:
        pipeline_from_mapping(obj, now_ms=0)
    assert [(each.path, each.message) for each in error.value.problems] == [
        (
            "$.jobs.b.input.row",
            "the output of a doesn't fit the input_schema: string is not accepted; only integer is",
        ),
        (
            "$.jobs.c.args[0]",
            "the output of a has no .row: its output_schema does not define that field",
        ),
        (
            "$.jobs.d.map.over",
            "the output of a doesn't fit the input_schema: string is not accepted; only integer is",
        ),
    ]


@pytest.mark.parametrize(
    ("place", "key", "value"),
    [
        ("$.jobs.a.environment.X", "environment", {"X": "to ${input.who}"}),
        ("$.jobs.a.input.deep[0]", "input", {"deep": ["${ input.who }"]}),
        ("$.jobs.a.shell", "shell", "echo ${input.who}"),
    ],
)
def test_a_name_that_is_nearly_an_inputs_is_refused_with_the_right_one(
    place: str, key: str, value: Any
) -> None:
    step = {"type": "command", "shell": "x", key: value}
    pipeline = {"name": "p", "inputs": {"properties": {"who": {}}}, "jobs": {"a": step}}
    with pytest.raises(InvalidSpec) as refused:
        pipeline_from_mapping(pipeline, now_ms=0)
    (problem,) = refused.value.problems
    assert problem.path == place
    assert "names nothing; did you mean ${inputs.who" in problem.message


def test_the_input_of_a_job_is_named_where_its_own_keys_and_code_ask_for_it() -> None:
    limit = [{"key": "for-${input.who}", "max": 1}]
    steps = {
        "a": {"type": "command", "cmd": "x", "input": {"who": "me"}, "concurrency": limit},
        "b": {"type": "js", "code": "export const run = (input) => `for ${input.who}`"},
        "c": {"type": "command", "cmd": "x", "args": ["$${input.who}"]},
    }
    assert pipeline_from_mapping({"name": "p", "jobs": steps}, now_ms=0).spec.steps
    for key, value in (
        ("outputs", {"x": "${input.who}"}),
        ("concurrency", {"max": 1, "key": "${input.who}"}),
    ):
        with pytest.raises(InvalidSpec, match=r"did you mean \$\{inputs.who\}"):
            pipeline_from_mapping({"name": "p", "jobs": steps, key: value}, now_ms=0)


def test_items_of_a_map_stay_as_they_were_written() -> None:
    text = b"""
name: p
jobs:
  a: {type: command, cmd: x, map: {over: [3.9, 3.10, 12:30, yes, 1.0, {v: 1.20}]}}
"""
    step = parse_pipeline(text, now_ms=0).spec.steps[0]
    assert step.map is not None
    assert step.map.over == [3.9, "3.10", "12:30", "yes", 1.0, {"v": "1.20"}]


def test_an_input_that_is_text_has_its_default_as_it_was_written() -> None:
    text = b"""
name: p
inputs:
  properties:
    version: {default: 1.10, type: string}
    any: {enum: [3.9, 3.10], default: 3.10}
    flag: {type: string, default: true}
    share: {type: number, default: 0.50}
jobs: {a: {type: command, cmd: x}}
"""
    inputs = parse_pipeline(text, now_ms=0).spec.inputs
    assert inputs is not None
    found = {name: each["default"] for name, each in inputs["properties"].items()}
    assert found == {"version": "1.10", "any": "3.10", "flag": "true", "share": 0.5}
    assert inputs["properties"]["any"]["enum"] == [3.9, "3.10"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "step",
    [
        {"type": "python", "module": "pkg/tasks.py", "function": "train"},
        {"type": "js", "module": "fetch.js"},
        {"type": "wasm", "module": "build/app.wasm", "args": ["--fast"]},
    ],
)
def test_the_schema_accepts_each_meaning_of_a_key_that_job_types_share(step):
    pipeline = {"name": "p", "jobs": {"a": step}}
    pipeline_from_mapping(pipeline, now_ms=0)
    jsonschema.Draft202012Validator(pipeline_schema()).validate(pipeline)


@pytest.mark.slow
def test_the_schema_is_a_valid_json_schema():
    jsonschema.Draft202012Validator.check_schema(pipeline_schema())

"""Each mistake in a pipeline gets one problem, at the place where the user wrote it."""

from __future__ import annotations

from actors import limits
from actors.core.pipeline_spec import parse_pipeline, pipeline_from_mapping
from actors.errors import InvalidSpec
from tests.unit.tables import Says, cases

JOB = {"cmd": "true"}
GATE = {"gate": {}}
SUB = {"pipeline": "other"}
SOURCE = {"input_from": {"job": "first"}}
URL = {"url": "https://example.com/a", "sha256": "0" * 64, "target": "a"}
BAD_URL = URL | {"url": 1, "target": "c"}
CONTAINER = {"type": "container", "image": "alpine"}
NEEDS_N = {"type": "object", "required": ["n"]}
DAILY = {"cron": "0 0 * * *"}


def read(step, **keys):
    pipeline = {"name": "p", "jobs": {"first": JOB, "a": step}, **keys}
    return pipeline_from_mapping(pipeline, now_ms=0)


def problems(step, **keys):
    try:
        read(step, **keys)
    except InvalidSpec as error:
        return {problem.path.removeprefix("$."): problem.message for problem in error.problems}
    return {}


def over(items, **keys):
    return JOB | {"map": {"over": items, **keys}}


@cases(
    {
        "no mapping": (1, "", "expected a mapping"),
        "no work": ({"needs": ["first"]}, ".type", "a step needs"),
        "two inputs": (JOB | SOURCE | {"input": 1}, ".input", "only one"),
        "two dependencies": (
            JOB | {"needs": ["first"], "depends": "first"},
            ".depends",
            "only one",
        ),
        "a gate and a pipeline": (GATE | SUB, ".gate", "not both"),
        "a gate with a map": (GATE | {"map": {"over": [1]}}, ".map", "can't have map"),
        "a gate with an input": (GATE | SOURCE, ".input_from", "can't have input_from"),
        "a gate with artifacts": (GATE | {"artifacts": ["x"]}, ".artifacts", "this step is a gate"),
        "a pipeline with artifacts": (SUB | {"artifacts": ["x"]}, ".artifacts", "passes on"),
        "a map over a word": (over("x"), ".map.over", "one template"),
        "text before the template": (over("x${steps.first.output}"), ".map.over", "one template"),
        "text after it": (over("${steps.first.output}x"), ".map.over", "one template"),
        "more successes than items": (over([1], min_success=2), ".map.min_success", "exceeds"),
        "a known input is checked": (JOB | {"input": {}, "input_schema": NEEDS_N}, ".input", "'n'"),
        "a later input's schema is": (
            JOB | SOURCE | {"input_schema": {"type": 1}},
            ".input_schema.type",
            "",
        ),
    }
)
def test_a_wrong_step(step, path, words):
    assert problems(step) == {f"jobs.a{path}": Says(words)}


@cases(
    {
        "as many successes as items": (over([1], min_success=1),),
        "the number of items is unknown": (over("${steps.first.output}", min_success=99),),
        "an input from a step": (JOB | SOURCE | {"input_schema": NEEDS_N},),
        "an input from a map": (over([{}]) | {"input_schema": NEEDS_N},),
        "an input from a template": (
            JOB | {"input": "${steps.first.output}", "input_schema": NEEDS_N},
        ),
        "a mapped pipeline": (SUB | {"map": {"over": [1]}},),
        "all inputs at once": (JOB | {"input": "${inputs}"},),
    }
)
def test_a_right_step(step):
    assert problems(step) == {}


@cases(
    {
        "no name": ({"name": None}, "name", "missing"),
        "no steps": ({"jobs": {}}, "jobs", "at least one"),
        "steps in a list": ({"jobs": [JOB]}, "jobs", "expected"),
        "too many steps": (
            {"jobs": dict.fromkeys(map("s{}".format, range(limits.PIPELINE_STEPS + 1)))},
            "jobs",
            "PIPELINE_STEPS",
        ),
        "two schedules": ({"schedule": DAILY, "trigger": {"delay": "1h"}}, "trigger", "duplicates"),
        "a final step is needed": (
            {"jobs": {"a": JOB | {"needs": ["z"]}}, "finally": {"z": JOB}},
            "jobs.a.needs[0]",
            "in finally",
        ),
        "a broken output": ({"outputs": {"x": "${steps.a.}"}}, "outputs.x", ""),
        "an item as an output": ({"outputs": {"x": "${item}"}}, "outputs.x", "only available"),
        "a key from a step": (
            {"concurrency": {"max": 1, "key": "${steps.a.output}"}},
            "concurrency.key",
            "before a run",
        ),
        "inputs without names": ({"inputs": {"type": "object"}}, "inputs", "under properties"),
        "inputs that are no schema": (
            {"inputs": {"properties": {"n": {"type": 1}}}},
            "inputs.properties.n.type",
            "",
        ),
        "a scheduled input misfits": (
            {
                "inputs": {"properties": {"n": {"type": "integer"}}},
                "schedule": DAILY | {"inputs": {"n": "x"}},
            },
            "schedule.inputs",
            "integer",
        ),
        "a mistyped input": (
            {"inputs": {"properties": {"day": {}}}, "outputs": {"x": "${inputs.dya}"}},
            "outputs.x",
            "did you mean",
        ),
        "an undeclared input": ({"outputs": {"x": "${inputs.day}"}}, "outputs.x", "declare it"),
        "a wrong default": ({"defaults": {"timeout": "soon"}}, "defaults.timeout", ""),
        "a wrong shared file": ({"files": [BAD_URL]}, "files[0].url", ""),
    }
)
def test_a_wrong_pipeline(keys, path, words):
    assert problems(JOB, **keys) == {path: Says(words)}


@cases(
    {
        "a wrong shared one": ([URL, BAD_URL], [URL | {"target": "b"}], "files[1].url", ""),
        "a wrong own one": ([URL], [BAD_URL], "jobs.a.files[0].url", ""),
        "the own ones are a template": (
            [URL],
            "${steps.first.output}",
            "jobs.a.files",
            "both must be lists",
        ),
        "the shared ones are": ("${inputs}", [URL], "jobs.a.files", "both must be lists"),
        "too many together": (
            [URL],
            [URL] * limits.FILE_SOURCES,
            "jobs.a.files",
            "with the pipeline's",
        ),
    }
)
def test_wrong_files_of_a_pipeline_and_its_step(shared, own, path, words):
    assert problems(JOB | {"files": own}, files=shared)[path] == Says(words)


@cases(
    {
        "a relative volume": (
            CONTAINER | {"volumes": [{"source": "./a", "target": "/a"}]},
            {},
            ["relative_volume"],
        ),
        "an absolute one": (CONTAINER | {"volumes": [{"source": "/a", "target": "/a"}]}, {}, []),
        "a template in a schedule": (
            JOB,
            {"schedule": DAILY | {"inputs": {"n": "${day}"}}},
            ["unfilled_template"],
        ),
        "a time that has come": (JOB, {"trigger": {"at": "1970-01-01T00:00:00Z"}}, ["past_time"]),
        "a time to come": (JOB, {"trigger": {"at": "1970-01-01T00:00:01Z"}}, []),
    }
)
def test_a_doubt(step, keys, codes):
    assert [warning.notice.code for warning in read(step, **keys).warnings] == codes


@cases(
    {
        "declared as text": ("inputs: {properties: {n: {type: string}}}", "12", "12"),
        "declared as a number": ("inputs: {properties: {n: {type: number}}}", "1.10", 1.1),
        "undeclared": ("", "12", 12),
        "undeclared, with a zero to lose": ("", "1.10", "1.10"),
    }
)
def test_a_scheduled_input_in_yaml(inputs, written, expected):
    schedule = f"schedule: {{cron: '0 0 * * *', inputs: {{n: {written}}}}}"
    text = f"name: p\njobs: {{a: {{cmd: x}}}}\n{inputs}\n{schedule}"
    assert parse_pipeline(text.encode(), now_ms=0).spec.schedule["inputs"] == {"n": expected}

"""A spec that you type from memory works, or its error says what to write."""

from __future__ import annotations

import json
import re

import pytest
from jsonschema import Draft202012Validator

from actors.core.pipeline_spec.form import pipeline_schema
from actors.core.pipeline_spec.reader import pipeline_from_mapping
from actors.core.spec.broadcast import broadcast_schema
from actors.core.spec.document import read_document
from actors.core.spec.hook import hook_schema, parse_hook
from actors.core.spec.job import job_from_mapping, job_warnings
from actors.core.spec.key_examples import EXAMPLES, as_written
from actors.core.spec.registration import registration_schema
from actors.core.spec.schema import job_schema
from actors.core.spec.trigger_document import trigger_schema
from actors.errors import InvalidSpec
from actors.model.spec_kind import kind_of_spec
from jobd.client.spec_changes import Setting, changed, with_setting
from jobd.functions.spec_keys import with_stored_retries

JOB = {"name": "a", "shell": "date"}
LONG = {"max_attempts": 4}
SCHEMAS = (
    *(job_schema, pipeline_schema, broadcast_schema),
    *(hook_schema, trigger_schema, registration_schema),
)


def job(**keys):
    return job_from_mapping(JOB | keys, now_ms=0)


def step(keys, **more):
    return pipeline_from_mapping({"name": "p", "jobs": {"a": keys}, **more}, now_ms=0).spec.steps[0]


def hook(**keys):
    return parse_hook(json.dumps({"name": "h", "on": "x"} | keys).encode(), now_ms=0)


def messages(read, *args, **keys):
    with pytest.raises(InvalidSpec) as refused:
        read(*args, **keys)
    return [problem.message for problem in refused.value.problems]


def parsed(line):
    return read_document(line.encode(), "", frozenset()).value


@pytest.mark.parametrize("retries", [0, 3, 999])
def test_a_number_counts_retries_as_the_flag_does(retries):
    assert job(retry=retries) == job(retry={"max_attempts": retries + 1})


@pytest.mark.parametrize("retries", [-1, 1000, True, 1.5, "3"])
def test_an_error_shows_the_number_as_it_was_written(retries):
    assert f"got {json.dumps(retries)}" in messages(job, retry=retries)[0]


STORED = {
    "a step": lambda: step({"shell": "date", "retry": 3}).job,
    "a sub-pipeline": lambda: step({"pipeline": "b", "retry": 3}).job,
    "a default": lambda: step({"shell": "date"}, defaults={"retry": 3}).job,
    "a default type": lambda: step({"retry": 3}, defaults={"shell": "date"}).job,
    "a hook's job": lambda: hook(job=JOB | {"retry": 3}).written["job"],
    "a hook's script": lambda: hook(js={"module": "m", "retry": 3}).written["js"],
    "a function": lambda: with_stored_retries({"retry": 3}),
    "a change": lambda: changed(JOB | {"retry": 1}, {"retry": 3}),
}


@pytest.mark.parametrize("stored", STORED.values(), ids=STORED)
def test_older_nodes_get_the_long_form(stored):
    assert stored()["retry"] == LONG


def test_a_number_merges_with_the_other_keys_of_retry():
    delay = {"delay": "1m"}
    assert step({"shell": "x", "retry": 3}, defaults={"retry": delay}).job["retry"] == LONG | delay
    assert with_setting({"retry": 3}, Setting(("retry", "delay"), "1m"))["retry"] == LONG | delay


LINES = {
    "a whole line": ({"cmd": "python backup.py --full"}, True),
    "empty arguments": ({"cmd": "python backup.py", "args": []}, True),
    "a path among the arguments": ({"cmd": "python tools/backup.py"}, True),
    "a program": ({"cmd": "date"}, False),
    "arguments": ({"cmd": "my tool", "args": ["x"]}, False),
    "a path with a space": ({"cmd": "./my tools/run"}, False),
    "a template": ({"cmd": "${ inputs.program }"}, False),
    "a shell": ({"shell": "python backup.py"}, False),
}


@pytest.mark.parametrize(("keys", "warns"), LINES.values(), ids=LINES)
def test_a_whole_line_in_cmd_gets_a_warning(keys, warns):
    assert [notice.code for _, notice in job_warnings(keys)] == ["line_in_cmd"] * warns


def test_a_job_without_a_type_is_told_of_shell():
    [message] = messages(job_from_mapping, {"name": "a", "command": "python x.py"}, now_ms=0)
    assert "`shell: " in message


@pytest.mark.parametrize("key", ["steps", "stages"])
def test_a_pipeline_with_another_word_for_jobs_gets_an_example(key):
    [message] = messages(job_from_mapping, {"name": "a", key: [{"run": "date"}]}, now_ms=0)
    example = parsed(message.split("`")[-2])
    assert pipeline_from_mapping({"name": "a"} | example, now_ms=0).spec.steps


HABITS = {
    "shell: date\nenv: [A=1]": "environment",
    "shell: date\nenviroment: [A=1]": "environment",
    "shell: date\nvariables: {A: b}": "environment",
    "shell: date\ncpus: 2": "resources",
    "shell: date\ngpus: 1": "resources",
    "shell: date\nmemory: 4G": "resources",
    "shell: date\ntags: [a]": "labels",
    "shell: date\noutputs: [a]": "artifacts",
    "shell: date\nbackoffLimit: 3": "retry",
    "shell: date\nnodeSelector: {a: b}": "placement",
    "shell: date\ntimeout-minutes: 5": "timeout",
    "shell: date\ntrigger: {schedule: '0 2 * * *'}": "trigger",
    "script: [date, date]": "shell",
    "run: date": "shell",
    "cmd: [echo, hello]": "args",
}


@pytest.mark.parametrize(("text", "key"), HABITS.items())
def test_the_only_error_about_a_habit_shows_the_whole_right_form(text, key):
    spec = {"name": "a"} | parsed(text)
    [message] = messages(job_from_mapping, spec, now_ms=0)
    shown = parsed("\n".join(message.split("`")[1::2]))
    kept = {each: spec[each] for each in spec.keys() & {"name", "shell", "image"}}
    assert key in shown
    job_from_mapping(kept | shown, now_ms=0)


@pytest.mark.parametrize("program", ["shell: date", "cmd: date", "run: date", "image: alpine"])
@pytest.mark.parametrize("on", ["{schedule: [{cron: '0 2 * * *'}]}", "push"])
def test_a_job_with_githubs_on_is_no_hook(program, on):
    spec = parsed(f"name: a\n{program}\non: {on}")
    assert kind_of_spec(spec) == "job"
    shown = parsed("\n".join(m.split("`")[1] for m in messages(job_from_mapping, spec, now_ms=0)))
    kept = {key: spec[key] for key in spec.keys() - {"on", "run"}}
    assert job_from_mapping(kept | shown, now_ms=0).trigger.defines


@pytest.mark.parametrize("action", ["webhook", "js", "job", "pipeline", "alert"])
def test_a_hook_with_a_misplaced_key_of_its_job_stays_a_hook(action):
    assert kind_of_spec({"on": "x", action: {}, "shell": "date"}) == "hook"


def test_a_container_without_a_type_learns_of_its_other_mistakes():
    spec = {"name": "a", "image": "alpine", "mem_limit": "1g"}
    assert "Docker Compose" in " ".join(messages(job_from_mapping, spec, now_ms=0))


def test_a_step_without_a_type_learns_of_its_other_mistakes():
    found = " ".join(messages(step, {"command": "date", "env": ["A=1"], "depends_on": "b"}))
    assert all(each in found for each in ("`shell: ", "`environment: ", "`needs"))


@pytest.mark.parametrize("keys", [{"runs-on": "ubuntu-latest"}, {"apiVersion": "batch/v1"}])
def test_another_tools_file_is_pointed_to_the_importer(keys):
    [message] = messages(step, keys | {"shell": "date"})
    assert "`jobctl import " in message


def test_a_gate_beside_a_command_is_told_where_to_go():
    [message] = messages(step, {"shell": "date", "gate": {"timeout": "1h"}})
    assert "a step of its own" in message


@pytest.mark.parametrize(
    "key", ["retry", "resources", "placement", "environment", "trigger", "files", "volumes"]
)
def test_the_example_in_an_error_works_as_printed(key):
    [message] = messages(job, **{key: 1.5})
    job(**parsed(re.search("for example, `(.*)`$", message)[1]))


def test_the_example_fits_the_place_of_its_key():
    assert "url:" in messages(hook, webhook=1)[0]
    assert "path:" in messages(job, trigger={"webhook": 1})[0]
    assert "example" not in messages(job, type="shel")[0]


def keys_of(schema):
    if isinstance(schema, dict):
        named = schema.get("properties", {})
        yield from ((key, each) for key, each in named.items() if isinstance(each, dict))
        others = [each for key, each in schema.items() if key != "properties"]
        schema = [*named.values(), *others]
    for each in schema if isinstance(schema, list) else ():
        yield from keys_of(each)


def has_parts(schema):
    return schema.get("type") in ("object", "array") or any(map(has_parts, schema.get("anyOf", ())))


@pytest.mark.slow
def test_every_list_and_mapping_has_a_valid_example():
    lacking = set()
    for root in (make() for make in SCHEMAS):
        for key, schema in keys_of(root):
            examples = (parsed(as_written(key, each))[key] for each in EXAMPLES.get(key, ()))
            fits = Draft202012Validator(root).evolve(schema=schema).is_valid
            if has_parts(schema) and not any(map(fits, examples)):
                lacking.add(key)
    assert not lacking, f"Add examples of {sorted(lacking)} to actors/core/spec/key_examples.py."

"""`shell` and `cmd` imply `type: command`, and what is stored names that type for older nodes."""

from __future__ import annotations

import json

import pytest
from jsonschema import Draft202012Validator

from actors.core.pipeline_spec import parse_pipeline
from actors.core.spec import job_from_mapping, job_schema, parse_job
from actors.core.spec.broadcast import parse_broadcast
from actors.core.spec.hook import parse_hook
from actors.core.spec.trigger_document import parse_trigger_or_job
from actors.errors import InvalidSpec
from jobd.files.local_paths import has_local_paths
from jobd.files.spec_values import read_spec_values, with_whole_jobs

TYPE = {"type": "command"}
SPECS = {
    "job": lambda job: {"name": "a", **job},
    "saved job": lambda job: {"name": "a", "trigger": "manual", **job},
    "hook": lambda job: {"name": "a", "on": "x", "job": {"name": "b", **job}},
    "step": lambda job: {"name": "a", "files": ["."], "jobs": {"b": job}, "finally": {"c": job}},
    "defaults": lambda job: {"name": "a", "defaults": job, "jobs": {"b": {}}},
    "other defaults": lambda job: {
        "name": "a",
        "defaults": {"type": "python", "priority": 2},
        "jobs": {"b": job, "c": {"code": "print(1)"}},
    },
}


def text(spec):
    return json.dumps(spec).encode()


def pipeline(spec):
    return parse_pipeline(text(spec | {"files": None}), now_ms=0).spec


@pytest.mark.parametrize("job", [{"shell": "date"}, {"cmd": "date"}])
@pytest.mark.parametrize(
    ("kind", "read"),
    [
        ("job", lambda spec: parse_job(text(spec), now_ms=0)),
        ("job", lambda spec: job_from_mapping(spec, now_ms=0)),
        ("job", lambda spec: parse_broadcast(text(spec), now_ms=0)),
        ("saved job", lambda spec: parse_trigger_or_job(text(spec), "a", 0)),
        ("hook", lambda spec: parse_hook(text(spec), now_ms=0)),
        ("step", pipeline),
        ("defaults", pipeline),
        ("other defaults", pipeline),
    ],
)
def test_a_node_stores_the_same_with_and_without_the_type(kind, read, job):
    assert read(SPECS[kind](job)) == read(SPECS[kind](job | TYPE))


@pytest.mark.parametrize("kind", SPECS)
def test_a_client_finds_the_project_of_a_job_without_a_type(kind):
    job = {"shell": "date", "project": "."}
    short, long = SPECS[kind](job), SPECS[kind](job | TYPE)
    assert read_spec_values(text(short)) == read_spec_values(text(long))
    assert with_whole_jobs(short) == with_whole_jobs(long)
    assert has_local_paths(with_whole_jobs(short))


def test_only_a_command_or_an_image_may_leave_its_type_out():
    schema = Draft202012Validator(job_schema())
    assert schema.is_valid({"name": "a", "shell": "date"})
    assert schema.is_valid({"name": "a", "image": "alpine", "shell": "date"})
    assert not schema.is_valid({"name": "a", "code": "1"})
    with pytest.raises(InvalidSpec, match="type is missing"):
        job_from_mapping({"name": "a", "code": "1"}, now_ms=0)


@pytest.mark.parametrize("other", [{"gate": {}}, {"pipeline": "child"}])
def test_no_problem_names_a_type_that_nobody_wrote(other):
    with pytest.raises(InvalidSpec) as refused:
        pipeline({"name": "a", "jobs": {"b": {"shell": "date", **other}}})
    assert [problem.path for problem in refused.value.problems] == ["$.jobs.b.shell"]

"""A cache key covers everything that can change a result, or else the spec needs a version."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors.core.job.caching.cache_key import differences, parts_of
from actors.core.spec.job import job_from_mapping
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.state import State
from actors.errors import InvalidSpec
from actors.model.cache import Cache
from actors.model.gpu import GpuRequest
from actors.model.job_files import Artifacts, FileSource
from actors.model.key_facts import declared_keys
from actors.model.spec import JobSpec, Placement
from jobd.api.jobs.written_job import written_job

BASE = JobSpec(
    name="work",
    type="command",
    environment={"A": "1", "B": "2"},
    input=1,
    has_input=True,
    files=(FileSource(set="a", job="first"),),
    artifacts=Artifacts(("model",)),
    cache=Cache(1000),
)
KEYED = {field: key.cache.name for field, key in declared_keys(JobSpec).items() if key.cache.name}
OTHERS = {
    "name": ["other"],
    "type": ["python"],
    "argv": [("true",)],
    "backend": [{"code": "pass"}],
    "module_digest": ["d"],
    "cwd": ["/srv"],
    "user": ["nobody"],
    "umask": [0],
    "stdin": ["input"],
    "environment": [{}, {"A": "2", "B": "1"}],
    "secrets": [{"KEY": "key"}],
    "input": [None, True, 1.0, "1"],
    "has_input": [False],
    "input_digest": ["d"],
    "output_schema": [{}],
    "output_format": ["text"],
    "files": [
        (FileSource(set="b"),),
        (FileSource(set="a", target="in/"),),
        (FileSource(set="a", artifact="part"),),
    ],
    "artifacts": [None, Artifacts(("log",))],
    "placement": [Placement(node="pc")],
    "gpu": [GpuRequest(1)],
    "cache": [Cache(1000, "2")],
    "durable": [True],
    "isolated": [True],
    "confined": [True],
}
COMMAND = {"type": "command", "shell": "true"}
PINNED = {"type": "container", "image": "alpine@sha256:" + "a" * 64}
URL = "https://example.com/a.whl"


def changed(**changes):
    return differences(parts_of(State(), BASE), parts_of(State(), replace(BASE, **changes)))


def read(job, cache):
    return job_from_mapping({"name": "work", **job, "cache": cache}, now_ms=0)


def test_the_fields_that_affect_a_result_are_keyed():
    assert KEYED.keys() == OTHERS.keys(), (
        f"If {sorted(KEYED.keys() ^ OTHERS.keys())} can change a job's result, list them in OTHERS "
        "in tests/unit/jobs/test_cache_key.py. If not, mark them UNCACHED in actors/model/spec.py."
    )


def test_no_key_of_a_job_type_is_hidden_by_a_part_of_the_same_name():
    own = {key for each in JOB_TYPES.values() for key in each.keys.__struct_fields__}
    assert own & set(KEYED.values()) == {"command"}, "of containers, which have no argv"
    assert not read(PINNED | {"command": "true"}, "1h").argv


@pytest.mark.parametrize("field", OTHERS)
def test_a_keyed_field_changes_its_part(field):
    for value in OTHERS[field]:
        assert changed(**{field: value}) == ["code" if field == "backend" else KEYED[field]]


def test_labels_count_only_for_javascript_which_can_read_them():
    assert not changed(labels={"region": "eu"})
    assert changed(type="js", labels={"region": "eu"}) == ["labels", "type"]


def test_details_that_a_job_cannot_see_leave_the_key_unchanged():
    assert not changed(
        priority=1,
        environment={"B": "2", "A": "1"},
        files=(FileSource(set="a", job="second", source="data/"),),
        artifacts=Artifacts(("model",), keep_ms=1),
        cache=Cache(5, refresh=True),
    )


@pytest.mark.parametrize(
    "job",
    [
        COMMAND | {"cwd": "/srv"},
        COMMAND | {"files": [{"url": "s3://bucket/data/"}]},
        COMMAND | {"artifacts": [{"path": "model", "to": "s3://bucket/models/"}]},
        PINNED | {"image": "alpine:3"},
        PINNED | {"image": "tools/sha256:latest"},
        {"type": "python", "code": "pass", "dependencies": ["a @ file:/srv/a"]},
        PINNED | {"volumes": ["/srv:/srv"]},
        {"type": "python", "code": "pass", "dependencies": [f"a @ {URL}"]},
    ],
)
def test_an_input_that_cannot_be_seen_needs_a_version(job):
    with pytest.raises(InvalidSpec, match=r"set cache\.version"):
        read(job, "1h")
    assert read(job, {"ttl": "1h", "version": 0}).cache == Cache(3_600_000, "0")


@pytest.mark.parametrize(
    "job", [PINNED | {"cwd": "/app"}, COMMAND | {"files": [{"url": URL, "sha256": "a" * 64}]}]
)
def test_a_pinned_input_needs_no_version(job):
    spec = read(job, "1h")
    assert spec.cache == Cache(3_600_000)
    assert job_from_mapping(written_job(spec), now_ms=0) == spec


@pytest.mark.parametrize(
    "more",
    [
        {"tasks": 2},
        {"interactive": True},
        {"trigger": {"stream": {"topic": "orders"}}},
        {"trigger": {"serve": {"port": 8000}}},
    ],
)
def test_a_job_without_a_single_result_is_rejected(more):
    with pytest.raises(InvalidSpec, match="can't be cached"):
        read(COMMAND | more, "1h")


@pytest.mark.parametrize("cache", [True, 7, "0s", "soon", {}, {"ttl": "1h", "version": 1.10}])
def test_a_malformed_setting_is_rejected(cache):
    with pytest.raises(InvalidSpec) as refused:
        read(COMMAND, cache)
    assert refused.value.problems[0].path.startswith("$.cache")


@pytest.mark.parametrize("bad", [7, [7], [{}], {"a": 7}])
def test_malformed_keys_beside_the_setting_are_reported(bad):
    python = {"type": "python", "code": "pass", "dependencies": bad}
    for job in (python, PINNED | dict.fromkeys(("image", "files", "artifacts", "trigger"), bad)):
        with pytest.raises(InvalidSpec):
            read(job, "1h")


def test_a_comment_in_the_output_schema_keeps_the_key_of_an_older_client():
    old, new = (replace(BASE, output_schema=each) for each in ({}, {"$comment": "new"}))
    assert parts_of(State(), old) == parts_of(State(), new)

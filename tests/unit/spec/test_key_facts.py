"""A key needs the same schema in a job and in a step, and its stored digests never change."""

from __future__ import annotations

import hashlib

import pytest
from msgspec.structs import replace

from actors.core import dag
from actors.core.job.caching.cache_key import key_of, parts_of
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.registration import _fingerprint
from actors.core.spec import job_from_mapping
from actors.core.spec.registration import RegistrationSpec
from actors.core.store.state import State
from actors.errors import InvalidSpec
from actors.model.added_keys import with_added_keys
from actors.model.codec import encode
from actors.model.spec import KILL_GRACE_MS

COMMAND = {"type": "command", "cmd": "true"}
CONTAINER = {"type": "container", "image": "web:1"}
FUNCTION = {"type": "python", "code": "def f(): pass", "function": "f"}
HOLE = "${run.id}"
RELEASED = [
    (1, COMMAND | {"environment": {"A": {"secret": "a"}, "B": "b"}, "input": [1], "umask": "022"}),
    (1, COMMAND | {"concurrency": [{"key": "k", "max": 1}], "placement": {"node": "pc"}}),
    (1, CONTAINER | {"ports": ["80:80"], "network": "other", "volumes": ["data:/data"]}),
    (1, {"type": "js", "code": "export function run() {}", "labels": {"a": "b"}}),
    (3, COMMAND | {"resources": {"gpu": 1}}),
    (3, COMMAND | {"checkpoint": {"wait": "1h"}}),
    (5, COMMAND | {"files": [{"set": "a" * 64, "source": "src"}]}),
    (5, COMMAND | {"artifacts": {"paths": ["model"], "keep": "7d"}}),
    (5, COMMAND | {"placement": {"pool": "ray"}}),
    (5, CONTAINER | {"init": False}),
    (5, CONTAINER | {"network": "host"}),
    (5, CONTAINER | {"extra_hosts": ["db:192.0.2.1"]}),
    (5, CONTAINER | {"ulimits": {"memlock": -1}}),
    (5, CONTAINER | {"volumes": ["/srv:/srv:z"]}),
    (5, FUNCTION),
    (5, {"type": "wasm", "module": "a.wasm"}),
    (6, CONTAINER | {"ports": ["80:80", 8080]}),
    (6, COMMAND | {"interactive": True}),
    (6, COMMAND | {"cache": "1h"}),
    (6, COMMAND | {"files": [{"dataset": "photos", "copy": True}]}),
    (6, COMMAND | {"concurrency": [{"key": "k", "max": 1, "per_secs": 60}]}),
    (6, FUNCTION | {"convert": True}),
    (6, FUNCTION | {"durable": True}),
]


def as_job(job):
    return job_from_mapping({"name": "a", **job}, now_ms=0)


def as_step(job):
    """Return the digest and the schema of a definition with this step, and earlier defaults."""
    written = {"name": "p", "jobs": {"other": COMMAND, "a": job}}
    digest, ((_, head), *_) = dag.define(
        with_added_keys(pipeline_from_mapping(written, now_ms=0).spec)
    )
    return digest, head[0]


def with_a_hole(value):
    """Yield the value with a template in each possible place."""
    if isinstance(value, dict | list):
        for place, item in value.items() if isinstance(value, dict) else enumerate(value):
            for other in (HOLE, *with_a_hole(item)):
                changed = value.copy()
                changed[place] = other
                yield changed


@pytest.mark.parametrize(("schema", "job"), RELEASED)
def test_a_key_needs_the_same_schema_in_a_job_and_in_a_step(schema, job):
    assert (encode(with_added_keys(as_job(job)))[0], as_step(job)[1]) == (schema, schema)


@pytest.mark.parametrize(
    ("schema", "job"),
    [
        (3, COMMAND | {"resources": {"gpu": HOLE}}),
        (5, COMMAND | {"placement": {"pool": HOLE}}),
        (5, CONTAINER | {"init": HOLE}),
        (6, CONTAINER | {"image": HOLE, "ports": [HOLE, 8080]}),
        (6, COMMAND | {"files": [{"dataset": HOLE}]}),
        (6, COMMAND | {"concurrency": [{"key": HOLE, "max": 1, "per": "1m"}]}),
        (6, COMMAND | {"concurrency": {"key": "k", "max": 1}}),
        (6, COMMAND | {"interactive": False}),
    ],
)
def test_a_step_needs_nodes_that_can_parse_it(schema, job):
    assert as_step(job)[1] == schema


@pytest.mark.slow
def test_a_template_in_any_place_raises_no_steps_schema():
    accepted = 0
    for schema, job in RELEASED:
        for step in with_a_hole(job):
            try:
                assert as_step(step)[1] <= schema
            except InvalidSpec:
                continue
            accepted += 1
    assert accepted > 50


@pytest.mark.parametrize(
    ("digest_of", "in_0_3_0"),
    [
        (lambda job: key_of(parts_of(State(), as_job(job))), "d367654fc7d0bebc"),
        (
            # Only JavaScript jobs register, and they have no checkpoint to change their grace.
            lambda job: _fingerprint(
                replace(as_job(job), kill_grace_ms=KILL_GRACE_MS),
                RegistrationSpec("j", "f"),
                "admin",
            ),
            "61a9f1c8fd20d4d6",
        ),
        (lambda job: as_step(job)[0], "3060ebb6125e203a"),
    ],
    ids=["cache keys", "registrations", "definitions"],
)
def test_stored_digests_stay_valid(digest_of, in_0_3_0):
    digests = " ".join(digest_of(job) for _, job in RELEASED)
    assert hashlib.sha256(digests.encode()).hexdigest()[:16] == in_0_3_0

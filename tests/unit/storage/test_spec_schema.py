"""A stored value has the previous release's schema, unless it uses something newer."""

from __future__ import annotations

import pytest

from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec import job_from_mapping
from actors.model.codec import SCHEMA, encode
from actors.model.job_defaults import with_earlier_defaults
from actors.model.key_facts import declared_keys
from actors.model.level import FLOOR
from actors.model.spec import JobSpec

CONTAINER = {"type": "container", "image": "web:1"}


def test_every_appended_field_has_an_empty_default_which_fingerprints_leave_out():
    later = list(declared_keys(JobSpec).items())[JobSpec.__struct_fields__.index("input_digest") :]
    assert [name for name, key in later if key.default] == []


@pytest.mark.parametrize(
    ("keys", "schema"),
    [
        ({}, FLOOR),
        ({"artifacts": ["model"]}, FLOOR),
        ({"artifacts": {"paths": ["a"], "changes": [{"path": "/a", "to": "a"}]}}, SCHEMA),
    ],
)
def test_a_key_needs_the_same_schema_in_a_job_and_in_a_step(keys, schema):
    job = job_from_mapping({"name": "a"} | CONTAINER | keys, now_ms=0)
    pipeline = pipeline_from_mapping({"name": "p", "jobs": {"a": CONTAINER | keys}}, now_ms=0).spec
    _, ((_, head), *_) = dag.define(pipeline, keeps_defaults=True)
    assert (encode(with_earlier_defaults(job))[0], head[0]) == (schema, schema)

"""A stored spec needs the schema of the newest field that it sets."""

from __future__ import annotations

import pytest

from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor.supervisor_protocol import CAPABILITIES
from actors.model.codec import SCHEMA, encode
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint, JobSpec
from actors.model.spec_needs import declared_keys, keys_with_needs
from actors.model.topic import Batch
from actors.model.type_keys import TYPE_KEYS


def test_every_field_after_the_first_schema_declares_its_version():
    later = list(declared_keys(JobSpec).items())[JobSpec.__struct_fields__.index("input_digest") :]
    oldest = 1
    for name, key in later:
        if name == "added":  # it is always stored empty
            continue
        field = f"JobSpec.{name} in actors/model/spec.py"
        assert key.requires, f"Declare the schema of {field} with Requires."
        schema = key.requires[0].schema
        assert schema >= oldest, f"Move {field} or the new field before it to the end."
        assert schema <= SCHEMA, f"Raise SCHEMA in actors/model/codec.py for {field}."
        assert not key.default, f"Give {field} an empty default, which fingerprints leave out."
        oldest = schema


@pytest.mark.parametrize("name", JOB_TYPES)
def test_the_job_supervisor_has_every_declared_capability(name):
    assert TYPE_KEYS.get(name) is JOB_TYPES[name].keys or not declared_keys(JOB_TYPES[name].keys)
    declared = {need.capability for key in keys_with_needs(name).values() for need in key.requires}
    missing = sorted(declared - {"", *CAPABILITIES})
    assert not missing, f"Add {missing} to actors/core/supervisor/supervisor_protocol.py."


@pytest.mark.parametrize(
    ("fields", "schema"),
    [
        ({}, 1),
        ({"priority": 9, "secrets": {"A": "a"}}, 1),
        ({"input_digest": "d"}, 2),
        ({"gpu": GpuRequest()}, 3),
        ({"checkpoint": Checkpoint()}, 3),
        ({"module_digest": "d"}, 3),
        ({"source": "name: a", "input_digest": "d"}, 3),
        ({"batch": Batch("t", "g", "p", 0, 1, 1), "source": "name: a"}, 4),
    ],
)
def test_the_newest_field_that_is_set_decides(fields, schema):
    assert encode(JobSpec(name="a", type="command", **fields))[0] == schema

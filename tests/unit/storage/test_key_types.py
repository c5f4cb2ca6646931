"""The type of each key is that of the record which the codec decodes for it."""

from __future__ import annotations

import inspect
from typing import get_args, get_origin, get_type_hints

import pytest

from actors.model import codec, keys

NAMES = vars(codec) | vars(keys)  # `keys` imports the record types only for the type checker
SAMPLES = {"str": "x", "int": 1, "int | None": None}
HEADS = {"head": keys.content("x")}


def declared_keys():
    """Yield a sample of each typed key and prefix, with its declared record type."""
    for hint_name, final in get_type_hints(keys, NAMES).items():
        if get_args(final) and (key := getattr(keys, hint_name)):
            yield pytest.param(key, get_args(get_args(final)[0])[0], id=hint_name)
    for name, function in inspect.getmembers(keys, inspect.isfunction):
        returned = get_type_hints(function, NAMES).get("return")
        if get_origin(returned) is keys.Key:
            parameters = inspect.signature(function).parameters.values()
            key = function(*[HEADS.get(p.name) or SAMPLES[p.annotation] for p in parameters])
            yield pytest.param(key, get_args(returned)[0], id=name)


def alternatives(union):
    return set(get_args(union) or [union])


@pytest.mark.parametrize(("key", "record"), list(declared_keys()))
def test_a_key_is_a_plain_string_with_the_type_that_is_decoded(key, record):
    assert type(key) is str
    assert alternatives(record) <= alternatives(codec.RECORD_TYPES[keys.kind(key)])


def test_every_kind_has_a_typed_key():
    assert {keys.kind(each.values[0]) for each in declared_keys()} == set(codec.RECORD_TYPES)

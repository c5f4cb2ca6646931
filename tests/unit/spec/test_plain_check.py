"""The direct check of plain schemas never accepts a value that `jsonschema` refuses."""

from __future__ import annotations

from itertools import product

from jsonschema import Draft202012Validator

from actors.core.spec.plain_check import PlainCheck

_TYPES = ("null", "boolean", "integer", "number", "string", "array", "object")
_SCALARS = [None, True, 1, 1.5, "a"]
_VALUES = [*_SCALARS, [], {}, *(v for s in _SCALARS for v in ([1, s], {"a": s}, {"a": 1, "b": s}))]


def test_it_agrees_on_plain_schemas():
    for inner in (True, False, {}, *({"type": name} for name in _TYPES)):
        schemas = [inner, {"items": inner}, {"anyOf": [inner, {"type": "null"}]}]
        schemas += [{"properties": {"a": inner}, "required": ["a"]}]
        schemas += [{"properties": {"a": {}}, "additionalProperties": inner}]
        for schema, value in product(schemas, _VALUES):
            expected = Draft202012Validator(schema).is_valid(value)
            assert PlainCheck().accepts(schema, value) == expected, (schema, value)


def test_it_leaves_other_keywords_and_long_checks_alone():
    assert not PlainCheck().accepts({"items": {"minimum": 2}}, [1])
    assert not PlainCheck().accepts({"items": {}}, [1] * 1000)

"""Schemas as generators of clients need them."""

from __future__ import annotations

from typing import Any

import pytest
from jsonschema import Draft202012Validator

from jobd.node.http.plain_schema import plain

TEXT, SECRET = {"type": "string"}, {"type": "object", "required": ["secret"]}
NUMBER, BOOLEAN = {"type": "number"}, {"type": "boolean"}


def test_an_object_and_its_short_forms_are_one_of() -> None:
    """Of an `anyOf`, a client in TypeScript could send only the object."""
    variable = {"anyOf": [TEXT, {"type": ["number", "boolean"]}, SECRET]}
    assert plain(variable) == {"oneOf": [TEXT, NUMBER, BOOLEAN, SECRET]}


@pytest.mark.parametrize(
    "options",
    [
        [TEXT, SECRET],
        [SECRET, {"type": "object"}],
        [SECRET, {"type": ["integer", "number"]}],
        [SECRET, {}],
        [SECRET, {"type": ["integer", "string"], "minimum": 2}],
    ],
)
def test_alternatives_accept_the_same_values(options: list[Any]) -> None:
    schema = {"anyOf": options}
    before, after = Draft202012Validator(schema), Draft202012Validator(plain(schema))
    for value in ("a", 1, 1.5, True, None, {"a": "b"}, {"secret": "a"}):
        assert after.is_valid(value) == before.is_valid(value), value

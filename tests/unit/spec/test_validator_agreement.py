"""The bounded validator says of a value what jsonschema's own says, error by error."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from typing import Any, Final

import pytest
from jsonschema import Draft202012Validator

from actors.core.spec.json_schema import value_problems

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

PARTS: Final = 4  # each refers to later ones only
TYPES: Final = ("integer", "string", "object", "array", "null", ["boolean", "string"])
CONSTANTS: Final = (1, "a", True, None, {"a": 1}, [1, 1])
LEAVES: Final[dict[str, Callable[[random.Random], Any]]] = {
    "type": lambda chance: chance.choice(TYPES),
    "enum": lambda chance: chance.sample(CONSTANTS, 2),
    "const": lambda chance: chance.choice(CONSTANTS),
    "required": lambda chance: ["a"],
}
ONE: Final = ("not", "items", "contains", "propertyNames", "unevaluatedProperties")
MANY: Final = ("allOf", "anyOf", "oneOf", "prefixItems")
NAMED: Final = ("properties", "dependentSchemas")


def schema_of(chance: random.Random, depth: int, part: int = 0) -> Any:
    """Return a schema that may refer to the parts from `part` on."""
    if chance.random() < 0.1:
        return chance.choice([True, {}])
    if part < PARTS and chance.random() < 0.3:
        return {"$ref": f"#/$defs/d{chance.randrange(part, PARTS)}"}
    made = {}
    for _ in range(chance.choice([1, 1, 2])):
        key = chance.choice([*LEAVES, *(() if depth == 0 else (*ONE, *MANY, *NAMED, "if"))])
        if key in LEAVES:
            made[key] = LEAVES[key](chance)
        elif key in MANY:
            made[key] = [schema_of(chance, depth - 1, part) for _ in range(chance.randint(1, 3))]
        elif key in NAMED:
            made[key] = {name: schema_of(chance, depth - 1, part) for name in "ab"}
        else:
            for each in ("if", "then", "else") if key == "if" else (key,):
                made[each] = schema_of(chance, depth - 1, part)
    return made


def value_of(chance: random.Random, depth: int = 3) -> Any:
    """Return a value."""
    kind = chance.randrange(4 if depth else 1)
    if kind < 2:
        return chance.choice(CONSTANTS[:4])
    if kind == 2:
        return {name: value_of(chance, depth - 1) for name in chance.sample("abc", 2)}
    return [value_of(chance, depth - 1) for _ in range(chance.randrange(4))]


def told(errors: Iterable[tuple[Iterable[Any], str]]) -> set[tuple[str, str]]:
    """Return errors as they can be compared; long ones are told without their middle."""
    return {("/".join(map(str, path)), message[:60]) for path, message in errors}


@pytest.mark.parametrize("seed", range(20))
def test_a_value_is_judged_as_by_jsonschema(seed: int) -> None:
    for number in range(40):
        chance = random.Random(f"{seed} {number}")
        parts = {f"d{i}": schema_of(chance, 2, i + 1) for i in range(PARTS)}
        schema = {"allOf": [schema_of(chance, 3)], "$defs": parts}
        for _ in range(5):
            value = value_of(chance)
            errors = Draft202012Validator(schema).iter_errors(value)
            wanted = told((error.absolute_path, error.message) for error in errors)
            assert told(value_problems(schema, value, 10_000)) == wanted, (schema, value)

"""Each bound that the schema of a spec states is one that the parser keeps, place by place."""

from __future__ import annotations

import copy
from collections.abc import Iterator
from typing import Any, Final

import pytest
from jsonschema import Draft202012Validator

from actors.core.spec import job_from_mapping, job_schema
from actors.errors import InvalidSpec, TooLarge

pytestmark = pytest.mark.sampled

SCHEMA: Final[dict[str, Any]] = job_schema()
VALID: Final = Draft202012Validator(SCHEMA)
_OF_EACH_TYPE: Final[tuple[Any, ...]] = (
    True,
    -1,
    0,
    1.5,
    "",
    "\0 no such word",
    [],
    [[]],
    {},
    {"no such key": 0},
)
_WORDS: Final = ("a", "1h", "2030-01-01T00:00:00Z")
_REQUIRED: Final = {"name": "x", "type": "command", "cmd": "true", "input": 0}


def _limits(node: dict[str, Any]) -> Iterator[Any]:
    """Yield values at the numbers of a schema and one past them, whatever else it wants."""
    for number in (node.get("minimum"), node.get("maximum")):
        if number is not None:
            yield from (number - 1, number, number + 1)
    if most := node.get("maxLength"):
        yield from ("a" * most, "a" * (most + 1))
    if most := node.get("maxItems"):
        yield from (["a"] * most, ["a"] * (most + 1))
    yield from node.get("enum", ())
    if "const" in node:
        yield node["const"]


def _values(node: dict[str, Any]) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield (path below this place, value) for it and all that may be within."""
    yield from (((), value) for value in (*_OF_EACH_TYPE, *_WORDS, *_limits(node)))
    for branch in (*node.get("anyOf", ()), *node.get("oneOf", ())):
        yield from _values(branch)
    within = {**node.get("properties", {}), "a": node.get("additionalProperties")}
    for key, inner in within.items():
        if isinstance(inner, dict):
            yield from (((key, *path), value) for path, value in _values(inner))
    if isinstance(items := node.get("items"), dict):
        yield from ((path, [value]) for path, value in _values(items) if not path)


def _specs(key: str) -> Iterator[dict[str, Any]]:
    seen = set()
    for path, value in _values(SCHEMA["properties"][key]):
        if (place := repr((path, value))) in seen:
            continue
        seen.add(place)
        spec = copy.deepcopy(_REQUIRED)
        inner: Any = spec
        for outer, name in zip((key, *path), path, strict=False):
            inner = inner.setdefault(outer, {})
            assert isinstance(inner, dict), name
        inner[(key, *path)[-1]] = value
        yield spec


@pytest.mark.slow
@pytest.mark.parametrize("key", sorted(SCHEMA["properties"]))
def test_what_the_schema_refuses_the_parser_refuses(key: str) -> None:
    accepted = 0
    for spec in _specs(key):
        try:
            job_from_mapping(copy.deepcopy(spec), now_ms=0)
        except (InvalidSpec, TooLarge):
            continue  # the schema doesn't know which keys go together
        accepted += 1
        assert VALID.is_valid(spec), spec
    assert bool(accepted) == (key != "env_file")  # which the client replaces before it submits

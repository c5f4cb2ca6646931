"""Hostile specs: each a clear error, in bounded time, and nothing is done on their behalf."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
import time
from typing import Any

import pytest

from actors.core.spec import job_from_mapping, parse_job, read_output
from actors.core.spec.json_schema import schema_problems, value_problems
from actors.errors import InvalidSpec, TooLarge
from actors.limits import CHECK_STEPS, SPEC_DEPTH, SPEC_FILE_BYTES

NOW_MS = 1_800_000_000_000
FULL = SPEC_FILE_BYTES - 64
LABELS = b",".join(b'"label-%d":"%s"' % (n, b"x" * 60) for n in range(1_000))
SECONDS = 5.0  # on a slow machine; each takes less than one here

ALIAS_BOMB = b"a: &a [lol, lol]\n" + b"".join(
    b"%c: &%c [*%c, *%c, *%c, *%c, *%c, *%c, *%c, *%c, *%c]\n" % ((c, c) + (c - 1,) * 9)
    for c in b"bcdefghi"
)
# name: (source, what the error says)
INVALID: dict[str, tuple[bytes, str]] = {
    "alias bomb": (ALIAS_BOMB, "SPEC_REPEATED_BYTES"),
    "self alias": (b"name: &a [*a]", "no anchor"),
    "deep json": (b"[" * 100_000, "SPEC_DEPTH"),
    "deep json object": (b'{"a":' * 100_000, "SPEC_DEPTH"),
    "deep closed json": (b"[" * 100_000 + b"]" * 100_000, "SPEC_DEPTH"),
    "deep yaml flow": (b"a: " + b"[" * 100_000, "SPEC_DEPTH"),
    "deep yaml mapping": (b"a: " + b"{a: " * 100_000, "SPEC_DEPTH"),
    "deep yaml block": (b"- " * (FULL // 2), "SPEC_DEPTH"),
    "complex keys": (b"? " * (FULL // 2), "a key must be text"),
    "python object": (b"name: !!python/object/apply:os.system [id]", "YAML tags are not supported"),
    "merge key": (b"<<: [x]\nname: y\ntype: command\ncmd: x", 'unknown key "<<"'),
    "the same key again and again": (b"a: 1\n" * 5_000, "appears twice"),
    "unknown keys": (json.dumps({f"k{i}": i for i in range(40_000)}).encode(), "unknown key"),
    "a long key": (b'{"' + b"a" * FULL + b'": 1}', "unknown key"),
    "a long number": (b'{"priority": ' + b"9" * FULL + b"}", "out of range"),
    "a long yaml number": (b"priority: " + b"9" * FULL, "out of range"),
    "a long exponent": (b'{"priority": 1e' + b"9" * FULL + b"}", "out of range"),
    "a long name": (b'{"name": "' + b"a" * FULL + b'"}', "expected a name"),
    "a long comment": (b"#" * FULL, "expected a mapping"),
    "an open string": (b'{"a": "' + b'\\"' * (FULL // 2), "nterminated string"),
    "nul": (b"name: x\0", "control characters"),
    "nul escaped": (b'{"name": "x", "type": "command", "cmd": "a\\u0000"}', "U+0000"),
    "nul in an argument": (b'name: x\ntype: command\ncmd: a\nargs: ["a\\0"]', "U+0000"),
    "traversal in a name": (b"name: ../../etc/passwd", "expected a name"),
    "traversal in a module": (b"name: x\ntype: js\nmodule: ../../x.js", "a module's name"),
    "not utf-8": (b"name: \xc3\x28", "invalid UTF-8"),
    "utf-16": ("name: x".encode("utf-16"), "invalid UTF-8"),
    "terminal escapes": (b'{"\\u001b]0;x\\u0007": 1}', "u001b]0;x"),
}


@pytest.mark.parametrize("name", INVALID)
def test_invalid(name: str) -> None:
    source, expected = INVALID[name]
    began = time.process_time()
    with pytest.raises(InvalidSpec) as caught:
        parse_job(source, now_ms=NOW_MS)
    assert time.process_time() - began < SECONDS
    messages = [problem.message for problem in caught.value.problems]
    assert any(expected in message for message in messages)
    told = "".join(f"{p.path}{p.message}" for p in caught.value.problems)
    assert len(told) < 40_000
    assert told.isprintable()


@pytest.mark.parametrize(
    ("source", "limit"),
    [
        (b"x" * 5_000_000, "SPEC_FILE_BYTES"),
        (b"x" * (SPEC_FILE_BYTES + 1), "SPEC_FILE_BYTES"),
        (b'{"input": [' + b"[]," * (FULL // 3 - 20) + b"[]]}", "SPEC_VALUES"),
        (b"a: 1\n" * (FULL // 5), "SPEC_VALUES"),
        (b'{"name":"x","type":"command","cmd":"x","labels":{' + LABELS + b"}}", "SPEC_BYTES"),
    ],
)
def test_too_large(source: bytes, limit: str) -> None:
    began = time.process_time()
    with pytest.raises(TooLarge, match=limit):
        parse_job(source, now_ms=NOW_MS)
    assert time.process_time() - began < SECONDS


def test_an_argv_of_a_mebibyte() -> None:
    mapping = {"name": "x", "type": "command", "cmd": "x", "args": ["x" * 1024] * 1024}
    with pytest.raises(InvalidSpec, match=r"a whole spec can have 49152 \(SPEC_BYTES\)"):
        job_from_mapping(mapping, now_ms=NOW_MS)


def test_a_mapping_that_contains_itself() -> None:
    loop: list[Any] = []
    loop.append(loop)
    mapping = {"name": "x", "type": "command", "cmd": "x", "input": loop}
    with pytest.raises(InvalidSpec, match=f"SPEC_DEPTH \\({SPEC_DEPTH}\\)"):
        job_from_mapping(mapping, now_ms=NOW_MS)


@pytest.mark.parametrize("keyword", ["allOf", "anyOf", "oneOf"])
@pytest.mark.parametrize("last", [{}, {"type": "null"}], ids=["true", "false"])
def test_references_that_unfold_cost_what_they_name(keyword: str, last: Any) -> None:
    """A small schema whose naive check takes 10^20 steps."""
    parts = {f"s{i}": {keyword: [{"$ref": f"#/$defs/s{i + 1}"}] * 10} for i in range(20)}
    schema = {"$ref": "#/$defs/s0", "$defs": {**parts, "s20": last}}
    found = [text for _, text in value_problems(schema, "a")]
    assert bool(found) == (bool(last) or keyword == "oneOf")
    assert not any("steps" in text for text in found)


@pytest.mark.parametrize(
    ("schema", "expected"),
    [
        ({"$ref": "#"}, "RecursionError"),
        ({"pattern": "("}, "is not a valid pattern: missing ): ("),
        ({"pattern": "a{1001}"}, "invalid repetition size: {1001}"),
        (
            {"patternProperties": {"(?=a)": {}}},
            "is not a valid pattern: invalid perl operator: (?=",
        ),
        ({"$ref": "file:///etc/passwd"}, "references are not fetched"),
        ({"$ref": "#/$defs/nowhere"}, "is not in this schema"),
        ({"$schema": "http://json-schema.org/draft-07/schema#"}, "schema must be"),
        ({"properties": {"a": {"$schema": "x:y"}}}, "schema must be"),
        ({"type": "objekt"}, "is not valid"),
    ],
)
def test_a_hostile_schema(schema: dict[str, Any], expected: str) -> None:
    mapping = {"name": "x", "type": "command", "cmd": "x", "input": "a", "input_schema": schema}
    began = time.process_time()
    with pytest.raises(InvalidSpec) as caught:
        job_from_mapping(mapping, now_ms=NOW_MS)
    assert time.process_time() - began < 2 * SECONDS
    assert any(expected in problem.message for problem in caught.value.problems)


SLOW = "^(a+)+$"


@pytest.mark.timeout(20)
@pytest.mark.parametrize(
    "schema",
    [
        {"additionalProperties": {"pattern": SLOW}},
        {"patternProperties": {SLOW: True}},
        {"patternProperties": {SLOW: True}, "additionalProperties": False},
        {"patternProperties": {SLOW: True}, "unevaluatedProperties": False},
    ],
)
def test_no_pattern_takes_years(schema: dict[str, Any]) -> None:
    """Python's own expressions take 2^60 steps for this, and can't be interrupted."""
    value = "a" * 60 + "!"
    problems = value_problems(schema, {value: value})
    assert bool(problems) == ("patternProperties" not in schema or len(schema) > 1)


OTHERS = [{"n": i} for i in range(6_000)]
WIDE: dict[str, Any] = {"$defs": {f"d{i}": {"$anchor": f"a{i}"} for i in range(1_000)}}
FORKED: dict[str, Any] = {  # each part is looked at for what it says of the names, 3^20 times
    f"d{i}": {"dependentSchemas": {name: {"$ref": f"#/$defs/d{i + 1}"} for name in "abc"}}
    for i in range(20)
}


@pytest.mark.timeout(20)
@pytest.mark.parametrize(
    ("schema", "value", "is_done"),
    [
        ({"uniqueItems": True}, OTHERS, True),
        ({"items": {"enum": OTHERS}}, OTHERS, True),
        ({"allOf": [{"$ref": f"#a{i}"} for i in range(1_000)], **WIDE}, 1, True),
        (
            {"patternProperties": {f"a{i}": True for i in range(2_000)}},
            {f"b{i}": 1 for i in range(5_000)},
            False,
        ),
        ({"items": {"allOf": [{}] * 4_000}}, OTHERS, False),
        ({"items": {"required": [f"a{i}" for i in range(2_000)]}}, [{}] * 4_000, False),
        ({"items": {"anyOf": [{"type": "null"}] * 4_000 + [{}]}}, OTHERS, False),
        (
            {"allOf": [{"$ref": "#/$defs/c"}] * 4_000, "$defs": {"c": {"const": OTHERS}}},
            OTHERS,
            True,
        ),
        (
            {"unevaluatedProperties": False, "$ref": "#/$defs/d0", "$defs": {**FORKED, "d20": {}}},
            dict.fromkeys("abc"),
            False,
        ),
    ],
    ids=[
        "unique",
        "enum",
        "anchors",
        "patterns",
        "empty parts",
        "missing names",
        "long messages",
        "large constants",
        "unevaluated",
    ],
)
def test_no_check_holds_a_node_up(schema: dict[str, Any], value: Any, is_done: bool) -> None:
    began = time.process_time()
    assert bool(value_problems(schema, value)) != is_done
    assert time.process_time() - began < SECONDS


def test_large_patterns_cost_what_they_take() -> None:
    """One keeps the whole process busy for 80 ms, so a schema has few of them."""
    patterns = {"anyOf": [{"pattern": f"\\pL{{60}}{i}"} for i in range(500)]}
    began = time.process_time()
    assert [text for _, text in schema_problems(patterns)] == [
        f"takes more than {CHECK_STEPS} steps to check"
    ]
    assert time.process_time() - began < SECONDS
    assert "pattern too large" in schema_problems({"pattern": r"\pL{300}"})[0][1]


def test_values_are_equal_as_in_json() -> None:
    assert not value_problems({"enum": [1, {"a": [True], "b": None}]}, 1.0)
    assert not value_problems({"enum": [{"a": [True], "b": None}]}, {"b": None, "a": [True]})
    others: list[Any] = [True, "1", [], {}, [["a", 1]]]
    for other in others:
        assert value_problems({"enum": [1, False, {"a": 1}, [[]]]}, other)
    assert not value_problems({"uniqueItems": True}, [0, False, "0", [], {}, [0], [False], None])
    assert value_problems({"uniqueItems": True}, [{"a": 1, "b": 2}, {"b": 2.0, "a": 1}])


def test_no_reference_is_fetched() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        url = f"http://127.0.0.1:{server.getsockname()[1]}/schema.json"
        schema = {"allOf": [{"$ref": url}, {"$id": url, "$ref": "other.json"}]}
        mapping = {"name": "x", "type": "command", "cmd": "x", "input": 1, "input_schema": schema}
        with pytest.raises(InvalidSpec, match="references are not fetched"):
            job_from_mapping(mapping, now_ms=NOW_MS)
        assert read_output(b"1", schema)[1] == "output_schema"
        server.settimeout(0.1)
        with pytest.raises(TimeoutError):
            server.accept()


def test_the_doors_do_not_pay_for_parsers_they_may_not_need() -> None:
    lazy = ("yaml", "jsonschema", "referencing", "difflib")
    code = f"import sys, actors.core.spec; print([m for m in {lazy!r} if m in sys.modules])"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"

"""Checks of a job that involve several keys, its schemas, or its Dockerfile."""

from __future__ import annotations

from actors import limits
from actors.core.spec.job import job_from_mapping, job_warnings, with_other_input
from actors.core.spec.json_schema import schema_problems, value_problems
from actors.core.text.dockerfile import Dockerfile
from actors.errors import InvalidSpec, TooLarge
from tests.unit.spec.parsing import NOW_MS, job
from tests.unit.tables import Fails, cases, outcome

INT = {"type": "integer"}
DIALECT = "https://json-schema.org/draft/2020-12/schema"
LONG = "x" * limits.SPEC_BYTES
COMMAND, SCRIPT = {"type": "command", "cmd": "true"}, {"type": "js"}


@cases(
    {
        "contradicting delays": (
            {"retry": {"delay": "9m", "max_delay": "1m"}},
            InvalidSpec,
            "delay and max_delay",
        ),
        "a wrong input schema": ({"input": 1, "input_schema": {"type": 1}}, InvalidSpec, ""),
        "a wrong output schema": ({"output_schema": {"type": 1}}, InvalidSpec, ""),
        "no input for the schema": ({"input_schema": INT}, InvalidSpec, "input is missing"),
        "a distant start": ({"trigger": {"at": "2099-01-01T00:00:00Z"}}, InvalidSpec, "ten years"),
        "long code": (SCRIPT | {"code": LONG}, TooLarge, "module put"),
        "a long input of a schedule": (
            SCRIPT | {"code": "1", "input": LONG, "trigger": {"every": "1h"}},
            TooLarge,
            "Put large data",
        ),
    }
)
def test_a_wrong_job(keys, kind, words):
    written = {"name": "x"} | (keys if "type" in keys else COMMAND | keys)
    assert outcome(job_from_mapping, written, now_ms=NOW_MS) == Fails(kind, words)


@cases(
    {
        "all tasks must succeed": ({"tasks": 2, "min_success": 2}, "min_success", 2),
        "each event brings the input": (
            {"input_schema": INT, "trigger": {"event": "a"}},
            "input",
            None,
        ),
        "a trigger keeps the time of its key": (
            {"idempotency": {"key": "k", "ttl": "1h"}, "trigger": {"event": "a"}},
            "idempotency_ttl_ms",
            3_600_000,
        ),
    }
)
def test_a_right_job(keys, field, expected):
    assert getattr(job(**keys), field) == expected


@cases(
    {
        "no schema": (None, b'"a"', "a"),
        "it fits": (INT, b"2", 2),
        "it doesn't": (INT, b'"a"', None),
        "no JSON": (None, b"{", None),
    }
)
def test_another_input_needs_no_second_reading_unless_it_is_wrong(schema, text, expected):
    found = with_other_input(job(input=1, input_schema=schema), text)
    assert (found and found.input) == expected


@cases(
    {
        "exceptions without attempts": ({"retry_for": ["OSError"]}, 1),
        "with attempts": ({"retry_for": ["OSError"], "retry": {"max_attempts": 2}}, 0),
        "in the older spelling": ({"retry_for": ["OSError"], "on_failure": {"max_attempts": 2}}, 0),
        "a delay without attempts": ({"retry": {"delay": "1s"}, "trigger": {"every": "1h"}}, 1),
    }
)
def test_a_retry_that_never_happens(keys, count):
    assert [notice.code for _, notice in job_warnings(keys)] == ["retry_without_attempts"] * count


@cases(
    {
        "its dialect": ({"$schema": DIALECT}, []),
        "another dialect": ({"$schema": "https://example.com/s"}, [("$schema",)]),
        "a dialect inside": ({"items": {"$schema": DIALECT}}, [("items", "$schema")]),
        "a reference to itself": ({"$defs": {"a": INT}, "$ref": "#/$defs/a"}, []),
        "a reference to nothing": ({"$ref": "#/$defs/a"}, [("$ref",)]),
        "a pattern": ({"pattern": "^a+$"}, []),
        "a pattern that looks back": ({"pattern": r"(a)\1"}, [("pattern",)]),
        "a pattern that is no text": ({"pattern": 1}, [("pattern",)]),
        "a mistake inside": ({"items": {"minimum": "a"}}, [("items", "minimum")]),
    }
)
def test_a_schema_gets_the_same_verdict_each_time(schema, paths):
    for _ in range(2):
        assert [path for path, _ in schema_problems(schema)] == paths


@cases(
    {
        "equal lists": ([[1], [1.0]], 1),
        "equal objects": ([{"a": 1}, {"a": 1}], 1),
        "other objects": ([{"a": 1}, {"a": True}], 0),
    }
)
def test_which_items_are_duplicates(items, count):
    assert len(value_problems({"uniqueItems": True}, items)) == count


@cases(
    {
        "plain": ("FROM a\nCOPY x /", {"x"}, False, False),
        "from a stage": ("FROM a\nCOPY --from=b x /", set(), False, False),
        "for a later build": ("FROM a\nONBUILD COPY x /\nONBUILD", {"x"}, False, False),
        "the host's network": ("FROM a\nRUN --network=host make", set(), True, False),
        "a blank line inside": ("FROM a\nCOPY x \\\n\n y /", {"x", "y"}, False, False),
        "a here-document": ("FROM a\nRUN <<E\n1\nCOPY y /\nE\nCOPY x /", {"x"}, False, True),
        "no base": ("FROM", set(), False, False),
    }
)
def test_what_a_dockerfile_uses(text, paths, has_network, has_document):
    file = Dockerfile(text.encode())
    assert (file.named_paths(), file.asks_for_host_network()) == (paths, has_network)
    assert (file.has_here_document(), file.base_images({})) == (has_document, text.split()[1:2])

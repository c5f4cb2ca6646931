"""What an attempt wrote as its output."""

from __future__ import annotations

import json

import pytest

from actors.core.python.tags import FROM_ANNOTATION
from actors.core.spec import job_from_mapping, json_schema, read_output
from actors.errors import InvalidSpec
from actors.limits import OUTPUT_DEPTH

DEEP = "$JOBD_OUTPUT is nested deeper than 512 levels (OUTPUT_DEPTH)"
SCHEMA = {"type": "object", "properties": {"n": {"type": "integer"}}, "required": ["n"]}


def test_output_as_it_is() -> None:
    assert read_output(None, None) == (None, "", "")
    assert read_output(b' {"n": 1} \n', None) == (b'{"n": 1}', "", "")
    assert read_output(b'{"n": 1}', SCHEMA) == (b'{"n": 1}', "", "")
    assert read_output(b"null", None) == (b"null", "", "")


@pytest.mark.parametrize(
    ("text", "document"),
    [
        (json.dumps({"n": 1}, indent=2).encode() + b"\n", b'{\n  "n": 1\n}'),
        (b'\xef\xbb\xbf{"n": 1}\r\n', b'{"n": 1}'),
        (b'\n\t{\r\n"n"\n:\n1}\n\n', b'{\r\n"n"\n:\n1}'),
        (b'[1, 2]\n{"n": 1}\n', b'{"n": 1}'),
        (b'50 %\n{\n{"n": 1}', b'{"n": 1}'),
    ],
)
def test_one_document_whatever_its_white_space_or_the_last_line(
    text: bytes, document: bytes
) -> None:
    assert read_output(text, SCHEMA) == (document, "", "")


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (b'{\n  "n": NaN\n}', "line 2, column 8: JSON has no NaN; write null"),
        (b"[-Infinity]", "line 1, column 3: JSON has no -Infinity; write null"),
        (b'{\n  "n": 1,\n}', "line 3, column 1: trailing comma in object"),
        (b'done\n{"n": }', "line 2, column 7: invalid character"),
        (b'{"n": 1}\n{"n": }', "line 2, column 7: invalid character"),
        ('{"ä": x}'.encode(), "line 1, column 7: invalid character"),
        (b'\n{"n":\n', "line 2, column 6: the text ends in the middle of the document"),
        ('{"n": 1}'.encode("utf-16"), "line 1, column 1: not UTF-8"),
        (b"1 2", "line 1, column 4: trailing characters"),
    ],
)
def test_what_is_wrong_is_told_with_its_place(text: bytes, problem: str) -> None:
    told = (
        f"$JOBD_OUTPUT is not JSON: {problem}; write a single JSON document, or put one on the "
        "last line; for a program's plain text, set `output_format: text`"
    )
    assert read_output(text, None) == (None, "output", told)


@pytest.mark.parametrize(
    "line",
    [b"", b"hello", b"{'n': 1}", b"NaN", b"[1,]", b'"\xff"', b'"\\ud800"', b"1 2"],
)
def test_what_is_no_json(line: bytes) -> None:
    output, reason, detail = read_output(line, SCHEMA)
    assert (output, reason) == (None, "output")
    assert detail.startswith("$JOBD_OUTPUT is not JSON: line 1, column ")


def test_what_does_not_satisfy_the_schema() -> None:
    assert read_output(b'{"n": "1"}', SCHEMA) == (
        None,
        "output_schema",
        "$.n: '1' is not of type 'integer'",
    )
    assert read_output(None, SCHEMA)[1] == "output_schema"


def test_the_first_three_problems_are_told() -> None:
    _, reason, detail = read_output(b"[1, 2, 3, 4]", {"items": {"type": "string"}})
    assert reason == "output_schema"
    assert [part.split(":")[0] for part in detail.split("; ")] == ["$[0]", "$[1]", "$[2]"]


def test_each_check_has_steps_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(json_schema, "CHECK_STEPS", 100)
    schema = {"items": {"minimum": 0}}
    for _ in range(3):
        assert json_schema.value_problems(schema, [1] * 30) == []
    assert json_schema.value_problems(schema, [1] * 60) == [
        ((), "takes more than 100 steps to check")
    ]


def test_the_bound_of_nesting_is_the_same_for_every_python() -> None:
    for levels in (OUTPUT_DEPTH, OUTPUT_DEPTH + 1, 3_000, 100_000):
        text = b'{"a":' * (levels - 1) + rb'["]}\\", "\"[["]' + b"}" * (levels - 1)
        taken = (text, "", "") if levels == OUTPUT_DEPTH else (None, "output", DEEP)
        assert read_output(text, None) == taken
        assert read_output(b"done\n" + text, None) == taken


def test_a_schema_that_is_changed_after_a_check_does_not_affect_later_checks():
    schema = {"items": {"type": "null"}}
    assert read_output(b"[null]", schema)[1] == ""
    schema["items"]["type"] = "string"
    assert read_output(b"[null]", schema)[1] == "output_schema"
    assert read_output(b"[null]", {"items": {"type": "null"}})[1] == ""


def test_a_large_result_that_could_not_move_to_a_file_skips_only_its_annotation():
    text, schema = b'"%s"' % (b"x" * 2**21), {"type": "string"}
    assert read_output(text, schema | FROM_ANNOTATION)[1] == ""
    assert read_output(text, schema)[1] == "output_schema"


def test_a_python_script_may_have_text_as_its_output_but_a_function_may_not():
    script = {"name": "x", "type": "python", "code": "def f(): pass", "output_format": "text"}
    assert job_from_mapping(script, now_ms=0).output_format == "text"
    with pytest.raises(InvalidSpec, match="a function's output is its result"):
        job_from_mapping(script | {"function": "f"}, now_ms=0)

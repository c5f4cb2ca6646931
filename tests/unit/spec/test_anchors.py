"""YAML anchors, aliases and merge keys."""

from __future__ import annotations

import pytest
import yaml

from actors.core.spec import parse_job
from actors.errors import InvalidSpec
from actors.limits import SPEC_REPEATED_BYTES


def parsed(text):
    return parse_job(f"{text}\nname: a\ntype: command\ncmd: a".encode(), now_ms=0)


@pytest.mark.parametrize(
    "value",
    [
        "*a",
        "{<<: *a, p: 0}",
        "{p: 0, <<: *a}",
        "{<<: [*b, *a]}",
        "{'<<': *a}",
        "[&k k, {*k : 1}]",
        "{x-kept: 1}",
    ],
)
def test_merges_agree_with_pyyaml(value):
    text = f"x-a: &a {{p: 1, q: {{r: 1}}}}\nx-b: &b {{<<: *a, q: {{s: 2}}}}\ninput: {value}"
    assert parsed(text).input == yaml.safe_load(text)["input"]


def test_an_earlier_merge_wins_over_a_later_one_that_includes_it():
    """YAML's merge key says so, and PyYAML agreed up to 6.0.3."""
    text = "x-a: &a {q: 1}\nx-b: &b {<<: *a, p: 2, q: 2}\ninput: {<<: [*a, *b]}"
    assert parsed(text).input == {"p": 2, "q": 1}


def test_a_value_gets_its_type_where_it_is_used():
    spec = parsed("x-v: &v {V: 1.10}\nenvironment: {<<: *v}\ninput: *v")
    assert (spec.environment, spec.input) == ({"V": "1.10"}, {"V": 1.1})


@pytest.mark.limits("SPEC_REPEATED_BYTES")
@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("x-a: &a\n  timeout: soon\n<<: *a", 2, "expected a duration"),
        ("x-a: &a {priority: 1}\n<<: *a\n<<: *a", 3, "[*first, *second]"),
        ("input: &a [*a]", 1, 'no anchor "a"'),
        (f"x-a: &a {'[' * 20}{']' * 20}\ninput: {'[' * 20}*a{']' * 20}", 1, "SPEC_DEPTH"),
        (
            f"x-a: &a {'a' * 1024}\ninput: [{'*a,' * (SPEC_REPEATED_BYTES // 1024)}]",
            2,
            "SPEC_REPEATED_BYTES",
        ),
    ],
    ids=["value", "twice", "loop", "depth", "size"],
)
def test_a_mistake_has_its_line(text, line, message):
    with pytest.raises(InvalidSpec) as raised:
        parsed(text)
    (problem,) = raised.value.problems
    assert problem.line == line
    assert message in problem.message

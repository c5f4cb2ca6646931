"""Whether a step's output fits the next step's input: yes, no, or only a run can tell."""

from __future__ import annotations

from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.pipeline_spec.subsumption import subsumes
from actors.errors import InvalidSpec
from tests.unit.tables import Says, cases

INT, NUMBER, TEXT, NULL = ({"type": kind} for kind in ("integer", "number", "string", "null"))
LIST, OBJECT, FLAG = ({"type": kind} for kind in ("array", "object", "boolean"))
CLOSED = OBJECT | {"additionalProperties": False}
ODD = {"not": NULL}


def either(*branches):
    return {"anyOf": list(branches)}


def fields(**properties):
    return OBJECT | {"properties": properties, "required": list(properties)}


def items(schema):
    return LIST | {"items": schema}


def nested(schema, depth):
    return nested(items(schema), depth - 1) if depth else schema


@cases(
    {
        "anything is taken": (ODD, True, "yes"),
        "only notes": (ODD, {"title": "t"}, "yes"),
        "nothing is given": (False, INT, "yes"),
        "the same unknown keyword": (ODD, ODD, "yes"),
        "nothing is taken": (INT, False, "no"),
        "anything is given": (True, INT, "no"),
        "an unknown keyword": (ODD, INT, "unknown"),
        "deep": (nested(INT, 16), nested(NUMBER, 16), "yes"),
        "too deep": (nested(INT, 17), nested(NUMBER, 17), "unknown"),
        "a whole number is a number": (INT, NUMBER, "yes"),
        "a number may not be whole": (NUMBER, INT, "no"),
        "a text is no number": (TEXT, NUMBER, "no"),
        "a whole number is no text": (INT, TEXT, "no"),
        "listed values fit": ({"enum": [1, 2]}, INT, "yes"),
        "one listed value doesn't": ({"enum": [1, "a"]}, INT, "no"),
        "its own type excludes that value": (INT | {"enum": [1, "a"]}, NUMBER, "yes"),
        "a constant": ({"const": 1}, INT, "yes"),
        "both flags are listed": (FLAG, {"enum": [True, False]}, "yes"),
        "so is null": ({"type": ["null", "boolean"]}, {"enum": [True, False, None]}, "yes"),
        "one flag is listed": (FLAG, {"const": True}, "no"),
        "any text against a list": (TEXT, {"enum": ["a"]}, "no"),
        "a pattern may mean the list": (TEXT | {"pattern": "^a$"}, {"enum": ["b", "a"]}, "unknown"),
        "a pattern excludes the list": (TEXT | {"pattern": "^a$"}, {"enum": ["b"]}, "no"),
        "each branch fits": (either(INT, NUMBER), NUMBER, "yes"),
        "one branch doesn't": (either(INT, ODD, TEXT), NUMBER, "no"),
        "one branch is unknown": (either(INT, ODD), NUMBER, "unknown"),
        "32 branches": (either(*[INT] * 32), NUMBER, "yes"),
        "33 branches": (either(*[INT] * 33), NUMBER, "unknown"),
        "what all branches share fits": (INT | either(ODD), NUMBER, "yes"),
        "a branch adds a bound": (INT | either({"minimum": 1}), {"minimum": 0}, "yes"),
        "a branch adds a type": ({"minimum": 1} | either(INT), INT | {"minimum": 0}, "yes"),
        "a branch adds nothing": (INT | either(True), {"minimum": 0}, "no"),
        "a branch has no value": (INT | either(False), {"minimum": 0}, "yes"),
        "a branch repeats a keyword": (INT | either(NUMBER), TEXT, "unknown"),
        "some branch takes it": (INT, either(TEXT, NUMBER), "yes"),
        "what stands beside the branches": (INT, {"minimum": 0} | either(INT), "no"),
        "a branch for each type": ({"type": ["string", "null"]}, either(TEXT, NULL), "yes"),
        "a type without a branch": ({"type": ["string", "array"]}, either(TEXT, NULL), "no"),
        "no branch of its type": (INT, either(TEXT, False), "no"),
        "a text against numbers": (TEXT, either(INT), "no"),
        "branches may add up": (TEXT, either(NULL, TEXT | {"minLength": 1}), "unknown"),
        "numbers may be whole": (NUMBER, either(INT, NULL), "unknown"),
        "long enough": (TEXT | {"minLength": 2, "title": "t"}, {"minLength": 2}, "yes"),
        "too short": (TEXT | {"minLength": 1}, {"minLength": 2}, "no"),
        "a pattern may be long enough": (TEXT | {"pattern": "aa"}, {"minLength": 2}, "unknown"),
        "short enough": (TEXT | {"maxLength": 2}, {"maxLength": 2}, "yes"),
        "too long": (TEXT | {"maxLength": 3}, {"maxLength": 2}, "no"),
        "bounds of other types": (INT, {"minLength": 2, "maxItems": 1, "pattern": "a"}, "yes"),
        "keywords of other types": (
            TEXT,
            {"minimum": 1, "uniqueItems": True, "required": ["a"]},
            "yes",
        ),
        "required fields count": (fields(a=INT), {"minProperties": 1}, "yes"),
        "a closed object has few": (CLOSED | fields(a=INT), {"maxProperties": 1}, "yes"),
        "an open one has many": (fields(a=INT), {"maxProperties": 1}, "no"),
        "closing bounds no text": (TEXT | {"additionalProperties": False}, {"maxLength": 1}, "no"),
        "below the range": (NUMBER | {"minimum": 0}, {"minimum": 1}, "no"),
        "at its lower end": (NUMBER | {"minimum": 1}, {"minimum": 1}, "yes"),
        "at its open end": (NUMBER | {"minimum": 1}, {"exclusiveMinimum": 1}, "no"),
        "above the range": (NUMBER | {"maximum": 2}, {"maximum": 1}, "no"),
        "the tighter lower bound": (
            NUMBER | {"minimum": 0, "exclusiveMinimum": 1},
            {"minimum": 1},
            "yes",
        ),
        "the tighter upper bound": (
            NUMBER | {"maximum": 2, "exclusiveMaximum": 1},
            {"maximum": 1},
            "yes",
        ),
        "the next whole number": (INT | {"exclusiveMinimum": 0}, {"minimum": 1}, "yes"),
        "the same multiple": (INT | {"multipleOf": 2}, {"multipleOf": 2}, "yes"),
        "another multiple": (INT | {"multipleOf": 4}, {"multipleOf": 2}, "unknown"),
        "a multiple that nobody needs": (INT | {"multipleOf": 4}, NUMBER, "yes"),
        "the same pattern": (TEXT | {"pattern": "a"}, {"pattern": "a"}, "yes"),
        "a pattern that nobody needs": (TEXT | {"pattern": "a"}, TEXT, "yes"),
        "another pattern": (TEXT | {"pattern": "b"}, {"pattern": "a"}, "unknown"),
        "items may repeat": (LIST, {"uniqueItems": True}, "unknown"),
        "they don't": (LIST | {"uniqueItems": True}, {"uniqueItems": True}, "yes"),
        "other items": (items(TEXT), items(INT), "no"),
        "no items at all": (LIST | {"maxItems": 0}, items(INT), "yes"),
        "a field may be missing": (OBJECT, fields(a=True), "no"),
        "a field of another type": (fields(a=INT, b=TEXT), fields(a=NUMBER, b=INT), "no"),
        "an extra field": (CLOSED | fields(a=INT), CLOSED, "no"),
        "extra fields fit": (CLOSED | fields(a=INT), {"additionalProperties": NUMBER}, "yes"),
        "unnamed fields don't": (fields(a=INT), {"additionalProperties": NUMBER}, "no"),
    }
)
def test_whether_a_schema_takes_all_values_of_another(given, wanted, answer):
    assert subsumes(wanted, given).answer == answer


def verdict(given, template, wanted, source):
    """Return the error, the warning or "" about the edge between two steps."""
    first = {"cmd": "true", "output_schema": given, **source}
    second = {"cmd": "true", "input": template, "input_schema": wanted}
    try:
        read = pipeline_from_mapping({"name": "p", "jobs": {"a": first, "b": second}}, now_ms=0)
    except InvalidSpec as error:
        [problem] = error.problems
        return f"error: {problem.message}"
    assert len(read.warnings) <= 1
    return "".join(warning.message for warning in read.warnings)


def out(path=""):
    return f"${{steps.a.output{path}}}"


MISFIT = Says("error: the output of a doesn't fit")
MAY_FAIL = {"continue_on_failure": True}
MAP = {"over": [1, 2]}


@cases(
    {
        "it fits": (INT, out(), NUMBER, {}, ""),
        "it doesn't": (TEXT, out(), INT, {}, MISFIT),
        "it may not": (ODD, out(), INT, MAY_FAIL, Says("may not fit")),
        "no output schema": (None, out(), INT, {"map": MAP}, ""),
        "no input schema": (INT, out(), None, {}, ""),
        "the state isn't the output": (INT, "${steps.a.state}", TEXT, {}, ""),
        "a part of a text": (INT, f"n={out()}", TEXT, {}, ""),
        "a field": (fields(n=TEXT), out(".n"), INT, {}, MISFIT),
        "the place of the misfit": (
            fields(n=TEXT),
            out(),
            fields(n=INT),
            {},
            Says("input_schema: n: "),
        ),
        "an optional field": ({"properties": {"n": INT}}, out(".n"), INT, {}, Says("may have no")),
        "in an optional field": (
            {"properties": {"n": fields(m=INT)}},
            out(".n.m"),
            INT,
            {},
            Says("may have no"),
        ),
        "an unlisted field": (OBJECT, out(".n"), INT, {}, ""),
        "an excluded field": (CLOSED, out(".n"), INT, {}, Says("does not define that field")),
        "a field of anything": (fields(n=True), out(".n.m"), INT, {}, ""),
        "a field of an unknown type": ({"title": "t"}, out(".n"), INT, {}, ""),
        "a field of a text": (TEXT, out(".n"), INT, {}, Says("it is a string")),
        "the length of a text": (TEXT, out(".length"), INT, {}, ""),
        "the length of a number": (NUMBER, out(".length"), INT, {}, Says("it is a number")),
        "the length of a list": (items(TEXT), out(".length"), INT, {}, ""),
        "an item": (items(TEXT), out("[0]"), INT, {}, MISFIT),
        "an item of a number": (NUMBER, out("[0]"), INT, {}, Says("it is a number")),
        "into an item": (TEXT, [out()], items(INT), {}, MISFIT),
        "into a field": (TEXT, {"n": out()}, fields(n=INT), {}, MISFIT),
        "into anything": (TEXT, {"n": {"m": out()}}, fields(n=True), {}, ""),
        "null after a failure": (INT, out(), INT, MAY_FAIL, Says("its output is null")),
        "null is welcome": (INT, out(), either(INT, NULL), MAY_FAIL, ""),
        "a map gives a list": (INT, out(), items(INT), {"map": MAP}, ""),
        "with nulls, by count": (INT, out(), items(INT), {"map": MAP | {"min_success": 0}}, MISFIT),
        "with nulls, by share": (
            INT,
            out(),
            items(INT),
            {"map": MAP | {"min_success": "50%"}},
            MISFIT,
        ),
    }
)
def test_an_edge(given, template, wanted, source, expected):
    assert verdict(given, template, wanted, source) == expected

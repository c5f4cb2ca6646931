"""Values that JSON or JavaScript can't hold as they are do not change in silence."""

import json

import pytest

from tests.unit.javascript.scripts import ran

ID = 1669859068457630241


def run(expression, stored=None, **given):
    """Return the result of a script, and the bodies of its writes. Each read finds `stored`."""
    bodies = []

    def answer(call):
        (request,) = json.loads(call.arguments)
        if "body" in request:
            bodies.append(request["body"])
        return {"value": {"items": [{}]} if "body" in request else stored, "etag": "1"}

    result = ran(f"export const run = async (ctx) => {expression}", answer=answer, **given)
    assert result.end.error == ""
    return result, bodies


def test_a_forwarded_record_keeps_its_large_integers():
    data = {"id": ID, "more": [-ID, 2**60, 1.5]}
    code = "{ await jobd.streams.produce('t', { data: ctx.input }); return ctx.input }"
    result, bodies = run(code, input=data)
    assert (result.output, bodies) == (data, [{"records": [{"data": data}]}])
    assert result.log.count("warning: ") == 1
    assert f"{ID} " in result.log


def test_a_stored_value_keeps_the_large_integers_that_the_script_leaves_alone():
    code = (
        "{ const got = await jobd.store.get('a/b'); got.b = 1; await jobd.store.put('a/b', got) }"
    )
    assert run(code, {"a": ID, "b": ID})[1] == [{"a": ID, "b": 1}]


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("({ ...ctx.input, seen: true })", {"id": ID, "seen": True}),
        ("[ctx.input].map(({ id }) => ({ user: id }))", [{"user": ID}]),
        ("structuredClone(ctx.input)", {"id": ID}),
        ("ctx.input.id", ID),
        ("JSON.stringify({ user: ctx.input.id }, null, 1)", f'{{\n "user": {ID}\n}}'),
        ("JSON.stringify(ctx.input, (_, value) => value)", f'{{"id":{ID}}}'),
        ("Response.json(ctx.input).text()", f'{{"id":{ID}}}'),
        ("typeof ctx.input.id", "number"),
    ],
)
def test_a_large_integer_survives_being_copied(expression, value):
    assert run(expression, input={"id": ID})[0].output == value


@pytest.mark.parametrize(
    "reading",
    [
        "JSON.parse(ctx.input)",
        "JSON.parse(await new Response(ctx.input).text())",
        "await (await fetch('data:,' + ctx.input)).json()",
    ],
)
def test_a_large_integer_survives_the_standard_ways_of_reading_json(reading):
    result, _ = run(reading, input=json.dumps({"id": ID}))
    assert result.output == {"id": ID}
    assert f"the integer {ID} is too large" in result.log


@pytest.mark.slow
@pytest.mark.parametrize("others", [[ID + 1], [ID - 41], [ID + 512 * n for n in range(1, 20_002)]])
def test_a_copied_integer_is_never_mistaken_for_another(others):
    result, _ = run("[ctx.input, [ctx.input[0]]]", input=[ID, *others])
    assert result.output == [[ID, *others], [ID - 41]]
    assert "a large integer was rounded" in result.log


def test_half_an_emoji_is_replaced_with_a_warning():
    code = r"{ const s = 'a😀'.slice(0, 2); return { [s]: [s, '😀'[1], '😀', '\\ud83d'] } }"
    result, _ = run(code)
    assert result.output == {"a\ufffd": ["a\ufffd", "\ufffd", "😀", "\\ud83d"]}
    assert result.log.count("cut inside a character") == 1


def test_exact_numbers_and_digits_in_strings_need_no_warning():
    data = [2**53, str(ID), 0.12345678901234568]
    result, _ = run("ctx.input", input=data)
    assert (result.output, result.log) == (data, "")


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("new Map([['a', new Set([1])]])", {"a": [1]}),
        ("new Map([[1, 2], ['1', 3]])", [[1, 2], ["1", 3]]),
        (
            "Object.assign(new TypeError('a', { cause: new Error('b') }), { code: 1 })",
            {
                "name": "TypeError",
                "message": "a",
                "code": 1,
                "cause": {"name": "Error", "message": "b"},
            },
        ),
    ],
)
def test_maps_sets_and_errors_keep_their_content(expression, value):
    code = f"{{ const a = [{expression}]; ctx.log(a); await jobd.store.put('a/b', a); return a }}"
    result, (body,) = run(code)
    assert result.output == body == json.loads(result.log) == [value]


@pytest.mark.parametrize(
    ("expression", "value", "warning"),
    [
        ("NaN", None, "NaN becomes null"),
        ("Promise.resolve(1)", {}, "Promise becomes {}"),
        ("new Set([{ toJSON() { throw new Error() } }])", {}, "becomes {}"),
        ("(() => { const a = new Set(); return a.add(a) })()", {}, "becomes {}"),
    ],
)
def test_a_value_without_a_json_form_warns(expression, value, warning):
    result, _ = run(f"[{expression}]")
    assert result.output == [value]
    assert warning in result.log


def test_the_causes_of_an_error_are_shown():
    error = "new Error('a', { cause: new RangeError('b', { cause: { code: 5 } }) })"
    shown = 'Error: a; caused by RangeError: b; caused by {"code":5}\n'
    assert ran(f"throw {error}").end.error.startswith(shown)
    log = ran(f"console.log({error})").log
    assert "\nCaused by: RangeError: b\n" in log
    assert log.endswith('\nCaused by: {"code":5}\n')


def test_an_error_that_is_its_own_cause():
    result = ran("const a = new Error('a'); a.cause = a; console.log(a); throw a")
    assert result.end.error.startswith("Error: a\n")


@pytest.mark.parametrize(
    ("expected", "is_equal"),
    [
        ("{ b: [{ d: 2, c: 1 }], a: null }", True),
        ("{ b: [{ d: 2, c: 1 }] }", False),
        ("{ b: { 0: { c: 1, d: 2 } }, a: null }", False),
        ("undefined", False),
    ],
)
def test_compare_and_swap_ignores_the_order_of_keys(expected, is_equal):
    stored = {"a": None, "b": [{"c": 1, "d": 2}]}
    assert run(f"jobd.store.cas('a/b', {expected}, 1)", stored)[0].output is is_equal

"""A standard function gives the standard's result, or else the job's log has a warning."""

import pytest

from tests.unit.javascript.scripts import ran

UTF16 = "new TextDecoder('utf-16le', { fatal: true })"


def result_of(expression):
    return ran(f"export const run = () => {expression}")


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("'title'.toLocaleUpperCase('tr-TR')", "T\u0130TLE"),
        ("'I\\u0130'.toLocaleLowerCase(['az'])", "\u0131i"),
        ("'title'.toLocaleUpperCase('de')", "TITLE"),
        ("['pear', 'apple'].sort((a, b) => a.localeCompare(b))[0]", "apple"),
        ("structuredClone(JSON.parse('{\"__proto__\": 1}'))", {"__proto__": 1}),
        ("structuredClone(new ArrayBuffer(1, { maxByteLength: 4 })).maxByteLength", 4),
        ("structuredClone(new DOMException('a', 'AbortError')).name", "AbortError"),
        ("new TextDecoder('utf-16be').decode(Uint8Array.of(0, 97, 0xd8, 0x3d))", "a\ufffd"),
        (
            f"(d => d.decode(Uint8Array.of(0x3d, 0xd8, 0), {{ stream: true }})"
            f" + d.decode(Uint8Array.of(0xde)))({UTF16})",
            "😀",
        ),
        ("new Request('http://a', { credentials: 'omit' }).clone().credentials", "omit"),
        ("({ id: 2n ** 64n })", {"id": 2**64}),
        ("new Headers({ A: 1 })", {"a": "1"}),
    ],
)
def test_the_result_is_right(expression, expected):
    result = result_of(expression)
    assert (result.output, result.log) == (expected, "")


@pytest.mark.parametrize(
    ("expression", "warning"),
    [
        ("'i'.toLocaleUpperCase('lt')", "ignores the rules of Lithuanian"),
        ("Uint8Array.of(1).toLocaleString('de')", "ignores its locale"),
        ("'a'.localeCompare('B')", "compares code points"),
        ("'ä'.localeCompare('z')", "compares code points"),
        ("structuredClone(new URL('http://a'))", "can't copy a URL"),
        ("new TextDecoder().decode('text')", "can't decode a string"),
        ("void AbortSignal.timeout('5s')", "AbortSignal.timeout(5s) aborts at once"),
        ("[/a/]", "a RegExp becomes {}"),
    ],
)
def test_a_deviation_succeeds_with_a_warning(expression, warning):
    result = result_of(expression)
    assert result.end.how == "done"
    assert warning in result.log


def test_a_fatal_decoder_rejects_half_a_pair():
    assert "not valid utf-16le" in result_of(f"{UTF16}.decode(Uint8Array.of(0, 0xdc))").end.error


def test_a_table_has_only_the_columns_that_were_asked_for():
    assert result_of("console.table([{ a: 1, b: 2 }], ['b'])").log == "   b\n0  2\n"

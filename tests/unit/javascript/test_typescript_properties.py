"""Of any program, exactly the types become spaces, and what is left is JavaScript to the engine."""

from __future__ import annotations

import re

import pytest
from hypothesis import strategies as st

from actors.core.typescript import TypeScriptError, to_javascript
from actors.runners.javascript.engine import Module
from actors.runners.javascript.quickjs import QuickJS
from tests.support.properties import given

pytestmark = pytest.mark.slow

# Programs have their types between « and ».
TYPES = st.recursive(
    st.sampled_from(["T", "a.B", "'x'", "-1", "this", "typeof a.b", "unique symbol", "`a${T}`"]),
    lambda inner: st.one_of(
        st.builds("{}<{}>".format, st.sampled_from(["A", "import('a').B"]), inner),
        st.builds("{{ a?: {}; <T>(b): {}\n  readonly [c: string]: T }}".format, inner, inner),
        st.builds("(a: {}, ...b) => {}".format, inner, inner),
        st.builds("[a?: {}, ...{}]".format, inner, inner),
        st.builds("({})[]".format, inner),
        st.builds("{} | keyof {}".format, inner, inner),
        st.builds("({}) extends infer U ? {} : {}".format, inner, inner, inner),
    ),
    max_leaves=4,
)
TYPED = TYPES.map(lambda text: text.replace("\n", ";"))  # where no line may end


def _expressions(inner: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    return st.one_of(
        st.builds("({}« as {}»)".format, inner, TYPES),
        st.builds("(«<{}>»a.b)".format, TYPED),
        st.builds("f«<{}>»({}, ...{})".format, TYPES, inner, inner),
        st.builds("({} < {})".format, inner, inner),
        st.builds("(a ? {} : {})".format, inner, inner),
        st.builds("(a ? (b)«: {}» => {} : c)".format, TYPED, inner),
        st.builds("(async «<T,>»(a«?: {}», {{ b }}«: T» = {}) => {})".format, TYPED, inner, inner),
        st.builds(
            "({{ a: {}, b«<T>»(c«: {}»)«: T» {{ return {} }} }}.b)".format, inner, TYPES, inner
        ),
        st.builds("`a${{ {} }}`".format, inner),
        st.builds("[{}, /[/{{]\\//g, a«!».b]".format, inner),
        st.builds("(function «<T>»(a«: {}») {{ {}; }})".format, TYPES, inner),
        st.builds("(class «<T>» {{ a«?: {}» = {} }})".format, TYPES, inner),
    )


EXPRESSIONS = st.recursive(
    st.sampled_from(["a", "1", "'«»'", "({})", "[]"]), _expressions, max_leaves=6
)
STATEMENTS = st.one_of(
    st.builds("var a«: {}» = {};".format, TYPES, EXPRESSIONS),
    st.builds("if (a) return {}; else b = {};".format, EXPRESSIONS, EXPRESSIONS),
    st.builds("for (const a of {}) {{ f({}) }}".format, EXPRESSIONS, EXPRESSIONS),
)
PROGRAMS = st.lists(STATEMENTS, min_size=1, max_size=3).map("\n{}".format("").join)


@given(PROGRAMS)
def test_exactly_the_types_become_spaces(program: str) -> None:
    source = program.replace("«", "").replace("»", "")
    blanked = re.sub(
        "«(.*?)»", lambda found: re.sub(r"\S", " ", found[1]), program, flags=re.DOTALL
    )
    javascript = to_javascript(source)
    assert javascript == blanked
    context = QuickJS(memory_bytes=2**24, load=_nothing)
    context.evaluate(f"async () => {{ {{{javascript}\n}} }}", "a.js")
    context.close()


def _nothing(base: str, specifier: str) -> Module:
    raise AssertionError("nothing is imported")


@given(
    st.text("abT<>(){}[]:;,=?!.`$'\"/ \n|&@", max_size=40) | PROGRAMS.map(lambda text: text[::-1])
)
def test_any_text_is_taken_or_refused(text: str) -> None:
    try:
        javascript = to_javascript(text)
    except TypeScriptError as error:
        assert 1 <= error.line <= text.count("\n") + 1
    else:
        assert javascript.count("\n") == text.count("\n")

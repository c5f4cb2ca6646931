"""DOMParser and XMLSerializer, with which the browser builds of many packages read XML."""

import pytest

from tests.unit.javascript.scripts import ran


def parsed(text, result):
    code = f"""export const run = (ctx) => {{
        const root = new DOMParser().parseFromString(ctx.input, "application/xml").documentElement;
        return {result} }}"""
    done = ran(code, input=text)
    assert (done.end.error, done.log) == ("", "")
    return done.output


def test_xml_is_read_and_written():
    text = '<a xmlns="urn:a" b="&quot;"><c>&lt;é\u2028\x85\ufffd</c></a>'
    result = """[root.getAttribute("b"), root.textContent, root.nodeType === Node.ELEMENT_NODE,
        new XMLSerializer().serializeToString(root)]"""
    assert parsed(text, result) == ['"', "<é\u2028\x85\ufffd", True, text]


@pytest.mark.parametrize("text", ["", "Bad Gateway", "<a><b></a>", "<a>&b;</a>", "<a b=c/>"])
def test_malformed_xml_gives_a_document_with_the_error(text):
    assert parsed(text, "[root.nodeName, root.textContent !== '']") == ["parsererror", True]


def test_html_is_refused_rather_than_read_as_xml():
    error = ran("new DOMParser().parseFromString('<p>a<p>b', 'text/html')").end.error
    assert "reads only XML; for HTML, use a package" in error

"""`fetch` and `jobd.http.fetch` change nothing in silence: the real engine, over real sockets."""

import base64
import gzip
import hashlib
import zlib

import pytest

from actors.limits import SCRIPT_ANSWER_BYTES
from tests.unit.javascript.scripts import ran_online
from tests.unit.javascript.server import redirect, response, serving

BOTH = pytest.mark.parametrize("fetch", ["fetch", "jobd.http.fetch"])
TEXT = "const text = async (answer) => (answer instanceof Response ? answer.text() : answer.body);"
GZIP = b"Content-Encoding: gzip"


@pytest.fixture
def server():
    with serving() as running:
        yield running


def run(server, body, fetch="fetch"):
    """Run the body of a function in which `url` is the server and `get` the fetch under test."""
    code = f"{TEXT} const get = {fetch}; export async function run({{ url }}) {{ {body} }}"
    return ran_online(code, url=server.url)


def output(server, body, fetch="fetch"):
    result = run(server, body, fetch)
    assert (result.end.error, result.log) == ("", "")
    return result.output


# -- URLs


@BOTH
@pytest.mark.parametrize("target", ["/c%3Ad?x=%2F", "/%7e%2f//a;b?s=a%2Bb%3d&t=+", "/a?"])
def test_escapes_in_a_url_are_sent_as_written(server, fetch, target):
    server.answers["/old"] = redirect(302, server.url + target)
    output(server, f"await get(url + '{target}'); await get(url + '/old')", fetch)
    assert [seen.target for seen in server.seen] == [target, "/old", target]


@pytest.mark.parametrize(
    ("fetch", "target"),
    [("fetch", "/b/?q[]={1|2}%"), ("jobd.http.fetch", "/b/?q%5B%5D=%7B1%7C2%7D%25")],
)
def test_characters_that_a_url_may_not_have(server, fetch, target):
    output(server, "await get(url + '/a/../b/.?q[]={1|2}%')", fetch)
    assert server.seen[0].target == target


# -- redirects


@BOTH
@pytest.mark.parametrize(
    ("method", "status", "onward"),
    [
        ("PUT", 301, "PUT"),
        ("PUT", 302, "PUT"),
        ("DELETE", 302, "DELETE"),
        ("POST", 302, "GET"),
        ("PUT", 303, "GET"),
        ("POST", 307, "POST"),
    ],
)
def test_the_method_after_a_redirect(server, fetch, method, status, onward):
    server.answers["/"] = redirect(status, "/new")
    options = f"{{ method: '{method}', body: 'a', headers: {{ 'content-type': 'a/b' }} }}"
    output(server, f"await get(url, {options})", fetch)
    last = server.seen[-1]
    body, kind = (b"", None) if onward == "GET" else (b"a", "a/b")
    assert (last.method, last.body, last.headers.get("content-type")) == (onward, body, kind)


@BOTH
def test_a_redirect_is_not_followed_if_the_caller_says_so(server, fetch):
    server.answers["/"] = redirect(302, "/new")
    code = """const failed = await get(url, { redirect: 'error' }).catch((error) => error.message);
        return [failed, (await get(url, { redirect: 'manual' })).status]"""
    failed, status = output(server, code, fetch)
    assert [seen.target for seen in server.seen] == ["/", "/"]
    assert ('`redirect` is "error"' in failed, status) == (True, 302)


@pytest.mark.slow
@pytest.mark.limits("SCRIPT_REDIRECTS")
def test_twenty_redirects_are_followed(server):
    server.answers.update({f"/{n}": redirect(302, f"/{n + 1}") for n in range(21)})
    assert output(server, "return (await get(url + '/1')).redirected") is True
    assert "more than 20 times" in run(server, "await get(url + '/0')").end.error


def test_a_location_with_spaces_and_letters_beyond_ascii(server):
    server.answers["/"] = redirect(302, "/é b#c")
    assert output(server, "return (await get(url)).url") == f"{server.url}/%C3%A9%20b"


def test_credentials_and_host_end_at_the_first_other_origin(server):
    with serving() as other:
        server.answers["/"] = redirect(302, other.url)
        other.answers["/"] = redirect(302, f"{server.url}/back")
        output(server, "await get(url, { headers: { authorization: 'a', host: 'mine' } })")
    first, back = server.seen
    assert (first.headers["authorization"], first.headers["host"]) == ("a", "mine")
    for seen in (*other.seen, back):
        assert "authorization" not in seen.headers
        assert seen.headers["host"] != "mine"


# -- compression


@BOTH
@pytest.mark.parametrize(
    ("coding", "packed"),
    [
        (b"gzip", gzip.compress(b"hello")),
        (b"X-GZIP", gzip.compress(b"hel") + gzip.compress(b"lo")),
        (b"deflate", zlib.compress(b"hello")),
        (b"deflate", zlib.compress(b"hello", wbits=-15)),
        (b"deflate, identity, gzip", gzip.compress(zlib.compress(b"hello"))),
    ],
    ids=["gzip", "members", "deflate", "bare", "twice"],
)
def test_a_compressed_response_is_decompressed(server, fetch, coding, packed):
    server.answers["/"] = response(200, packed, b"Content-Encoding: " + coding)
    assert output(server, "return text(await get(url))", fetch) == "hello"


@BOTH
@pytest.mark.parametrize(
    ("packed", "error"),
    [
        (gzip.compress(b"hello")[:-9], "is not valid gzip"),
        (b"hello", "is not valid gzip"),
    ],
    ids=["cut", "plain"],
)
def test_a_body_that_cannot_be_decompressed_fails_when_it_is_read(server, fetch, packed, error):
    server.answers["/"] = response(200, packed, GZIP)
    result = run(server, "const a = await get(url); console.log(a.status); await text(a)", fetch)
    assert result.log == "200\n"
    assert error in result.end.error


@pytest.mark.slow
@pytest.mark.limits("SCRIPT_ANSWER_BYTES")
def test_only_a_body_that_is_not_streamed_has_a_limit(server):
    server.answers["/"] = response(200, gzip.compress(bytes(SCRIPT_ANSWER_BYTES + 1)), GZIP)
    code = "return (await (await get(url)).bytes()).length"
    assert output(server, code) == SCRIPT_ANSWER_BYTES + 1
    assert "larger than 2097152 bytes" in run(server, code, "jobd.http.fetch").end.error


def test_an_empty_body_needs_no_decompression(server):
    server.answers["/"] = response(200, b"", GZIP)
    assert output(server, "return text(await get(url))") == ""


# -- bodies

BINARY = bytes(range(256))


@BOTH
def test_bytes_arrive_and_leave_unchanged(server, fetch):
    server.answers["/"] = response(200, BINARY)
    code = """const body = await (await get(url)).bytes();
        return [...await (await get(url, { method: 'PUT', body })).bytes()]"""
    assert bytes(output(server, code, fetch)) == server.seen[1].body == BINARY


def test_reading_a_binary_body_as_text_fails(server):
    server.answers["/"] = response(200, b"a\xff")
    code = "export const run = async ({ url }) => (await jobd.http.fetch(url)).body"
    assert "call its `bytes()` instead" in ran_online(code, url=server.url).end.error
    assert ran_online(code, url=server.url, ignore=["undecoded_response"]).output == "a\ufffd"
    assert output(server, "return [...await (await get(url)).bytes()]", "jobd.http.fetch") == [
        *b"a\xff"
    ]


@pytest.mark.parametrize("charset", ["utf-8", "shift_jis"])
def test_a_text_has_both_its_characters_and_its_bytes(server, charset):
    body = "日本".encode(charset)
    server.answers["/"] = response(200, body, b"Content-Type: a/b; charset=" + charset.encode())
    code = "const a = await get(url); return [a.body, [...a.bytes()]]"
    assert output(server, code, "jobd.http.fetch") == ["日本", list(body)]


@BOTH
def test_a_form_and_an_instance_of_headers(server, fetch):
    code = """const [headers, body] = [new Headers({ a: 'b' }), new URLSearchParams({ c: 'd e' })];
        await get(url, { method: 'POST', headers, body });
        await get(url, { headers: [['a', '1'], ['A', '2']] })"""
    output(server, code, fetch)
    form, pairs = server.seen
    assert (form.headers["a"], form.body, pairs.headers["a"]) == ("b", b"c=d+e", "1, 2")
    assert form.headers["content-type"].startswith("application/x-www-form-urlencoded")


def test_integrity(server):
    server.answers["/"] = response(200, b"hello")
    digest = base64.b64encode(hashlib.sha384(b"hello").digest()).decode()
    output(server, f"await get(url, {{ integrity: 'sha256-AAAA sha384-{digest}' }})")
    wrong = run(server, f"await get(url, {{ integrity: 'sha512-AAAA sha384-{digest}' }})")
    assert "does not match `integrity`" in wrong.end.error


def test_half_a_character_does_not_leave_the_script_waiting(server):
    output(server, "await get(url, { method: 'POST', body: '\\ud800' })", "jobd.http.fetch")
    assert server.seen[0].body == "\ufffd".encode()
    assert run(server, "await get(url, { headers: { a: '\\ud800' } })").end.how == "failed"


# -- headers


def test_repeated_headers_and_the_status_text(server):
    cookies = [b"Set-Cookie: a=1, b", b"Set-Cookie: c=2"]
    server.answers["/"] = response(200, b"", b"Link: a", b"link: b", b"Name: \xe9", *cookies)
    code = """const { headers, statusText } = await get(url);
        const listed = [...headers].filter(([name]) => name === 'set-cookie').length;
        const own = (await jobd.http.fetch(url)).headers;
        return [headers.get('link'), own.link, own.name, headers.getSetCookie(), listed, statusText]
    """
    assert output(server, code) == ["a, b", "a, b", "é", ["a=1, b", "c=2"], 2, "Fine"]


def test_fetch_invents_no_content_type(server):
    output(server, "await get(url, { method: 'PUT', body: new Uint8Array(1) })")
    assert "content-type" not in server.seen[0].headers


def test_cache_modes_reach_the_caches_on_the_way(server):
    output(server, "for (const cache of ['reload', 'no-cache']) await get(url, { cache })")
    assert [seen.headers["cache-control"] for seen in server.seen] == ["no-cache", "max-age=0"]


@BOTH
def test_a_wrong_content_length_does_not_cut_the_body(server, fetch):
    code = "await get(url, { method: 'PUT', body: 'é', headers: { 'content-length': 1 } })"
    assert "JobD: the header content-length" in run(server, code, fetch).log
    assert server.seen[0].body == "é".encode()


@pytest.mark.parametrize(
    "options",
    [
        "{ referrer: 'about:client' }",
        "{ referrer: '' }",
        "{ agent: null, proxy: false, timeout: 0 }",
    ],
)
def test_an_option_that_asks_for_nothing_has_no_warning(server, options):
    result = run(server, f"await get(url, {options})", "fetch")
    assert (result.end.how, result.log) == ("done", "")


@pytest.mark.parametrize(
    ("fetch", "options", "warning"),
    [
        ("fetch", "{ method: 'patch' }", "sent as PATCH"),
        ("fetch", "{ timeout: 5 }", "ignores the option timeout"),
        ("fetch", "{ referrer: 'http://a/' }", "ignores the option referrer"),
        ("fetch", "{ redirect: 'never' }", '"never"'),
        ("fetch", "{ headers: { a: 'é' } }", "UTF-8"),
        ("jobd.http.fetch", "{ json: {} }", "ignores the option json"),
        ("jobd.http.fetch", "{}", "compressed with br"),
    ],
)
def test_what_cannot_be_done_as_asked_is_told_once(server, fetch, options, warning):
    server.answers["/"] = response(200, b"a", b"Content-Encoding: br")
    result = run(server, f"await get(url, {options}); await get(url, {options})", fetch)
    assert (result.end.how, result.log.count(warning)) == ("done", 1)


@BOTH
def test_a_request_is_not_repeated_when_the_server_hangs_up(server, fetch):
    server.answers["/"] = b""
    assert run(server, "await get(url, { method: 'DELETE' })", fetch).end.how == "failed"
    assert len(server.seen) == 1


@BOTH
def test_nothing_is_sent_with_a_signal_that_is_aborted(server, fetch):
    end = run(server, "await get(url, { signal: AbortSignal.abort() })", fetch).end
    assert ("AbortError" in end.error, server.seen) == (True, [])

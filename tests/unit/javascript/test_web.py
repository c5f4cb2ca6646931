"""The web's functions that scripts find."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest

from actors.runners import javascript
from actors.runners.javascript.engine import Module, ScriptError
from actors.runners.javascript.host_code import HOST, host_code, web_code
from actors.runners.javascript.messages import Call, Log
from actors.runners.javascript.quickjs import QuickJS
from tests.unit.javascript.scripts import ran, value

FILES = Path(javascript.__file__).parent


@pytest.mark.slow
def test_names_and_files() -> None:
    """Each file makes what `host/web.js` says, and no name is without its file."""
    table = (FILES / "host/web.js").read_text()
    names = dict(re.findall(r"^    (?:NAMES\.)?(\w+)(?::| =) \[([^\]]*)\]", table, re.MULTILINE))
    files = {file.stem: file.read_text() for file in (FILES / "web").glob("*.js")}
    sources = [file.read_text() for file in FILES.glob("[hw]*/*.js")]
    used_by_others = re.findall(r'host\.web\("(\w+)"\)', "".join(sources))
    assert {*names, *used_by_others} == {*files, "zones"}
    for name in re.findall(r'"(\w+)"', " ".join(names.values())):
        assert value(f"{{ const a = {name}; return a !== undefined && a === {name} }}"), name


def test_a_script_may_replace_them() -> None:
    code = """
        globalThis.fetch = 1; setTimeout = 2; function URL() { return 3 }
        var main = async (ctx) => [setTimeout, URL(), ctx.signal.aborted, typeof AbortSignal]
    """
    assert ran(code).output == [2, 3, False, "function"]


def test_console() -> None:
    code = """
        console.log('a %s is %d%%', 'b', 5, { c: 1 }); console.error('no');
        console.group('in'); console.info('two\\nlines'); console.groupEnd();
        console.table([{ a: 1, b: 'x' }, { a: 22 }]); console.count(); console.count();
        console.assert(true); console.assert(false, 'd');
    """
    result = ran(code)
    streams = {
        n: b"".join(m.text for m in result.sent if isinstance(m, Log) and m.stream == n)
        for n in (1, 2)
    }
    assert streams[2] == b"no\nAssertion failed d\n"
    assert streams[1].decode().splitlines() == [
        'a b is 5% {"c":1}', "in", "  two", "  lines", "   a   b", "0  1   x", "1  22",
        "default: 1", "default: 2",
    ]  # fmt: skip


def test_timers() -> None:
    code = """{
        const seen = [];
        const tick = (a) => { if (seen.push(a) === 3) clearInterval(interval) };
        const interval = setInterval(tick, 1, 'i');
        clearTimeout(setTimeout(() => seen.push('never'), 1));
        const pause = () => new Promise((resolve) => setTimeout(resolve, 15));
        while (seen.length < 3) await pause();
        await pause();
        return seen;
    }"""
    assert value(code) == ["i"] * 3
    assert ran("setTimeout(() => { throw new Error('late') }, 1)").end.error.startswith(
        "Error: late"
    )


def test_signals() -> None:
    code = """{
        const controller = new AbortController();
        const any = AbortSignal.any([controller.signal, AbortSignal.timeout(60000)]);
        const seen = [];
        any.addEventListener('abort', (event) => seen.push(event.type, any.reason.name));
        controller.abort();
        await new Promise((resolve) => AbortSignal.timeout(1).addEventListener('abort', resolve));
        try { any.throwIfAborted() } catch (error) { seen.push(error instanceof DOMException) }
        return seen;
    }"""
    assert value(code) == ["abort", "AbortError", True]  # and doesn't wait for the minute


def test_clones() -> None:
    code = """{
        const map = new Map([['date', new Date(5)]]);
        map.set('self', map);
        const bytes = new Uint8Array([1, 2, 3]).subarray(1);
        const copy = structuredClone({ map, bytes, error: new RangeError('r'), big: [5n, , /a/g] });
        const buffer = new ArrayBuffer(4);
        const moved = structuredClone(buffer, { transfer: [buffer] });
        let refused;
        try { structuredClone({ run() {} }) } catch (error) { refused = error.name }
        return [copy.map.get('self') === copy.map, copy.map !== map, copy.map.get('date').getTime(),
            [...copy.bytes], copy.error instanceof RangeError, copy.error.message,
            copy.big[0] === 5n, 1 in copy.big, copy.big[2].flags,
            moved.byteLength, buffer.byteLength, refused];
    }"""
    expected = [True, True, 5, [2, 3], True, "r", True, False, "g", 4, 0, "DataCloneError"]
    assert value(code) == expected


def test_texts() -> None:
    assert value(
        "Array.from(new TextEncoder().encode('a\\u00e9\\u20ac\\u{1f600}\\ud800'))"
    ) == list("aé€😀\ufffd".encode())
    wrong = [0xEF, 0xBB, 0xBF, 0x61, 0xC0, 0x80, 0xE2, 0x82, 0xED, 0xA0, 0x80, 0xF0, 0x9F]
    expected = bytes(wrong[3:]).decode(errors="replace")
    assert value(f"new TextDecoder().decode(new Uint8Array({wrong}))") == expected
    pieces = """{
        const decoder = new TextDecoder('utf-8', { fatal: true });
        const bytes = new TextEncoder().encode('\\u20ac\\u{1f600}');
        const read = (byte) => decoder.decode(new Uint8Array([byte]), { stream: true });
        return [...bytes].map(read).join('|');
    }"""
    assert value(pieces) == "||€||||😀"
    assert value("new TextDecoder('latin1').decode(new Uint8Array([0x80, 0xe9]))") == "€é"
    assert (
        value("new TextDecoder('utf-16le').decode(new Uint8Array([0x3d, 0xd8, 0, 0xde]))") == "😀"
    )
    end = ran("new TextDecoder('utf-8', { fatal: true }).decode(new Uint8Array([255]))").end
    assert end.error == "TypeError: the data is not valid utf-8\n    at <eval> (main.js:1:54)"


def test_random_values() -> None:
    """ChaCha20 by its published vector for a key of zeros, and another key for each job."""
    context = QuickJS(memory_bytes=2**24, load=_no_module)
    context.install(host_code(), HOST, web_code(), "00" * 32)
    with pytest.raises(ScriptError, match=r"^118,184,224,173,160,241,61,144$"):
        context.evaluate("throw crypto.getRandomValues(new Uint8Array(8)).toString()", "a.js")
    context.close()
    ids = {value("crypto.randomUUID()") for _ in range(3)}
    assert len(ids) == 3
    assert all(
        re.fullmatch(r"[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}", each)
        for each in ids
    )


def _no_module(base: str, specifier: str) -> Module:
    raise AssertionError


@pytest.mark.parametrize(
    ("text", "base", "href"),
    [
        ("HTTP://user:p%40ss@EXAMPLE.com:80/a/./b/../c d?q='ä'#f g", None,
         "http://user:p%40ss@example.com/a/c%20d?q=%27%C3%A4%27#f%20g"),
        ("../x?y", "https://h:8443/a/b/c?q#f", "https://h:8443/a/x?y"),
        ("?z", "https://h/a/b?q#f", "https://h/a/b?z"),
        ("//other\\path", "https://h/a", "https://other/path"),
        ("http://bücher.example/", None, "http://xn--bcher-kva.example/"),
        ("http://0x7f.1:8080", None, "http://127.0.0.1:8080/"),
        ("http://[2001:DB8:0:0:1:0:0:1]", None, "http://[2001:db8::1:0:0:1]/"),
        ("http://[::ffff:1.2.3.4]/", None, "http://[::ffff:102:304]/"),
        ("file:///C|/a/../..", None, "file:///C:/"),
        ("mailto:a b@c", None, "mailto:a b@c"),
        ("foo:/a/../..//b", None, "foo:/.//b"),
        ("http://a b/", None, None),
        ("http://256.1.1.1", None, None),
        ("http://h:65536", None, None),
        ("http://[1::2::3]", None, None),
        ("x", None, None),
        ("x", "mailto:a", None),
    ],
)  # fmt: skip
def test_urls(text: str, base: str | None, href: str | None) -> None:
    code = "export const run = ({ input: [a, b] }) => URL.parse(a, b ?? undefined)?.href ?? null"
    assert ran(code, input=[text, base]).output == href


def test_parts_of_a_url() -> None:
    code = """{
        const url = new URL('https://a:b@example.com:8080/p?x=1&x=%zz+2#h');
        const before = [url.origin, url.host, url.username, url.searchParams.getAll('x'), url.hash];
        url.searchParams.delete('x', '1');
        url.searchParams.append('y z', '&');
        Object.assign(url, { host: 'other:443', pathname: 'q r', hash: '', password: '' });
        url.port = 'no';
        url.hostname = 'not valid';
        return [...before, String(url), JSON.stringify({ url })];
    }"""
    href = "https://a@other/q%20r?x=%25zz+2&y+z=%26"
    assert value(code) == [
        "https://example.com:8080", "example.com:8080", "a", ["1", "%zz 2"], "#h",
        href, f'{{"url":"{href}"}}',
    ]  # fmt: skip
    assert value("[...new URLSearchParams({ b: 1, a: 'é' })]") == [["b", "1"], ["a", "é"]]


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("new WebAssembly.Module()", "WebAssembly is not defined; this engine has no WebAssembly"),
        (
            "Temporal.Now.instant()",
            "Temporal is not defined; this engine has no Temporal: use Date",
        ),
        (
            "const fs = require('fs')",
            "require is not defined; use `import` instead: `import {",
        ),
        ("nothing()", "nothing is not defined\n"),
    ],
)
def test_absent_names_say_so(code: str, error: str) -> None:
    assert ran(code).end.error.startswith(f"ReferenceError: {error}")
    assert value("typeof Temporal") == "undefined"


def test_fetch() -> None:
    def answer(call: Call) -> dict[str, Any]:
        (request,) = json.loads(call.arguments)
        if "nowhere" in request["url"]:
            raise LookupError("nowhere has no address")
        moved = request["url"].replace("old", "new")
        head = {"status": 404, "url": moved, "redirected": True, "headers": request["headers"]}
        return head | {"body": "/wo="}

    code = """export const run = async () => {
        const headers = new Headers({ 'X-A': 1 });
        headers.append('x-a', ' 2 ');
        const answer = await fetch(new Request('http://h/old#there', { headers }));
        const { ok, status, url, redirected } = answer;
        const bytes = [...(await answer.clone().bytes())];
        const seen = [ok, status, url, redirected, answer.headers.get('X-A'), bytes];
        seen.push(await answer.text());
        const wrong = [
            answer.text(), fetch('http://nowhere'), fetch('/a'), fetch('http://h', { body: 'a' }),
            fetch('http://h', { signal: AbortSignal.abort() }),
        ];
        const ends = await Promise.allSettled(wrong);
        return [...seen, ...ends.map(({ reason }) => String(reason))];
    }"""
    assert ran(code, answer=answer).output == [
        False, 404, "http://h/new", True, "1, 2", [255, 10], "\ufffd\n",
        "TypeError: the body has already been read",
        "TypeError: fetch failed: nowhere has no address",
        "TypeError: Invalid URL: /a",
        "TypeError: a GET request can't have a body",
        "AbortError: This operation was aborted",
    ]  # fmt: skip

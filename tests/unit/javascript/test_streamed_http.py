"""`fetch` streams both bodies: the real engine, over real sockets."""

import email
import gzip
import json
import random
import zlib
from itertools import chain, repeat

import pytest

from actors.backends.fetch.codings import Decoder
from actors.limits import SCRIPT_REQUESTS
from tests.unit.javascript.scripts import ran, ran_online
from tests.unit.javascript.server import WAIT_S, redirect, response, serving
from tests.unit.limits.reaching import states

MIB = 1024 * 1024
HEAD = b"HTTP/1.1 200 OK\r\n\r\n"
STREAM = """const post = (url, stream, more) =>
    fetch(url, { method: 'POST', body: ReadableStream.from(stream), duplex: 'half', ...more });"""


@pytest.fixture
def server():
    with serving() as running:
        yield running


def output(server, body, **options):
    code = f"{STREAM} export async function run({{ url }}) {{ {body} }}"
    result = ran_online(code, url=server.url, **options)
    assert (result.end.error, result.log) == ("", "")
    return result.output


def endless(_):
    return chain([HEAD], repeat(bytes(MIB)))


def test_a_piece_can_be_read_before_the_server_has_sent_the_next(server):
    def answer(_):
        yield HEAD + b"caf\xc3"
        if server.events["/uploading"].wait(WAIT_S):
            yield b"\xa9"

    server.answers["/"] = answer
    code = """const texts = [];
        for await (const text of (await fetch(url)).body.pipeThrough(new TextDecoderStream())) {
            texts.push(text);
            await post(url + '/next', [new Uint8Array(1)]);
        }
        return texts"""
    assert output(server, code) == ["caf", "é"]


@pytest.mark.slow
@pytest.mark.parametrize("coding", [b"identity", b"gzip"])
def test_a_response_can_be_larger_than_the_memory_of_the_job(server, coding):
    piece = gzip.compress(bytes(MIB)) if coding == b"gzip" else bytes(MIB)
    head = b"HTTP/1.1 200 OK\r\nContent-Encoding: %s\r\n\r\n" % coding
    server.answers["/"] = lambda _: [head, *[piece] * 24]
    code = """const answer = await fetch(url);
        await new Promise((resolve) => setTimeout(resolve, 100));
        let size = 0;
        for await (const piece of answer.body) size += piece.length;
        return size"""
    assert output(server, code, memory_bytes=12 * MIB) == 24 * MIB


@pytest.mark.parametrize(
    ("stop", "result"), [("controller.abort()", "AbortError"), ("reader.cancel()", True)]
)
def test_stopping_a_body_closes_the_connection(server, stop, result):
    server.answers["/"] = endless
    code = f"""const controller = new AbortController();
        const reader = (await fetch(url, controller)).body.getReader();
        await reader.read();
        {stop};
        await (await fetch(url + '/left')).text();
        return reader.read().then(({{ done }}) => done, (error) => error.name)"""
    assert output(server, code) == result


@pytest.mark.slow
def test_responses_that_nobody_reads_hold_up_neither_other_requests_nor_the_job(server):
    server.answers.update({"/small": response(200, b"a"), "/large": endless})
    code = f"""await fetch(url + '/large');
        for (let i = 0; i <= {SCRIPT_REQUESTS}; i += 1) await fetch(url + '/small')"""
    output(server, code)
    assert server.events["/left"].wait(WAIT_S)


@pytest.mark.slow
@pytest.mark.limits(SCRIPT_LARGE_ANSWERS=1, SCRIPT_ANSWER_BYTES=1000)
def test_the_number_of_large_responses_is_limited(server):
    server.answers["/"] = endless
    code = """const open = async () => {
            const reader = (await fetch(url)).body.getReader();
            for (let size = 0; size <= 1000; ) size += (await reader.read()).value.length;
            return reader;
        };
        const first = await open();
        const refused = await open().catch(String);
        await first.cancel();
        await (await fetch(url + '/left')).text();
        await open();
        return refused"""
    refused = output(server, code)
    assert states("SCRIPT_LARGE_ANSWERS", refused) and "call response.body.cancel()" in refused


def test_a_body_that_breaks_off_is_an_error(server):
    server.answers["/"] = response(200, b"hello")[:-1]
    code = "return fetch(url).then((answer) => answer.text()).catch((error) => error.name)"
    assert output(server, code) == "TypeError"


def test_a_body_can_be_read_once_unless_it_is_cloned(server):
    server.answers.update({"/": response(200, b"hello"), "/none": response(204)})
    code = """const first = await fetch(url);
        const second = first.clone();
        const reader = second.body.getReader();
        const locked = await second.text().catch(String);
        reader.releaseLock();
        const third = second.clone();
        const { value } = await third.body.getReader().read();
        const used = [first, second, third].map((each) => each.bodyUsed);
        return [locked, used, value[0], await first.text(), await (await second.blob()).text(),
            first.body.locked, await first.text().catch(String), (await fetch(url + '/none')).body]
    """
    assert output(server, code) == [
        "TypeError: the body is locked to a reader", [False, False, True], ord("h"),
        "hello", "hello", True, "TypeError: the body has already been read", None,
    ]  # fmt: skip


def test_a_request_is_sent_while_its_body_is_still_being_written(server):
    code = """async function* pieces() {
            yield new TextEncoder().encode('a');
            await fetch(url + '/uploading');
            yield new TextEncoder().encode('b');
        }
        await post(url, pieces())"""
    output(server, code)
    assert server.seen[-1].body == b"ab"


@pytest.mark.slow
def test_a_large_body_is_sent_with_its_length(server):
    output(server, f"await fetch(url, {{ method: 'PUT', body: new Uint8Array({5 * MIB}) }})")
    (seen,) = server.seen
    assert (seen.headers["content-length"], seen.body) == (str(5 * MIB), bytes(5 * MIB))


@pytest.mark.parametrize(
    ("call", "error"),
    [
        ("post(url + '/307', [new Uint8Array(1)])", "can't be sent again"),
        ("post(url, ['text'])", "must be Uint8Arrays"),
        ("post(url, [Promise.reject(new Error('no more'))])", "fetch failed: no more"),
        ("post(url, [new Uint8Array(1)], { headers: { 'content-length': 2 } })", "the 2 bytes"),
        ("post(url, [], { duplex: undefined })", 'duplex: "half"'),
        ("post(url + '/303', [new Uint8Array(1)])", "execution.js.egress"),
    ],
)
def test_a_streamed_request_that_cannot_be_sent(server, call, error):
    server.answers["/307"] = redirect(307, "/new")
    server.answers["/303"] = redirect(303, server.url.replace("127.0.0.1", "127.0.0.2"))
    message = output(server, f"return {call}.catch(String)")
    assert message.startswith("TypeError") and error in message


@pytest.mark.parametrize("fetch", ["fetch", "jobd.http.fetch"])
def test_a_form_is_sent_as_multipart(server, fetch):
    code = f"""const body = new FormData();
        body.append('note', 'é\\n');
        body.append('file', new Blob([new Uint8Array([0, 255])], {{ type: 'a/b' }}), 'x.bin');
        await {fetch}(url, {{ method: 'POST', body }})"""
    output(server, code)
    (seen,) = server.seen
    head = f"Content-Type: {seen.headers['content-type']}\r\n\r\n".encode()
    parts = email.message_from_bytes(head + seen.body).get_payload()
    assert [(p.get_filename(), p["content-type"], p.get_payload(decode=True)) for p in parts] == [
        (None, None, "é\r\n".encode()),
        ("x.bin", "a/b", b"\0\xff"),
    ]


def test_fetch_sets_no_time_limit_of_its_own():
    def answer(call):
        (request,) = json.loads(call.arguments)
        assert request["timeout"] > 365 * 24 * 3600 * 1000
        return {"status": 200, "url": request["url"], "headers": {}, "body": ""}

    assert ran("await fetch('http://h/')", answer=answer).end.how == "done"


@pytest.mark.parametrize("seed", range(20))
def test_decompression_does_not_depend_on_where_the_pieces_end(seed):
    chance = random.Random(seed)
    parts = [chance.randbytes(chance.randrange(50)) * chance.choice([1, 20_000]) for _ in range(3)]
    packed = zlib.compress(b"".join(map(gzip.compress, parts)) + b"junk", level=seed % 2)
    decoder, body, at = Decoder(["gzip, deflate"]), b"", 0
    while at < len(packed):
        size = chance.choice([1, 1, 2, 30])
        body += b"".join(decoder.feed(packed[at : at + size]))
        at += size
    decoder.finish()
    assert body == b"".join(parts)

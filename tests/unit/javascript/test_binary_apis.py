"""Streams, Blob, FormData, Buffer, compression and digests in the real engine."""

import gzip
import hashlib
import random
import zlib

import pytest

from actors.limits import SCRIPT_COMPRESSIONS
from actors.runners.javascript import host_code
from tests.unit.javascript.scripts import ran

PIPED = """const piped = (bytes, stream) =>
    new Response(new Blob([new Uint8Array(bytes)]).stream().pipeThrough(stream)).bytes();"""


def output(body, **given):
    result = ran(f"{PIPED} export async function run({{ input }}) {{ {body} }}", **given)
    assert (result.end.error, result.log) == ("", "")
    return result.output


@pytest.mark.parametrize(("form", "bits"), [("gzip", 31), ("deflate", 15), ("deflate-raw", -15)])
def test_compression_agrees_with_zlib(form, bits):
    code = f"""return [[...await piped([1, 2, 3], new CompressionStream('{form}'))],
        [...await piped(input, new DecompressionStream('{form}'))]]"""
    packed, plain = output(code, input=list(zlib.compress(b"abc", wbits=bits)))
    assert (zlib.decompress(bytes(packed), bits), bytes(plain)) == (b"\1\2\3", b"abc")


@pytest.mark.parametrize(
    "packed",
    [b"", b"plain", gzip.compress(b"a")[:-1], gzip.compress(b"a") + b"b"],
    ids=["empty", "plain", "cut", "longer"],
)
def test_wrong_compressed_data_is_a_type_error(packed):
    code = "return piped(input, new DecompressionStream('gzip')).catch((error) => error.name)"
    assert output(code, input=list(packed)) == "TypeError"


@pytest.mark.slow
def test_decompression_needs_little_memory():
    code = """const packed = new Blob([new Uint8Array(input)]).stream();
        let size = 0;
        for await (const { length } of packed.pipeThrough(new DecompressionStream('gzip')))
            size += length;
        return size"""
    assert output(code, input=list(gzip.compress(bytes(2**24))), memory_bytes=2**23) == 2**24


@pytest.mark.slow
@pytest.mark.limits("SCRIPT_COMPRESSIONS")
def test_only_open_compression_streams_count_against_the_limit():
    code = f"""const open = async () => {{
            const {{ readable, writable }} = new CompressionStream('gzip');
            const reader = readable.getReader();
            writable.getWriter().write(new Uint8Array(1)).catch(() => {{}});
            await reader.read();
            return reader;
        }};
        const readers = await Promise.all(Array.from({{ length: {SCRIPT_COMPRESSIONS} }}, open));
        const refused = await open().catch(String);
        await readers[0].cancel();
        await open();
        return refused"""
    assert output(code).endswith("compression streams are open")


def test_a_digest_is_computed_even_if_nobody_awaits_it():
    code = """crypto.subtle.digest('SHA-256', new Uint8Array(3))
        .then((digest) => console.log(Buffer.from(digest).toString('hex')))"""
    assert ran(code).log == hashlib.sha256(bytes(3)).hexdigest() + "\n"


def test_a_damaged_form_is_read_or_refused():
    chance = random.Random(0)
    whole = b'--b\r\nContent-Disposition: form-data; name="a"; filename="f"\r\n\r\nxy\r\n--b--\r\n'
    cuts = [sorted(chance.choices(range(len(whole) + 1), k=2)) for _ in range(200)]
    code = """const headers = { 'content-type': 'multipart/form-data; boundary=b' };
        return Promise.all(input.map((bytes) => new Response(new Uint8Array(bytes), { headers })
            .formData().then(() => 'read', (error) => error.name)))"""
    results = output(code, input=[list(whole[:start] + whole[end:]) for start, end in cuts])
    assert set(results) == {"read", "TypeError"}


def test_a_file_can_be_cloned_but_a_stream_cannot():
    code = """const { name, size, type } = structuredClone(new File(['ab'], 'f', { type: 'a/b' }));
        try { structuredClone(new ReadableStream()) }
        catch (error) { return [name, size, type, error.name] }
    """
    assert output(code) == ["f", 2, "a/b", "DataCloneError"]


def test_a_script_can_still_declare_these_names_itself():
    code = "class Blob {}; const File = 1; var Buffer = 2; const run = () => [File, Buffer]"
    assert ran(code).output == [1, 2]


@pytest.fixture
def without_libraries(monkeypatch):
    caches = host_code.host_code, host_code.web_code
    monkeypatch.setattr(host_code, "_libraries", dict)
    for each in caches:
        each.cache_clear()
    yield
    for each in caches:
        each.cache_clear()


@pytest.mark.usefixtures("without_libraries")
def test_an_installation_without_npm_lacks_only_streams_and_buffer():
    code = "return [typeof Buffer, await (await fetch('data:,a')).clone().text()]"
    assert output(code) == ["undefined", "a"]
    for use in ("new ReadableStream()", "Buffer.from('')", "new Blob().stream()"):
        assert "python -m jobd.ui.libraries" in ran(use).end.error


def test_a_script_does_not_pay_for_the_sources_of_apis_that_it_does_not_use(monkeypatch):
    monkeypatch.setitem(host_code.web_code(), "blob", f"() => '{' ' * 2**21}'")
    assert ran("new URL('http://a')", memory_bytes=2**20).end.how == "done"
    assert ran("new Blob()", memory_bytes=2**20).end.how == "memory"

"""Packages from npm run as JavaScript jobs on a real node, against servers on loopback."""

import json
import subprocess
from base64 import urlsafe_b64decode
from pathlib import Path

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding

from tests.integration.node_process import running
from tests.integration.npm.packages import installed, sent
from tests.integration.scripts.jobs import ended
from tests.unit.javascript.scripts import ran
from tests.unit.javascript.server import WAIT_S, response, serving

JSON = b"Content-Type: application/json"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    environment = {"JOBD_CFG_EXECUTION__JS__EGRESS": "127.0.0.1/32"}
    with running(tmp_path_factory.mktemp("npm") / "data", environment=environment) as started:
        yield started


@pytest.fixture
def server():
    with serving() as started:
        yield started


def output(node, source, given=None, name="main.js"):
    """Run a module that logs nothing, and return its output."""
    code = sent(source, name)["code"].partition("//# sourceMappingURL")[0]  # to fit into a request
    node.call("PUT", f"/modules/{name}", {"code": code})
    job = node.ended(node.submit(type="js", module=name, input=given, timeout="30s"))
    assert (job["state"], node.logs(job["id"])) == ("succeeded", []), job["detail"]
    return node.call("GET", f"/jobs/{job['id']}/output")


def in_turns(server, first, last):
    """Return an answer that sends its last piece only once the job has asked for `/got`."""

    def got(_):
        server.events["/waiting"].set()
        return [response()]

    def answer(_):
        yield b"HTTP/1.1 200 OK\r\n\r\n" + first.encode()
        if server.events["/waiting"].wait(WAIT_S):
            yield last.encode()

    server.answers["/got"] = got
    return answer


@pytest.mark.sampled
@pytest.mark.parametrize("call", ["main()", "setTimeout(() => main(), 1)", ""])
def test_the_entry_of_a_bundle_runs_once(call):
    source = f"""import {{ DateTime }} from "luxon";
        export async function main() {{ console.log(DateTime.fromMillis(0).year) }}
        {call}"""
    assert ran(sent(source, "main.js")["code"]).log == "1970\n"


def test_openai(node, server):
    def event(text):
        return f"data: {json.dumps({'choices': [{'delta': {'content': text}}]})}\n\n"

    streamed = in_turns(server, event("Hel"), event("lö") + "data: [DONE]\n\n")
    whole = response(200, b'{"choices": [{"message": {"content": "Hi"}}]}', JSON)
    server.answers["/chat/completions"] = lambda seen: (
        streamed(seen) if json.loads(seen.body).get("stream") else [whole]
    )
    server.answers["/files"] = response(200, b'{"id": "file-1"}', JSON)
    source = """import OpenAI, { toFile } from "openai";
        export async function run({ input }) {
            const client = new OpenAI({ baseURL: input, apiKey: "key" });
            const request = { model: "m", messages: [{ role: "user", content: "Hello" }] };
            const { completions } = client.chat;
            const texts = [(await completions.create(request)).choices[0].message.content];
            for await (const part of await completions.create({ ...request, stream: true })) {
                texts.push(part.choices[0].delta.content);
                await fetch(input + "/got");
            }
            const file = await toFile(Buffer.from("a line"), "batch.jsonl");
            return [...texts, (await client.files.create({ file, purpose: "batch" })).id];
        }"""
    assert output(node, source, server.url) == ["Hi", "Hel", "lö", "file-1"]
    assert server.seen[0].headers["authorization"] == "Bearer key"
    assert b'filename="batch.jsonl"' in server.seen[-1].body
    assert b"\r\n\r\na line\r\n" in server.seen[-1].body


@pytest.mark.thorough
def test_ollama(node, server):
    lines = '{"message": {"content": "a"}}\n', '{"message": {"content": "b"}, "done": true}\n'
    server.answers["/api/chat"] = in_turns(server, *lines)
    source = """import { Ollama } from "ollama/browser";
        export async function run({ input }) {
            const texts = [];
            const parts = await new Ollama({ host: input }).chat({ model: "m", stream: true });
            for await (const { message } of parts) {
                texts.push(message.content);
                await fetch(input + "/got");
            }
            return texts;
        }"""
    assert output(node, source, server.url) == ["a", "b"]


@pytest.mark.thorough
def test_jose(node):
    source = """import * as jose from "jose";
        export async function run() {
            const { publicKey, privateKey } = await jose.generateKeyPair("RS256");
            const signer = new jose.SignJWT({ sub: "me" }).setProtectedHeader({ alg: "RS256" });
            const token = await signer.sign(privateKey);
            const keys = jose.createLocalJWKSet({ keys: [await jose.exportJWK(publicKey)] });
            const header = { alg: "ECDH-ES+A256KW", enc: "A256GCM" };
            const pair = await jose.generateKeyPair(header.alg);
            const sealer = new jose.EncryptJWT({ sub: "you" }).setProtectedHeader(header);
            const sealed = await sealer.encrypt(pair.publicKey);
            const opened = await jose.jwtDecrypt(sealed, pair.privateKey);
            const subjects = [(await jose.jwtVerify(token, keys)).payload.sub, opened.payload.sub];
            return [subjects, token, await jose.exportSPKI(publicKey)];
        }"""
    subjects, token, pem = output(node, source)
    signed, _, signature = token.encode().rpartition(b".")
    key = serialization.load_pem_public_key(pem.encode())
    key.verify(urlsafe_b64decode(signature + b"=="), signed, padding.PKCS1v15(), hashes.SHA256())
    assert subjects == ["me", "you"]


@pytest.mark.thorough
def test_aws4fetch(node, server):
    source = """import { AwsClient } from "aws4fetch";
        export async function run({ input }) {
            const keys = { accessKeyId: "id", secretAccessKey: "secret" };
            const client = new AwsClient({ ...keys, service: "s3", region: "here" });
            const options = { method: "PUT", body: "hi" };
            return (await client.fetch(input + "/bucket/a%20b", options)).status;
        }"""
    assert output(node, source, server.url) == 200
    (seen,) = server.seen
    headers = {name: text for name, text in seen.headers.items() if name.startswith("x-amz-")}
    request = AWSRequest("PUT", server.url + seen.target, headers)
    request.context["timestamp"] = headers["x-amz-date"]
    auth = S3SigV4Auth(Credentials("id", "secret"), "s3", "here")
    expected = auth.signature(
        auth.string_to_sign(request, auth.canonical_request(request)), request
    )
    assert (seen.headers["authorization"].rpartition("=")[2], seen.body) == (expected, b"hi")


@pytest.mark.thorough
def test_octokit(node, server):
    """Its rate limiter starts intervals that it never clears."""
    more = f'Link: <{server.url}/page/2>; rel="next"'.encode()
    server.answers["/repos/o/r/issues"] = response(200, b'[{"number": 1}]', JSON, more)
    server.answers["/page/2"] = response(200, b'[{"number": 2}]', JSON)
    server.answers["/repos/o/r/issues/2/comments"] = response(201, b'{"id": 7}', JSON)
    source = """import { Octokit } from "octokit";
        export async function run({ input }) {
            const { paginate, rest } = new Octokit({ auth: "t", baseUrl: input });
            const repo = { owner: "o", repo: "r" };
            const issues = await paginate(rest.issues.listForRepo, repo);
            const made = await rest.issues.createComment({ ...repo, issue_number: 2, body: "hi" });
            return [...issues, made.data];
        }"""
    expected = [{"number": 1}, {"number": 2}, {"id": 7}]
    assert output(node, source, server.url, "octokit.js") == expected


@pytest.mark.thorough
def test_aws_sdk(node, server):
    listing = """<?xml version="1.0" encoding="UTF-8"?>
        <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
        <Contents><Key>a &amp; ö</Key><Size>2</Size></Contents>
        <Contents><Key>b</Key><Size>0</Size></Contents></ListBucketResult>"""
    server.answers["/bucket/?list-type=2"] = response(200, listing.encode())
    server.answers["/bucket/a?x-id=GetObject"] = response(200, b"hi")
    missing = b"<Error><Code>NoSuchKey</Code><Message>No.</Message></Error>"
    server.answers["/bucket/c?x-id=GetObject"] = response(404, missing)
    source = """import { S3 } from "@aws-sdk/client-s3";
        import { DOMParser, Node } from "@xmldom/xmldom";
        Object.assign(globalThis, { DOMParser, Node });
        export async function run({ input: endpoint }) {
            const credentials = { accessKeyId: "id", secretAccessKey: "secret" };
            const s3 = new S3({ endpoint, credentials, region: "here", forcePathStyle: true });
            const Bucket = "bucket";
            await s3.putObject({ Bucket, Key: "a", Body: "hi" });
            return [
                await (await s3.getObject({ Bucket, Key: "a" })).Body.transformToString(),
                (await s3.listObjectsV2({ Bucket })).Contents,
                await s3.getObject({ Bucket, Key: "c" }).catch((error) => error.name),
            ];
        }"""
    keys = [{"Key": "a & ö", "Size": 2}, {"Key": "b", "Size": 0}]
    assert output(node, source, server.url) == ["hi", keys, "NoSuchKey"]
    assert server.seen[0].body == b"hi"


@pytest.mark.thorough
def test_axios(node, server):
    server.answers["/a?b=1"] = response(200, b'{"c": 2}', JSON)
    server.answers["/missing"] = response(404)
    source = """import axios from "axios";
        export async function run({ input: baseURL }) {
            const client = axios.create({ baseURL, timeout: 20_000 });
            const { data } = await client.post("/a", { d: 3 }, { params: { b: 1 } });
            return [data, await client.get("/missing").catch((error) => error.response.status)];
        }"""
    assert output(node, source, server.url, "axios.js") == [{"c": 2}, 404]
    assert server.seen[0].body == b'{"d":3}'


@pytest.mark.thorough
def test_a_package_with_a_build_for_workers_does_not_get_the_one_that_needs_a_page(node):
    source = """import { decodeNamedCharacterReference } from "decode-named-character-reference";
        export const run = () => decodeNamedCharacterReference("ouml")"""
    assert output(node, source) == "ö"


@pytest.mark.thorough
def test_csv_parse_and_zod(node, server):
    server.answers["/"] = response(200, 'name,age\n"Zoë, Jr.",7\nBo,old\n'.encode())
    source = """import { parse } from "csv-parse/sync";
        import { z } from "zod";
        const Row = z.object({ name: z.string(), age: z.coerce.number() });
        export async function run({ input }) {
            const rows = parse(await (await fetch(input)).text(), { columns: true });
            const results = rows.map((row) => Row.safeParse(row));
            return results.map(({ data, error }) => data ?? error.issues[0].path);
        }"""
    assert output(node, source, server.url) == [{"name": "Zoë, Jr.", "age": 7}, ["age"]]


def test_the_web_apis_agree_with_those_of_node_js(node):
    source = Path(__file__).with_name("web_apis.js").read_text()

    def in_node_js(given):
        script = (
            f"{source}\nconsole.log(JSON.stringify(await run({{ input: {json.dumps(given)} }})))"
        )
        command = ["node", "--no-warnings", "--input-type=module"]
        return json.loads(
            subprocess.check_output(command, input=script, text=True, cwd=installed())
        )

    theirs = in_node_js(None)
    ours = output(node, source, theirs["made"])
    assert ours["probes"] == theirs["probes"]
    assert ours["other"] == theirs["own"]
    assert ours["own"] == in_node_js(ours["made"])["other"]


def test_a_long_computation_ends_with_the_timeout(node):
    code = """const salt = new Uint8Array(1);
        const key = await crypto.subtle.importKey('raw', salt, 'PBKDF2', false, ['deriveBits']);
        const algorithm = { name: 'PBKDF2', hash: 'SHA-512', salt, iterations: 2e9 };
        await crypto.subtle.deriveBits(algorithm, key, 512)"""
    assert ended(node, code, timeout="1s")["reason"] == "timeout"

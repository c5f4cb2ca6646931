"""The S3 client against a server that has outages, breaks connections or has a private CA."""

import base64
import hashlib
import random
import subprocess
import threading
from contextlib import closing, contextmanager, nullcontext
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from actors import limits
from actors.backends import s3
from actors.core.text.object_url import ObjectUrl
from actors.errors import Cancelled, InvalidInput
from tests.support.own_certificate import server_context

pytestmark = pytest.mark.slow

URL = ObjectUrl("models", "a")
CUT = limits.FILE_CHUNK_BYTES
DATA = random.Random(1).randbytes(CUT + 100)

OK, DOWN = (200, b"", {"ETag": "1"}), (503, b"", {})
BROKEN = 200, DATA[:CUT], {"ETag": "1", "Content-Length": len(DATA)}
REST = {"ETag": "1", "Content-Range": f"bytes {CUT}-{len(DATA) - 1}/{len(DATA)}"}


@pytest.fixture(autouse=True)
def _without_pauses(monkeypatch):
    monkeypatch.setattr(s3, "_TRIES", 1)
    monkeypatch.setattr(s3, "_PAUSE_S", 0)


@contextmanager
def storage(*responses, tls=None, check=lambda: None):
    """Yield a client of a server that gives these responses in turn, and the server's requests."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def respond(self):
            self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, body, headers = responses[len(requests)]
            requests.append(self)
            self.send_response(status)
            for name, value in {"Content-Length": len(body), **headers}.items():
                self.send_header(name, str(value))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(body)

        do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = respond  # noqa: N815

        def log_message(self, *_):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as http:
        if tls:
            http.socket = tls.wrap_socket(http.socket, server_side=True)
        threading.Thread(target=http.serve_forever, args=(0.01,)).start()
        endpoint = f"http{'s' if tls else ''}://127.0.0.1:{http.server_port}"
        try:
            with closing(s3.S3Objects(endpoint, "home", "own-id", "own-secret", check)) as objects:
                yield objects, requests
        finally:
            http.shutdown()


def xml(**fields):
    inner = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
    return 200, f"<Result>{inner}</Result>".encode(), {}


def test_an_upload_repeats_only_the_part_that_met_an_outage(monkeypatch):
    monkeypatch.setattr(s3, "_PART_BYTES", 3)
    with storage(DOWN, xml(UploadId=7), OK, DOWN, DOWN, OK, xml()) as (objects, requests):
        objects.write(URL, 6, [b"one", b"two"])
    assert [each.body for each in requests if each.command == "PUT"] == [b"one", *[b"two"] * 3]


@pytest.mark.parametrize("stored", ["ours", "older", "none"])
def test_an_upload_succeeds_if_only_its_confirmation_was_lost(monkeypatch, stored):
    monkeypatch.setattr(s3, "_PART_BYTES", 3)
    part = 200, b"", {"ETag": f'"{"ab" * 16}"'}
    whole = hashlib.md5(b"\xab" * 32, usedforsecurity=False).hexdigest()
    forgotten = 404, b"<Error><Code>NoSuchUpload</Code></Error>", {}
    head = {"ours": (200, b"", {"ETag": f'"{whole}-2"'}), "older": OK, "none": (404, b"", {})}
    with (
        storage(xml(UploadId=7), part, part, DOWN, forgotten, head[stored], OK) as (objects, _),
        nullcontext() if stored == "ours" else pytest.raises(InvalidInput, match="NoSuchUpload"),
    ):
        objects.write(URL, 6, [b"one", b"two"])


def test_every_body_has_the_digest_that_object_lock_requires(monkeypatch):
    monkeypatch.setattr(s3, "_PART_BYTES", 3)
    with storage(OK, xml(UploadId=7), OK, OK, xml()) as (objects, requests):
        objects.write(URL, 3, [b"one"])
        objects.write(URL, 6, [b"one", b"one"])
    digest = base64.b64encode(hashlib.md5(b"one", usedforsecurity=False).digest()).decode()
    assert [r.headers["Content-MD5"] for r in requests if r.command == "PUT"] == [digest] * 3


@pytest.mark.limits(S3_OUTAGE_S=0)
def test_a_long_outage_fails_the_transfer():
    with storage(DOWN, OK) as (objects, _):
        with pytest.raises(InvalidInput, match="responded with 503"):
            objects.write(URL, 1, [b"x"])
        objects.write(URL, 1, [b"x"])


def test_a_cancel_does_not_wait_for_the_end_of_an_outage():
    def cancel_after_a_retry():
        if len(requests) == 2:
            raise Cancelled("stop")

    with (
        storage(DOWN, DOWN, check=cancel_after_a_retry) as (objects, requests),
        pytest.raises(Cancelled),
    ):
        objects.write(URL, 1, [b"x"])


def test_the_check_before_a_job_does_not_wait_for_a_wrong_endpoint():
    with storage(DOWN, xml()) as (objects, _), pytest.raises(InvalidInput, match="503"):
        objects.check(URL)


def test_a_broken_download_continues_where_it_stopped():
    with storage(BROKEN, DOWN, (206, DATA[CUT:], REST)) as (objects, requests):
        assert b"".join(objects.read(URL)) == DATA
    assert requests[-1].headers["Range"] == f"bytes={CUT}-"


@pytest.mark.parametrize(
    ("response", "said"),
    [
        ((206, DATA[CUT:], REST | {"ETag": "2"}), "changed during the download"),
        ((416, b"", {}), "changed during the download"),
        ((200, DATA[:9], {"ETag": "1"}), "can't resume"),
    ],
)
def test_a_download_is_never_continued_with_other_bytes(response, said):
    with storage(BROKEN, response) as (objects, _), pytest.raises(InvalidInput, match=said):
        list(objects.read(URL))


def test_a_listing_continues_after_an_outage():
    first = xml(Contents="<Key>f/a</Key>", NextContinuationToken="next")
    with storage(first, DOWN, xml(Contents="<Key>f/b</Key>")) as (objects, requests):
        assert list(objects.paths(ObjectUrl("models", "f/"))) == ["a", "b"]
    assert "continuation-token=next" in requests[-1].path


@pytest.mark.parametrize(
    "variable", ["SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "botocore"]
)
def test_a_private_authority_works_once_the_machine_trusts_it(monkeypatch, tmp_path, variable):
    tls = server_context(tmp_path)
    monkeypatch.delenv("REQUESTS_CA_BUNDLE", raising=False)
    with storage(tls=tls) as (objects, _), pytest.raises(InvalidInput, match="SSL_CERT_FILE"):
        objects.write(URL, 1, [b"x"])
    if variable == "botocore":  # its own bundle still counts
        monkeypatch.setattr("botocore.httpsession.where", lambda: str(tmp_path / "ca.pem"))
    elif variable == "SSL_CERT_DIR":
        subprocess.run(["openssl", "rehash", tmp_path], check=True)
        monkeypatch.setenv(variable, str(tmp_path))
    else:
        monkeypatch.setenv(variable, str(tmp_path / "ca.pem"))
    with storage((200, b"data", {}), tls=tls) as (objects, _):
        assert list(objects.read(URL)) == [b"data"]

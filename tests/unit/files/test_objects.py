"""The S3 client talks only to its configured endpoint."""

import select
import socket
import sys
import threading
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from actors.backends.s3 import S3Objects
from actors.core.text.object_url import ObjectUrl
from actors.errors import Cancelled, ConfigError, InvalidInput
from jobd.node.config import load

pytestmark = pytest.mark.slow

URL = ObjectUrl("models", "a")


@contextmanager
def server(status=200, body=b"", **headers):
    """Yield the URL of a server that always gives this response, and the headers that it gets."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def respond(self):
            requests.append(self.headers)
            self.send_response(status)
            for name, value in (headers | {"Content-Length": str(len(body))}).items():
                self.send_header(name.replace("_", "-"), value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_HEAD = do_PUT = respond  # noqa: N815

        def log_message(self, *_):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as http:
        threading.Thread(target=http.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{http.server_port}", requests
        finally:
            http.shutdown()


def read(endpoint):
    with closing(S3Objects(endpoint, "home", "own-access", "own-secret")) as objects:
        return b"".join(objects.read(URL))


def test_the_environment_and_the_files_of_aws_have_no_say(monkeypatch, tmp_path):
    with server(body=b"data") as (endpoint, requests), server() as (other, strays):
        (tmp_path / "config").write_text("[ this is not a configuration")
        for name in ("AWS_ENDPOINT_URL_S3", "AWS_EC2_METADATA_SERVICE_ENDPOINT", "http_proxy"):
            monkeypatch.setenv(name, other)
        for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"):
            monkeypatch.setenv(name, str(tmp_path / "config"))
        for name in ("AWS_PROFILE", "AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN", "AWS_REGION"):
            monkeypatch.setenv(name, "foreign")
        monkeypatch.setenv("AWS_DEFAULTS_MODE", "auto")  # would ask the metadata service
        monkeypatch.setenv("no_proxy", "")
        assert read(endpoint) == b"data"
    (request,) = requests
    assert "Credential=own-access/" in request["Authorization"]
    assert "foreign" not in str(request) and not strays


@pytest.mark.parametrize("status", [301, 307])
def test_a_redirect_to_another_host_is_not_followed(status):
    with (
        server() as (other, strays),
        server(status, Location=other, x_amz_bucket_region="elsewhere") as (endpoint, _),
        pytest.raises(InvalidInput, match=f"s3://models/a: .* responded with {status}"),
    ):
        read(endpoint)
    assert not strays


def test_a_cancel_does_not_wait_for_a_silent_server():
    with socket.create_server(("127.0.0.1", 0)) as silent:

        def cancel_once_connected():
            if select.select([silent], [], [], 0)[0]:
                raise Cancelled("stop")

        endpoint = f"http://127.0.0.1:{silent.getsockname()[1]}"
        objects = S3Objects(endpoint, "home", "a", "b", cancel_once_connected)
        before = set(threading.enumerate())
        with closing(objects), pytest.raises(Cancelled):
            objects.check(URL)
        (request,) = set(threading.enumerate()) - before
        assert request.daemon, "it must not keep the node from exiting"
        connection, _ = silent.accept()
        with connection:
            connection.sendall(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")
            request.join()


def test_the_description_of_the_api_is_loaded_only_once(monkeypatch):
    with server(body=b"data") as (endpoint, _):
        read(endpoint)
        monkeypatch.delattr("botocore.loaders.JSONFileLoader.load_file")
        assert read(endpoint) == b"data"


def test_an_error_quotes_no_credentials():
    body = b"<Error><Code>InvalidAccessKeyId</Code><Message>own-access?</Message></Error>"
    with server(403, body) as (endpoint, _), pytest.raises(InvalidInput) as raised:
        read(endpoint)
    assert raised.value.message.endswith("InvalidAccessKeyId: ***?")


def test_a_node_without_the_extra_says_how_to_install_it(monkeypatch):
    monkeypatch.setitem(sys.modules, "botocore.exceptions", None)
    with server() as (endpoint, _), pytest.raises(InvalidInput, match=r"jobd-cluster\[s3\]"):
        read(endpoint)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("endpoint", "s3.example.org"),
        ("endpoint", "https://user:word@s3.example.org"),
        ("endpoint", "https://s3.example.org/bucket"),
        ("region", ""),
        ("secret_key_secret", "Not/A+Name"),
    ],
)
def test_a_wrong_setting_stops_the_start(key, value):
    with pytest.raises(ConfigError, match=rf"execution\.s3\.{key} is not valid"):
        load(None, {f"JOBD_CFG_EXECUTION__S3__{key.upper()}": value}, {})

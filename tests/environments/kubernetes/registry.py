"""A registry without a login, which a test can switch off. The engine's registry has its images."""

import base64
import http.client
import threading
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

_BEHIND = "127.0.0.1:5000"
_LOGIN = "jobd:secret"
_TLS_HANDSHAKE = b"\x16"


class Registry(ThreadingHTTPServer):
    """It answers 503 for the repositories in `failing`."""

    def __init__(self, cluster):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.cluster = cluster
        self.failing = set()

    def name(self, repository):
        return f"127.0.0.1:{self.server_port}/{repository}"

    def push(self, repository, version):
        """Push an image with the variable VERSION. The machine keeps its copy of that name."""
        built = f"example.test/{repository}:{version}"
        self.cluster.derive_image(built, {"Env": ["PATH=/bin", f"VERSION={version}"]})
        target = f"{_BEHIND}/{repository}:latest"
        self.cluster.images("push", "--plain-http", "-u", _LOGIN, target, built)


class _Handler(BaseHTTPRequestHandler):
    def handle(self):
        if self.rfile.peek(1).startswith(_TLS_HANDSHAKE):  # containerd then tries plain HTTP
            self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
        else:
            super().handle()

    def do_GET(self):
        if self.path.split("/")[2] in self.server.failing:
            self.send_error(503)
            return
        login = base64.b64encode(_LOGIN.encode()).decode()
        headers = {"Accept": self.headers.get("Accept", "*/*"), "Authorization": f"Basic {login}"}
        with closing(http.client.HTTPConnection(_BEHIND)) as behind:
            behind.request(self.command, self.path, headers=headers)
            response = behind.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())

    do_HEAD = do_GET  # noqa: N815

    def log_message(self, *_):
        pass


@contextmanager
def serving(cluster):
    """Run a registry. Call it from within the cluster's network."""
    with Registry(cluster) as registry:
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        yield registry
        registry.shutdown()

"""Package indexes on loopback. Each folder is an index, and `private` needs a password."""

from __future__ import annotations

import base64
import hashlib
import io
import threading
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import quote

_LOGIN = f"Basic {base64.b64encode(b'me:word').decode()}"
_used_ports: set[int] = set()


def sha256_of(file):
    return hashlib.sha256(file.read_bytes()).hexdigest()


class _Handler(SimpleHTTPRequestHandler):
    def send_head(self):
        if self.path.startswith("/private") and self.headers["Authorization"] != _LOGIN:
            return self.send_error(401)
        return super().send_head()

    def list_directory(self, path):
        if self.path.startswith("/flat"):  # such pages rarely have hashes
            return super().list_directory(path)
        page = "".join(
            f'<a href="{quote(file.name)}#sha256={sha256_of(file)}">{file.name}</a>'
            for file in sorted(Path(path).iterdir())
        )
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        return io.BytesIO(page.encode())


def _server_on_new_port(folder):
    """uv caches by URL, so a node would take an earlier index's files for those of this index."""
    while True:
        server = ThreadingHTTPServer(("127.0.0.1", 0), partial(_Handler, directory=folder))
        if server.server_port not in _used_ports:
            _used_ports.add(server.server_port)
            return server
        server.server_close()


@contextmanager
def serving_indexes(folder):
    """Yield the URL of a folder."""
    with _server_on_new_port(folder) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()

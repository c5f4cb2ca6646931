"""The program of a server's job. The first segment of a path names the method that responds.

With an argument, it responds to its readiness probe with 503 until that file exists.
"""
# ruff: noqa: N815, T201 -- the names of http.server, and the job's log

import hashlib
import json
import os
import socket
import struct
import sys
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        getattr(self, self.path.split("?")[0].split("/")[1] or "ready")()

    do_POST = do_PUT = do_PATCH = do_DELETE = do_HEAD = do_GET

    def ready(self):
        self._send(200 if all(Path(each).exists() for each in sys.argv[1:]) else 503)

    def echo(self):
        body = b"".join(self._pieces())
        about = {
            "method": self.command,
            "path": self.path,
            "headers": {name.lower(): value for name, value in self.headers.items()},
            "sha256": hashlib.sha256(body).hexdigest(),
            "job": os.environ["JOBD_JOB_ID"],
            "pid": os.getpid(),
            "version": os.environ.get("VERSION"),
        }
        self._send(200, json.dumps(about).encode())

    def page(self):
        headers = {
            "Set-Cookie": "a=1",
            "Content-Security-Policy": "script-src *",
            "Clear-Site-Data": '"storage"',
            "Location": self.path.partition("?")[2] or "http://localhost/echo/",
            "X-Model": "small",
        }
        self._send(307, b"<script></script>", headers)

    def v1(self):
        """Respond like vLLM with --api-key."""
        self._send(401, b'{"error": "Unauthorized"}')

    def named(self):
        """Send a header in the encoding that the query names."""
        name = "café".encode(self.path.partition("?")[2]).decode("latin-1")
        self._send(200, headers={"X-Name": name})

    def told(self):
        """Send the headers that the query names."""
        self._send(200, headers=dict.fromkeys(self.path.partition("?")[2].split("&"), "/private"))

    def talk(self):
        """Send each piece of the body back as soon as it arrives."""
        self._head(200, {"Transfer-Encoding": "chunked"})
        for piece in self._pieces():
            self.wfile.write(b"%x\r\n%b\r\n" % (len(piece), piece))
        self.wfile.write(b"0\r\n\r\n")

    def hold(self):
        """Begin a response, and wait for the connection to close."""
        self._head(200, {"Transfer-Encoding": "chunked"})
        self.wfile.write(b"1\r\n.\r\n")
        try:
            self.rfile.read()
        finally:
            print("hung up", flush=True)

    def flood(self):
        """Send a response without an end, until the connection closes."""
        self._head(200, {"Connection": "close"})
        try:
            while True:
                self.wfile.write(bytes(2**16))
        finally:
            print("hung up", flush=True)

    def half(self):
        self._head(200, {"Transfer-Encoding": "chunked"})
        self.wfile.write(b"1\r\n.\r\n")
        self.close_connection = True

    def plain(self):
        """Send a response that ends with its connection, which `?reset` breaks after the body."""
        self._head(200, {"Connection": "close"})
        self.wfile.write(b".")
        if self.path.endswith("?reset"):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.rfile.close()
            self.connection.close()

    def crash(self):
        print("crashing", flush=True)
        os._exit(3)

    def garbage(self):
        self.wfile.write(b"hello\r\n\r\n")
        self.close_connection = True

    def _pieces(self):
        if self.headers["Transfer-Encoding"] is None:
            yield self.rfile.read(int(self.headers["Content-Length"] or 0))
            return
        while size := int(self.rfile.readline(), 16):
            yield self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()

    def _head(self, status, headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def _send(self, status, body=b"", headers=None):
        self._head(status, {"Content-Length": str(len(body)), **(headers or {})})
        if self.command != "HEAD":
            self.wfile.write(body)

    def log_message(self, *_):
        pass


class Server(ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128

    def handle_error(self, *_):
        pass


if __name__ == "__main__":
    Server(("127.0.0.1", int(os.environ["JOBD_PORT"])), Handler).serve_forever()

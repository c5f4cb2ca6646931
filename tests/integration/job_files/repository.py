"""A Git repository that `git http-backend` serves on loopback."""

from __future__ import annotations

import os
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        variables = {
            "GIT_PROJECT_ROOT": str(self.server.folder),
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
            "CONTENT_TYPE": self.headers.get("Content-Type", ""),
            "REQUEST_METHOD": self.command,
            "PATH_INFO": path,
            "QUERY_STRING": query,
        }
        self.server.requests += 1
        if path.startswith("/moved"):
            self.wfile.write(f"HTTP/1.0 301 Moved\r\nLocation: {self.path[6:]}\r\n\r\n".encode())
            return
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        answer = subprocess.check_output(
            ["git", "http-backend"], input=body, env=os.environ | variables
        )
        self.wfile.write(b"HTTP/1.0 200 OK\r\n" + answer)

    def do_POST(self):
        self.do_GET()


class Repository(ThreadingHTTPServer):
    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.folder, self.requests = folder, 0
        self.url = f"http://localhost:{self.server_port}/.git"
        folder.mkdir()
        self.git("init", "-b", "main")

    def git(self, *arguments):
        author = ("-c", "user.name=A", "-c", "user.email=a@example.com")
        return subprocess.check_output(
            ["git", *author, *arguments], cwd=self.folder, text=True
        ).strip()

    def commit(self, files):
        for name, text in files.items():
            (self.folder / name).write_text(text)
            self.git("add", name)
        self.git("commit", "-m", "Change")
        return self.git("rev-parse", "HEAD")


@contextmanager
def served_repository(folder):
    with Repository(folder) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()

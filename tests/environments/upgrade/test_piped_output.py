"""Programs read the same output from jobctl as from that of the previous release."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from contextlib import contextmanager
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from actors.core.upgrade.skipping import PREVIOUS
from tests.environments.upgrade.releases import checkout_of
from tests.integration.screens.busy_node import busy_node
from tests.integration.screens.commands import SCREENS

FORMS = ("", " -o wide", " -o json", " -o yaml", " -o name")
# One process runs all commands, each with a file as its stdout, at a time that stands still.
DRIVER = """
import contextlib, json, shlex, sys, tempfile, time
from jobd.cli.__main__ import main
now, lines = json.load(sys.stdin)
time.time = lambda: now
results = {}
for line in lines:
    with tempfile.TemporaryFile("w+") as out, contextlib.redirect_stdout(out):
        try:
            main(shlex.split(line))
        except SystemExit as end:
            out.seek(0)
            results[line] = end.code, out.read()
json.dump(results | {"has rich": "rich" in sys.modules}, sys.stdout)
"""


@contextmanager
def repeating_proxy(node):
    """Yield the URL of a proxy that repeats the node's first response to each request."""

    @cache
    def response_to(method, path, body):
        headers = {"Authorization": f"Bearer {node.token}", "Content-Type": "application/json"}
        request = urllib.request.Request(node.url + path, body or None, headers, method=method)
        try:
            response = urllib.request.urlopen(request)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers.items(), response.read()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            path = re.sub(r"min_revision=\d+", "min_revision=1", self.path)  # it follows the node
            path = re.sub(r"limit=50\b", "limit=500", path)  # today's jobctl asks for all items
            status, headers, body = response_to(self.command, path, sent)
            self.send_response_only(status)
            for name, value in headers:
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        def do_POST(self):
            self.do_GET()

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.fixture(scope="module")
def outputs(tmp_path_factory):
    """The results of the release's jobctl, and those of today's."""
    folder = tmp_path_factory.mktemp("piped")
    pythons = (checkout_of(PREVIOUS) / ".venv/bin/python", sys.executable)
    with busy_node(folder) as node, repeating_proxy(node) as url:
        lines = [line + form for line in (*SCREENS, "top") for form in FORMS]
        order = json.dumps([time.time() + 600, lines]).encode()
        environment = {"HOME": str(folder), "JOBD_URL": url, "JOBD_TOKEN": node.token}
        options = {"input": order, "env": environment, "cwd": folder}
        return [
            json.loads(subprocess.check_output([python, "-c", DRIVER], **options))
            for python in pythons
        ]


@pytest.mark.parametrize("line", SCREENS)
def test_a_command_keeps_its_output_and_exit_code(outputs, line):
    released, current = outputs
    assert released[line][1]
    for form in FORMS:
        assert current[line + form] == released[line + form], form


def test_the_snapshot_of_top_keeps_its_layout(outputs):
    """Its first line has the uptime."""
    old, new = (results["top"][1].splitlines() for results in outputs)
    assert new[1:] == old[1:] and len(old) > 10


def test_no_command_loads_rich(outputs):
    assert not outputs[1]["has rich"]

"""Programs read the same output from jobctl as from that of 0.6.0, apart from new fields."""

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

from tests.environments.upgrade.releases import checkout_of
from tests.integration.screens.busy_node import busy_node
from tests.integration.screens.commands import SCREENS

FORMS = ("", " -o wide", " -o json", " -o yaml", " -o name")
RELEASED = [line for line in (*SCREENS, "top") if line != "definitions"]
NEW_COLUMNS = {"pipeline list": "STATE"}
NEW_FIELDS = ("runs", "started_by", "paused", "next_at")  # of a definition
NEW_OF_JOBS = (
    "has_saved",
    "notices ",
    "output_deleted ",
    "output_kept ",
    "result_limits ",
    "skipped_caches ",
)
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
        except KeyError:
            results[line] = "crashed", ""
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
            status, headers, body = response_to(self.command, self.path, sent)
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
    pythons = (checkout_of("0.6.0") / ".venv/bin/python", sys.executable)
    with busy_node(folder) as node, repeating_proxy(node) as url:
        lines = [line + form for line in RELEASED for form in FORMS]
        order = json.dumps([time.time() + 600, lines]).encode()
        environment = {"HOME": str(folder), "JOBD_URL": url, "JOBD_TOKEN": node.token}
        options = {"input": order, "env": environment, "cwd": folder}
        return [
            json.loads(subprocess.check_output([python, "-c", DRIVER], **options))
            for python in pythons
        ]


def without_column(table, title):
    """Since 0.7.0, `job compare` names the changed files in place of their digest."""
    start, end = re.search(rf"\b{title} +", table).span()
    return "\n".join(row[:start] + row[end:] for row in table.splitlines())


def rows_of(text):
    """The old jobctl prints the new node's fields, which its own release didn't have."""
    return [row for row in text.splitlines() if not row.startswith(NEW_OF_JOBS)]


def without_additions(line, old, new):
    old_rows, rows = rows_of(old), rows_of(new)
    title = NEW_COLUMNS.get(line)
    if title and rows[0].endswith(title):
        return [row[: rows[0].index(title)].rstrip() for row in rows]
    added = set(NEW_FIELDS) - {row.partition(" ")[0] for row in old_rows}
    return [row for row in rows if row.partition(" ")[0] not in added]


@pytest.mark.parametrize("line", [line for line in RELEASED if line != "top"])
def test_a_command_keeps_its_output_and_exit_code(outputs, line):
    released, current = outputs
    assert released[line][1]
    for form in FORMS:
        (old_code, old), (code, new) = released[line + form], current[line + form]
        if line + form == "gpu list -o name":
            assert (old_code, new) == ("crashed", "gpu/GPU-4090\n")
            continue
        assert code == old_code != "crashed", form
        if line.startswith("job compare") and form in ("", " -o wide"):
            old, new = without_column(old, "files"), without_column(new, "files")
        assert without_additions(line, old, new) == rows_of(old), form


def test_the_snapshot_of_top_keeps_its_layout(outputs):
    """Its first line has the uptime, and 0.6.0 padded the ends of its lines."""
    old, new = ([row.rstrip() for row in results["top"][1].splitlines()] for results in outputs)
    assert new[1:] == old[1:] and len(old) > 10


def test_no_command_loads_rich(outputs):
    assert [results["has rich"] for results in outputs] == [True, False]

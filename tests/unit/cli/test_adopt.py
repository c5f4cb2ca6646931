"""`jobctl cluster adopt` replaces a worker's state, which may be the only copy of new records."""

import io
import json
import sys


def test_you_can_decline_before_a_worker_loses_its_newer_records(served, jobctl, monkeypatch):
    node = json.loads(jobctl("api", "GET", "/status").out)["node"]
    terminal = io.StringIO("n\n")
    terminal.isatty = lambda: True
    monkeypatch.setattr(sys, "stdin", terminal)
    declined = jobctl("cluster", "adopt", node)
    assert declined.code != 0
    assert f"backup create DIR --from {node}" in declined.err and "waiting" not in declined.err

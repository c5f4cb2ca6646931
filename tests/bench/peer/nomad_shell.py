"""A shell command as a dispatch of a parameterized batch job of Nomad, through its HTTP API."""

from __future__ import annotations

import json
import os
import threading
from http.client import HTTPConnection
from typing import Any, Final

from tests.bench.peer.ledger_jobs import WAIT_S, Run

_TASK: Final = {
    "Name": "shell",
    "Driver": "raw_exec",
    "Config": {"command": "/bin/sh", "args": ["-c", "${NOMAD_META_command}"]},
    "Resources": {"CPU": 100, "MemoryMB": 64},
}
_JOB: Final = {
    "ID": "shell",
    "Type": "batch",
    "ParameterizedJob": {"MetaRequired": ["command"]},
    "TaskGroups": [{"Name": "shell", "Tasks": [_TASK]}],
}


class _Api(threading.local):
    """Keeps a connection for each thread."""

    def __init__(self) -> None:
        address = os.environ["NOMAD_ADDR"].removeprefix("http://")
        self._connection = HTTPConnection(address, timeout=WAIT_S)

    def call(self, method: str, path: str, body: Any = None) -> tuple[Any, str | None]:
        """Return the answer's JSON, and the index after which a blocking query goes on."""
        self._connection.request(method, f"/v1{path}", body and json.dumps(body).encode())
        response = self._connection.getresponse()
        text = response.read()
        assert response.status == 200, (response.status, text)
        return json.loads(text), response.getheader("X-Nomad-Index")


def connect() -> Run:
    """Register the job with the agent that NOMAD_ADDR names."""
    api = _Api()
    api.call("POST", "/jobs", {"Job": _JOB})

    def run(command: str) -> None:
        made, index = api.call("POST", "/job/shell/dispatch", {"Meta": {"command": command}})
        path, states = f"/job/{made['DispatchedJobID']}/allocations", set[str]()
        while "complete" not in states:  # if the job is stuck, the connection times out
            allocations, index = api.call("GET", f"{path}?index={index}")
            states = {each["ClientStatus"] for each in allocations}
            assert "failed" not in states, allocations

    return run

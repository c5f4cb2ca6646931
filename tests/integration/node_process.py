"""A real node process on ports of its own, and a client that speaks to it as any user would."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from actors import limits
from actors.backends.machine.proc import name_of
from actors.backends.spool.endpoint import socket_path, used_seats
from actors.core.spec.job_types import JOB_TYPES
from jobd.system.machine import MACHINE_HEADER, this_machine
from jobd.system.process_tree import below
from tests.support.forking.commands import NODE, forked, kill_with_history, pid_of_fork

_JOINING_NAMESPACES = ("ip", "nsenter")  # the only prefixes whose effect a fork inherits
TERMINAL = ("succeeded", "failed", "cancelled", "expired")


class Refused(Exception):
    """The node answered with a problem."""

    def __init__(self, status: int, body: dict[str, Any]) -> None:
        super().__init__(f"{status} {body}")
        self.status = status
        self.body = body


def until(condition: Callable[[], Any], timeout_s: float = 60.0) -> Any:
    """Return the first true value of a condition. Fails after the timeout."""
    began = time.monotonic()
    while True:
        value = condition()
        if value:
            return value
        waited_s = time.monotonic() - began
        assert waited_s < timeout_s, f"not within {timeout_s} s: {condition}"
        time.sleep(min(0.01 + waited_s / 20, 0.1))  # polling competes with the nodes for CPU


def _open_files(pid: int) -> Iterator[str]:
    with contextlib.suppress(OSError):  # the process has exited
        for fd in Path(f"/proc/{pid}/fd").iterdir():
            with contextlib.suppress(OSError):  # it has closed this file
                yield str(fd.readlink())


class NodeProcess:
    """`jobd start` on a data directory."""

    def __init__(self, data: Path, *args: str) -> None:
        self.data = data
        self.program: tuple[str, ...] = ("-m", "jobd")
        self.prefix: tuple[str, ...] = ()  # what becomes the node by exec
        self.environment: dict[str, str] = {}
        self._args = args
        self._patches = ""
        self._process: subprocess.Popen[bytes] | None = None
        self._pid = 0
        self.url = ""
        self.token = ""

    def use_python(self, python: Path) -> None:
        """Run the JobD of another environment. Its child processes would ignore PYTHONPATH."""
        self.prefix = ("sh", "-c", 'shift; exec "$0" "$@"', str(python))
        self.environment["PYTHONSAFEPATH"] = "1"  # or the working directory's JobD comes first

    def patch(self, code: str) -> NodeProcess:
        """Run this code in the node before it starts. A fork has already imported its modules."""
        self._patches += f"{code}\n"
        self.program = ("-c", f"{self._patches}from jobd.__main__ import main; main()")
        return self

    def lower(self, **values: float) -> NodeProcess:
        """Change limits in the node's own process, which must read them as `limits.NAME`."""
        assert values.keys() <= vars(limits).keys(), values
        return self.patch(f"from actors import limits; vars(limits).update({values})")

    def start(self, timeout_s: float = 60.0) -> NodeProcess:
        """Start it and wait until it takes work."""
        self.launch()
        until(self._found, timeout_s)
        until(self._ready, timeout_s)
        return self

    def launch(self) -> None:
        """Start it."""
        (self.data / "run" / "node.json").unlink(missing_ok=True)
        log = self.data.parent / f"{self.data.name}.log"
        ports = [f"{flag}=127.0.0.1:0" for flag in ("--http", "--cluster", "--metrics")]
        arguments = ["start", "--data", str(self.data), *ports, *self._args]
        environment = os.environ | self.environment
        command = real = [sys.executable, *self.program, *arguments]
        if not self.prefix or self.prefix[0] in _JOINING_NAMESPACES:
            command = forked(real, environment, NODE)
        with log.open("ab") as stderr:
            process = subprocess.Popen([*self.prefix, *command], stderr=stderr, env=environment)
        self._process, self._pid = process, process.pid if command == real else pid_of_fork(process)

    def is_serving(self) -> bool:
        """Whether its API responds, even if it takes no work yet. Fails if it has exited."""
        return self._found()

    def is_ready(self) -> bool:
        """Whether it takes work. Fails if it has exited."""
        return self._found() and self._ready()

    def _found(self) -> bool:
        assert self._process is not None
        assert self._process.poll() is None, self.log()
        file = self.data / "run" / "node.json"
        if not file.exists():
            return False
        self.url = json.loads(file.read_text())["url"]
        self.token = (self.data / "admin.token").read_text().strip()
        return True

    def _ready(self) -> bool:
        try:
            with urllib.request.urlopen(f"{self.url}/readyz", timeout=5) as answer:
                return bool(answer.status == 200)
        except urllib.error.HTTPError as refused:
            refused.close()
        except OSError:
            pass
        return False

    def log(self) -> str:
        """What the node said on stderr."""
        return (self.data.parent / f"{self.data.name}.log").read_text()

    @property
    def pid(self) -> int:
        """The node's process id."""
        assert self._process is not None
        return self._pid

    def kill(self) -> None:
        """Kill -9."""
        assert self._process is not None
        if self._process.poll() is None:
            kill_with_history(self.pid)
        self._process.wait()

    def stop(self) -> int:
        """SIGTERM; return the exit code."""
        assert self._process is not None
        if self._process.poll() is None:
            self._process.send_signal(signal.SIGTERM)
        return self._process.wait(60)

    def signal_stop(self) -> None:
        """SIGTERM, without waiting for the end."""
        assert self._process is not None
        self._process.send_signal(signal.SIGTERM)

    def exit_code(self) -> int:
        """Wait for an end that it comes to by itself; return the exit code."""
        assert self._process is not None
        return self._process.wait(60)

    def end(self) -> None:
        """Kill the node, its job supervisors and their jobs, which would outlive them."""
        if self._process is not None and self._process.poll() is None:
            self.kill()
        folders = [self.data / job_type.directory for job_type in JOB_TYPES.values()]
        for folder, seat in [(each, seat) for each in folders for seat in {0, *used_seats(each)}]:
            pid = self.supervisor_pid(folder, seat)
            for each in () if pid is None else (pid, *below(pid)):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(each, signal.SIGKILL)

    def supervisor_pid(self, data: Path | None = None, seat: int = 0) -> int | None:
        """The process id of the job supervisor that serves this data directory, or another."""
        lock = str(socket_path(data or self.data, seat).with_suffix(".lock"))
        if not Path(lock).exists():
            return None
        pids = map(int, filter(str.isdigit, os.listdir("/proc")))  # noqa: PTH208 - the numbers
        helpers = (pid for pid in pids if name_of(pid).startswith("jobd: "))
        return next((pid for pid in helpers if lock in _open_files(pid)), None)

    # -- HTTP

    def call(
        self,
        method: str,
        path: str,
        body: Any = None,
        headers: dict[str, str] | None = None,
        timeout_s: float = 70,
    ) -> Any:
        """Call the API; raises Refused for anything but 2xx."""
        data = body if isinstance(body, bytes) else None
        if body is not None and data is None:
            data = json.dumps(body).encode()
        request = urllib.request.Request(
            f"{self.url}/api/v1{path}",
            data=data,
            method=method,
            headers={
                "Authorization": f"Bearer {self.token}",
                "Content-Type": "application/json",
                MACHINE_HEADER: this_machine(),
                **(headers or {}),
            },
        )
        try:
            with urllib.request.urlopen(request, timeout=timeout_s) as response:
                text = response.read()
                return json.loads(text) if text else None
        except urllib.error.HTTPError as error:
            with error:
                raise Refused(error.code, json.loads(error.read() or b"{}")) from None

    def submit(self, **spec: Any) -> str:
        """Submit a command job and return its id."""
        made = self.call("POST", "/jobs", {"name": "test", "type": "command", **spec})
        job_id: str = made["id"]
        return job_id

    def has_trigger(self, name: str) -> bool:
        """Return whether a trigger or a server of this name exists."""
        return any(
            each["name"] == name for each in self.call("GET", "/triggers?limit=500")["items"]
        )

    def checkpoint(self, job_id: str) -> Path:
        """Return the checkpoint directory that a job has created."""
        return self.data / f"work/{job_id}.00000.0000/checkpoint"

    def job(self, job_id: str) -> dict[str, Any]:
        """Return a job."""
        job: dict[str, Any] = self.call("GET", f"/jobs/{job_id}")
        return job

    def ended(self, job_id: str) -> dict[str, Any]:
        """Wait for a job's end and return it."""
        job: dict[str, Any] = self.call("GET", f"/jobs/{job_id}?wait=60s&until=terminal")
        assert job["state"] in TERMINAL, job
        return job

    def logs(self, job_id: str, **query: Any) -> list[dict[str, Any]]:
        """Return all records of a job's log."""
        records: list[dict[str, Any]] = []
        after = 0
        while True:
            text = "&".join(f"{k}={v}" for k, v in {**query, "from": after}.items())
            page = self.call("GET", f"/jobs/{job_id}/logs?{text}")
            records.extend(page["items"])
            if page["next_from"] == after or not page["items"]:
                return records
            after = page["next_from"]


@contextlib.contextmanager
def running(
    data: Path, *args: str, environment: dict[str, str] | None = None
) -> Iterator[NodeProcess]:
    """Run a node for a test."""
    node = NodeProcess(data, *args)
    node.environment |= environment or {}
    try:
        yield node.start()
    finally:
        node.end()

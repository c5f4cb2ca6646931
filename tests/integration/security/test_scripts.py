"""Hostile scripts end in time, with a reason, and the next script on the same worker runs."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from tests.integration.security.hostile_scripts import (
    NEXT,
    PATIENCE_MS,
    TIMEOUT_MS,
    Ground,
    hostile,
)

ATTACK = """
import socket, os, mmap
from actors.runners.javascript.sandbox import confine

assert not confine(1 << 24)
tried = {
    "open a file": lambda: open("/proc/self/status"),
    "list a directory": lambda: os.listdir("/"),
    "open a socket": lambda: socket.socket(),
    "start a process": lambda: os.fork(),
    "run a program": lambda: os.execv("/bin/true", ["true"]),
    "end another process": lambda: os.kill(os.getppid(), 0),
    "run what it writes": lambda: mmap.mmap(-1, 4096, prot=mmap.PROT_EXEC | mmap.PROT_WRITE),
}
for what, attempt in tried.items():
    try:
        attempt()
    except PermissionError:
        continue
    raise SystemExit(f"it could {what}")
"""


def test_hostile_scripts_end_in_time_and_harm_no_other(tmp_path: Path) -> None:
    codes: dict[str, str] = {}
    for name, code in hostile():
        codes |= {name: code, f"after {name}": NEXT}
    ground = Ground(tmp_path)
    for name, exit_record in ground.run(codes):
        if codes[name] == NEXT:
            ended = exit_record.reason, exit_record.code, exit_record.output
            assert ended == ("exit", 0, json.dumps(name).encode()), (name, exit_record)
        else:
            assert exit_record.reason in ("exit", "timeout", "oom"), (name, exit_record)
            took_ms = exit_record.ended_ms - exit_record.started_ms
            assert took_ms < TIMEOUT_MS + PATIENCE_MS, name
    ground.close()


def test_a_confined_process_reaches_nothing() -> None:
    tried = subprocess.run([sys.executable, "-c", ATTACK], capture_output=True, text=True)
    assert (tried.returncode, tried.stderr) == (0, "")

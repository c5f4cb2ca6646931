"""A real job supervisor in which a function fails, every time, for the attempt named after it."""

from __future__ import annotations

import asyncio
import os
import pkgutil
import subprocess
import sys
from contextlib import asynccontextmanager
from pathlib import Path

from msgspec.structs import replace

from actors.backends.machine.proc import mark_of_process
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.launch import SecretValues
from actors.core.supervisor.supervisor_protocol import Ack, Kill, Start
from actors.runners.job_supervisor.process_tree import descendants_of, kill_all
from tests.integration.node_process import until
from tests.integration.supervisor.node import Node, attempt, is_alive, serves

SECRET = "hunter2-hunter2"
COMMON = {
    "attempts:Attempts._start": "run",
    "attempt:Attempt.started": "run",
    "attempt:Attempt.wrote": "run",
    "attempt:Attempt.blame": "stop",
    "attempt:Attempt._with_output": "exit",
}
_PACKAGE = "actors.runners.job_supervisor"
_PROGRAM = """
import sys
from pathlib import Path
from pkgutil import resolve_name
from actors.runners.job_supervisor.__main__ import serve
from tests.integration.supervisor.faulty import plant
data, runner, *functions = sys.argv[1:]
for function in functions:
    plant(function)
serve(Path(data), make_runner=resolve_name(runner))
"""


def name_of(function):
    return "".join(filter(str.isalnum, function.partition(":")[2]))


def _leads_to(key, value):
    if isinstance(value, str):
        return value == key
    if isinstance(value, dict):
        return key in value.values()
    parts = (getattr(value, name, None) for name in ("key", "attempt", "call"))
    parts = value if isinstance(value, tuple) else parts
    return any(_leads_to(key, part) for part in parts if part is not None)


def plant(function):
    module, _, path = function.partition(":")
    owner, _, name = path.rpartition(".")
    owner = pkgutil.resolve_name(f"{_PACKAGE}.{module}:{owner}")
    real, key = getattr(owner, name), attempt(name_of(function))

    def faulty(*arguments, **options):
        if _leads_to(key, arguments):
            raise RuntimeError(f"planted with {SECRET}")
        return real(*arguments, **options)

    setattr(owner, name, faulty)


@asynccontextmanager
async def faulty_supervisor(data, runner, functions):
    """Yield a node whose supervisor has these faults."""
    runner = runner if runner.startswith("tests.") else f"{_PACKAGE}.{runner}"
    command = [sys.executable, "-c", _PROGRAM, str(data), runner, *functions]
    with subprocess.Popen(command, cwd=Path(__file__).parents[3]) as process:
        node = Node(data)
        try:
            until(lambda: serves(data))
            assert (await node.connect()).welcome.pid == process.pid
            yield node
        finally:
            await node.client.close()
            kill_all([process.pid, *descendants_of(process.pid)])


def check(data, runner, faults, short, long, check_ended=lambda _: None, frames=()):
    async def play():
        async with faulty_supervisor(data, runner, faults) as node:
            for frame in frames:
                node.client.send(frame)
            await _check_faults(node, faults, short, long, lambda: check_ended(node))

    asyncio.run(play())


async def _check_faults(node, faults, short, long, check_ended):
    """Check that each fault fails only its attempt. `faults` says how to reach each function.

    The launch `short` succeeds at once, and `long` writes a line and goes on.
    """
    pid, errors = node.welcome.pid, node.data / "run/jobs.err"
    short, long = (replace(e, secrets=SecretValues({"KEY": SECRET})) for e in (short, long))
    await node.start(long, "bystander")
    for function, how in faults.items():
        key = attempt(name := name_of(function))
        node.client.send(Start(key, 1, short if how == "exit" else long))
        if how == "stop":
            await node.wrote(name)
            node.client.send(Kill(key, "user", 1))
        end = await node.ended(name)
        assert "internal error (RuntimeError: planted with" in end.detail, function
        assert end.reason in ("spawn", "lost", "killed"), function
        assert "may still be running" not in end.detail, errors.read_text()
        assert f"internal error in {key}:\nTraceback" in errors.read_text()
        assert SECRET not in end.detail + errors.read_text()
        assert mark_of(key) not in map(mark_of_process, filter(is_alive, descendants_of(pid)))
        check_ended()
        node.client.send(Ack(key))
    assert (await node.run(short, "next")).code == 0
    before_s = _cpu_s(pid)
    await asyncio.sleep(0.3)
    assert _cpu_s(pid) - before_s < 0.1, "it spins"
    assert errors.read_text().count("internal error") <= 2 * len(faults)
    node.client.send(Kill(attempt("bystander"), "user", 0))
    end = await node.ended("bystander")
    assert (end.reason, end.kill_reason, "internal" in end.detail) == ("killed", "user", False)


def _cpu_s(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

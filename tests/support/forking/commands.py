"""Decide which commands are forked, and run the server that forks them."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from actors.backends.machine.proc import read_proc

NODE, HISTORY = "jobd", "jobd.node.wiring.history"
# The server of each program imports these modules, including those that the program loads later.
IMPORTS = {
    NODE: (
        *("jobd.__main__", "jobd.node.boot", "jobd.node.telemetry.logs"),
        *("uvloop", "jsonschema", "croniter", "encodings.idna"),
        *("actors.backends.security.certificates", "actors.backends.security.seal_box"),
        *("jobd.cli.__main__", "jobd.cli.cluster.backup", "jobd.node.wiring.restored_keys"),
        "tests.support.forking.warm_node",
    ),
    HISTORY: (HISTORY,),
    "jobd.cli": (
        "jobd.cli.__main__",
        "jobd.cli.jobs.job",
        "jobd.cli.pipelines.run",
        "jobd.cli.verbs.verbs",
        "jobd.cli.specs.sent_files",
        "jobd.client.job_download",
        "jobd.transport.http_connection",
        "encodings.idna",
    ),
    "actors.runners.job_supervisor": (
        "actors.runners.job_supervisor.__main__",
        "actors.runners.job_supervisor.containers.runner",
        "actors.runners.job_supervisor.containers.docker.engine",
        "actors.runners.job_supervisor.python.runner",
        "actors.runners.job_supervisor.scripts.runner",
    ),
    "actors.backends.alerts": (
        "actors.backends.alerts.__main__",
        "tests.support.forking.warm_alerts",
    ),
}
# LD_LIBRARY_PATH is only for the probes of GPUs, which are never forks.
_READ_AT_START = ("PYTHON", "LD_PRELOAD", "MALLOC_", "LANG", "LC_", "SSL_CERT_")
_HERE = Path(__file__).parent
_SERVERS_VARIABLES = dict(os.environ)

sockets: Path | None = None  # the folder of the servers' sockets, if commands are to be forked


@contextmanager
def fork_servers() -> Iterator[None]:
    """Fork commands until the end of the block. Each server imports at its first request."""
    global sockets
    variables = _SERVERS_VARIABLES | {"PYTHONHASHSEED": "random"}
    with (
        tempfile.TemporaryDirectory(prefix="forks-") as folder,
        subprocess.Popen(
            [sys.executable, "-m", "tests.support.forking.server", folder],
            cwd=_HERE.parents[2],
            env=variables,
            stdin=subprocess.PIPE,
            process_group=0,
        ) as starter,
    ):
        assert starter.wait() == 0
        sockets = Path(folder)
        try:
            yield
        finally:
            sockets = None


def forked(command: Sequence[str], environment: Mapping[str, str], server: str = "") -> list[str]:
    """Return the stand-in of `python [-I] -m MODULE …`, or the command if it needs a real start.

    `server` names the program whose imports the module needs, if that is another program. With
    a server, the command may also be `python -c CODE …`.
    """
    match command:
        case [sys.executable, "-m" | "-c", module, *_] | [sys.executable, "-I", "-m", module, *_]:
            server = server or module
            if sockets and server in IMPORTS and _starts_like_the_servers(command, environment):
                stand_in = [sys.executable, "-I", "-S", str(_HERE / "stand_in.py")]
                return [*stand_in, str(sockets / server), *command]
    return list(command)


def _starts_like_the_servers(command: Sequence[str], environment: Mapping[str, str]) -> bool:
    names = (name for name in environment if name.startswith(_READ_AT_START))
    if command[1] == "-I":  # this option makes Python ignore its own variables
        names = (name for name in names if not name.startswith("PYTHON"))
    return all(environment[name] == _SERVERS_VARIABLES.get(name) for name in names)


def _fork_of(stand_in: int) -> int | None:
    with suppress(FileNotFoundError):
        return int((sockets / str(stand_in)).readlink().name)
    return None


def kill_with_history(node: int) -> None:
    """Kill a node. A real history dies at once, but a fork would write on for a moment."""
    with suppress(ProcessLookupError):
        os.kill(node, signal.SIGSTOP)  # or it could start a history after this search
        arguments = f"\0-m\0{HISTORY}\0".encode()
        children = read_proc(f"/proc/{node}/task/{node}/children").split()
        for child in map(int, children if sockets else ()):
            if arguments in read_proc(f"/proc/{child}/cmdline"):
                for pid in filter(None, (_fork_of(child), child)):
                    with suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
        os.kill(node, signal.SIGKILL)


def pid_of_fork(stand_in: subprocess.Popen[bytes]) -> int:
    """Wait for the fork of a stand-in, and return its pid."""
    while stand_in.poll() is None:
        if pid := _fork_of(stand_in.pid):
            return pid
        time.sleep(0.005)
    return stand_in.pid  # both have exited

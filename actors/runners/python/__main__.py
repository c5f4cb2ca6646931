"""`python -m actors.runners.python`: the fork server for one module of Python jobs.

With a file descriptor or a path as its argument, it is instead the new interpreter of one attempt.
"""

from __future__ import annotations

import json
import os
import socket
import sys
from functools import partial
from typing import Any, Final, NoReturn

from actors.core.python.preload import NONE, trusted_packages
from actors.core.python.variables import WORKER
from actors.runners.fork_server.server import Run, serve
from actors.runners.python import hold_environment
from actors.runners.python.job_module import JobModule
from actors.runners.python.preloading import needs_new_interpreter, renew
from actors.runners.python.running import run

# The modules that each attempt with a feature would otherwise load. Sockets use the codec.
_IMPORTS: Final = {
    "durable": "import actors.runners.python.durable, encodings.idna\n"
    "import jobd.functions.recorded_step, jobd.functions.step",
    "worker": "import actors.runners.python.worker",
    "setup": "import pkgutil",
    "convert": "import actors.runners.python.converting",
}


def _load(what: Any, preload: bool) -> Run:
    choice = what["preload"]
    trusted = trusted_packages(choice)
    if choice == NONE or needs_new_interpreter(what["code"], trusted):
        return partial(_run_anew, what)
    module = JobModule(what["module"], what["code"])
    if preload:
        own_imports = "\n".join(line for key, line in _IMPORTS.items() if what.get(key))
        module.preload(trusted, own_imports, has_setup=bool(what.get("setup")))

    def run_forked(call: Any) -> NoReturn:
        renew()
        _run(module, call)

    return run_forked


def _run_anew(what: Any, call: Any) -> NoReturn:
    """Replace the attempt's process, which has its limits and variables, by a new interpreter."""
    job = json.dumps([what["module"], what["code"], call]).encode()
    # A pipe would count towards the user's quota, and a file towards the job's limit `fsize`.
    theirs, ours = socket.socketpair()
    ours.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, len(job))  # nobody reads it yet
    ours.setblocking(False)
    ours.sendall(job)
    theirs.set_inheritable(True)
    os.execv(sys.executable, [*sys.orig_argv, str(theirs.fileno())])  # noqa: S606


def _run_from(source: str) -> NoReturn:
    with open(int(source) if source.isdecimal() else source, "rb") as file:  # noqa: PTH123
        path, code, call = json.load(file)
    _run(JobModule(path, code), call)


def _run(module: JobModule, call: Any) -> NoReturn:
    if WORKER not in os.environ:
        run(module, call)
    from actors.runners.python.worker import work

    work(module)


if __name__ == "__main__":
    hold_environment()
    if sys.argv[1:]:
        _run_from(sys.argv[1])
    serve(_load)

"""Run one attempt of a Python job in this process, and exit."""

from __future__ import annotations

import atexit
import gc
import os
import sys
from typing import Any, NoReturn

from actors.runners.python.boundary import Boundary
from actors.runners.python.calls import call_function
from actors.runners.python.event_loop import EventLoop
from actors.runners.python.helper_processes import children, stop_children
from actors.runners.python.job_module import JobModule
from actors.runners.python.sent_files import SentFiles
from actors.runners.python.tracebacks import fail, install_hook
from actors.runners.python.unwinding import die_if_stopped


def run(module: JobModule, call: Any) -> NoReturn:
    """Run a module. `call` is its function or None, its arguments, and its secrets' names."""
    function, args, secrets = call
    sys.argv = [module.path, *args]
    install_hook()
    if function is None:
        try:
            module.run_as_script()
        except Exception as error:
            sys.exit(fail(error))
        sys.exit()
    servers: set[int] = set()  # of the setup and the imports; they aren't unfinished work

    def load() -> Any:
        found = module.function(function)
        servers.update(children())
        return found

    code = call_function(load, secrets, Boundary(EventLoop()), SentFiles())
    die_if_stopped()
    clean_up(module)
    stop_children(servers)
    os._exit(code)


def clean_up(module: JobModule) -> None:
    """Do the parts of Python's exit that jobs rely on. A full exit outlasts a short job."""
    if threading := sys.modules.get("threading"):
        threading._shutdown()
    atexit._run_exitfuncs()
    module.release()
    gc.collect()
    for stream in (sys.stdout, sys.stderr):
        if stream is not None and not getattr(stream, "closed", False):
            stream.flush()

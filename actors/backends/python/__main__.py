"""`python -m actors.backends.python`: the fork server for one module of Python jobs."""

from __future__ import annotations

from functools import partial
from typing import Any

from actors.backends.fork_server.server import Run, serve
from actors.backends.python import hold_environment
from actors.backends.python.job_module import JobModule
from actors.backends.python.running import run


def _load(what: Any, preload: bool) -> Run:
    module = JobModule(what["module"], what["code"])
    if preload:
        module.preload()
    return partial(run, module)


if __name__ == "__main__":
    hold_environment()
    serve(_load)

"""JobD's node process, API, command line and client library, built on the `actors` package.

    on a node      node, and what starts one: service, upgrade and dev
    on a laptop    cli, repl, functions, django and testing, over client, files and transport
    on both        api, discovery, release, system, tls, tunnel and ui

This module is also the public API for running Python functions as jobs (`docs/guides/python.md`):

    import jobd

    @jobd.job(retry={"max_attempts": 3})
    def square(x: int) -> int:
        return x * x

    assert square.submit(4).result() == 16

Names are loaded on first use (PEP 562), so `import jobd` loads almost nothing else.
"""

from __future__ import annotations

import importlib
import os
from typing import TYPE_CHECKING, Any, Final


def _warn_of_both_wheels() -> None:
    """Warn if both wheels are installed here. A job's environment has both, but no RECORD."""
    folder = os.path.dirname(__path__[0])  # noqa: PTH120 - pathlib takes long to load
    try:
        names = [name for name in os.listdir(folder) if name.startswith("jobd_cl")]  # noqa: PTH208
    except OSError:
        return
    installed = (name for name in names if os.access(f"{folder}/{name}/RECORD", os.F_OK))
    if {name.partition("-")[0] for name in installed} >= {"jobd_client", "jobd_cluster"}:
        import warnings

        warnings.warn(
            f"jobd-client and jobd-cluster overwrite each other's files in {folder}. Run "
            "`pip uninstall jobd-client jobd-cluster`, and install only one of them again; "
            "jobd-cluster includes the client.",
            RuntimeWarning,
            stacklevel=1,
        )


_warn_of_both_wheels()

__all__ = [
    "App",
    "Call",
    "DeployedFunction",
    "Fatal",
    "File",
    "JobFailed",
    "JobFunction",
    "NotFound",
    "NotJson",
    "Retry",
    "Server",
    "ServerUnavailable",
    "__version__",
    "get_function",
    "get_server",
    "job",
    "method",
    "report",
    "server",
    "sleep",
    "step",
    "testing",
]

_PLACES: Final = {
    "App": "jobd.functions.app",
    "Call": "jobd.functions.call",
    "DeployedFunction": "jobd.functions.by_name",
    "Fatal": "actors.core.python.failures",
    "File": "actors.values.file",
    "JobFailed": "jobd.functions.failure",
    "JobFunction": "jobd.functions.function",
    "NotFound": "actors.errors",
    "NotJson": "actors.core.python.plain_json",
    "Retry": "jobd.functions.failure",
    "Server": "jobd.functions.server",
    "ServerUnavailable": "jobd.functions.failure",
    "get_function": "jobd.functions.by_name",
    "get_server": "jobd.functions.server",
    "job": "jobd.functions.function",
    "method": "jobd.functions.server",
    "report": "jobd.functions.report",
    "server": "jobd.functions.server",
    "sleep": "jobd.functions.sleep",
    "step": "jobd.functions.step",
}

if TYPE_CHECKING:
    from actors.core.python.failures import Fatal
    from actors.core.python.plain_json import NotJson
    from actors.errors import NotFound
    from actors.values.file import File
    from jobd import testing
    from jobd.functions.app import App
    from jobd.functions.by_name import DeployedFunction, get_function
    from jobd.functions.call import Call
    from jobd.functions.failure import JobFailed, Retry, ServerUnavailable
    from jobd.functions.function import JobFunction, job
    from jobd.functions.report import report
    from jobd.functions.server import Server, get_server, method, server
    from jobd.functions.sleep import sleep
    from jobd.functions.step import step

    __version__: str
else:

    def __getattr__(name: str) -> Any:
        if name == "__version__":  # reading metadata costs a command line 20 ms
            from importlib.metadata import PackageNotFoundError, version

            try:
                globals()[name] = version("jobd-cluster")
            except PackageNotFoundError:
                globals()[name] = version("jobd-client")
            return globals()[name]
        if name == "testing":
            return importlib.import_module("jobd.testing")
        if name not in _PLACES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = globals()[name] = getattr(importlib.import_module(_PLACES[name]), name)
        return value

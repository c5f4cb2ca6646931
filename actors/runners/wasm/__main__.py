"""`python -m actors.runners.wasm`: the fork server for WebAssembly jobs.

The server only imports Wasmtime. An engine starts threads, which a forked child would wait for
forever, so each child creates its own.
"""

from __future__ import annotations

import os
import sys
from typing import Any, NoReturn

from actors.runners.fork_server.failure import report_failure
from actors.runners.fork_server.server import serve
from actors.runners.wasm.call import GuestCall, GuestFailed
from actors.runners.wasm.guest import run_guest


def _run(fields: list[Any]) -> NoReturn:
    try:
        code = run_guest(GuestCall(*fields))
        if code:
            report_failure("")  # replaces the guest's output, which may look like such a report
    except GuestFailed as failure:
        report_failure(str(failure), failure.reason)
        code = failure.exit_code
    except OSError as error:
        report_failure(f"the module can't be started: {error}", "spawn")
        code = 1
    sys.stderr.flush()
    os._exit(code)


if __name__ == "__main__":
    serve(lambda _what, _preload: _run)

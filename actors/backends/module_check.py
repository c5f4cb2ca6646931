"""Check that a JavaScript module compiles, in a separate process: a node never parses user code."""

from __future__ import annotations

import asyncio
import resource
import signal
import sys
from contextlib import suppress
from typing import Any, Final

import msgspec

from actors.errors import Unavailable

_PROGRAM: Final = ("-I", "-m", "actors.runners.javascript.check")
_CPU_S: Final = 20  # a module is judged by its CPU time, which the node's load does not change
_ANSWER_S: Final = 60.0
_FAILED: Final = "the JavaScript engine crashed while it compiled the module"


async def check_module(name: str, code: dict[str, Any]) -> str:
    """Return why a module can't be run, with its line; "" when it can.

    Raises Unavailable if the node lacks the time or the memory to find out.
    """
    try:
        async with asyncio.timeout(_ANSWER_S):
            status, said = await _compile(msgspec.json.encode({"name": name, **code}))
    except TimeoutError:
        raise _too_busy(f"the check did not finish within {_ANSWER_S:g} s") from None
    except OSError as error:
        raise _too_busy(f"no process could be started ({error.strerror})") from None
    if status == -signal.SIGKILL:
        raise _too_busy("the check was killed, probably for lack of memory")
    if status == -signal.SIGXCPU:
        return f"compiling the module takes more than {_CPU_S} s of CPU time; simplify it"
    return said.decode(errors="replace") if status == 0 else _FAILED


async def _compile(given: bytes) -> tuple[int | None, bytes]:
    """Return the exit status and the output of the checking process."""
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        *_PROGRAM,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.DEVNULL,
        env={},
    )
    try:
        with suppress(ProcessLookupError, PermissionError):  # it has exited, or has a lower limit
            resource.prlimit(process.pid, resource.RLIMIT_CPU, (_CPU_S, 2 * _CPU_S))
        said, _ = await process.communicate(given)
    finally:
        if process.returncode is None:
            with suppress(ProcessLookupError):
                process.kill()
            await process.wait()
    return process.returncode, said


def _too_busy(cause: str) -> Unavailable:
    return Unavailable(
        f"this node is too busy to check the module: {cause}",
        remedy="The module was not stored. Try again later, or at another node.",
    )

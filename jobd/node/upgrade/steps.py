"""Run a program that prepares a change, so that none of its processes outlives the step."""

from __future__ import annotations

import asyncio
import subprocess
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from actors.errors import JobdError
from jobd.upgrade.output_tail import OutputTail

# Kills the process group once stdin is closed, which also happens if the node is killed.
_GUARDED: Final = (
    'exec 3<&0; (read -r _ <&3; kill -KILL 0) >/dev/null 2>&1 & "$@" </dev/null 2>&1 3<&-'
)
_CHUNK_BYTES: Final = 1 << 16


async def run_step(
    command: Sequence[str],
    environment: Mapping[str, str],
    timeout_s: float,
    on_line: Callable[[str], None] = lambda _: None,
) -> None:
    """Run a command, and report its latest line of output. Raises JobdError if it fails."""
    tail = OutputTail()
    process = subprocess.Popen(  # noqa: S603 - uvloop would fork the node, and leak pipes
        ("/bin/sh", "-c", _GUARDED, "sh", *command),
        bufsize=0,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        env=environment,
        start_new_session=True,
    )
    assert process.stdin is not None
    try:
        code = await asyncio.wait_for(asyncio.to_thread(_follow, process, tail, on_line), timeout_s)
        if code == 0:
            return
        cause = f"it exited with code {code}"
    except TimeoutError:
        cause = f"it did not finish within {timeout_s:g} s"
    finally:
        process.stdin.close()
    raise JobdError("\n".join([f"{cause}:" if tail.lines else cause, *tail.lines]))


def _follow(
    process: subprocess.Popen[bytes], tail: OutputTail, on_line: Callable[[str], None]
) -> int:
    assert process.stdout is not None
    with process.stdout as output:
        while chunk := output.read(_CHUNK_BYTES):
            tail.add(chunk)
            on_line("".join(tail.lines[-1:]))
    return process.wait()

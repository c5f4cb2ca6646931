"""Run a program that prepares a change, so that none of its processes outlives the step."""

from __future__ import annotations

import asyncio
import os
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
    watched, held = os.pipe()
    try:
        process = await asyncio.create_subprocess_exec(
            *("/bin/sh", "-c", _GUARDED, "sh", *command),
            stdin=watched,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.DEVNULL,
            env=dict(environment),
            start_new_session=True,
        )
        assert process.stdout is not None
        async with asyncio.timeout(timeout_s):
            while chunk := await process.stdout.read(_CHUNK_BYTES):
                tail.add(chunk)
                on_line("".join(tail.lines[-1:]))
            code = await process.wait()
        if code == 0:
            return
        cause = f"it exited with code {code}"
    except TimeoutError:
        cause = f"it did not finish within {timeout_s:g} s"
    finally:
        os.close(watched)
        os.close(held)
    raise JobdError("\n".join([f"{cause}:" if tail.lines else cause, *tail.lines]))

"""Collect the output of a command that JobD itself runs in a job."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from actors.core.supervisor import shell_frames as frames
from actors.errors import Conflict, Unavailable
from jobd.tunnel.ends import End


class CommandOutput(NamedTuple):
    """The result of a command that has ended."""

    code: int
    stdout: bytes
    complaint: str


async def collect_output(
    shell: End, limit_bytes: int, write: Callable[[bytes], object] | None = None
) -> CommandOutput:
    """Read a shell until its command ends. Raises JobdError.

    The limit applies to each stream, unless `write` takes all of the standard output.
    """
    reader, receipts = frames.ShellReader(), frames.Receipts()
    streams = {frames.STDOUT: bytearray(), frames.STDERR: bytearray()}
    while isinstance(data := await shell.receive(), bytes):
        for kind, payload in reader.feed(data):
            if kind == frames.REFUSED:
                raise Conflict(payload.decode(errors="replace"))
            if kind == frames.EXITED:
                complaint = (streams[frames.STDERR][-500:] + payload[1:]).decode(errors="replace")
                return CommandOutput(payload[0], bytes(streams[frames.STDOUT]), complaint.strip())
            if kind in streams:
                if write and kind == frames.STDOUT:
                    write(payload)
                else:
                    streams[kind] += payload[: limit_bytes - len(streams[kind])]
                receipts.add(len(payload))
        if receipt := receipts.frame():
            await shell.send(receipt)
    raise Unavailable("the connection to the job ended before its command did")

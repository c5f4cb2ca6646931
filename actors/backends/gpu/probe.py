"""Start the process that measures the node's GPUs, and restart it when it exits.

Without an NVIDIA driver, no process is started. A silent process means that the driver hangs, so it
is killed. Its replacement starts only after it has died.

If several nodes share a machine, the first node to measure a GPU owns it until that node stops.
"""

from __future__ import annotations

import asyncio
import logging
import os
import signal
import socket
import sys
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.backends.machine.wsl import is_wsl
from actors.core.gpu.measurement import CudaChecked, Measured, Unmeasured

_log: Final = logging.getLogger(__name__)
_LIBRARY: Final = "libnvidia-ml.so.1"
_LOADED: Final = Path("/proc/driver/nvidia")
_LOADER_CACHE: Final = Path("/etc/ld.so.cache")
_LOOK_S: Final = 60.0  # for a driver that is installed while the node runs
_FIRST_S: Final = 60.0  # a driver that nothing else uses wakes each card up
_SILENT_S: Final = 10.0
_STEADY_S: Final = 60.0  # a process that lived so long does not count as one that ends soon
_LINE_BYTES: Final = 1 << 20
_FIRST_PAUSE_S: Final = 0.5
_LONGEST_PAUSE_S: Final = 60.0
_REAP_S: Final = 0.02
_DECODER: Final = msgspec.json.Decoder(Measured | Unmeasured | CudaChecked)


def has_driver(environment: Mapping[str, str]) -> bool:
    """Return whether a process could ask the driver, without loading its library into this one.

    Machines without a card may have the library, as other packages bring it.
    """
    for directory in environment.get("LD_LIBRARY_PATH", "").split(":"):
        if directory and Path(directory, _LIBRARY).exists():
            return True
    if not is_wsl() and not _LOADED.exists():
        return False
    try:
        return _LIBRARY.encode() in _LOADER_CACHE.read_bytes()
    except OSError:
        return False


class Probe:
    """Implements GpuProbe. `beside` runs what watches the process; `tell` gets what it says."""

    def __init__(
        self,
        beside: Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]],
        tell: Callable[[Measured | Unmeasured | CudaChecked], None],
    ) -> None:
        self._beside = beside
        self._tell = tell
        self._watching: asyncio.Task[None] | None = None
        self._requests: asyncio.StreamWriter | None = None
        self._is_checking = False
        self._trouble = ""
        self._owned: dict[str, socket.socket | None] = {}

    def open(self) -> None:
        """Begin, unless that is done."""
        if self._watching is None:
            self._watching = self._beside(self._watch())

    def check_cuda(self) -> None:
        """Ask the process for a check, unless it is busy with one."""
        if self._requests is not None and not self._is_checking:
            self._is_checking = True
            self._requests.write(b"\n")

    async def close(self) -> None:
        """End the process."""
        if self._watching is not None:
            self._watching.cancel()
            with suppress(asyncio.CancelledError):
                await self._watching
        for claim in self._owned.values():
            if claim is not None:
                claim.close()

    async def _watch(self) -> None:
        if not has_driver(os.environ):
            _log.debug("no GPU: this machine has no NVIDIA driver")
        pause_s = _FIRST_PAUSE_S
        loop = asyncio.get_running_loop()
        while True:
            while not has_driver(os.environ):
                await asyncio.sleep(_LOOK_S)
            began_s = loop.time()
            try:
                await self._follow()
            except (
                Exception
            ) as error:  # no process to be had, or it talks nonsense: the node goes on
                self._say(Unmeasured(f"the measuring process failed: {error}"))
            ended_soon = loop.time() - began_s < _STEADY_S
            pause_s = min(2 * pause_s, _LONGEST_PAUSE_S) if ended_soon else _FIRST_PAUSE_S
            await asyncio.sleep(pause_s)

    async def _follow(self) -> None:
        """Start a process, and pass on what it measures until nothing is left of it."""
        pid, output = _start()
        reader, writer = await asyncio.open_connection(sock=output, limit=_LINE_BYTES)
        self._requests, self._is_checking = writer, False
        try:
            await self._read(reader)
        except TimeoutError:
            self._say(Unmeasured("the NVIDIA driver is not responding"))
        finally:
            self._requests = None
            writer.close()
            os.kill(pid, signal.SIGKILL)
        status = await _end_of(pid)
        if status not in (0, -signal.SIGKILL):
            self._say(
                Unmeasured(f"the process that queries the NVIDIA driver died (status {status})")
            )

    async def _read(self, reader: asyncio.StreamReader) -> None:
        """Pass on each line. Raises TimeoutError when no measurement comes for too long."""
        loop = asyncio.get_running_loop()
        deadline_s = loop.time() + _FIRST_S
        while True:
            async with asyncio.timeout_at(deadline_s):
                line = await reader.readline()
            if not line.endswith(b"\n"):
                return
            if isinstance(said := _DECODER.decode(line), CudaChecked):
                self._is_checking = False
                self._tell(said)
            else:
                self._say(said)
                deadline_s = loop.time() + _SILENT_S

    def _say(self, what: Measured | Unmeasured) -> None:
        trouble = what.reason if isinstance(what, Unmeasured) else ""
        if trouble and trouble != self._trouble:
            _log.warning("the GPUs of this node can't be measured: %s", trouble)
        self._trouble = trouble
        self._tell(self._own(what) if isinstance(what, Measured) else what)

    def _own(self, measured: Measured) -> Measured:
        """Leave out the cards of other nodes."""
        cards = tuple([card for card in measured.cards if self._owns(card.uuid)])
        lost, unread = (
            {uuid: why for uuid, why in absent.items() if self._owned.get(uuid, True)}
            for absent in (measured.lost, measured.unread)
        )
        return msgspec.structs.replace(measured, cards=cards, lost=lost, unread=unread)

    def _owns(self, uuid: str) -> bool:
        """Take a card unless another node has it: the kernel gives a name to one process."""
        if self._owned.get(uuid) is None:
            claim = socket.socket(socket.AF_UNIX)
            try:
                claim.bind(f"\0jobd/gpu/{uuid}")
            except OSError:
                claim.close()
                if uuid not in self._owned:
                    _log.info("GPU %s belongs to another node on this machine", uuid)
                self._owned[uuid] = None
            else:
                self._owned[uuid] = claim
        return self._owned[uuid] is not None


def _start() -> tuple[int, socket.socket]:
    """Return a new process, and the socket of its input and output. Raises OSError."""
    ours, theirs = socket.socketpair()
    with theirs:
        try:
            pid = os.posix_spawn(
                sys.executable,
                (sys.executable, "-I", "-m", "actors.backends.gpu", "--node", str(os.getpid())),
                os.environ,
                file_actions=[(os.POSIX_SPAWN_DUP2, theirs.fileno(), to) for to in (0, 1)],
                setpgroup=0,  # a Ctrl-C is for the node
                setsigmask=(),
                setsigdef=(signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE),
            )
        except OSError:
            ours.close()
            raise
    return pid, ours


async def _end_of(pid: int) -> int:
    """Wait for a process to end, which one that hangs in the driver may never do."""
    pause_s = _REAP_S
    while (ended := os.waitpid(pid, os.WNOHANG)) == (0, 0):
        await asyncio.sleep(pause_s)
        pause_s = min(2 * pause_s, 1.0)
    return os.waitstatus_to_exitcode(ended[1])

"""Query the NVIDIA driver through `pynvml`. Any call may hang or crash the process."""

from __future__ import annotations

import ctypes
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final

import pynvml

from actors.backends.gpu.host import Host
from actors.backends.gpu.processes import COMPUTE, GRAPHICS, listed
from actors.backends.machine.proc import lineage
from actors.core.gpu.measurement import Measured, Process, Reading, unnamed

_TOGETHER_S: Final = 0.1
_LOAD_S: Final = 3  # the period over which the load of processes is averaged
_UNNAMED: Final = "NVIDIA GPU"
# Errors that are not of one card: only a new process can load the driver's library again.
_OF_THE_DRIVER: Final = (
    pynvml.NVMLError_DriverNotLoaded,
    pynvml.NVMLError_LibRmVersionMismatch,
    pynvml.NVMLError_Uninitialized,
)


class Driver:
    """The driver while it is loaded. Raises pynvml.NVMLError, as all methods do."""

    def __init__(self, host: Host) -> None:
        pynvml.nvmlInit()
        self._host = host
        self._version = _text(pynvml.nvmlSystemGetDriverVersion) or ""
        cuda = _said(pynvml.nvmlSystemGetCudaDriverVersion)
        self._newest_cuda = f"{cuda // 1000}.{cuda % 1000 // 10}" if cuda else ""
        self._shows_processes = host.shows_processes()
        self._seen: dict[int, list[str]] = {}  # index → the card's uuid, or those of its instances
        self._xids: dict[int, list[int]] = {}  # index → errors that weren't told yet
        self._events = _said(pynvml.nvmlEventSetCreate)
        self._indices = {_id_of(card): index for index, card in self._cards()}

    def _cards(self) -> Iterator[tuple[int, Any]]:
        """Yield each card that answers, and have its errors told."""
        for index in range(pynvml.nvmlDeviceGetCount()):
            with suppress(pynvml.NVMLError):
                card = pynvml.nvmlDeviceGetHandleByIndex(index)
                _said(
                    pynvml.nvmlDeviceRegisterEvents,
                    card,
                    pynvml.nvmlEventTypeXidCriticalError,
                    self._events,
                )
                yield index, card

    def wait(self, seconds: float) -> None:
        """Wait so long, or until a card has had an error: others may come with it."""
        until = time.monotonic() + seconds
        while (left := until - time.monotonic()) > 0:
            try:
                event = pynvml.nvmlEventSetWait_v2(self._events, int(left * 1000) + 1)
            except pynvml.NVMLError_Timeout:
                return
            except pynvml.NVMLError:  # it tells no errors, as under WSL
                time.sleep(left)
                return
            index = self._indices.get(_id_of(event.device))
            if index is not None:
                self._xids.setdefault(index, []).append(event.eventData)
                until = min(until, time.monotonic() + _TOGETHER_S)

    def measure(self) -> Measured:
        """Read all cards. Only the driver's own error for it makes a card lost."""
        cards: list[Reading] = []
        lost: dict[str, str] = {}
        unread: dict[str, str] = {}
        for index in range(pynvml.nvmlDeviceGetCount()):
            xids = tuple(self._xids.get(index, ()))
            try:
                found = [self._read(index, device, xids) for device in _devices(index)]
            except _OF_THE_DRIVER:
                raise
            except (pynvml.NVMLError, ValueError) as error:
                absent = lost if isinstance(error, pynvml.NVMLError_GpuIsLost) else unread
                absent |= dict.fromkeys(self._seen.get(index, [unnamed(index)]), str(error))
                if absent is lost:
                    self._xids.pop(index, None)
            else:
                self._xids.pop(index, None)
                self._seen[index] = [reading.uuid for reading in found]
                cards += found
        return Measured(self._version, tuple(cards), lost, unread, newest_cuda=self._newest_cuda)

    def _read(self, index: int, device: Any, xids: tuple[int, ...]) -> Reading:
        """Raises ValueError, too, for an answer that makes no sense."""
        name = _text(pynvml.nvmlDeviceGetName, device) or _UNNAMED
        total, reserved, used = self._memory(device)
        if not 0 <= used <= total:
            raise ValueError(f"the driver reports that {used} of {total} bytes are in use")
        busy = _said(pynvml.nvmlDeviceGetUtilizationRates, device)
        remapped = _said(pynvml.nvmlDeviceGetRemappedRows, device)
        return Reading(
            uuid=pynvml.nvmlDeviceGetUUID(device),
            index=index,
            name=name,
            memory_bytes=total,
            reserved_bytes=reserved,
            used_bytes=used,
            processes=self._processes(device) if self._shows_processes else None,
            compute=_said(pynvml.nvmlDeviceGetCudaComputeCapability, device) or (0, 0),
            mig=name.partition(" MIG ")[2],
            busy_percent=busy.gpu if busy is not None else None,
            is_too_hot=_is_too_hot(device),
            recovery=_recovery(device),
            remap_failed=remapped is not None and bool(remapped[3]),
            xids=xids,
            temperature_c=_said(temperature, device),
        )

    def _memory(self, device: Any) -> tuple[int, int, int]:
        """Return the memory of a card, what its driver keeps of it, and what is in use besides."""
        try:
            return _own_memory(device)
        except pynvml.NVMLError_NotSupported:  # it shares the machine's memory, as a GB10 does
            total, available = self._host.memory()
            return total, 0, total - available

    def _processes(self, device: Any) -> tuple[Process, ...] | None:
        """Return who uses a card; None: its driver, of before 510, can't say.

        One that computes and draws is in both lists.
        """
        lists = [each for ask in (COMPUTE, GRAPHICS) if (each := _said(listed, ask, device))]
        if not lists:
            return None
        used: dict[int, int] = {}
        for pid, size in [process for each in lists for process in each.processes]:
            used[pid] = max(size or 0, used.get(pid, 0))
        loads = _said(process_loads, device)
        found = []
        for pid, size in used.items():
            name, mark = self._host.process(pid)
            load = None if loads is None else loads.get(pid, 0)
            found.append(Process(pid, name, size, mark, load, tuple(lineage(pid) if mark else ())))
        return tuple(found)


def process_loads(device: Any) -> dict[int, int]:
    """Return the recent load of each process that had any, in percent. Raises pynvml.NVMLError."""
    since_us = int((time.time() - _LOAD_S) * 1e6)
    try:
        samples = pynvml.nvmlDeviceGetProcessUtilization(device, since_us)
    except pynvml.NVMLError_NotFound:  # no process had any
        return {}
    loads: dict[int, list[int]] = {}
    for sample in samples:
        if sample.pid and sample.smUtil <= 100:
            loads.setdefault(sample.pid, []).append(sample.smUtil)
    return {pid: sum(each) // len(each) for pid, each in loads.items()}


def temperature(device: Any) -> int:
    """Return a card's temperature in degrees Celsius. Raises pynvml.NVMLError."""
    try:
        return int(pynvml.nvmlDeviceGetTemperatureV(device, pynvml.NVML_TEMPERATURE_GPU))
    except pynvml.NVMLError:  # older drivers have only the deprecated function
        return int(pynvml.nvmlDeviceGetTemperature(device, pynvml.NVML_TEMPERATURE_GPU))


def _text(ask: Callable[..., str], *what: Any) -> str | None:
    """Return a text, or None if it isn't UTF-8, like the names from driver 555 under WSL."""
    try:
        return ask(*what)
    except UnicodeDecodeError:
        return None


def _said(ask: Callable[..., Any], *what: Any) -> Any:
    """Return an answer, or None: cards differ in what they can say of themselves."""
    try:
        return ask(*what)
    except pynvml.NVMLError:
        return None


def _id_of(device: Any) -> int | None:
    return ctypes.cast(device, ctypes.c_void_p).value


def _devices(index: int) -> Iterator[Any]:
    """Yield a card, or its instances where it is divided."""
    card = pynvml.nvmlDeviceGetHandleByIndex(index)
    mode = _said(pynvml.nvmlDeviceGetMigMode, card)
    if mode is None or not mode[0]:
        yield card
        return
    for number in range(pynvml.nvmlDeviceGetMaxMigDeviceCount(card)):
        with suppress(pynvml.NVMLError_NotFound):
            yield pynvml.nvmlDeviceGetMigDeviceHandleByIndex(card, number)


def _own_memory(device: Any) -> tuple[int, int, int]:
    try:
        memory = pynvml.nvmlDeviceGetMemoryInfo(device, version=pynvml.nvmlMemory_v2)
    except (pynvml.NVMLError_FunctionNotFound, pynvml.NVMLError_NotSupported):
        # Before 510, the memory that the driver keeps counts as in use.
        memory = pynvml.nvmlDeviceGetMemoryInfo(device)
        return memory.total, 0, memory.used
    return memory.total, memory.reserved, memory.used


def _is_too_hot(device: Any) -> bool:
    """Return whether a card slows down to half its speed or less, for its heat."""
    reasons = _said(pynvml.nvmlDeviceGetCurrentClocksEventReasons, device)
    if reasons is None:  # drivers before 535 have it under another name
        reasons = _said(pynvml.nvmlDeviceGetCurrentClocksThrottleReasons, device) or 0
    return bool(reasons & pynvml.nvmlClocksEventReasonHwThermalSlowdown)


def _recovery(device: Any) -> int | None:
    values = _said(
        pynvml.nvmlDeviceGetFieldValues, device, [pynvml.NVML_FI_DEV_GET_GPU_RECOVERY_ACTION]
    )
    if values is None or values[0].nvmlReturn != pynvml.NVML_SUCCESS:
        return None
    return int(values[0].value.uiVal)

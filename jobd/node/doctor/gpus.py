"""Check that NVIDIA's driver works, by running the process with which a node measures its GPUs."""

from __future__ import annotations

import selectors
import subprocess
import sys
from collections.abc import Iterator
from typing import Final

import msgspec

from actors.backends.gpu.probe import has_driver
from actors.core.gpu.measurement import Measured, Unmeasured
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, problem, warning

_MEASURE_S: Final = 30.0
_NVIDIA: Final = "0x10de"  # the PCI vendor
_DISPLAY: Final = "0x03"  # the PCI class
_REPAIR: Final = "Restart the machine. If `nvidia-smi` then fails too, reinstall the NVIDIA driver."


def gpus(subject: Subject) -> Iterator[Finding]:
    """Report each GPU, or the reason why the node can't use it."""
    if not has_driver(subject.environment):
        if _has_nvidia_device(subject):
            message = "this machine has an NVIDIA GPU, but NVIDIA's driver is not loaded"
            yield warning("gpu", message, "Install the NVIDIA driver, and restart the machine.")
        else:
            yield ok("gpu", "this machine has no NVIDIA GPU")
        return
    measured = _measure(subject)
    if isinstance(measured, Unmeasured):
        yield problem("gpu", f"the GPUs can't be measured: {measured.reason}", _REPAIR)
        return
    for card in measured.cards:
        size = f"{card.memory_bytes / 2**30:.0f} GiB"
        found = f"{card.name} with {size}, driver {measured.driver}"
        found += f" for CUDA up to {measured.newest_cuda}" if measured.newest_cuda else ""
        if cuda := measured.cuda_problem:
            yield problem("gpu", f"{found}: {cuda.text}", f"To repair it, {cuda.remedy}.")
        else:
            yield ok("gpu", found)
    silent = measured.lost | measured.unread
    for name, cause in silent.items():
        yield problem("gpu", f"{name} is not responding: {cause}", _REPAIR)
    if not measured.cards and not silent:
        yield warning("gpu", f"the NVIDIA driver {measured.driver} finds no GPU", _REPAIR)


def _has_nvidia_device(subject: Subject) -> bool:
    return any(
        (device / "vendor").read_text().startswith(_NVIDIA)
        and (device / "class").read_text().startswith(_DISPLAY)
        for device in subject.sysfs.glob("bus/pci/devices/*")
    )


def _measure(subject: Subject) -> Measured | Unmeasured:
    """Return the first measurement. A process that hangs in the driver is not waited for."""
    process = subprocess.Popen(
        [sys.executable, "-I", "-m", "actors.backends.gpu"],
        stdout=subprocess.PIPE,
        env=subject.environment,
        close_fds=False,  # lets Python use posix_spawn: a node never forks
    )
    assert process.stdout is not None, "it is a pipe"
    with process.stdout as output, selectors.DefaultSelector() as selector:
        selector.register(output, selectors.EVENT_READ)
        has_responded = bool(selector.select(_MEASURE_S))
        line = output.readline() if has_responded else b""
        process.kill()
    if not has_responded:
        return Unmeasured("the NVIDIA driver is not responding")
    process.wait()
    if not line:
        return Unmeasured("the process that queries the NVIDIA driver died")
    return msgspec.json.Decoder(Measured | Unmeasured).decode(line)

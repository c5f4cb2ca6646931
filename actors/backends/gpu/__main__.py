"""`python -m actors.backends.gpu`: print the state of this machine's GPUs, one line per second.

This is a separate process because the NVIDIA driver may hang or crash it. It exits with its parent.
For each line that the node sends, it checks CUDA and prints the result.
"""

from __future__ import annotations

import argparse
import os
import sys
import threading
import time
from itertools import chain
from typing import Final

import msgspec
import pynvml

from actors.backends.gpu.cuda import RESTART, VERSIONS_DIFFER, CudaCheck
from actors.backends.gpu.driver import Driver
from actors.backends.gpu.host import Host
from actors.backends.gpu.recording import record
from actors.backends.machine.ending import end_with
from actors.backends.machine.process_title import set_title
from actors.core.gpu.measurement import CudaChecked, Measured, Unmeasured

_EVERY_S: Final = 1.0
_SAYING: Final = threading.Lock()
_LOST_S: Final = 30.0  # a lost card that comes back is seen by a new process only


def main() -> None:
    """Measure until the driver fails."""
    parser = argparse.ArgumentParser(prog="jobd: gpu", description=__doc__)
    parser.add_argument("--node", type=int, help="exit when this parent process exits")
    parser.add_argument(
        "--record", type=int, metavar="N", help="print the driver's raw responses for N seconds"
    )
    options = parser.parse_args()
    if options.record is not None:
        _record(options.record)
        return
    cuda = CudaCheck()
    if options.node is not None:
        end_with(options.node)
        set_title("jobd: gpu", "jobd: gpu")
        threading.Thread(target=_check_on_request, args=[cuda], daemon=True).start()
    try:
        _measure(cuda)
    except pynvml.NVMLError_LibRmVersionMismatch:
        _say(Unmeasured(f"{VERSIONS_DIFFER}: {RESTART}"))
    except (pynvml.NVMLError_DriverNotLoaded, pynvml.NVMLError_LibraryNotFound) as error:
        _say(Unmeasured(str(error), has_driver=False))
    except pynvml.NVMLError as error:
        _say(Unmeasured(str(error)))


def _record(seconds: int) -> None:
    """Print each answer at once, so that a hang loses none. An empty line ends each second."""
    for second in range(seconds):
        time.sleep(_EVERY_S if second else 0)
        for line in chain(record(Host()), [""]):
            sys.stdout.buffer.write(f"{line}\n".encode())
            sys.stdout.buffer.flush()


def _check_on_request(cuda: CudaCheck) -> None:
    while os.read(sys.stdin.fileno(), 1):
        began_s = time.monotonic()
        _say(CudaChecked(cuda.works_now(), time.monotonic() - began_s))


def _measure(cuda: CudaCheck) -> None:
    driver = Driver(Host())
    until = float("inf")
    while time.monotonic() < until:
        measured = driver.measure()
        if measured.cards:
            measured = msgspec.structs.replace(measured, cuda_problem=cuda.problem())
        _say(measured)
        if not measured.lost and not measured.unread:
            until = float("inf")
        elif until == float("inf"):
            until = time.monotonic() + _LOST_S
        driver.wait(_EVERY_S)


def _say(what: Measured | Unmeasured | CudaChecked) -> None:
    line = msgspec.json.encode(what) + b"\n"
    with _SAYING:
        while line:
            line = line[os.write(sys.stdout.fileno(), line) :]


if __name__ == "__main__":
    main()

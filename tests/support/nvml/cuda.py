"""`cuda.c` in place of CUDA's driver library, on a machine and in an image."""

from __future__ import annotations

import re
import shutil
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from actors.backends.machine.proc import name_of
from tests.support.nvml.machine import RTX_4090, Machine

_FILES_OF_PYTHON = """import ctypes, sys
print(*(getattr(module, "__file__", "") for module in sys.modules.values()))"""


def install_cuda(machine: Machine) -> Path:
    """Put the library beside the machine's driver, and return it."""
    library, source = machine.library.with_name("libcuda.so.1"), Path(__file__).with_suffix(".c")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    return library


def inits(machine: Machine) -> int:
    """Return how often `cuInit` has been called."""
    return len(Path(machine.environment["NVML_STATE"] + ".inits").read_bytes())


@contextmanager
def with_cuda(machine: Machine) -> Iterator[Path]:
    """Yield the library. Meanwhile, the machine's only card shows the allocations made with it."""
    library, done = install_cuda(machine), threading.Event()

    def follow() -> None:
        while not done.wait(0.2):
            names = {each.name: name_of(int(each.name)) for each in Path("/proc").glob("[0-9]*")}
            used = {pid: int(n[5:]) for pid, n in names.items() if re.fullmatch(r"cuda-\d+", n)}
            processes = [f"{pid} {size}" for pid, size in used.items()]
            machine.set(RTX_4090 | {"used": sum(used.values()), "process": processes})

    thread = threading.Thread(target=follow)
    thread.start()
    try:
        yield library
    finally:
        done.set()
        thread.join()


def write_cuda_image(folder: Path, library: Path) -> None:
    """Write the build context of an image with the library and a part of the system's Python."""
    python = "/usr/bin/python3"
    modules = subprocess.check_output([python, "-ISc", _FILES_OF_PYTHON], text=True).split()
    linked = subprocess.check_output(["ldd", python, *(m for m in modules if m.endswith(".so"))])
    for file in {python, *modules, *re.findall(r"(/\S+) \(", linked.decode())}:
        copy = folder / "root" / file[1:]
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, copy)
    shutil.copy(library, folder / "root/usr/lib")
    (folder / "Dockerfile").write_text("FROM scratch\nCOPY root /\n")

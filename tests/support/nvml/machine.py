"""A machine with GPUs that aren't there: `driver.c` in place of NVIDIA's library."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

GIB: Final = 1 << 30
GPU: Final = f"GPU-{os.getpid()}"  # nodes of tests beside this one have cards of their own
RTX_4090: Final = {
    "uuid": GPU,
    "name": "NVIDIA GeForce RTX 4090",
    "total": 24 * GIB,
    "reserved": GIB // 2,
    "used": 0,
    "compute": "8.9",
    "busy": 0,
}


class Machine:
    """Its library and state are in a directory; processes with its `environment` see its GPUs."""

    def __init__(self, directory: Path) -> None:
        self._state = directory / "state"
        self.environment = {"LD_LIBRARY_PATH": str(directory), "NVML_STATE": str(self._state)}
        self.library = directory / "libnvidia-ml.so.1"
        self.library.write_bytes(_compiled())

    def set(self, *cards: Mapping[str, object], driver: str = "580.95.05", **also: object) -> None:
        """Have these cards; a list has a line for each item, a mapping names an instance."""
        lines = [f"driver {driver}"] if driver else []
        for index, card in enumerate(cards):
            lines += _lines(f"card{index}.", card)
        lines += _lines("", {name.replace("__", "."): value for name, value in also.items()})
        self.replay(lines)

    def replay(self, lines: Sequence[str]) -> None:
        """Answer as these lines say, such as one second of a recording."""
        new = self._state.with_suffix(".new")
        new.write_text("\n".join(lines) + "\n")
        new.rename(self._state)


@cache
def _compiled() -> bytes:
    command = ["cc", "-O1", "-shared", "-fPIC", "-Wl,-soname,libnvidia-ml.so.1"]
    with TemporaryDirectory() as folder:
        library = Path(folder, "driver.so")
        subprocess.run([*command, "-o", library, Path(__file__).with_name("driver.c")], check=True)
        return library.read_bytes()


def _lines(prefix: str, values: Mapping[str, object]) -> list[str]:
    lines = []
    for name, value in values.items():
        if isinstance(value, Mapping):
            lines += _lines(f"{prefix}{name}.", value)
        else:
            each = value if isinstance(value, list) else [value]
            lines += [f"{prefix}{name} {item}" for item in each]
    return lines

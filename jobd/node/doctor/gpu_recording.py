"""Save the NVIDIA driver's raw responses to a file, for a bug report that the tests can replay."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.gpu.probe import has_driver
from actors.errors import InvalidInput, NotFound

SECONDS: Final = 20  # longer than a node needs by default to notice a game
_PATIENCE_S: Final = 60
_DIES_S: Final = 10


def save_recording(file: Path, environment: Mapping[str, str]) -> str:
    """Record in a separate process, and return a summary. Raises InvalidInput, NotFound."""
    if not has_driver(environment):
        raise NotFound("this machine has no NVIDIA driver to record")
    command = [sys.executable, "-I", "-m", "actors.backends.gpu", "--record", str(SECONDS)]
    try:
        output = file.open("wb")
    except OSError as error:
        raise InvalidInput(f"{file} can't be written: {error.strerror}") from None
    with output:
        process = subprocess.Popen(command, stdout=output, env=environment)  # noqa: S603
    try:
        status = process.wait(SECONDS + _PATIENCE_S)
    except subprocess.TimeoutExpired:
        return f"the driver stopped responding; the recording so far is in {file}"
    finally:
        process.kill()
        with suppress(subprocess.TimeoutExpired):  # inside the driver, it may never end
            process.wait(_DIES_S)
    if status:
        return f"the recording failed (status {status}); the recording so far is in {file}"
    return f"saved the driver's responses to {file}; it names the programs that use the GPU"

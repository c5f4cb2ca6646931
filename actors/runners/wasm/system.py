"""Give a guest its arguments, variables, standard streams and directories, and nothing else.

    /       the job's working directory
    /jobd   `<spool>/guest`, with the files `$JOBD_INPUT` and `$JOBD_OUTPUT`

The guest never sees the spool itself, which also holds its log. Its two files are hard links to the
files in the spool, so the job supervisor sees the output grow.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from wasmtime import WasiConfig

from actors.runners.wasm.call import GuestCall

_MOUNT: Final = "/jobd"
_DIRECTORY: Final = "guest"
_FILES: Final = {"JOBD_INPUT": "input.json", "JOBD_OUTPUT": "output"}


def system_of(call: GuestCall) -> WasiConfig:
    """Return everything that a guest can reach. Raises OSError."""
    wasi, environment = WasiConfig(), dict(call.environment)
    wasi.argv = [call.module, *call.args]
    wasi.inherit_stdin()
    wasi.inherit_stdout()
    wasi.inherit_stderr()
    if not call.is_bare:
        spool = Path(call.spool)
        (spool / _DIRECTORY).mkdir()
        (spool / _FILES["JOBD_OUTPUT"]).touch()
        for variable, name in _FILES.items():
            with suppress(FileNotFoundError):  # a job without an input
                os.link(spool / name, spool / _DIRECTORY / name)
                environment[variable] = f"{_MOUNT}/{name}"
        wasi.preopen_dir(".", "/")
        wasi.preopen_dir(str(spool / _DIRECTORY), _MOUNT)
    wasi.env = environment.items()
    return wasi


def take_output(call: GuestCall) -> None:
    """Move a successful guest's output to the spool, in case the guest has replaced the file.

    The new file may be a symbolic link, so nothing may open it afterwards but the job supervisor,
    which follows no links.
    """
    if not call.is_bare:
        spool, name = Path(call.spool), _FILES["JOBD_OUTPUT"]
        (spool / name).unlink()
        with suppress(FileNotFoundError):
            (spool / _DIRECTORY / name).rename(spool / name)
        with suppress(OSError):  # the spool is reused at once if the guest left nothing else
            (spool / _DIRECTORY / _FILES["JOBD_INPUT"]).unlink(missing_ok=True)
            (spool / _DIRECTORY).rmdir()

"""End a host's own child processes with it on Windows, where nobody can kill a process group."""

from __future__ import annotations

import struct
import sys
from typing import Final

_EXTENDED_LIMITS: Final = 9
_LAYOUT: Final = "qqINNINII0q6Q4N"  # of JOBOBJECT_EXTENDED_LIMIT_INFORMATION
_KILL_ON_CLOSE: Final = 0x2000
_BREAKAWAY_OK: Final = 0x800  # a process may ask to leave, as with `setsid`
_THIS_PROCESS: Final = -1


def tie_helpers() -> None:
    """Join a job object whose only handle closes when this process ends, however it does."""
    if sys.platform == "win32":
        import ctypes

        kernel = ctypes.WinDLL("kernel32")
        kernel.CreateJobObjectW.restype = ctypes.c_void_p
        job = ctypes.c_void_p(kernel.CreateJobObjectW(None, None))
        limits = struct.pack(_LAYOUT, 0, 0, _KILL_ON_CLOSE | _BREAKAWAY_OK, *[0] * 16)
        kernel.SetInformationJobObject(job, _EXTENDED_LIMITS, limits, len(limits))
        kernel.AssignProcessToJobObject(job, ctypes.c_void_p(_THIS_PROCESS))

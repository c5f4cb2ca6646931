"""The differences between operating systems that JobD's commands have to know.

A node needs Linux. `jobctl`, the client library and the REPL also run on macOS and Windows.
"""

from __future__ import annotations

import sys
from typing import Final

import click

_STANDARD_OUTPUTS: Final = (-11, -12)  # the arguments of GetStdHandle for stdout and stderr
_VIRTUAL_TERMINAL_PROCESSING: Final = 0x0004


class NeedsLinux(click.ClickException):
    """A command that only works on a node's machine was run on another operating system."""

    exit_code = 78  # EX_CONFIG in sysexits.h


def require_linux(command: str) -> None:
    """Raise NeedsLinux if this machine can't run a node, or work on a node's data directory."""
    platform = sys.platform
    if platform == "linux":
        return
    system = {"darwin": "macOS", "win32": "Windows"}.get(platform, platform)
    where = (
        "in WSL 2 (`wsl --install`)"
        if platform == "win32"
        else "in a container (scripts/compose.yaml)"
    )
    raise NeedsLinux(
        f"`{command}` needs Linux or WSL 2, and this machine runs {system}.\n"
        f"  Run it {where}, or on another machine. From this machine, you can use a cluster with "
        "jobctl, the Python client and `jobd repl`."
    )


def enable_escape_sequences() -> None:
    """Have a Windows console interpret colours and cursor movements instead of printing them."""
    if sys.platform != "win32":
        return
    import ctypes
    from ctypes import wintypes

    kernel = ctypes.WinDLL("kernel32")
    kernel.GetStdHandle.restype = wintypes.HANDLE
    for output in _STANDARD_OUTPUTS:
        handle, mode = wintypes.HANDLE(kernel.GetStdHandle(output)), wintypes.DWORD()
        if kernel.GetConsoleMode(handle, ctypes.byref(mode)):
            kernel.SetConsoleMode(handle, mode.value | _VIRTUAL_TERMINAL_PROCESSING)

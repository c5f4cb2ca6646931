"""The program that keeps the container of an interactive job running.

An image may have neither `sleep` nor a shell, so JobD copies a static program of its own into the
container. The program only waits for a signal, which takes a few instructions behind an ELF header.
"""

from __future__ import annotations

import platform
import struct
from typing import Final

PLACEHOLDER: Final = "/jobd/placeholder"
COMMAND_LABEL: Final = "jobd.command"  # the job's own command line, as JSON
# The ELF machine number and the code, by `uname -m`.
_CODE: Final = {
    "x86_64": (62, bytes.fromhex("b822000000 0f05 ebf7")),  # pause() in a loop
    "aarch64": (  # ppoll(0, 0, 0, 0) in a loop
        183,
        bytes.fromhex("000080d2 010080d2 020080d2 030080d2 280980d2 010000d4 faffff17"),
    ),
}
_ELSEWHERE: Final = b"#!/bin/sh\nexec sleep 2147483647\n"
_HEADER: Final = struct.Struct("<16sHHIQQQIHHHHHH")
_SEGMENT: Final = struct.Struct("<IIQQQQQQ")
_ADDRESS: Final = 0x400000
_EXECUTABLE, _LOADED, _READ_AND_RUN = 2, 1, 5  # ET_EXEC, PT_LOAD, PF_R | PF_X


def placeholder(processor: str = platform.machine()) -> bytes:
    """Return the program's file. On other processors than the usual two, it needs `sleep`."""
    if processor not in _CODE:
        return _ELSEWHERE
    machine, code = _CODE[processor]
    start = _HEADER.size + _SEGMENT.size
    size = start + len(code)
    identity = b"\x7fELF\x02\x01\x01"  # 64 bits, little endian, version 1
    tables = (_HEADER.size, 0, 0, _HEADER.size, _SEGMENT.size, 1, 0, 0, 0)  # only one segment
    header = _HEADER.pack(identity, _EXECUTABLE, machine, 1, _ADDRESS + start, *tables)
    segment = _SEGMENT.pack(_LOADED, _READ_AND_RUN, 0, _ADDRESS, _ADDRESS, size, size, 0x10000)
    return header + segment + code

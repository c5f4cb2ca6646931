"""Sandbox the worker process before it runs any JavaScript.

Afterwards the process can't open files or sockets, start processes or make memory executable. A
seccomp filter allows only the system calls in `_CALLS`, and all others fail with EPERM.
"""

from __future__ import annotations

import ctypes
import platform
import resource
import signal
from pathlib import Path
from typing import ClassVar, Final

from actors.runners.javascript.stack import STACK_BYTES
from actors.system.prctl import SET_DUMPABLE, SET_NO_NEW_PRIVS, SET_PDEATHSIG, SET_SECCOMP, prctl

_FILTER: Final = 2  # SECCOMP_MODE_FILTER
_COPIES: Final = 4  # of a script's texts, on their way out
_ROOM_BYTES: Final = 64 * 1024 * 1024 + STACK_BYTES
_FILES: Final = 4  # open at most: the three standard ones, of which one is the connection

_MACHINES: Final = {"x86_64": (0, 0xC000003E), "aarch64": (1, 0xC00000B7)}  # and their numbers
_CALLS: Final = {  # their numbers on these machines; -1: there is none
    "read": (0, 63),
    "write": (1, 64),
    "sendto": (44, 206),
    "recvfrom": (45, 207),
    "poll": (7, -1),
    "ppoll": (271, 73),
    "lseek": (8, 62),
    "close": (3, 57),
    "brk": (12, 214),
    "munmap": (11, 215),
    "mremap": (25, 216),
    "madvise": (28, 233),
    "futex": (202, 98),
    "sched_yield": (24, 124),
    "getpid": (39, 172),
    "gettid": (186, 178),
    "rt_sigaction": (13, 134),
    "rt_sigprocmask": (14, 135),
    "rt_sigreturn": (15, 139),
    "sigaltstack": (131, 132),
    "restart_syscall": (219, 128),
    "clock_gettime": (228, 113),
    "clock_nanosleep": (230, 115),
    "gettimeofday": (96, 169),
    "getrandom": (318, 278),
    "exit": (60, 93),
    "exit_group": (231, 94),
}
_UNLESS_EXECUTABLE: Final = {"mmap": (9, 222), "mprotect": (10, 226)}

# Instructions of the kernel's filters (linux/bpf_common.h) and their answers (linux/seccomp.h).
_LOAD: Final = 0x20
_IF_EQUAL: Final = 0x15
_IF_ANY_BIT: Final = 0x45
_RETURN: Final = 0x06
_ALLOW: Final = 0x7FFF0000
_REFUSE: Final = 0x00050001  # with EPERM
_NUMBER_AT: Final = 0  # in what a filter is given: the call's number, the machine, the arguments
_MACHINE_AT: Final = 4
_PROTECTION_AT: Final = 32  # the third argument of mmap and of mprotect
_EXECUTABLE: Final = 4


class _Instruction(ctypes.Structure):
    _fields_: ClassVar = [
        ("code", ctypes.c_uint16),
        ("if_true", ctypes.c_uint8),  # instructions to skip
        ("if_false", ctypes.c_uint8),
        ("value", ctypes.c_uint32),
    ]


class _Program(ctypes.Structure):
    _fields_: ClassVar = [
        ("length", ctypes.c_uint16),
        ("instructions", ctypes.POINTER(_Instruction)),
    ]


def confine(memory_bytes: int) -> str:
    """Confine this process; return which protection this machine lacks, if it lacks one.

    The engine holds a script to its memory; the kernel's limit is above that, and for its faults.
    """
    pages = int(Path("/proc/self/statm").read_text().split()[0])
    for limit, most in (
        (resource.RLIMIT_CORE, 0),
        (resource.RLIMIT_NOFILE, _FILES),
        (resource.RLIMIT_AS, pages * resource.getpagesize() + _COPIES * memory_bytes + _ROOM_BYTES),
    ):
        resource.setrlimit(limit, (most, most))
    prctl(SET_PDEATHSIG, signal.SIGKILL, check=True)  # a script ends with the job supervisor
    prctl(SET_DUMPABLE, 0, check=True)
    prctl(SET_NO_NEW_PRIVS, 1, check=True)
    if platform.machine() not in _MACHINES:
        return f"JobD has no system call filter for {platform.machine()}"
    instructions = _filter(*_MACHINES[platform.machine()])
    array = (_Instruction * len(instructions))(*instructions)
    program = _Program(len(instructions), array)
    try:
        prctl(SET_SECCOMP, _FILTER, ctypes.addressof(program), check=True)
    except OSError as error:
        return f"the kernel rejected the system call filter: {error.strerror}"
    return ""


def _filter(column: int, machine: int) -> list[_Instruction]:
    """Return the program that judges each call."""
    allow, refuse = _Instruction(_RETURN, 0, 0, _ALLOW), _Instruction(_RETURN, 0, 0, _REFUSE)
    program = [
        _Instruction(_LOAD, 0, 0, _MACHINE_AT),
        _Instruction(_IF_EQUAL, 1, 0, machine),
        refuse,
        _Instruction(_LOAD, 0, 0, _NUMBER_AT),
    ]
    for numbers in _CALLS.values():
        if numbers[column] >= 0:
            program += [_Instruction(_IF_EQUAL, 0, 1, numbers[column]), allow]
    for numbers in _UNLESS_EXECUTABLE.values():
        program += [
            _Instruction(_IF_EQUAL, 0, 4, numbers[column]),
            _Instruction(_LOAD, 0, 0, _PROTECTION_AT),
            _Instruction(_IF_ANY_BIT, 0, 1, _EXECUTABLE),
            refuse,
            allow,
        ]
    return [*program, refuse]
